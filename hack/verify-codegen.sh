#!/usr/bin/env bash
# Says whether what is generated is up to date. It generates in a copy, so that the tree is left as it is.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT

cd "$root"
GOWORK=off go mod download k8s.io/api k8s.io/apimachinery # first, so that their files are older than the copy
generated=(apis generated hack/openapi-violations.list manifests/omnia-crds)
cp -r go.mod go.sum apis generated hack internal manifests "$copy/"
mkdir -p "$copy/bin"
"$copy/hack/update-codegen.sh" >"$copy/log" 2>&1 || { cat "$copy/log"; exit 1; }
mapfile -t dependencies < <(go list -m -f '{{.Dir}}' k8s.io/api k8s.io/apimachinery)
if find "${dependencies[@]}" -type f -newer "$copy/go.mod" | grep .; then
    echo "the generators wrote into the module cache: add these packages to KUBE_CODEGEN_READONLY_PKGS"
    exit 1
fi
for path in "${generated[@]}"; do
    diff -ruN "$path" "$copy/$path" || { echo "$path is not up to date: run make generate"; exit 1; }
done
