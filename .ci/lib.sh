# shellcheck shell=bash
# What the scripts of this directory share. They source it in the repository's root.

# The files that a release ships. A change to any other file leaves .ci/passed valid.
shipped=(cmd internal deploy go.mod go.sum Dockerfile ':!*_test.go' ':!*/testdata/*')

shipped_hash() { git ls-files -s "${shipped[@]}" | git hash-object --stdin; }

all_suites() { printf 'race ' && scripts/e2e.sh --list; }

# start_steps makes the temporary directory $work. Each step and each end-to-end suite adds a
# line to $TIMES_FILE: elapsed, user and system seconds, and its name.
start_steps() {
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  export TIMES_FILE=$work/times
}

# step COMMAND...
step() {
  local TIMEFORMAT="%0R %0U %0S $*" status=0
  printf '\n== %s (%ds)\n' "$*" "$SECONDS"
  { time "$@" 2>&3 3>&- || status=$?; } 3>&2 2>>"$TIMES_FILE"
  return $status
}

print_times() {
  local elapsed user system name
  printf '\n%9s %6s\n' 'elapsed s' 'CPU s'
  while read -r elapsed user system name; do
    printf '%9d %6d  %s\n' "$elapsed" $((user + system)) "$name"
  done <"$TIMES_FILE"
  echo
}
