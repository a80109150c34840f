# This workflow is checked with actionlint, but has not run on GitHub.
name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  # Each step of .ci/run is a job.
  check-passed:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/check-passed
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        step: [lint, test, integration, smoke]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        id: go
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false # its key is the same for all jobs, which compile with different flags
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-node@v6
        with:
          node-version: "26"
      - name: Cache Go's modules and compiled packages
        uses: actions/cache@v4
        with:
          path: |
            ~/go/pkg/mod
            ~/.cache/go-build
          key: go-${{ matrix.step }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum') }}
      # The scripts install a tool again if its inputs have changed, so an outdated cache only costs time.
      - name: Cache the linters and clients
        if: matrix.step == 'lint' || matrix.step == 'smoke'
        uses: actions/cache@v4
        with:
          path: ~/.cache/kaasd/downloads
          key: >-
            tools-${{ matrix.step }}-${{ hashFiles('scripts/install*.sh', 'scripts/lint.sh', 'scripts/lint/*',
            'scripts/tools/download.sh', 'scripts/**/*.txt', '**/pom.xml', '**/package.json') }}
      - run: scripts/install.sh smoke
        if: matrix.step == 'lint'
      - run: make ${{ matrix.step }}
