#!/usr/bin/env bash
# Checks the format, lint and unit tests of the files that differ from a commit (by default HEAD), and of new ones.
set -o errexit -o nounset -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

since=$(git rev-parse --verify --quiet "${1:-HEAD}^{commit}") || { echo "SINCE=$1 is not a commit"; exit 2; }
mapfile -t changed < <(git diff --name-only --no-renames "$since" -- && git ls-files --others --exclude-standard)

# package_of prints the nearest folder above a file that has Go code, so that a change of testdata or of an embedded file counts too.
package_of() {
	local dir
	dir=$(dirname "$1")
	dir=${dir%%/testdata*}
	until [[ $dir == . ]] || compgen -G "$dir/*.go" >/dev/null; do dir=$(dirname "$dir"); done
	[[ $dir == . || $dir == hack || $dir == hack/tools/* ]] || echo "./$dir"
}

mapfile -t packages < <(for file in "${changed[@]}"; do package_of "$file"; done | sort -u | grep -v '^./hack/release' || true)
touches() { grep -qE "$1" < <(printf '%s\n' "${changed[@]}"); }
lint() { "$(GOWORK=off go tool -n -modfile=hack/tools/dev/go.mod golangci-lint)" run "$@"; }

make --no-print-directory verify-format
if ((${#packages[@]})); then
	lint "${packages[@]}"
	go test -short "${packages[@]}"
fi
if touches '(^|/)go\.(mod|sum)$'; then make --no-print-directory verify-tidy verify-vulnerabilities; fi
if touches '^(apis|generated)/'; then make --no-print-directory verify-generated; fi
if touches '^hack/release/'; then make --no-print-directory verify-lint-release test-release-tool; fi
if touches '\.(py|js|mjs|cjs|ts)$'; then hack/verify-scripts.sh; fi
if touches '^clients/'; then clients/test/run.sh; fi
if touches '\.md$'; then go test ./hack/coverage; fi
echo "checked ${#changed[@]} changed files, in ${#packages[@]} Go packages"
