#!/usr/bin/env bash
# Checks that Python, Node, npm and git are new enough for the tests, and installs Debian's packages for those that are not.
# Debian 12's versions are the oldest that the tests and their tools must work with.
set -o errexit -o nounset -o pipefail

# at_least MINIMUM COMMAND... succeeds if the command prints a version that is not below the minimum.
at_least() {
	local version
	version=$("${@:2}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)+') || return 1
	printf '%s\n' "$1" "$version" | sort --version-sort --check=quiet
}

# check sets unfit to the tools that are missing or too old, and packages to what Debian has for them.
check() {
	unfit=()
	packages=()
	if ! at_least 3.11 python3 -c 'import ensurepip, platform; print(platform.python_version())'; then
		unfit+=("Python 3.11 or later, with venv")
		packages+=(python3 python3-venv)
	fi
	if ! at_least 18.18 node --version; then
		unfit+=("Node 18.18 or later")
		packages+=(nodejs)
	fi
	if ! at_least 9 npm --version; then
		unfit+=("npm 9 or later")
		packages+=(npm)
	fi
	if ! at_least 2.39 git --version; then
		unfit+=("git 2.39 or later")
		packages+=(git)
	fi
}

check
((${#unfit[@]})) || exit 0
export DEBIAN_FRONTEND=noninteractive
if apt-get update && apt-get install --yes --no-install-recommends "${packages[@]}"; then
	hash -r
	check
fi
for tool in "${unfit[@]}"; do
	echo "The tests need $tool. Install it, and put it first on the PATH." >&2
done
((${#unfit[@]} == 0))
