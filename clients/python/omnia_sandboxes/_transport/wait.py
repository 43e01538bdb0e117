"""Repeats a request until what it asks for is ready."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

from .._blocking import notify
from .._errors import Interrupted, Limit, NotReady, SandboxError, wrong_option
from .._output import OnText
from .http import after

# A claim keeps its place in the queue for a minute, so a replica that hangs must be given up sooner.
POLL_SLACK_SECONDS = 30
# These limits clear as other callers are served.
PASSING_LIMITS = ("MaxWaiting", "TooManyRequests")
# How long a request that was broken off may still be on its way to the server.
IN_FLIGHT_SECONDS = 0.5


def check_progress(on_progress: OnText | None) -> None:
    if on_progress is not None and not callable(on_progress):
        raise wrong_option("on_progress", on_progress, "a function that takes a string")


async def together[T](calls: Iterable[Awaitable[T]]) -> list[T]:
    """Runs calls at once, and cancels the others as soon as one fails."""
    tasks = [asyncio.ensure_future(call) for call in calls]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


class Wait:
    """The deadline and the progress of one caller's wait. The subject is what it waits for, such as "sandbox"."""

    def __init__(self, subject: str, timeout: float, on_progress: OnText | None) -> None:
        self.deadline = after(timeout)
        self._subject = subject
        self._timeout = timeout
        self._on_progress = on_progress
        self._status = "the gateway has not answered"

    def next_poll(self, longest: int) -> tuple[int, float]:
        """Returns for how many seconds the gateway may hold the next request, and that request's deadline."""
        seconds = max(1, math.floor(min(longest, self.deadline - time.monotonic())))
        return seconds, min(self.deadline, after(seconds + POLL_SLACK_SECONDS))

    async def repeat(self, attempt: Callable[[], Awaitable[Any]]) -> Any:
        delay = 0.2
        limit = None
        while (began := time.monotonic()) < self.deadline:
            try:
                return await attempt()
            except SandboxError as error:
                if not isinstance(error, (NotReady, Interrupted)) and error.reason not in PASSING_LIMITS:
                    raise
                if isinstance(error, Interrupted) and time.monotonic() >= self.deadline:
                    break
                limit = error.reason if isinstance(error, Limit) else None
                resume_at = min(began + (error.retry_after or delay), self.deadline)
                status = str(error)
            await self.report(status)
            await asyncio.sleep(max(resume_at - time.monotonic(), 0))
            delay = min(delay * 2, 2)
        message = f"the {self._subject} is not ready after {self._timeout:g} seconds: {self._status}"
        raise Limit(message, limit) if limit else NotReady(message, "NotReady")

    async def report(self, status: str) -> None:
        status = status.removesuffix("; call again")
        if status != self._status:
            self._status = status
            await notify(self._on_progress, status)
