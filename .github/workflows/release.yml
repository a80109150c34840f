# This workflow is checked with actionlint, but has not run on GitHub.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  dist:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
      - name: Check that the tag names the version of the source
        run: test "$GITHUB_REF_NAME" = "v$(make -s version)"
      - run: make dist
      - uses: actions/upload-artifact@v4
        with:
          name: kaasd-${{ github.ref_name }}
          path: dist/
          if-no-files-found: error
