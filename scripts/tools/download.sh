# shellcheck shell=bash
# Keeps downloads between clones. The script that sources this has set $root.
#
# $cache has the programs that are built from this clone, and a link to each download.
cache=${KAASD_CACHE:-${root:?}/.cache}
downloads=${KAASD_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kaasd}/downloads

# download NAME FUNCTION ARGS...: links $cache/NAME to a directory that "FUNCTION DIRECTORY ARGS..." has made.
# That runs again if the function, an argument, or the content of a file among the arguments changes.
download() (
  key=$({
    declare -f "$2"
    for arg in "${@:3}"; do
      if [[ $arg == /* ]]; then cat "$arg"; else echo "$arg"; fi
    done
  } | cksum)
  dir=$downloads/$1-${key%% *}
  mkdir -p "$cache" "$downloads"
  exec 9>"$dir.lock"
  if command -v flock >/dev/null; then flock 9; fi # another clone may be installing it
  if [ ! -d "$dir" ] || [ ! -f "$dir.complete" ]; then
    rm -rf "$dir.complete" "$dir"
    "$2" "$dir" "${@:3}"
    touch "$dir.complete"
  fi
  if [ "$(readlink "$cache/$1")" != "$dir" ]; then
    rm -rf "${cache:?}/$1"
    ln -s "$dir" "$cache/$1"
  fi
)

# maven_jars DIRECTORY POM OPTIONS...
maven_jars() {
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" mvn -q -B -Dstyle.color=never -f "$2" "${@:3}" \
    dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$1" >&2
}

# python_environment DIRECTORY REQUIREMENTS PYTHON_VERSION
python_environment() {
  python3 -m venv "$1"
  "$1/bin/python" -m pip install -q --disable-pip-version-check -r "$2"
}

# node_modules DIRECTORY PACKAGE_JSON NODE_VERSION
node_modules() {
  mkdir "$1"
  cp "$2" "$1/package.json"
  npm_config_nodedir=$(node -p 'path.join(process.execPath, "../..")') \
    npm install --prefix "$1" --no-audit --no-fund --no-package-lock --loglevel error >/dev/null
}

# conda_packages DIRECTORY ARGS...
conda_packages() {
  command -v micromamba >/dev/null || { echo "install micromamba, which fetches these from conda-forge: ${*:2}" >&2; return 1; }
  micromamba create -q -y -p "$1" --override-channels -c conda-forge "${@:2}" >/dev/null
}
