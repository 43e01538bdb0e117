#!/usr/bin/env bash
# Generates docs/reference*.md, or writes these pages to the given directory. `make generate` runs it.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
out=${1:-docs}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The plugin and the MCP servers describe themselves. They are built separately, so that the hack module does not require their dependencies.
GOWORK=off go build -buildvcs=false -o "$work/kubectl-sandbox" ./cmd/kubectl-sandbox
GOWORK=off go run -overlay=hack/reference/overlay/overlay.json ./cmd/list-tools "$work" >"$work/tools.json"

for group in sandbox omnia; do
    mkdir "$work/$group"
    cp hack/reference/templates/{gv_list,type,"$group"}.tpl "$work/$group/"
done
go run ./hack/reference -templates="$work" -pages="$out" -plugin="$work/kubectl-sandbox" -tools="$work/tools.json"

# render GROUP PAGE writes the page of an API group.
render() {
    # -modfile keeps the generator out of the product's go.mod.
    GOWORK=off go tool -modfile=hack/tools/docs/go.mod crd-ref-docs --log-level=ERROR --renderer=markdown \
        --config=hack/reference/config.yaml --templates-dir="$work/$1" --source-path="apis/$1/v1alpha1" --output-path="$out/$2"
}
render sandbox reference.md
render omnia reference-omnia.md
