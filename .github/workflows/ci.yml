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
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        step: [lint, test, integration, race, e2e]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases from their commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        id: go
        with:
          go-version: 1.26.x
          check-latest: true
          cache: false # its key is the same for all jobs, which compile with different flags
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11" # the oldest librdkafka client has no wheel for later versions
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.step == 'e2e'
      - name: Cache Go's modules and compiled packages
        uses: actions/cache@v4
        with:
          path: |
            ~/go/pkg/mod
            ~/.cache/go-build
          key: go-${{ matrix.step }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum') }}
      # The scripts install a tool again if its inputs have changed, so an outdated cache only costs time.
      - name: Cache the linters, clients and servers
        if: matrix.step == 'lint' || matrix.step == 'e2e'
        uses: actions/cache@v4
        with:
          path: ~/.cache/kaasd/downloads
          key: >-
            tools-${{ matrix.step }}-${{ hashFiles('scripts/install*.sh', 'scripts/lint.sh', 'scripts/lint/*', 'scripts/etcd/*',
            'scripts/tools/download.sh', 'scripts/**/*.txt', '**/pom.xml', '**/package.json', 'test/harness/release.go') }}
      - run: scripts/install.sh system
      # The image tests run Podman as root, and HOME keeps the caches in place. Git trusts the checkout because sudo sets SUDO_UID.
      - name: make ${{ matrix.step }}
        env:
          STEP: ${{ matrix.step }}
        run: |
          sudo env "PATH=$PATH" "HOME=$HOME" make "$STEP"
      - name: Let the runner's user save the caches
        run: sudo chown -R "$(id -u)" ~/go ~/.cache
