package cli

import "testing"

// FuzzProperties holds that no file of client properties and no JAAS text
// ends the command otherwise than with an error.
func FuzzProperties(f *testing.F) {
	for _, seed := range []string{"a=b\n", "a\\u0041 : b\\\n c\n", "# x\n!y\n\\", "k=\\u12", `required username="a\"b" password=c;`, "=;\"", "a=\"b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, line := range logicalLines(text) {
			if _, _, err := splitProperty(line.text); err != nil && line.number < 1 {
				t.Errorf("an error on line %d", line.number)
			}
		}
		user, password, err := jaasLogin(text)
		if err != nil && (user != "" || password != "") {
			t.Errorf("a log-in beside the error %v", err)
		}
	})
}
