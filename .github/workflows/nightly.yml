# This workflow is checked with actionlint, but has not run on GitHub.
name: nightly
on:
  schedule:
    - cron: "43 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # Each suite of .ci/full is a job.
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        suite: [race, groups, clients, kafka-configs, traps, smoke, cluster-clients, namespace-clients,
          tls, tools, throttled-groups, prometheus, kafka-acls, go-suite, rates, cluster-faults]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases from their commits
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
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.suite != 'race'
      - name: Cache Go's modules and compiled packages
        uses: actions/cache@v4
        with:
          path: |
            ~/go/pkg/mod
            ~/.cache/go-build
          key: go-${{ matrix.suite == 'race' && 'race' || 'e2e' }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum') }}
      # The scripts install a tool again if its inputs have changed, so an outdated cache only costs time.
      - name: Cache the clients and servers
        if: matrix.suite != 'race'
        uses: actions/cache@v4
        with:
          path: ~/.cache/kaasd/downloads
          key: >-
            tools-full-${{ hashFiles('scripts/install*.sh', 'scripts/etcd/*',
            'scripts/tools/download.sh', 'scripts/**/*.txt', '**/pom.xml', '**/package.json', 'test/harness/release.go') }}
      # The image tests run Podman as root, and HOME keeps the caches in place. Git trusts the checkout because sudo sets SUDO_UID.
      - name: .ci/full
        env:
          SUITES: ${{ matrix.suite }}
        run: |
          sudo env "PATH=$PATH" "HOME=$HOME" "SUITES=$SUITES" .ci/full
      - name: Let the runner's user save the caches
        run: sudo chown -R "$(id -u)" ~/go ~/.cache
