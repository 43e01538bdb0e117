#!/usr/bin/env bash
# Creates bin/python-e2b-NAME for each requirements/NAME.txt, unless it is up to date, and bin/python-e2b-wheels.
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

# What smolagents installs in a sandbox, for the Python of the harness's NewestPythonImage.
wheels=(--python-version=3.15 numpy==2.6.0 pillow==13.1.0)
if [[ $(cat bin/python-e2b-wheels.installed 2>/dev/null) != "${wheels[*]}" ]]; then
	rm -rf bin/python-e2b-wheels{,.installed}
	bin/python-e2b-newest/bin/pip download --quiet --disable-pip-version-check --only-binary=:all: \
		--dest bin/python-e2b-wheels "${wheels[@]}"
	echo "${wheels[*]}" >bin/python-e2b-wheels.installed
fi
