#!/usr/bin/env bash
# usage: install.sh HARNESS
# Creates bin/python-HARNESS from HARNESS/requirements.txt, unless it is up to date. Then it installs this
# checkout's package with the extra HARNESS, which fails unless the pinned versions satisfy the extra.
set -o errexit -o nounset -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

harness=$1
requirements=test/evaluations/$harness/requirements.txt
environment=bin/python-$harness
install=("$environment/bin/pip" install --quiet --disable-pip-version-check)

mkdir -p bin
exec 9>"$environment.lock"
flock 9

if ! cmp --quiet "$requirements" "$environment/installed"; then
	python3 -m venv --clear "$environment"
	"${install[@]}" --no-deps --requirement "$requirements"
	cp "$requirements" "$environment/installed"
fi
"${install[@]}" --no-index --no-build-isolation "./clients/python[$harness]"
