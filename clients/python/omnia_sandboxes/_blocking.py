"""Runs the asyncio classes for the blocking ones, on an event loop in one background thread.

Whatever would block that loop runs in the thread that waits for the call: callbacks, name lookups and local files. So
a slow callback delays only its own call, and a call needs no new thread, which an exit handler could not start.
"""

import asyncio
import inspect
import os
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from contextvars import ContextVar
from functools import cache
from queue import Empty
from typing import Any, cast

from ._errors import SandboxError
from ._threads import THREAD_NAME, Inbox, new_loop, open_inbox, start_loop

# How long a call that is cancelled may take to kill its command or to release its sandbox.
CLEANUP_SECONDS = 5
MAX_WORKERS = 32


class _Caller:
    """The thread that waits for a blocking call, and runs its jobs. A job of None marks the end of the call."""

    def __init__(self, jobs: Inbox, cancel: Callable[[], object]) -> None:
        self.jobs = jobs
        self.interrupted = False
        self._cancel = cancel

    def interrupt(self) -> None:
        if not self.interrupted:
            self.interrupted = True
            self._cancel()

    def forget_call(self) -> None:
        """A connection keeps the context of the call that has opened it, which must not keep the result alive."""
        self._cancel = lambda: None


_CALLER: ContextVar[_Caller] = ContextVar("caller")
_LOOPS: dict[tuple[int, bool], asyncio.AbstractEventLoop] = {}
_CLEANUPS: set[asyncio.Task[None]] = set()


def _background_loop() -> asyncio.AbstractEventLoop | None:
    """Returns None if no other thread can run, as in a __del__ while the interpreter exits."""
    if sys.is_finalizing():
        return None
    # A forked process needs a loop of its own. So does a __del__ that the garbage collector runs in the loop.
    key = (os.getpid(), asyncio._get_running_loop() in list(_LOOPS.values()))
    if key not in _LOOPS:
        try:
            loop = start_loop()
        except RuntimeError:
            return None
        if _LOOPS.setdefault(key, loop) is not loop:  # Another thread was faster.
            loop.call_soon_threadsafe(loop.stop)
    return _LOOPS[key]


def wait[T](call: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop | None = None) -> T:
    """Runs a call and returns its result. If the wait is interrupted, as by Ctrl-C, it cancels the call."""
    loop = loop or _background_loop()
    if loop is None:
        return new_loop().run_until_complete(call)
    with open_inbox() as jobs:
        return _serve(call, loop, jobs)


def _serve[T](call: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop, jobs: Inbox) -> T:
    caller = _Caller(jobs, lambda: loop.call_soon_threadsafe(cancel))
    task: asyncio.Task[T]

    def start() -> None:
        nonlocal task
        _CALLER.set(caller)
        task = loop.create_task(call)
        task.add_done_callback(lambda _: jobs.put(None))

    def cancel() -> None:
        loop.call_soon(task.cancel)  # A task that is cancelled before its first step cannot clean up.
        task.add_done_callback(_ignore_error)

    loop.call_soon_threadsafe(start)
    try:
        while job := _next_job(jobs):
            job()
    except BaseException:
        caller.interrupt()
        _serve_cleanup(jobs)
        raise
    caller.forget_call()
    return task.result()


def _next_job(jobs: Inbox) -> Any:
    """An endless wait would miss a signal that arrives just before it or at another thread, and any on Windows."""
    while True:
        with suppress(Empty):
            return jobs.get(timeout=0.5)


def _serve_cleanup(jobs: Inbox) -> None:
    """Runs the jobs of a cancelled call, for at most CLEANUP_SECONDS. Another interruption is raised only then."""
    deadline = time.monotonic() + CLEANUP_SECONDS
    interruption = None
    while (remaining := deadline - time.monotonic()) > 0:
        try:
            if not (job := jobs.get(timeout=remaining)):
                break
            job()
        except Empty:
            break
        except BaseException as error:
            interruption = error
    if interruption is not None:
        raise interruption


def _ignore_error(task: asyncio.Future[Any]) -> None:
    """Keeps asyncio from logging an error that nobody has retrieved."""
    if not task.cancelled():
        task.exception()


@cache
def _workers(_pid: int) -> ThreadPoolExecutor:
    """The loop's default executor may be busy with the program's own work. A forked process needs new threads."""
    return ThreadPoolExecutor(MAX_WORKERS, THREAD_NAME + "-worker")


async def in_thread[T](action: Callable[[], T], *, abort: Callable[[], object] | None = None) -> T:
    """Runs what would block the event loop.

    An action that itself waits for the loop needs abort, which makes it end. Such an action takes none of the workers,
    and a cancellation waits for its end.
    """
    # This is asyncio's future, because the other kind has a lock. Ctrl-C could leave that held, and so block the loop.
    loop = asyncio.get_running_loop()
    outcome: asyncio.Future[tuple[Any, BaseException | None]] = loop.create_future()
    caller = _CALLER.get(None)

    def settle(result: Any, error: BaseException | None) -> None:
        if not outcome.done():
            outcome.set_result((result, error))

    def finish(result: Any, error: BaseException | None) -> None:
        with suppress(RuntimeError):  # The call was cancelled, and its loop closed.
            loop.call_soon_threadsafe(settle, result, error)

    def job() -> None:
        if outcome.cancelled():
            return
        try:
            result = action()
        except BaseException as error:
            # StopIteration cannot pass through a coroutine, and KeyboardInterrupt or SystemExit would stop the loop.
            passes = isinstance(error, Exception) and not isinstance(error, StopIteration)
            if caller and not passes:
                caller.interrupt()
                finish(None, asyncio.CancelledError())
                raise
            finish(None, error)
        else:
            finish(result, None)

    if caller:
        caller.jobs.put(job)
    elif abort:
        if sys.is_finalizing():
            raise SandboxError("this call needs a thread: make it before the interpreter exits", "BadRequest")
        threading.Thread(target=job, daemon=True).start()
    else:
        try:
            _workers(os.getpid()).submit(job)
        except RuntimeError:  # Executors stop with the main thread, before the exit handlers run.
            job()
    try:
        result, error = await (asyncio.shield(outcome) if abort else outcome)
    except asyncio.CancelledError:
        if abort:
            abort()
            await clean_up(lambda: asyncio.shield(outcome))
        raise
    if error is not None:
        raise error
    return cast(T, result)


async def notify[T](callback: Callable[[T], object] | None, value: T) -> None:
    """Calls a user's callback: that of a blocking call in its thread, and any other in the event loop."""
    if callback is None:
        return
    if caller := _CALLER.get(None):
        # After an interruption, the callback could raise again, or delay the cleanup.
        await in_thread(lambda: None if caller.interrupted else callback(value))
    elif inspect.isawaitable(result := callback(value)):
        await result


async def clean_up(action: Callable[[], Awaitable[object]]) -> None:
    """Tries to undo a call that has failed or was cancelled, and waits up to CLEANUP_SECONDS for that.

    A cancellation is raised only after that wait, because the event loop may end as soon as the caller does. The action
    must be safe to repeat: it starts again if its own task is cancelled, as asyncio.run does to all tasks at its end.
    """
    if asyncio.current_task() in _CLEANUPS:
        return  # The action of another clean_up was cancelled, which decides whether to repeat it.
    deadline = time.monotonic() + CLEANUP_SECONDS
    cancellation = None
    task = _start_cleanup(action)
    with ExitStack() as shields:
        while (remaining := deadline - time.monotonic()) > 0:
            if task.cancelled():
                task = _start_cleanup(action)
            elif task.done():
                break
            try:
                await asyncio.wait([task], timeout=remaining)
            except asyncio.CancelledError as error:
                # anyio would cancel each new wait at once, and so keep a core busy.
                if cancellation is None and "anyio" in sys.modules and not _CALLER.get(None):
                    shields.enter_context(sys.modules["anyio"].CancelScope(shield=True))
                cancellation = error
    if cancellation is not None:
        raise cancellation


def _start_cleanup(action: Callable[[], Awaitable[object]]) -> asyncio.Task[None]:
    async def quietly() -> None:
        with suppress(SandboxError):
            await action()

    task = asyncio.create_task(quietly())
    _CLEANUPS.add(task)
    task.add_done_callback(_CLEANUPS.discard)
    return task
