"""Six tasks in Terminal-Bench's format, over three images."""

from pathlib import Path

from support import PLUGIN

TASKS = Path(__file__).with_name("tasks")
NAMES = ["folder-and-variables", "hidden-tests", "install-tmux", "no-network", "report-limits", "serve-nginx"]


def test_the_oracle_solves_all_six(start_job):
    assert start_job(TASKS, "--agent", "oracle", *PLUGIN).outcomes() == dict.fromkeys(NAMES, (1, None))


def test_an_agent_that_does_nothing_solves_none(start_job):
    assert start_job(TASKS, "--agent", "nop").outcomes() == dict.fromkeys(NAMES, (0, None))
