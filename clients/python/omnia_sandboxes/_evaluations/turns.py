"""Queues the calls that go through a kubeconfig, because the server forwards only 64 of a namespace at once."""

import asyncio
import time
import weakref
from collections.abc import Awaitable, Callable

from .._errors import Limit, SandboxError
from . import harness
from .differences import Difference

# The rest is left for the sandboxes that are starting.
CALLS_AT_ONCE = 60
# After a longer wait in all, a time limit of the harness is a fault, and not the task's own result.
HARMLESS_SECONDS = 5
WAITING = Difference("waiting", f"through a kubeconfig, calls beyond {CALLS_AT_ONCE} at once wait for their turn")

_queues: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, asyncio.Semaphore] = weakref.WeakKeyDictionary()


class Turns:
    """The calls of one sandbox. report is awaited when the first has to wait."""

    def __init__(
        self,
        report: Callable[[Difference], Awaitable[None]],
        record_fault: Callable[[SandboxError], None],
    ) -> None:
        self._report = report
        self._record_fault = record_fault
        self._has_waited = False
        self._waited = 0.0

    async def take[T](self, action: Callable[[], Awaitable[T]]) -> T:
        """Runs an action in its turn. The action may raise Limit only if it is safe to repeat."""
        if harness.has_token():
            return await action()
        queue = _queues.setdefault(asyncio.get_running_loop(), asyncio.Semaphore(CALLS_AT_ONCE))
        try:
            await (self._wait(queue.acquire) if queue.locked() else queue.acquire())
            try:
                return await self._until_admitted(action)
            finally:
                queue.release()
        except asyncio.CancelledError:
            if self._waited > HARMLESS_SECONDS:
                message = f"the harness's time limit has passed, of which calls waited for {self._waited:.0f} s"
                self._record_fault(Limit(f"{message} ({WAITING})", "Waiting"))
            raise

    async def _until_admitted[T](self, action: Callable[[], Awaitable[T]]) -> T:
        while True:
            try:
                return await action()
            except Limit as error:  # Another program uses the namespace too.
                if error.reason != "TooManyRequests" or not error.retry_after:  # It is the sandbox's own limit.
                    raise
            await self._wait(lambda: asyncio.sleep(1))

    async def _wait(self, until: Callable[[], Awaitable[object]]) -> None:
        if not self._has_waited:
            self._has_waited = True
            await self._report(WAITING)
        began = time.monotonic()
        try:
            await until()
        finally:
            self._waited += time.monotonic() - began
