"""Compares the tasks of the folder tasks. Each has a solution, and facts: scripts that must succeed in Docker."""

import shlex
from pathlib import Path

import yaml
from comparison import compare
from harnesses import Task

FUNCTIONS = """eventually() { for _ in $(seq 300); do "$@" >/dev/null 2>&1 && return; sleep 0.1; done; "$@"; }
"""
CHECK = """failed=0
check() {
  output=$(timeout --foreground 120 bash -c "$2" 2>&1 </dev/null) || { output="exit $? $output"; failed=1; }
  echo "$1: ${output//$'\\n'/ | }"
}
"""


def task_of(name, facts, solution="", **environment):
    checks = "".join(f"check {fact} {shlex.quote(FUNCTIONS + script)}\n" for fact, script in facts.items())
    return Task(name, f"{CHECK}{checks}exit $failed", FUNCTIONS + solution, **environment)


def test_each_fact_is_as_in_docker_or_is_a_named_difference(tmp_path):
    files = sorted(Path(__file__).with_name("tasks").glob("*.yaml"))
    tasks = [task_of(name, **keys) for file in files for name, keys in yaml.safe_load(file.read_text()).items()]
    compare(tmp_path, tasks)
