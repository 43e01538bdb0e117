#!/usr/bin/env bash
# Lints Python with ruff and JavaScript with oxlint, and checks the types of all but tests with mypy and tsc.
# It also checks that the files are as ruff and Prettier format them.
# It leaves out the files in hack/tools/scripts/unchecked.list, which are older than these checks.
# With --install-only it only installs these tools, and those with which hack/update-docs.sh reads the packages.
# The evaluation harnesses take too long to install, so their types count as Any. With --provider HARNESS it only checks
# that harness's provider, against the real types in the environment that test/evaluations/install.sh has made.
set -o errexit -o nounset -o pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

config=hack/tools/scripts
python_tools=(ruff==0.17.9 mypy==2.5.0 griffelib==2.5.0)
python_env=bin/python-tools

install_python_tools() {
	[[ -x $python_env/bin/python && $(cat "$python_env/installed" 2>/dev/null) == "${python_tools[*]}" ]] && return
	rm -rf "$python_env"
	python3 -m venv "$python_env"
	"$python_env/bin/pip" install --quiet "${python_tools[@]}"
	echo "${python_tools[*]}" >"$python_env/installed"
}

# checked prints the files with these patterns that exist and are checked. sources leaves out the tests among them.
checked() {
	git ls-files --cached --others --exclude-standard -- "$@" | while read -r file; do
		[[ ! -e $file ]] || grep -qxF "$file" "$config/unchecked.list" || echo "$file"
	done
}
sources() { checked "$@" | { grep -vE '(^|/)(test|testdata)/|(^|/)test_[^/]*$|\.test\.[^/]*$' || true; }; }

# on_input runs a command on the files that its input names, unless there are none.
on_input() { xargs --no-run-if-empty --delimiter='\n' "$@"; }

# provider prints the files of the provider for a harness.
provider() { checked "clients/python/omnia_sandboxes/"{"$1*",_evaluations}"/*.py"; }
providers() { { provider inspect && provider harbor; } | sort -u; }
mypy=("$python_env/bin/mypy" --strict --follow-imports=silent)

hack/install-packages.sh
{
	flock 9 # Several checks may start at once.
	install_python_tools
	[[ $config/node_modules/.package-lock.json -nt $config/package-lock.json ]] ||
		npm --prefix "$config" ci --engine-strict --ignore-scripts --prefer-offline
} 9>bin/script-tools.lock
[[ ${1:-} != --install-only ]] || exit 0

if [[ ${1:-} == --provider ]]; then
	python=bin/python-${2:?name the harness: inspect or harbor}/bin/python
	# Harbor has no py.typed.
	provider "$2" | on_input "${mypy[@]}" --cache-dir ".mypy_cache/$2" --python-executable "$python" \
		--follow-untyped-imports --untyped-calls-exclude yaml --untyped-calls-exclude docker
	exit
fi

checked '*.py' | on_input "$python_env/bin/ruff" check --config "$config/ruff.toml"
checked '*.py' | on_input "$python_env/bin/ruff" format --diff --config "$config/ruff.toml" || {
	echo "Format those files: $python_env/bin/ruff format --config $config/ruff.toml FILE..." >&2
	exit 1
}
sources '*.py' | grep -vxF "$(providers)" | PYTHONPATH=bin/python on_input "${mypy[@]}"
providers | PYTHONPATH=bin/python on_input "${mypy[@]}" --cache-dir .mypy_cache/providers \
	--ignore-missing-imports --disable-error-code import-untyped --allow-subclassing-any --allow-untyped-decorators \
	--no-warn-return-any --no-warn-unused-ignores
prettier=("$config/node_modules/.bin/prettier" --print-width 120)
checked '*.js' '*.mjs' '*.cjs' '*.ts' '*.cts' ':!*.d.ts' | on_input "${prettier[@]}" --log-level warn --check || {
	echo "Format those files: ${prettier[*]} --write FILE..." >&2
	exit 1
}
checked '*.js' '*.mjs' '*.cjs' '*.ts' | on_input "$config/node_modules/.bin/oxlint" --deny-warnings \
	--ignore-pattern '*.d.ts' # tsc writes those
sources '*.js' '*.mjs' '*.cjs' '*.ts' | on_input "$config/node_modules/.bin/tsc" --noEmit --allowJs --checkJs --strict --skipLibCheck \
	--target esnext --module nodenext --typeRoots "$config/node_modules/@types" --types node
