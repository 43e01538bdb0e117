#!/usr/bin/env bash
# Copies the public declarations from build/, where tsc has written them, to a folder. Those of index.js and errors.js
# go to the top of that folder, and those of the other modules that index.js exports from go to types/.
set -o errexit -o nounset -o pipefail

folder=${1:?name the folder}
rm -rf "$folder/types"
mkdir -p "$folder/types"
cp build/errors.d.ts "$folder"
sed '/errors\.js/!s|"\./|"./types/|' build/index.d.ts >"$folder/index.d.ts"
sed -n 's|.*"\./types/\(.*\)\.js".*|\1|p' "$folder/index.d.ts" | while read -r module; do
	cp "build/$module.d.ts" "$folder/types"
done
