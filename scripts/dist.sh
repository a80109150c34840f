#!/bin/bash
# Builds the release files: an archive and an SBOM per platform, deb and rpm packages for
# Linux, and their checksums. Go fetches the tools.
#
#   VERSION=v1.2.3            default: internal/version/VERSION
#   PLATFORMS="linux/arm64"   default: Linux and macOS on amd64 and arm64
#   DIST=DIR                  default: dist
#   SBOM=0                    omit the SBOMs
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
export CGO_ENABLED=0
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1
cyclonedx=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

# semver VERSION: converts a version, or the output of git describe, to one that dpkg and
# rpm accept and sort in commit order.
semver() {
  if [[ $1 =~ ^v?[0-9]+\.[0-9]+\.[0-9]+ ]]; then
    sed -E 's/^v//; s/-([0-9]+)-g/+\1.g/; s/(\+.*)-dirty$/\1.dirty/; s/-dirty$/+0.dirty/' <<<"$1"
  else
    echo "0.0.0+$(git rev-list --count HEAD 2>/dev/null || echo 0).${1//[^0-9A-Za-z]/.}"
  fi
}

build() { go build -trimpath -ldflags "-s -w -X main.version=$version" -o "$stage/kaasd" ./cmd/kaasd; }

third_party_licenses() {
  local module dir
  GOOS=linux go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/kaasd | sort -u |
    while read -r module dir; do
      printf '\n== %s\n\n' "$module"
      find "$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) -exec cat {} +
    done
  printf '\n== uPlot\n\n'
  cat internal/admin/ui/static/uplot/LICENSE
}

# Stages the files that all platforms share. A binary for this machine generates them.
stage_shared() {
  local shell
  build
  "$stage/kaasd" docs man "$stage/man"
  gzip -9n "$stage"/man/*.1
  for shell in bash fish zsh; do "$stage/kaasd" completion $shell >"$stage/completions/kaasd.$shell"; done
  install -m 644 LICENSE README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md "$stage"
  # The guides, and the files that they use without a clone.
  tar -cf - docs deploy/{backup,grafana,haproxy,helm,mirrormaker,policy,prometheus,tenants,tls} | tar -xf - --no-same-owner -C "$stage"
  chmod -R u=rwX,go=rX "$stage/docs" "$stage/deploy"
  third_party_licenses >"$stage/THIRD-PARTY-LICENSES"
}

# package OS ARCH
package() {
  local base=$out/kaasd_${version}_$1_$2 format
  GOOS=$1 GOARCH=$2 build
  (cd "$stage" && tar --owner=0 --group=0 -czf "$base.tar.gz" -- *)
  if [ "$1" = linux ]; then
    for format in deb rpm; do
      VERSION=$version ARCH=$2 STAGE=$stage go run -trimpath $nfpm package --config deploy/package/nfpm.yaml --target "$base.$format" >/dev/null
    done
  fi
  if [ "${SBOM:-1}" != 0 ]; then
    # The tool takes the platform from its environment, not from the binary.
    go run -trimpath -exec "env GOOS=$1 GOARCH=$2" $cyclonedx bin -json -std -version "v$version" -output "$base.cdx.json" "$stage/kaasd"
  fi
}

sha256() { if command -v sha256sum >/dev/null; then sha256sum "$@"; else shasum -a 256 "$@"; fi; }

version=$(semver "${VERSION:-$(cat internal/version/VERSION)}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
stage=$work/stage out=$work/out dist=${DIST:-dist}
mkdir -p "$stage/completions" "$out" "$dist"
stage_shared
for platform in ${PLATFORMS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
  package "${platform%/*}" "${platform#*/}"
done
(cd "$out" && sha256 kaasd_* | tee sha256sums.txt)
mv "$out"/* "$dist"
