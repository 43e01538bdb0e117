"""Keeps the event loop of top-level await, whose tasks, timers and servers go on between executions.

Unlike in Jupyter, the loop does not run during code without await. Such code can therefore call asyncio.run.
"""

from __future__ import annotations

import asyncio
import functools
import os
import select
import sys
import weakref
from contextlib import suppress
from typing import Any


class EventLoop:
    def __init__(self) -> None:
        self.loop = asyncio.SelectorEventLoop()
        # The tasks of interrupted code, which may still be cleaning up during later code.
        self.abandoned: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()
        asyncio.set_event_loop(self.loop)
        if sys.version_info < (3, 12):  # a forked worker would share the loop's sockets, and run its tasks
            os.register_at_fork(after_in_child=lambda: asyncio.set_event_loop(asyncio.new_event_loop()))

    def get(self) -> asyncio.AbstractEventLoop:
        """Replaces the loop if the code has closed it, or runs it in a thread of its own."""
        in_other_thread = self.loop.is_running() and asyncio._get_running_loop() is not self.loop
        if in_other_thread or self.loop.is_closed():
            self.loop = asyncio.SelectorEventLoop()
        return self.loop

    def make_current(self) -> None:
        """Keeps a loop that the code has set itself. asyncio.run leaves the thread without any."""
        with suppress(RuntimeError):
            if not asyncio.get_event_loop().is_closed():
                return
        asyncio.set_event_loop(self.get())

    def wait_for(self, coroutine: Any) -> object:
        loop = self.get()
        task = loop.create_task(coroutine)
        try:
            return loop.run_until_complete(task)
        finally:
            if task.cancel():
                self.abandoned.add(task)

    def in_abandoned_task(self) -> bool:
        return asyncio._get_running_loop() is self.loop and asyncio.current_task() in self.abandoned

    def run_until_readable(self, descriptor: int) -> None:
        """Returns early if the loop cannot run, for example because Playwright has left its own loop running."""
        readable = False
        with suppress(Exception):
            while not readable:  # a task may stop the loop
                loop = self.get()
                loop.add_reader(descriptor, loop.stop)
                try:
                    with suppress(SystemExit, KeyboardInterrupt):  # these only end the task that has raised them
                        loop.run_forever()
                finally:
                    loop.remove_reader(descriptor)
                readable = bool(select.select([descriptor], [], [], 0)[0])


def allow_create_task_without_await() -> None:
    """Notebooks start background work with asyncio.create_task. Libraries still see that no loop is running."""

    @functools.wraps(asyncio.create_task)
    def create_task(coro: Any, **options: Any) -> Any:
        if asyncio._get_running_loop() is None and sys._getframe(1).f_globals.get("__name__") == "__main__":
            return asyncio.get_event_loop().create_task(coro, **options)
        return asyncio.tasks.create_task(coro, **options)

    vars(asyncio)["create_task"] = create_task


event_loop = EventLoop()
