#!/usr/bin/env bash
# Copies the version in internal/lib/version/VERSION into the packages, which pip and npm install from git without a build.
# `make generate` runs it.
set -o errexit -o nounset -o pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."
version=$(<internal/lib/version/VERSION)
sed -i "s/^__version__ = .*/__version__ = \"$version\"/" clients/python/omnia_sandboxes/__init__.py
sed -i "/\"name\": \"omnia-sandboxes\"/{n;s/\"version\": \".*\"/\"version\": \"$version\"/}" \
    package.json clients/typescript/package{,-lock}.json
