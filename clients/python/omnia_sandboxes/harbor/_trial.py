"""Ties an environment to the trial that creates it.

Harbor gives an environment neither its trial's result nor a way to have the trial repeated, and its mean counts an
error as 0. So the trial and its queue are taken from the variables of the environment's callers.
"""

import inspect
import shutil
from contextvars import ContextVar

from harbor.models.trial.result import TrialResult
from harbor.trial.queue import TrialQueue
from harbor.trial.trial import Trial
from harbor.utils.logger import logger

from ._faults import Faults, RuntimeRequestError, of_trial

# How often a trial is repeated after a fault that may pass, unless the job has retries of its own.
RETRIES = 3

_retries: ContextVar[int] = ContextVar("retries", default=0)


def watch_calling_trial() -> None:
    """Has a fault become the error of the trial that is being created, and repeats the trial after that."""
    trial = _caller(Trial)  # type: ignore[type-abstract]  # _caller creates no instance
    if trial is None or hasattr(trial, "agent_environment"):  # A separate verifier shares the agent's record.
        return
    queue = _caller(TrialQueue)
    faults = of_trial(trial.id)
    faults.get_result = lambda: trial.result
    run = trial.run

    async def run_until_no_fault() -> TrialResult:
        result = await run()
        if queue is None or not _is_ours_to_repeat(queue, faults, result):
            return result
        logger.warning("Running %s again, because its sandbox has failed: %s", trial.config.trial_name, faults.first)
        shutil.rmtree(trial.paths.trial_dir, ignore_errors=True)
        before = _retries.set(_retries.get() + 1)
        try:
            return await queue._execute_trial_with_retries(trial.config)
        finally:
            _retries.reset(before)

    trial.run = run_until_no_fault  # type: ignore[method-assign]


def _is_ours_to_repeat(queue: TrialQueue, faults: Faults, result: TrialResult) -> bool:
    policy = queue._retry_config
    name = RuntimeRequestError.__name__
    has_fault = any(error.exception_type == name for error in result.recorded_exceptions())
    is_left_to_us = policy.max_retries == 0 and policy.is_retryable(name)
    return has_fault and is_left_to_us and faults.may_pass and _retries.get() < RETRIES


def _caller[T](kind: type[T]) -> T | None:
    frame = inspect.currentframe()
    while frame:
        if isinstance(found := frame.f_locals.get("self"), kind):
            return found
        frame = frame.f_back
    return None
