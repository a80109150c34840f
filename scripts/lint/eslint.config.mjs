import js from "@eslint/js";

// The type checker reports undefined names, and it knows the browser's globals.
export default [js.configs.recommended, { rules: { "no-undef": "off" } }];
