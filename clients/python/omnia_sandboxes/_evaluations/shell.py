"""The shell scripts that stand in for settings of a container. They work in bash, dash and BusyBox."""

import shlex
import stat
from collections.abc import Sequence
from pathlib import Path

from .container import Ulimit, Words

SHELL = ("/bin/sh", "-c")
# This many paths stay within the kernel's limit on a program's arguments.
_PATHS_PER_CHMOD = 400

# The flag of each limit, and its unit. dash has another flag for nproc than other shells.
ULIMITS = {
    "as": ("-v", 1024),
    "core": ("-c", 512),
    "cpu": ("-t", 1),
    "data": ("-d", 1024),
    "fsize": ("-f", 512),
    "memlock": ("-l", 1024),
    "nofile": ("-n", 1),
    "rss": ("-m", 1024),
    "rtprio": ("-r", 1),
    "stack": ("-s", 1024),
    "nproc": ("$(ulimit -u >/dev/null 2>&1 && echo -u || echo -p)", 1),
}

# Writes /etc/hosts in place, because it is a mount. It prints both lists of hosts that bypass the egress proxy.
WRITE_HOSTS = """echo "$1" >/etc/hosts && printf '%s\\n' "$NO_PROXY" "$no_proxy" """

# Prints the host name, and then /etc/hosts.
READ_HOSTS = "cat /proc/sys/kernel/hostname /etc/hosts"

# Prints each path without its links, even if it does not exist.
RESOLVE = """for path; do rest=
until cd -P "$path" 2>/dev/null; do rest=/${path##*/}$rest; path=${path%/*}; path=${path:-/}; done
printf '%s\\0' "$PWD$rest"; done"""

# Empties the folder $1, and gives it the owner $2 and the mode $3. Mounts below it stay.
EMPTY_FOLDER = """[ -d "$1" ] || { mkdir -p "$1" && chmod 1777 "$1"; } || exit
command -v find >/dev/null || exit
find "$1/" -xdev -mindepth 1 -delete 2>/dev/null; chown "$2" "$1/" && { [ -z "$3" ] || chmod "$3" "$1/"; }"""

# These two keep the image's files at $1 in the place $2, while an outer mount replaces what surrounds them.
SET_ASIDE = """[ ! -e "$1" ] || [ -e "$2" ] || mv "$1" "$2" """
PUT_BACK = """[ ! -e "$2" ] || { mkdir -p "$1" && rm -r "$1" && mv "$2" "$1"; }"""

# dash drops variables such as discovery.type, so this puts them before the command in $@.
_KEEP_VARIABLES = r"""IFS='
'; set -f; set -- env $(tr '\0\n' '\n ' </proc/$$/environ | grep '^[^=]*[^=[:alnum:]_][^=]*=') "$@" """

# Prints the number of user IDs, 1 if tar is the tool server's shim, and tar's options.
COUNT_IDS = """read -r _ _ count </proc/self/uid_map; shim=0
[ "$(command -v tar)" = /usr/local/sbin/tar ] && read -r line </usr/local/sbin/tar
case $line in '#!'*sandbox-tools*) shim=1; esac; echo "$count $shim $TAR_OPTIONS" """

# Files with an owner outside the user namespace appear as nobody's. Unlike those, root cannot even touch them.
FIND_UNMAPPED = r"""command -v find >/dev/null || exit
find / -xdev \( -path /proc -o -path /sys -o -path /dev -o -path '/.omnia*' -o -path '/etc/host*' \
  -o -path /etc/resolv.conf -o -path /run \) -prune -o \( -user 65534 -o -group 65534 \) ! -type l -print |
  while IFS= read -r f; do touch -c -r "$f" "$f" || echo "$f"; done | head -n 1"""

# Prints the hosts that bypass the egress proxy, and then the addresses and names of a group's members. It prints
# nothing in a sandbox without proxy variables.
DIRECT_HOSTS = """[ -n "$NO_PROXY" ] || exit 0; printf %s "$NO_PROXY"; while read -r address name rest; do
  [ "$rest" != "# member of the group" ] || printf ,%s "$address" "$name"; done </etc/hosts"""

RESTART_NOTICE = "(restarting after a failure)"
# Unless patient, it gives up on a command that keeps failing from the start, which Docker would not report as running.
_RESTART = f"""policy=$1 most=$2 patience=$3 restarts=0 began=$(date +%s); shift 3
{_KEEP_VARIABLES}
while :; do
  "$@"; code=$?
  [ $policy$code = on-failure0 ] || [ $restarts = $most ] && exit $code
  [ $code != 0 ] && [ $restarts = $patience ] && [ $(date +%s) -le $((began + 1)) ] && exit $code
  [ $code = 0 ] || echo '{RESTART_NOTICE}' >&2
  restarts=$((restarts + 1))
  if [ $restarts -le 3 ]; then sleep 0.1; else sleep 1; fi
done"""


def restarting(command: Words, restart: str, patient: bool) -> Words:
    policy, _, most = restart.partition(":")
    limits = (most.lstrip("0") or "unlimited", "unlimited" if patient else "3")
    return command if policy == "no" else (*SHELL, _RESTART, "sh", policy, *limits, *command)


def set_limits(limits: Sequence[Ulimit]) -> str:
    """Returns a script that prints the name of each limit that it could only raise to the hard limit."""
    lines = []
    for name, *values in limits:
        flag, unit = ULIMITS[name]
        soft, hard = ("unlimited" if value < 0 else value // unit for value in values)
        lines.append(f"ulimit {flag} {hard} || echo {name}")
        lines.append(f"ulimit -S {flag} {soft} || ulimit -S {flag} $(ulimit -H {flag})")
    return "\n".join(lines)


def limited(command: Sequence[str], limits: Sequence[Ulimit]) -> Words:
    if not limits:
        return tuple(command)
    return (*SHELL, f'{{ {set_limits(limits)}; }} >/dev/null 2>&1; {_KEEP_VARIABLES}; exec "$@"', "sh", *command)


def folder_modes(source: Path) -> str:
    """Returns commands for the modes that an upload does not keep: it creates folders with the sandbox's umask."""
    paths_by_mode: dict[int, list[str]] = {}
    for path in source.rglob("*"):
        mode = path.lstat().st_mode
        if stat.S_ISDIR(mode) and stat.S_IMODE(mode) != mode & 0o755 | 0o700:
            paths_by_mode.setdefault(stat.S_IMODE(mode), []).append(path.relative_to(source).as_posix())
    return " && ".join(
        f"chmod {mode:o} -- {shlex.join(paths[first : first + _PATHS_PER_CHMOD])}"
        for mode, paths in paths_by_mode.items()
        for first in range(0, len(paths), _PATHS_PER_CHMOD)
    )
