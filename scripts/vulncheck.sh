#!/bin/bash
# Looks for known vulnerabilities in binaries, with govulncheck: in kaasd and kaasd-sync as the Go
# in PATH builds them, and in the binary of each archive that is an argument, as from "make dist".
# The exit status is 3 if one has any.
#
#   VULNDB=URL      the Go vulnerability database; default: its web service
#   VULNDB=module   its copy in the module golang.org/x/vulndb, also taken if a web service does not respond
set -euo pipefail
export CGO_ENABLED=0
root=$(cd "$(dirname "$0")/.." && pwd)
govulncheck=golang.org/x/vuln/cmd/govulncheck@v1.11.0
database=${VULNDB:-https://vuln.go.dev}
work=$(mktemp -d)
trap 'rm -rf "${work:?}"' EXIT

if [[ $database == http* ]] && ! curl -fsS --max-time 30 -o /dev/null "$database/index/db.json.gz"; then
  echo "$database does not respond"
  database=module
fi
if [ "$database" = module ]; then
  module=$(go list -C "$work" -m golang.org/x/vulndb@latest | tr ' ' @)
  go mod download -C "$work" "$module"
  database=file://$(go list -C "$work" -m -f '{{.Dir}}' "$module")/data/osv
  date=$(go list -C "$work" -m -f '{{.Time.UTC.Format "2006-01-02"}}' "$module")
  echo "using the copy of the database in golang.org/x/vulndb, of $date; it lacks later reports"
fi

GOBIN=$work/tools go install "$govulncheck"
go build -C "$root" -trimpath -o "$work/binaries/" ./cmd/kaasd ./cmd/kaasd-sync
for archive in "$@"; do
  tar -xzOf "$archive" kaasd >"$work/binaries/$(basename "$archive" .tar.gz)"
done

status=0
for binary in "$work"/binaries/*; do
  echo "== ${binary##*/}, built with $(go version -m "$binary" | awk 'NR == 1 { print $NF }')"
  "$work/tools/govulncheck" -db "$database" -mode binary "$binary" || status=$?
done
exit "$status"
