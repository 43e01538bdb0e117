#!/usr/bin/env bash
# Checks the TypeScript package's declarations, and that both packages have the same names. The packages' own tests
# need a gateway, so test/clients runs them.
set -o errexit -o nounset -o pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$PWD/bin/python

hack/install-packages.sh

cd clients/typescript
node_modules/.bin/tsc
./copy-types.sh build/public
for types in errors.d.ts index.d.ts types; do
	diff -ru "$types" "build/public/$types" ||
		{ echo "$types is not up to date: run npm run types in clients/typescript"; exit 1; }
done
node --test ../test/surface.test.mjs
../test/consumers.sh
