#!/bin/bash
# Pushes a release to a container registry: three images for amd64 and arm64, and then the Helm
# chart. The chart marks the version as published, so a run that failed earlier can be repeated.
# It needs docker, crane and helm, which all use the login of "docker login". The compat image
# runs programs of the other architecture while it builds, so it also needs an emulator, such as
# Debian's qemu-user-static. The script has run only against a local registry.
#
# For version 1.2.3, each image gets the tags 1.2.3, 1.2.3-amd64 and 1.2.3-arm64, and the chart 1.2.3.
# "latest" moves only to the highest stable version in the registry. Once the chart exists, its
# version is refused, so give a changed build its own, such as VERSION=1.2.3-acme.1.
#
# On Quay and ECR, first create the repositories kaasd, kaasd-sync, kaasd-compat and charts/kaasd.
# Docker Hub has no paths of three levels, so give the chart another namespace there, as in
# CHART_REGISTRY=docker.io/acmecharts. Keep that the same in every run.
#
# The image of the chart's bundled etcd is not copied. If your nodes can pull only from your registry, copy
# it there and set cluster.etcd.image.repository. If the registry needs a login, set imagePullSecrets.
#
#   REGISTRY=HOST/PATH   receives the images kaasd, kaasd-sync and kaasd-compat
#   CHART_REGISTRY       receives the chart, which is named kaasd too; default: REGISTRY/charts
#   VERSION=v1.2.3       default: internal/version/VERSION
#   REVISION, SOURCE     the commit and the repository's URL, for the images' labels
#   DRAFT_FILES=DIR      attach the files that "make dist" wrote there to a draft release on GitHub; needs gh
set -euo pipefail
cd "$(dirname "$0")/.."
images=(kaasd kaasd-sync kaasd-compat)
architectures=(amd64 arm64)
stable='^[0-9]+\.[0-9]+\.[0-9]+$'

fail() {
  echo "publish: $*" >&2
  exit 1
}

check_input() {
  local program
  # Docker would take a name without a host for one on Docker Hub.
  local host='(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+|[a-z0-9.-]+:[0-9]+)' number='(0|[1-9][0-9]*)'
  [[ $registry =~ ^$host(/[a-z0-9._-]+)*$ ]] ||
    fail "REGISTRY is \"${REGISTRY:-}\" (set it to a host and an optional path, without a scheme, such as registry.example.com/kafka)"
  [[ $charts =~ ^$host(/[a-z0-9._-]+)*$ ]] ||
    fail "CHART_REGISTRY is \"${CHART_REGISTRY:-}\" (set it to a host and an optional path, without a scheme, such as docker.io/acmecharts)"
  [ "$charts" != "$registry" ] ||
    fail "CHART_REGISTRY equals REGISTRY, so the chart would replace the image $registry/kaasd:$tag (choose another path)"
  [[ $version =~ ^$number\.$number\.$number(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?$ ]] ||
    fail "VERSION is \"$version\" (a chart needs a semantic version, such as 1.2.3 or 1.2.3-rc.1)"
  for program in docker crane helm ${DRAFT_FILES:+gh}; do
    command -v "$program" >/dev/null || fail "$program is not in PATH"
  done
  if [ -n "${DRAFT_FILES:-}" ] && ! grep -qsF " kaasd_${version}_" "$DRAFT_FILES/sha256sums.txt"; then
    fail "$DRAFT_FILES has no release files of version $version (run make dist)"
  fi
}

# Only the registry's own "not found" counts. After any other error, the chart may exist.
check_unpublished() {
  local chart=$charts/kaasd:$tag error
  if error=$(crane manifest "$chart" 2>&1 >/dev/null); then
    fail "version $version is already published: $chart exists (choose another VERSION)"
  fi
  [[ $error =~ MANIFEST_UNKNOWN|NAME_UNKNOWN|NOT_FOUND|404\ Not\ Found ]] ||
    fail "cannot tell whether $chart exists: $error
Check the address and docker login. With a valid login, these are the usual causes:
- Quay answers 401 for a repository that does not exist. Create $charts/kaasd first.
- Docker Hub answers 401 for a path of three levels. Set CHART_REGISTRY to another namespace, such as docker.io/acmecharts."
}

# push_failed REPOSITORY
push_failed() {
  fail "cannot push to $1 (check that the login may write there; on a registry such as ECR, create the repository first)"
}

package_chart() {
  local image manifests
  cp -RL deploy/helm/kaasd "$work"
  sed -E -e '/^# Build the images/d' \
    -e "/^ *repository: kaasd(-sync)?$/ { s|repository: |&$registry/|; n; s|tag: .*|tag: \"$tag\"|; }" \
    deploy/helm/kaasd/values.yaml >"$work/kaasd/values.yaml"
  helm package "$work/kaasd" --version "$version" --app-version "$version" --destination "$work"
  manifests=$(helm template "$work/kaasd-$version.tgz")
  for image in kaasd kaasd-sync; do
    [[ $manifests == *"$registry/$image:$tag"* ]] || fail "could not pin the image $image in values.yaml"
  done
}

# build IMAGE ARCHITECTURE: the target of kaasd is empty, which selects the last stage.
build() {
  local target=${1#kaasd}
  DOCKER_BUILDKIT=1 docker build --platform "linux/$2" --target "${target#-}" --tag "$registry/$1:$tag-$2" \
    --build-arg "VERSION=$version" --build-arg "REVISION=${REVISION:-}" --build-arg "SOURCE=${SOURCE:-}" .
}

# push IMAGE: pushes each architecture, and an index of them under the version.
push() {
  local name=$registry/$1:$tag architecture manifests=()
  for architecture in "${architectures[@]}"; do
    docker push "$name-$architecture" || push_failed "$registry/$1"
    manifests+=(--manifest "$name-$architecture")
  done
  crane index append --tag "$name" "${manifests[@]}"
}

# A fix for an older release must not downgrade those who run "latest".
move_latest() {
  local tags highest image
  [[ $version =~ $stable ]] || return 0
  tags=$(crane ls "$registry/kaasd")
  highest=$(printf '%s\n' "$tags" "$version" | grep -E "$stable" | sort -V | tail -n 1)
  if [ "$highest" != "$version" ]; then
    echo "latest stays, because $highest is higher than $version"
    return
  fi
  for image in "${images[@]}"; do
    crane tag "$registry/$image:$tag" latest
  done
}

draft_release() {
  local is_draft flags=(--draft --verify-tag --title "kaasd $version" --notes 'See CHANGELOG.md.')
  [[ ${version%%+*} != *-* ]] || flags+=(--prerelease)
  if ! is_draft=$(gh release view "v$version" --json isDraft --jq .isDraft 2>"$work/error"); then
    grep -q 'release not found' "$work/error" || fail "cannot read the release v$version: $(cat "$work/error")"
    gh release create "v$version" "${flags[@]}"
  elif [ "$is_draft" != true ]; then
    echo "the release v$version is public, so its files stay"
    return
  fi
  gh release upload "v$version" --clobber "$DRAFT_FILES/kaasd_${version}_"* "$DRAFT_FILES/sha256sums.txt"
}

# The name of a GitHub account may have capitals, and that of an image may not.
registry=$(tr '[:upper:]' '[:lower:]' <<<"${REGISTRY:-}")
registry=${registry%/}
charts=$(tr '[:upper:]' '[:lower:]' <<<"${CHART_REGISTRY:-$registry/charts}")
charts=${charts%/}
version=${VERSION:-$(cat internal/version/VERSION)}
version=${version#v}
tag=${version//+/_}
check_input
check_unpublished

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
package_chart
for architecture in "${architectures[@]}"; do
  for image in "${images[@]}"; do
    build "$image" "$architecture"
  done
done

for image in "${images[@]}"; do
  push "$image"
done
move_latest
[ -z "${DRAFT_FILES:-}" ] || draft_release
helm push "$work/kaasd-$version.tgz" "oci://$charts" || push_failed "$charts/kaasd"
echo "published $registry/kaasd:$tag and oci://$charts/kaasd"
