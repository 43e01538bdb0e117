#!/usr/bin/env bash
# Installs the dependencies of the Python and TypeScript packages, so that both run from this checkout.
# Python finds its package with PYTHONPATH=bin/python.
set -o errexit -o nounset -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

dependencies=(aiohttp==3.14.5)
# The package's tests use it together with these.
dependencies+=(anyio==4.17.0 django==6.1.4 eventlet==0.41.4 gevent==26.9.0 nest-asyncio==1.6.0)

mkdir -p bin
exec 9>bin/install-packages.lock
flock 9
hack/install-interpreters.sh

wanted="$(python3 --version) ${dependencies[*]}"
if [[ $(cat bin/python/installed 2>/dev/null) != "$wanted" ]]; then
	rm -rf bin/python bin/python-pip
	python3 -m venv bin/python-pip
	bin/python-pip/bin/pip install --quiet --disable-pip-version-check --target bin/python "${dependencies[@]}"
	rm -rf bin/python-pip
	ln -s ../../clients/python/omnia_sandboxes bin/python/
	echo "$wanted" >bin/python/installed
fi

cd clients/typescript
[[ node_modules/.package-lock.json -nt package-lock.json ]] || npm ci --include=dev --ignore-scripts --prefer-offline >&2
