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

runs() { node "$1" | diff -u --label "$1" - <(echo "true true"); }
names_remedy() {
	local output
	if output=$(node "$@" 2>&1) || [[ $output != *"Error: require("*"upgrade Node.js"* ]]; then
		echo "node $* should have failed and named the remedy, but it printed: $output"
		return 1
	fi
}

for package in release git; do
	runs "$package/consumer.mjs"
	if [[ $(node --print process.features.require_module) == true ]]; then
		runs "$package/consumer.cjs"
		names_remedy --no-experimental-require-module "$package/consumer.cjs"
	else
		names_remedy "$package/consumer.cjs"
	fi
done

# The package from git also lets programs load its files by their paths.
cd git
node --eval 'require("omnia-sandboxes/package.json"); import("omnia-sandboxes/clients/typescript/index.js")'
