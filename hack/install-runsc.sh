#!/usr/bin/env bash
# Unpacks runsc, the program of gVisor, from Debian 13's package to the given path, unless it is there. Debian 12's is too old.
# The program is static, and apt gets lists of its own for the download, so nothing on the machine changes.
set -o errexit -o nounset -o pipefail

target=$(realpath --canonicalize-missing "$1")
[[ -x $target ]] && exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial

# The machine's own source of Debian's packages, with the next release.
list_mirrors() { apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Component: main'; }
[[ -n $(list_mirrors) ]] || apt-get update
mirror=$(list_mirrors | sed -n 1p)
if [[ -z $mirror ]]; then
	echo "This machine has no source of Debian's packages. Copy a runsc of July 2024 or later to $target." >&2
	exit 1
fi
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >sources.list

options=(-o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists"
	-o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)")
apt-get "${options[@]}" update --error-on=any
apt-get "${options[@]}" download runsc
dpkg-deb --extract runsc_*.deb package
install -D package/usr/bin/runsc "$target"
