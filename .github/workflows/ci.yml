# This workflow is checked with actionlint, but has not run on GitHub.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases from their commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          check-latest: true
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11" # the oldest librdkafka client has no wheel for later versions
      - uses: mamba-org/setup-micromamba@v2
      # The image tests run Podman as root. Git trusts the checkout because sudo sets SUDO_UID.
      - run: sudo env "PATH=$PATH" .ci/run
