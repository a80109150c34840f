#!/bin/bash
# Lints the main Go module, the workflows, and all shell, Python, Java and JavaScript files
# except those in scripts/lint/exempt.txt. Type checkers skip test/. Fetches the linters into
# the cache, and installs nothing on the system.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=${KAASD_CACHE:-$PWD/.cache}
tools=$cache/lint
# The Java test programs compile against these.
jars=$tools/kafka-streams-4.4.0 flink_jars=$tools/flink-2.2.0
# The compiler and the Go linters trade memory for time.
export GOGC=400 GOMEMLIMIT=3GiB

# check 'PATHSPECS' COMMAND...: runs COMMAND on the matching files, if there are any.
check() {
  local pathspecs files
  read -ra pathspecs <<<"$1"
  mapfile -t files < <(git ls-files --cached --others --exclude-standard "${pathspecs[@]}" | grep -vxFf scripts/lint/exempt.txt)
  [ ${#files[@]} -eq 0 ] || "${@:2}" "${files[@]}"
}

# fetch_jars POM DIRECTORY
fetch_jars() {
  [ ! -d "$2" ] || return 0
  # Maven gets its own repository, because scripts/install.sh may be writing to the default one.
  mvn -q -B -f "$1" -Dmaven.repo.local="$tools/maven" dependency:copy-dependencies \
    -DincludeScope=runtime -DoutputDirectory="$2.part" >/dev/null
  mv "$2.part" "$2"
}

fetch_linters() {
  fetch_jars test/e2e/apps/testdata/streams/pom.xml "$jars"
  fetch_jars test/e2e/apps/testdata/flink/pom.xml "$flink_jars"
  [ -d "$tools/venv" ] || python3 -m venv "$tools/venv"
  "$tools/venv/bin/pip" install -q --disable-pip-version-check -r scripts/lint/requirements.txt
  cp scripts/lint/package.json scripts/lint/eslint.config.mjs "$tools"
  npm install --prefix "$tools" --no-audit --no-fund --loglevel error >/dev/null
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
PATH=$tools/venv/bin:$tools/node_modules/.bin:$PATH

check '*.sh' shellcheck -x -P SCRIPTDIR
check '.github/workflows' go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
check '*.py' ruff check --quiet --no-cache
check '*.py :!test' mypy --strict --cache-dir "$tools/mypy"
check '*.java' javac -Xlint:all,-path,-classfile -Werror -proc:none -d "$tools/classes" -cp "$jars/*:$flink_jars/*"
check '*.js *.mjs' eslint --config "$tools/eslint.config.mjs"
check '*.js :!test' tsc --noEmit --allowJs --checkJs --strict --target es2023 --module es2022 --moduleResolution bundler
