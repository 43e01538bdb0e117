"""Sandbox for asyncio. Each call runs in a thread of its own, and cancelling it closes its connections."""

from __future__ import annotations

import asyncio
import functools
import inspect
import socket
import threading
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Literal, TypeVar, overload

from . import _gateway
from ._errors import SandboxError
from ._process import CommandHandle, OnText
from ._results import CommandResult
from ._sandbox import Commands, Files, Sandbox
from ._transfer import FileEvent, Watch

if TYPE_CHECKING:
    from typing_extensions import ParamSpec

    P = ParamSpec("P")
T = TypeVar("T")
U = TypeVar("U")
# How long a call that is cancelled waits for its thread.
CLEANUP_SECONDS = 5


class Cancellation:
    """The connections of one call."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sockets: list[socket.socket] = []
        self._cancelled = False

    def add(self, connection: socket.socket) -> None:
        with self._lock:
            self._sockets = [other for other in self._sockets if other.fileno() >= 0] + [connection]
            if self._cancelled:
                raise asyncio.CancelledError

    def cancel(self) -> None:
        with self._lock:
            self._cancelled = True
            for connection in self._sockets:
                with suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)


async def in_thread(action: Callable[[], T], cancellation: Cancellation | None = None) -> T:
    """asyncio.to_thread has few threads, so some long commands would hold up all other calls."""
    connections = cancellation or Cancellation()
    outcome: Future[T] = Future()
    outcome.set_running_or_notify_cancel()

    def work() -> None:
        _gateway.CANCELLATION.set(connections.add)
        try:
            outcome.set_result(action())
        except BaseException as error:
            outcome.set_exception(error)

    threading.Thread(target=work, daemon=True).start()
    try:
        return await asyncio.wrap_future(outcome)
    except asyncio.CancelledError:
        connections.cancel()
        ended = asyncio.wrap_future(outcome)  # The thread may still have to kill a command, or release a sandbox.
        ended.add_done_callback(lambda done: done.cancelled() or done.exception())
        await asyncio.wait([ended], timeout=CLEANUP_SECONDS)
        raise


def on_loop(callback: Callable[[Any], object], loop: asyncio.AbstractEventLoop) -> Callable[[Any], None]:
    """Runs a callback in the event loop, and waits for it. It may be a coroutine function."""

    async def call(value: object) -> None:
        if inspect.isawaitable(result := callback(value)):
            await result

    return lambda value: asyncio.run_coroutine_threadsafe(call(value), loop).result()


def awaitable(method: Callable[P, T]) -> Callable[P, Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def call(*args: Any, **options: Any) -> T:
        bound = inspect.signature(method).bind(*args, **options)
        for name, value in bound.arguments.items():
            if name.startswith("on_") and value:
                bound.arguments[name] = on_loop(value, asyncio.get_running_loop())
        return await in_thread(lambda: method(*bound.args, **bound.kwargs))

    return call


def wrapped(method: Callable[P, Awaitable[T]], wrap: Callable[[T], U]) -> Callable[P, Coroutine[Any, Any, U]]:
    @functools.wraps(method)
    async def call(*args: Any, **options: Any) -> U:
        return wrap(await method(*args, **options))

    return call


class AsyncCommandHandle:
    """CommandHandle for asyncio. Cancelling wait leaves the process running."""

    def __init__(self, handle: CommandHandle) -> None:
        self._handle = handle
        self.pid = handle.pid
        self.wait = awaitable(handle.wait)
        self.send_stdin = awaitable(handle.send_stdin)
        self.close_stdin = awaitable(handle.close_stdin)
        self.resize = awaitable(handle.resize)
        self.kill = awaitable(handle.kill)

    @property
    def missed_bytes(self) -> int:
        return self._handle.missed_bytes


class AsyncCommands:
    """Commands for asyncio. Cancelling a run in the foreground kills its command."""

    def __init__(self, commands: Commands) -> None:
        self._run: Callable[..., Awaitable[CommandResult | CommandHandle]] = awaitable(commands.run)
        self.connect = wrapped(awaitable(commands.connect), AsyncCommandHandle)
        self.list = awaitable(commands.list)
        self.kill = awaitable(commands.kill)

    @overload
    async def run(
        self, cmd: str | Sequence[str], cwd: str | None = ..., envs: Mapping[str, str] | None = ..., timeout: float | None = ...,
        on_stdout: OnText | None = ..., on_stderr: OnText | None = ..., *, stdin: str | None = ..., background: Literal[False] = ...,
    ) -> CommandResult: ...
    @overload
    async def run(
        self, cmd: str | Sequence[str], cwd: str | None = ..., envs: Mapping[str, str] | None = ..., timeout: float | None = ...,
        on_stdout: OnText | None = ..., on_stderr: OnText | None = ..., *, stdin: str | bool | None = ..., background: Literal[True],
    ) -> AsyncCommandHandle: ...
    async def run(self, *args: Any, **options: Any) -> CommandResult | AsyncCommandHandle:
        """See Commands.run."""
        outcome = await self._run(*args, **options)
        return AsyncCommandHandle(outcome) if isinstance(outcome, CommandHandle) else outcome


class AsyncWatch:
    """Watch for asyncio. Close it, or use it in an async with block."""

    def __init__(self, watch: Watch, cancellation: Cancellation) -> None:
        self._watch = watch
        self._cancellation = cancellation

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> FileEvent:
        if (event := await in_thread(lambda: next(self._watch, None), self._cancellation)) is None:
            raise StopAsyncIteration
        return event

    async def close(self) -> None:
        self._cancellation.cancel()
        with suppress(ValueError):  # A thread still reads, and closes it when that fails.
            self._watch.close()

    async def __aenter__(self) -> AsyncWatch:
        return self

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        await self.close()


class AsyncFiles:
    """Files for asyncio. To read a file that does not fit into memory, use download."""

    def __init__(self, files: Files) -> None:
        self._files = files
        self._read: Callable[..., Awaitable[str | bytes]] = awaitable(files.read)
        self.write = awaitable(files.write)
        self.upload = awaitable(files.upload)
        self.download = awaitable(files.download)
        self.list = awaitable(files.list)
        self.exists = awaitable(files.exists)
        self.get_info = awaitable(files.get_info)
        self.make_dir = awaitable(files.make_dir)
        self.rename = awaitable(files.rename)
        self.remove = awaitable(files.remove)

    @overload
    async def read(self, path: str, format: Literal["text"] = ..., *, max_bytes: int = ..., timeout: float = ...) -> str: ...
    @overload
    async def read(self, path: str, format: Literal["bytes"], *, max_bytes: int = ..., timeout: float = ...) -> bytes: ...
    async def read(self, path: str, format: str = "text", **limits: Any) -> str | bytes:
        """See Files.read."""
        if format == "stream":
            raise SandboxError('format="stream" would block the event loop: use download', "BadRequest")
        return await self._read(path, format, **limits)

    async def watch_dir(self, path: str, recursive: bool = False, timeout: float | None = None) -> AsyncWatch:
        """See Files.watch_dir."""
        cancellation = Cancellation()
        return AsyncWatch(await in_thread(lambda: self._files.watch_dir(path, recursive, timeout), cancellation), cancellation)


class AsyncPty:
    """Pty for asyncio."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.create = wrapped(awaitable(sandbox.pty.create), AsyncCommandHandle)


class AsyncCodeContexts:
    """CodeContexts for asyncio."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.create = awaitable(sandbox.code_contexts.create)
        self.list = awaitable(sandbox.code_contexts.list)
        self.restart = awaitable(sandbox.code_contexts.restart)
        self.remove = awaitable(sandbox.code_contexts.remove)


def _wrap(sandbox: Sandbox) -> AsyncSandbox:
    return AsyncSandbox(sandbox)


class AsyncSandbox:
    """Sandbox for asyncio, with the same methods and arguments. Callbacks run in the event loop, and may be coroutine functions.

    async with await AsyncSandbox.create("my-agent") as sandbox:
        print((await sandbox.commands.run("uname -s")).stdout)
    """

    create = staticmethod(wrapped(awaitable(Sandbox.create), _wrap))
    connect = staticmethod(wrapped(awaitable(Sandbox.connect), _wrap))
    list = staticmethod(awaitable(Sandbox.list))

    def __init__(self, sandbox: Sandbox) -> None:
        self.session = sandbox.session
        self.mcp_url = sandbox.mcp_url
        self.mcp_headers = sandbox.mcp_headers
        self.commands = AsyncCommands(sandbox.commands)
        self.files = AsyncFiles(sandbox.files)
        self.pty = AsyncPty(sandbox)
        self.code_contexts = AsyncCodeContexts(sandbox)
        self.run_code = awaitable(sandbox.run_code)
        self.call = awaitable(sandbox.call)
        self.last_disruption = awaitable(sandbox.last_disruption)
        self.get_info = awaitable(sandbox.get_info)
        self.get_url = awaitable(sandbox.get_url)
        self.keep_for = awaitable(sandbox.keep_for)
        self.end_after = awaitable(sandbox.end_after)
        self.suspend = awaitable(sandbox.suspend)
        self.kill = awaitable(sandbox.kill)

    async def __aenter__(self) -> AsyncSandbox:
        return self

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        try:
            await self.kill()
        except SandboxError:
            if error is None:  # A failed release must not hide the block's own error.
                raise
