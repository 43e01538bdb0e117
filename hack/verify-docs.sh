#!/usr/bin/env bash
# Checks that the generated pages docs/reference*.md are up to date.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/committed" "$work/generated"
cp "$root"/docs/reference*.md "$work/committed/"
"$root/hack/update-docs.sh" "$work/generated"
diff -ruN "$work/committed" "$work/generated" || { echo "docs/reference*.md are not up to date: run make generate"; exit 1; }
