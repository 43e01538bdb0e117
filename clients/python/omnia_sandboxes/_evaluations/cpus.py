"""Pins a sandbox to the CPUs of a cpuset, and finds out whether it has had to wait for a CPU."""

from __future__ import annotations

import re

from .compose_file import cpu_list
from .differences import Difference

# The tool server sets these to the CPU limit, and they take precedence over the affinity. Only it sets the last one.
_WORKER_VARIABLES = ("OMP_NUM_THREADS", "PYTHON_CPU_COUNT", "GOMAXPROCS", "PYTEST_XDIST_AUTO_NUM_WORKERS")
# Commands inherit the affinity of the tool server. The second round covers a thread that has started during the first.
# It prints the resulting CPUs and the variables, separated by semicolons.
PIN = f"""for round in 1 2; do taskset -a -p -c "$1" $PPID >/dev/null; done
while read -r key cpus; do [ "$key" != Cpus_allowed_list: ] || printf %s "$cpus"; done </proc/$PPID/status
printf ';%s' {" ".join(f'"${name}"' for name in _WORKER_VARIABLES)}"""

# The second folder is for nodes that have both versions of cgroups.
READ_WAITS = ("cat", *(f"/sys/fs/cgroup{own}/cpu.{file}" for own in ("", "/unified") for file in ("pressure", "stat")))
# A sandbox counts as starved if it has waited for this long, and for this share of the time for which it has run.
_LEAST_SECONDS = 1
_LEAST_SHARE = 0.1


def after_pinning(wanted: tuple[int, ...], output: str) -> tuple[dict[str, str], list[Difference]]:
    """Takes the output of PIN. It returns the variables that must follow the cpuset, and how the sandbox differs."""
    allowed, *values = output.split(";")
    if not re.fullmatch(r"[\d,-]+", allowed) or cpu_list("Cpus_allowed_list", allowed) != wanted:
        detail = f"the task asks for {len(wanted)} particular CPUs, and its sandbox has the CPUs {allowed or '?':.80}"
        return {}, [Difference("cpuset", detail)]
    of_limit = [name for name, value in zip(_WORKER_VARIABLES, values) if value and value == values[-1]]
    return dict.fromkeys(of_limit, str(len(wanted))), []


def starvation(output: str) -> list[Difference]:
    """Takes the output of READ_WAITS. The kernel's "full" leaves out the waits for the sandbox's own processes."""
    found = [re.search(rf"(?m)^{start}(\d+)$", output) for start in ("full .* total=", "usage_usec ")]
    waited, used = (int(match[1]) / 1e6 if match else 0 for match in found)
    if waited < max(_LEAST_SECONDS, _LEAST_SHARE * used):
        return []
    return [
        Difference("starved", f"the sandbox has waited {waited:.1f} s for a CPU, and has used one for {used:.1f} s")
    ]
