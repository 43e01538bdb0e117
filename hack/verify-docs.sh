#!/usr/bin/env bash
# Checks that no generated page in docs/reference is outdated, missing or left over.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cp -R "$root/docs/reference/." "$work/"
"$root/hack/update-docs.sh" "$work"
diff -ruN "$root/docs/reference" "$work" || { echo "docs/reference is not up to date: run make generate"; exit 1; }
