#!/usr/bin/env bash
# Creates bin/python-e2b-NAME for each requirements/NAME.txt, unless it is up to date.
set -o errexit -o nounset -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

hack/install-interpreters.sh
for requirements in test/e2b/python/requirements/*.txt; do
	environment=bin/python-e2b-$(basename "$requirements" .txt)
	cmp --quiet "$requirements" "$environment/installed" && continue
	python3 -m venv --clear "$environment"
	"$environment/bin/pip" install --quiet --disable-pip-version-check --no-deps --requirement "$requirements"
	cp "$requirements" "$environment/installed"
done
