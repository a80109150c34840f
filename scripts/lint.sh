#!/bin/bash
# Lints the main Go module, the workflows, and all shell, Python, Java and JavaScript files
# except those in scripts/lint/exempt.txt. Type checkers skip test/. Fetches the linters into
# the cache, and installs nothing on the system.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
# shellcheck source=tools/download.sh
. "$root/scripts/tools/download.sh"
tools=$cache/lint
# The Java test programs compile against these.
jars=$cache/lint-streams flink_jars=$cache/lint-flink
# The compiler and the Go linters trade memory for time.
export GOGC=400 GOMEMLIMIT=3GiB

# check 'PATHSPECS' COMMAND...: runs COMMAND on the matching files, if there are any.
check() {
  local pathspecs files
  read -ra pathspecs <<<"$1"
  mapfile -t files < <(git ls-files --cached --others --exclude-standard "${pathspecs[@]}" | grep -vxFf scripts/lint/exempt.txt)
  [ ${#files[@]} -eq 0 ] || "${@:2}" "${files[@]}"
}

# javascript_linters DIRECTORY PACKAGE_JSON CONFIG: the configuration imports the packages beside it.
javascript_linters() {
  node_modules "$1" "$2"
  cp "$3" "$1"
}

fetch_linters() {
  # Maven gets its own repository, because scripts/install.sh may be writing to the default one.
  for name in streams flink; do
    download "lint-$name" maven_jars "$root/test/e2e/apps/testdata/$name/pom.xml" "-Dmaven.repo.local=$downloads/lint-maven"
  done
  download lint-python python_environment "$root/scripts/lint/requirements.txt" "$(python3 --version)"
  download lint-node javascript_linters "$root"/scripts/lint/{package.json,eslint.config.mjs}
}

for program in python3 npm javac mvn; do
  command -v $program >/dev/null || { echo "linting needs $program on PATH" >&2; exit 1; }
done
git rev-parse --git-dir >/dev/null # without a checkout, check would find no files
unformatted=$(gofmt -l cmd internal kaasdtest scripts test)
[ -z "$unformatted" ] || { echo "not formatted with gofmt: $unformatted" >&2; exit 1; }

# The downloads wait for the network while the Go checks use the CPU.
fetch_linters &
fetching=$!
trap wait EXIT
go mod tidy -diff
go vet -tags e2e ./...
go run ./scripts/typecheck darwin/arm64 -tags e2e ./...
go build -tags nocluster -o /dev/null ./cmd/kaasd
go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 -tags e2e ./...

wait $fetching
PATH=$cache/lint-python/bin:$cache/lint-node/node_modules/.bin:$PATH

check '*.sh .ci/run .ci/full .ci/check-passed' shellcheck -x -P SCRIPTDIR
check '.github/workflows' go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
check '*.py' ruff check --quiet --no-cache
check '*.py :!test' mypy --strict --cache-dir "$tools/mypy"
check '*.java' javac --release 25 -Xlint:all,-path,-classfile -Werror -proc:none -d "$tools/classes" -cp "$jars/*:$flink_jars/*"
check '*.js *.mjs' eslint --config "$cache/lint-node/eslint.config.mjs"
check '*.js :!test' tsc --noEmit --allowJs --checkJs --strict --target es2025 --module es2022 --moduleResolution bundler
