#!/usr/bin/env bash
# Tests both client packages against the real tool server, and installs the Debian packages that are missing for that.
set -o errexit -o nounset -o pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$PWD/bin/python

hack/install-packages.sh
go build -o bin/sandbox-tools ./cmd/sandbox-tools
with_gateway=(python3 "$PWD/clients/test/fake_gateway.py" "$PWD/bin/sandbox-tools")

cd clients/python
"${with_gateway[@]}" python3 -m unittest -v test_*.py tests/test_*.py

cd ../typescript
"${with_gateway[@]}" node --test ./*.test.js test/*.test.js
node_modules/.bin/tsc
./copy-types.sh build/public
for types in errors.d.ts index.d.ts types; do
	diff -ru "$types" "build/public/$types" ||
		{ echo "$types is not up to date: run npm run types in clients/typescript"; exit 1; }
done
node --test ../test/surface.test.mjs
"${with_gateway[@]}" ../test/consumers.sh
