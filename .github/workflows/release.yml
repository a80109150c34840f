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
          go-version: 1.27.x
          check-latest: true
      - name: Check that the tag names the version of the source
        run: test "$GITHUB_REF_NAME" = "v$(make -s version)"
      - name: Check that the full run has passed on this code
        run: .ci/check-passed --release
      - run: make dist
      - run: make vulncheck ARCHIVES="dist/*.tar.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: kaasd-${{ github.ref_name }}
          path: dist/
          if-no-files-found: error
  publish:
    needs: dist
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Two tags at once would race for "latest".
    concurrency: publish
    permissions:
      contents: write # the draft release
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: kaasd-${{ github.ref_name }}
          path: dist
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      # The runner has docker, helm and gh.
      - run: go install github.com/google/go-containerregistry/cmd/crane@v0.21.6
      # The compat image installs Debian's packages for arm64.
      - uses: docker/setup-qemu-action@v3
        with:
          platforms: arm64
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          make publish REGISTRY="ghcr.io/$GITHUB_REPOSITORY_OWNER" SOURCE="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" DRAFT_FILES=dist
