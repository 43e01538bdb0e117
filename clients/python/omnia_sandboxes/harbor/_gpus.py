"""Gives a task the GPUs of Harbor's settings, and refuses it if the class has too few."""

from collections.abc import Sequence
from dataclasses import replace

from .. import _blocking
from .._evaluations.check import Checker
from .._evaluations.container import ALL_GPUS, Container
from .._evaluations.differences import Difference


def with_gpus(asked: Container, count: int, models: Sequence[str] | None) -> Container:
    """As with its size, a task's compose file overrides its settings."""
    asked = replace(asked, gpus=asked.gpus or count)
    if not asked.gpus or not models:
        return asked
    detail = f"the task asks for {' or '.join(models)}, and gets whichever model the class's nodes have"
    return replace(asked, differences=(*asked.differences, Difference("gpu-model", detail)))


def needed_by(main: Container) -> int:
    """Returns how many GPUs the class must allow a sandbox, so that each of the task's services can start."""
    return max(1 if each.gpus == ALL_GPUS else each.gpus for each in (main, *main.others))


def refuse_too_many(task: str, needed: int, checker: Checker) -> None:
    """Stops the job, which would otherwise score the task as 0. The preflight has cached the class's answer."""
    allowed = _blocking.wait(checker.max_gpus())
    if needed > allowed:
        raise ValueError(
            f"Omnia sandboxes cannot run {task}, which has GPUs (it needs {needed}, and the class allows {allowed}: "
            "repeat its init with --max-gpus, or leave the task out)"
        )
