#!/usr/bin/env bash
# Checks that Python and Node.js are new enough for the packages, the tools and the tests. Debian's own are too old.
set -o errexit -o nounset -o pipefail

missing() {
	echo "The tests need $1. Install it, and put it first on the PATH." >&2
	exit 1
}

python3 -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 15))' || missing "Python 3.15 or later, with venv"
node --eval 'process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)' || missing "Node.js 26 or later"
command -v npm >/dev/null || missing npm
