#!/usr/bin/env bash
# Replaces the generated pages in docs/reference, or in the given directory. `make generate` runs it.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
out=${1:-docs/reference}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The programs describe themselves. They are built separately, so that the hack module does not require their
# dependencies.
GOWORK=off go build -buildvcs=false -o "$work/" ./cmd/{kubectl-sandbox,sandbox-apiserver,sandbox-gateway}
GOWORK=off go run -overlay=hack/reference/overlay/overlay.json ./cmd/list-tools "$work" >"$work/tools.json"

for group in sandbox omnia; do
    # -modfile keeps the generator out of the product's go.mod.
    GOWORK=off go tool -modfile=hack/tools/docs/go.mod crd-ref-docs --log-level=ERROR --renderer=markdown \
        --config=hack/reference/config.yaml --templates-dir=hack/reference/templates \
        --source-path="apis/$group/v1alpha1" --output-path="$work/$group.md"
done

hack/verify-scripts.sh --install-only
bin/python-tools/bin/python hack/reference/python.py >"$work/python.md"
node hack/reference/typescript.mjs >"$work/typescript.md"

go run ./hack/reference -inputs="$work" -out="$work/pages"

# Remove the old pages, since a kind may be gone. Hand-written pages do not have this header.
mkdir -p "$out"
find "$out" -name '*.md' -exec grep -q '^<!-- Generated from .* by hack/update-docs.sh' {} \; -delete
cp -R "$work/pages/." "$out/"
