"""Pins a sandbox to the CPUs of a cpuset, and finds out whether it has had to wait for a CPU."""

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

# The tool server of a class for evaluations creates this file once the sandbox is starved.
READ_WAITS = ("cat", "/dev/shm/.sandbox-starved")


def after_pinning(wanted: tuple[int, ...], output: str) -> tuple[dict[str, str], list[Difference]]:
    """Takes the output of PIN. It returns the variables that must follow the cpuset, and how the sandbox differs."""
    allowed, *values = output.split(";")
    if not re.fullmatch(r"[\d,-]+", allowed) or cpu_list("Cpus_allowed_list", allowed) != wanted:
        detail = f"the task asks for {len(wanted)} particular CPUs, and its sandbox has the CPUs {allowed or '?':.80}"
        return {}, [Difference("cpuset", detail)]
    of_limit = [name for name, value in zip(_WORKER_VARIABLES, values, strict=False) if value and value == values[-1]]
    return dict.fromkeys(of_limit, str(len(wanted))), []


def starvation(output: str) -> list[Difference]:
    """Takes the output of READ_WAITS."""
    seconds = re.fullmatch(r"([0-9.]{1,12}) ([0-9.]{1,12})\n", output)
    if not seconds:
        return []
    return [Difference("starved", f"the sandbox has waited {seconds[1]} s for a CPU, and used one for {seconds[2]} s")]
