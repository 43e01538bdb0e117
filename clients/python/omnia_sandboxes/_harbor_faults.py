"""Makes a fault of the sandboxes count as the error of a Harbor trial, and never as its score.

Harbor and its agents swallow many errors, for example of downloads. So a trial's first fault is remembered, and every
later call in any of its sandboxes raises it again.
"""

from __future__ import annotations

import asyncio
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from uuid import UUID

from harbor.models.trial.result import ExceptionInfo, TrialResult

from ._errors import SandboxError, ToolError


class RuntimeRequestError(SandboxError):
    """The sandbox, or the way to it, has failed.

    Harbor classifies errors by their names. It retries a trial with this one, does not grade it, and accepts no reward
    for it. Under a name that Harbor does not know, a separate verifier would grade the lost work.
    """


class Faults:
    """The first fault of one attempt at a trial."""

    def __init__(self) -> None:
        self._first: SandboxError | None = None
        # Only the plugin has access to the result.
        self.result: TrialResult | None = None

    def record(self, error: SandboxError) -> None:
        self._first = self._first or error

    def check(self) -> None:
        """Raises the fault, if there was one."""
        if self._first is None:
            return
        try:
            message = f"the sandbox has failed ({self._first.reason}), so this trial has no score: {self._first}"
            raise RuntimeRequestError(message, self._first.reason) from self._first
        except RuntimeRequestError as error:
            self._replace_recorded_errors(error)
            raise

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Turns the errors of a call into faults, except those that the task has caused, such as a missing file."""
        self.check()
        try:
            yield
        except ToolError:
            raise
        except SandboxError as error:
            self.record(error)
            self.check()

    def _replace_recorded_errors(self, error: RuntimeRequestError) -> None:
        """Harbor keeps only a trial's first error. If that is a timeout, it would never retry the trial."""
        if self.result is None:
            return
        for part in (self.result, *(self.result.step_results or ())):
            recorded = part.exception_info
            if recorded and recorded.exception_type not in (asyncio.CancelledError.__name__, type(error).__name__):
                part.exception_info = ExceptionInfo.from_exception(error)


_by_trial: weakref.WeakValueDictionary[UUID, Faults] = weakref.WeakValueDictionary()


def of_trial(trial_id: UUID | None) -> Faults:
    """Returns the record that the agent's and the verifier's sandboxes share. It lasts while somebody refers to it."""
    return _by_trial.setdefault(trial_id, Faults()) if trial_id else Faults()
