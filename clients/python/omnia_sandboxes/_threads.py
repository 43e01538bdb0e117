"""Real threads, and queues between them, also where gevent or eventlet has replaced threads by greenlets.

asyncio records its running loop for a whole thread. If our loop ran in a greenlet, all others would seem to run inside
it, and Django would refuse their queries. A greenlet that waits for a real thread must in turn let the others run.
"""

import asyncio
import os
import queue
import selectors
import socket
import sys
import threading
from collections import deque
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from importlib import import_module
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, Protocol

THREAD_NAME = "omnia-sandboxes"


def _uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and any(map(monkey.is_module_patched, ("socket", "threading", "queue")))


def _uses_eventlet() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    return patcher is not None and any(map(patcher.is_monkey_patched, ("socket", "thread")))


def _original(module: str, name: str) -> Any:
    """Returns what gevent or eventlet has replaced."""
    if _uses_gevent():
        return import_module("gevent.monkey").get_original(module, name)
    return getattr(import_module("eventlet.patcher").original(module), name)


def new_loop(selector: selectors.BaseSelector | None = None) -> asyncio.AbstractEventLoop:
    loop = asyncio.SelectorEventLoop(selector)
    loop.set_task_factory(_new_task)
    return loop


def _new_task(loop: asyncio.AbstractEventLoop, coro: Any, **options: Any) -> Any:
    """Takes Task from the module that implements current_task, on which aiohttp depends.

    nest_asyncio replaces asyncio.Task by a class that the built-in current_task does not see.
    """
    module: Any = getattr(asyncio.current_task, "__self__", asyncio)
    return module.Task(coro, loop=loop, **options)


def start_loop() -> asyncio.AbstractEventLoop:
    """Runs a new event loop in a thread of the operating system, which does not keep the program from exiting."""
    if _uses_gevent() or _uses_eventlet():
        loop = new_loop(selectors.SelectSelector() if os.name == "nt" else _OriginalPoll())
        _original("_thread", "start_new_thread")(loop.run_forever, ())
    else:
        loop = new_loop()
        threading.Thread(target=loop.run_forever, name=THREAD_NAME, daemon=True).start()
    return loop


class _OriginalPoll(selectors.SelectSelector):
    """Waits in the system's poll. The selectors of gevent work only in the thread that has created them."""

    def __init__(self) -> None:
        super().__init__()
        self._new_poll = _original("select", "poll")
        readable, writable = _original("select", "POLLIN"), _original("select", "POLLOUT")
        self._flags = {EVENT_READ: readable, EVENT_WRITE: writable, EVENT_READ | EVENT_WRITE: readable | writable}
        self._events = {flags: events for events, flags in self._flags.items()}

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        keys = self.get_map()
        poll = self._new_poll()
        for key in keys.values():
            poll.register(key.fd, self._flags[key.events])
        ready = poll.poll(None if timeout is None else max(timeout, 0) * 1000)
        # Any other flag is an error or a hang-up, which concerns both directions.
        return [(keys[fd], self._events.get(flags, keys[fd].events)) for fd, flags in ready]


class Inbox(Protocol):
    """A queue that any thread may add to, and only its creator reads. After its timeout, get raises queue.Empty."""

    def put(self, item: Any) -> None: ...
    def get(self, *, timeout: float) -> Any: ...


def open_inbox() -> AbstractContextManager[Inbox]:
    if _uses_gevent():
        return nullcontext(_GeventInbox())
    if _uses_eventlet():
        return closing(_SocketInbox())
    return nullcontext(queue.SimpleQueue())


class _GeventInbox:
    def __init__(self) -> None:
        self._hub = import_module("gevent").get_hub()
        self._items = import_module("gevent.queue").Queue()

    def put(self, item: Any) -> None:
        self._hub.loop.run_callback_threadsafe(self._items.put, item)

    def get(self, *, timeout: float) -> Any:
        return self._items.get(timeout=timeout)


class _SocketInbox:
    """With eventlet, only I/O can wake a greenlet from another thread."""

    def __init__(self) -> None:
        self._items: deque[Any] = deque()
        self._reader, self._writer = socket.socketpair()
        self._writer.setblocking(False)
        self._writing = _original("_thread", "allocate_lock")()

    def close(self) -> None:
        with self._writing:
            self._writer.close()
        self._reader.close()

    def put(self, item: Any) -> None:
        self._items.append(item)
        with self._writing, suppress(OSError):  # The reader has left, or has enough bytes to wake up.
            self._writer.send(b"\0")

    def get(self, *, timeout: float) -> Any:
        self._reader.settimeout(timeout)
        while not self._items:
            try:
                self._reader.recv(4096)
            except TimeoutError:
                raise queue.Empty from None
        return self._items.popleft()
