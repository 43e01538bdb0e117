#!/usr/bin/env bash
# Regenerates everything that is made from the types in apis/: deep copies, conversions, defaults, validations,
# OpenAPI, the clientset with its listers, informers and apply configurations, and the neighbours' CRDs. Run it as `make generate`.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
module=github.com/altairalabs/omnia-sandboxes
cd "$root"
export GOBIN="$root/bin/codegen"
export GOWORK=off # each module by itself, as whoever imports it gets it

go -C hack mod download k8s.io/code-generator # a module that is not downloaded has no folder
codegen=$(go -C hack list -m -f '{{.Dir}}' k8s.io/code-generator)
# shellcheck disable=SC1091
source "$codegen/kube_codegen.sh"

# validation-gen fails on the tags of metav1's own types, whose functions it does not find outside Kubernetes' tree. So it
# is shown the other packages only, and a field of a metav1 type says +k8s:opaqueType.
(
    KUBE_CODEGEN_READONLY_PKGS=(k8s.io/apimachinery/pkg/api/resource k8s.io/apimachinery/pkg/types)
    kube::codegen::gen_helpers --boilerplate hack/boilerplate.go.txt apis
)

# The sandbox's fields use core/v1 types (resources, tolerations), and its scale is autoscaling/v1: the served OpenAPI must hold their models as well.
# Unless they are read-only, the generator rewrites their files in the module cache, and breaks any build that reads them at that moment.
KUBE_CODEGEN_READONLY_PKGS+=(k8s.io/api/core/v1 k8s.io/api/autoscaling/v1)
kube::codegen::gen_openapi \
    --extra-pkgs k8s.io/api/core/v1 \
    --extra-pkgs k8s.io/api/autoscaling/v1 \
    --output-dir generated/openapi \
    --output-pkg "$module/generated/openapi" \
    --output-model-name-file zz_generated.model_name.go \
    --report-filename hack/openapi-violations.list --update-report \
    --boilerplate hack/boilerplate.go.txt \
    apis

models=$(mktemp)
trap 'rm -f "$models"' EXIT
go -C hack run ./models >"$models"
kube::codegen::gen_client \
    --with-watch \
    --with-applyconfig \
    --applyconfig-openapi-schema "$models" \
    --output-dir generated \
    --output-pkg "$module/generated" \
    --boilerplate hack/boilerplate.go.txt \
    apis
# The generator names models by their import path, but the fake clientset looks them up by their OpenAPIModelName.
grep -rlF com.github.altairalabs generated/applyconfiguration |
    xargs sed -i 's/com\.github\.altairalabs\.omnia-sandboxes\.apis\.sandbox\./omnia.sandbox./'
# tracker.go, beside this file, says why.
sed -i 's/^\tfor _, obj := range objects {$/\to = guessingTracker{o}\n&/' generated/clientset/versioned/fake/clientset_generated.go

# The neighbours' CRDs, for a cluster without Omnia. --modfile keeps the generator out of the product's go.mod.
go tool -modfile=hack/tools/dev/go.mod controller-gen crd paths=./apis/omnia/... output:crd:dir=manifests/omnia-crds
