#!/usr/bin/env bash
# Installs the packed TypeScript package, and compiles and runs a CommonJS program and an ES module that use it.
set -o errexit -o nounset -o pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

install_package() {
	mkdir "$1"
	npm pack --silent --pack-destination "$1" "$2" >/dev/null
	npm install --prefix "$1" --silent --prefer-offline --no-audit "./$1"/*.tgz
	cp "$root/clients/test/consumer.ts" "$1/consumer.cts"
	cp "$root/clients/test/consumer.ts" "$1/consumer.mts"
}
install_package release "$root/clients/typescript"
install_package git "$root" # For a git URL, npm packs the repository's root.

"$root/clients/typescript/node_modules/.bin/tsc" --module node16 --strict --skipDefaultLibCheck ./*/consumer.?ts

for program in ./*/consumer.?js; do
	node "$program" | diff -u --label "$program" - <(echo "true true")
done

# The package from git also lets programs load its files by their paths.
cd git
node --eval 'require("omnia-sandboxes/package.json"); import("omnia-sandboxes/clients/typescript/index.js")'
