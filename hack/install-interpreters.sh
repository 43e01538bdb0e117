#!/usr/bin/env bash
# Installs Python, Node and npm from Debian's packages, if the machine lacks them.
set -o errexit -o nounset -o pipefail

missing=()
python3 -c 'import http.server, ensurepip' 2>/dev/null || missing+=(python3 python3-venv)
command -v node >/dev/null || missing+=(nodejs)
command -v npm >/dev/null || missing+=(npm)
if ((${#missing[@]})); then
	export DEBIAN_FRONTEND=noninteractive
	{ apt-get update && apt-get install -y --no-install-recommends "${missing[@]}"; } || { echo "install ${missing[*]} by hand"; exit 1; }
fi
