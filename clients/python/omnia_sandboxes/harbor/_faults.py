"""Makes a fault of the sandboxes count as the error of a Harbor trial, and never as its score.

Harbor and its agents swallow many errors, for example of downloads. So a trial's first fault is remembered, and every
later call in any of its sandboxes raises it again.
"""

import asyncio
import weakref
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from uuid import UUID

from harbor.models.trial.result import ExceptionInfo, StepResult, TrialResult

from .._errors import Ended, Interrupted, Limit, Lost, NotReady, SandboxError, ToolError
from .._evaluations.services import STARVED

# The tool server's own shortages, which no path of a task causes.
TOOL_SERVER_ERRNOS = ("EMFILE", "ENFILE", "ENOMEM", "EIO")


class RuntimeRequestError(SandboxError):
    """The sandbox, or the way to it, has failed.

    Harbor classifies errors by their names. It retries a trial with this one, does not grade it, and accepts no reward
    for it. Under a name that Harbor does not know, a separate verifier would grade the lost work.
    """


class Faults:
    """The first fault of one attempt at a trial."""

    def __init__(self) -> None:
        self.first: SandboxError | None = None
        # It is None for an environment that no trial has created.
        self.get_result: Callable[[], TrialResult] | None = None

    @property
    def may_pass(self) -> bool:
        """Reports whether another attempt may be spared the fault."""
        passing = (Lost, Interrupted, Ended, NotReady, Limit)
        return self.first is not None and (isinstance(self.first, passing) or self.first.reason == STARVED)

    def record(self, error: SandboxError) -> None:
        self.first = self.first or error

    def check(self) -> None:
        """Raises the fault, if there was one."""
        if self.first:
            message = f"the sandbox has failed ({self.first.reason}), so this trial has no score: {self.first}"
            raise RuntimeRequestError(message, self.first.reason) from self.first

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Turns the errors of a call into faults, except those that the task has caused, such as a missing file."""
        self.check()
        try:
            yield
        except SandboxError as error:
            if _is_caused_by_task(error):
                raise
            self.record(error)
            self.check()

    def report(self) -> None:
        """Raises the fault, and makes it the result's error.

        Harbor keeps only a trial's first error, and ignores one from the end of a verifier's sandbox. Either way, it
        could record a timeout instead, which it never retries.
        """
        try:
            self.check()
        except RuntimeRequestError as error:
            if self.get_result:
                _replace_errors(self.get_result(), ExceptionInfo.from_exception(error))
            raise


def _is_caused_by_task(error: SandboxError) -> bool:
    if isinstance(error, ToolError):
        return error.code not in TOOL_SERVER_ERRNOS
    return error.reason == "TooLarge"  # Every attempt would exceed the limits of a download again.


def _replace_errors(result: TrialResult, fault: ExceptionInfo) -> None:
    steps = result.step_results or []
    earlier_failed = [step for step in steps[:-1] if step.exception_info]
    parts: list[TrialResult | StepResult] = [result, *earlier_failed, *steps[-1:]]
    for part in parts:
        recorded = part.exception_info and part.exception_info.exception_type
        if recorded not in (asyncio.CancelledError.__name__, fault.exception_type):
            part.exception_info = fault


_by_trial: weakref.WeakValueDictionary[UUID, Faults] = weakref.WeakValueDictionary()


def of_trial(trial_id: UUID | None) -> Faults:
    """Returns the record that the agent's and the verifier's sandboxes share. It lasts while somebody refers to it."""
    return _by_trial.setdefault(trial_id, Faults()) if trial_id else Faults()
