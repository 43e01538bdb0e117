"""Runs the asyncio classes for the blocking ones, on an event loop in one background thread.

Whatever would block that loop runs in the thread that waits for the call: callbacks, name lookups and local files. So
a slow callback delays only its own call, and a call needs no new thread, which an atexit handler could not start.
"""

from __future__ import annotations

import asyncio
import inspect
import os
import sys
import threading
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future
from contextlib import suppress
from contextvars import ContextVar
from functools import partial
from queue import Empty, SimpleQueue
from typing import Any, TypeVar

from ._errors import SandboxError

T = TypeVar("T")
THREAD_NAME = "omnia-sandboxes"
# How long a call that is cancelled may take to kill its command or to release its sandbox.
CLEANUP_SECONDS = 5

# The jobs for the thread that waits for the current call. None marks the end of the call.
_JOBS: ContextVar[SimpleQueue[Callable[[], None] | None]] = ContextVar("jobs")
_LOOPS: dict[tuple[int, bool], _Loop] = {}


class _Loop(asyncio.SelectorEventLoop):
    def run_in_executor(  # type: ignore[override]  # Its variadic type needs Python 3.11.
        self, executor: Any, func: Callable[..., T], *args: Any,
    ) -> asyncio.Future[T]:
        outcome: Future[T] = Future()
        job = partial(_run_job, outcome, partial(func, *args))
        if sys.is_finalizing():
            job()
        else:
            _JOBS.get().put(job)
        return asyncio.wrap_future(outcome, loop=self)


def _run_job(outcome: Future[T], action: Callable[[], T]) -> None:
    if not outcome.set_running_or_notify_cancel():
        return
    try:
        outcome.set_result(action())
    except BaseException as error:
        # A future of asyncio cannot hold StopIteration, and KeyboardInterrupt or SystemExit would stop the loop.
        if isinstance(error, Exception) and not isinstance(error, StopIteration):
            outcome.set_exception(error)
            return
        outcome.set_exception(asyncio.CancelledError())
        raise


def _background_loop() -> _Loop:
    """A forked process needs a loop of its own. So does a __del__ that the garbage collector runs in the loop."""
    key = (os.getpid(), threading.current_thread().name == THREAD_NAME)
    if key not in _LOOPS:
        loop = _Loop()
        if _LOOPS.setdefault(key, loop) is loop:
            threading.Thread(target=loop.run_forever, name=THREAD_NAME, daemon=True).start()
        else:
            loop.close()
    return _LOOPS[key]


def wait(call: Coroutine[Any, Any, T]) -> T:
    """Runs a call and returns its result. If the wait is interrupted, as by Ctrl-C, it cancels the call."""
    if sys.is_finalizing():  # Only a __del__ calls this late, when all other threads have stopped.
        return _Loop().run_until_complete(call)
    loop = _background_loop()
    jobs: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
    task: asyncio.Task[T]

    def start() -> None:
        nonlocal task
        _JOBS.set(jobs)
        task = loop.create_task(call)
        task.add_done_callback(lambda _: jobs.put(None))

    def cancel() -> None:
        task.cancel()
        task.add_done_callback(_ignore_error)

    loop.call_soon_threadsafe(start)
    try:
        while job := jobs.get():
            job()
    except BaseException:
        loop.call_soon_threadsafe(cancel)
        with suppress(Empty):
            while job := jobs.get(timeout=CLEANUP_SECONDS):
                job()
        raise
    return task.result()


def _ignore_error(task: asyncio.Future[Any]) -> None:
    """Keeps asyncio from logging an error that nobody has retrieved."""
    if not task.cancelled():
        task.exception()


async def notify(callback: Callable[[T], object] | None, value: T) -> None:
    """Calls a user's callback: that of a blocking call in its thread, and any other in the event loop."""
    if callback is None:
        return
    loop = asyncio.get_running_loop()
    if isinstance(loop, _Loop):
        await loop.run_in_executor(None, callback, value)
    elif inspect.isawaitable(result := callback(value)):
        await result


async def clean_up(action: Awaitable[object]) -> None:
    """Tries to undo a call that has failed or was cancelled. A second cancellation does not stop it."""

    async def quietly() -> None:
        with suppress(SandboxError):
            await action

    await asyncio.wait([asyncio.create_task(quietly())], timeout=CLEANUP_SECONDS)
