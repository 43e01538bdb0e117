"""Processes that outlive a call."""

import asyncio
import base64
import math
import time
import weakref
from contextlib import closing
from typing import Protocol

from ._blocking import notify
from ._errors import Interrupted, NotReady, ToolError, error_for, interrupted
from ._output import KEPT_BYTES, OnData, OnText, Transcript
from ._results import CommandResult
from ._transport.front import Front, Stream
from ._transport.http import PIECE_BYTES, after

SERVICE = "/process.Process/"
# The pauses before each new attempt to attach. They outlast the restart of a gateway.
REATTACH_DELAYS = (0, 0.2, 0.5, 1, 2, 4, 8)
# How much of a new process's stream is buffered for the first wait.
READ_AHEAD_BYTES = 16 << 20
# An open stream keeps its sandbox in use, so a process without callbacks is read ahead only for this long.
READ_AHEAD_SECONDS = 5


class ReadAhead:
    """Buffers the stream that has started a process, because the sandbox drops output while no stream is attached.

    A stream that nobody reads would block the process. So at either limit, or when the event loop ends, the stream is
    closed and its buffer is discarded.
    """

    def __init__(self, stream: Stream, seconds: float | None) -> None:
        self._stream: Stream | None = stream
        self._loop = asyncio.get_running_loop()
        self._task = asyncio.create_task(stream.read_ahead(READ_AHEAD_BYTES))
        # A program may close its loop without waiting for the process.
        self._task._log_destroy_pending = False  # type: ignore[attr-defined]
        self._task.add_done_callback(self._close_if_incomplete)
        if seconds is not None:
            self._loop.call_later(seconds, self._task.cancel)

    async def take(self, deadline: float) -> Stream | None:
        """Returns the stream, which breaks at the deadline. It returns None if the caller has to attach again."""
        if self._loop is not asyncio.get_running_loop():
            self.close()
            return None
        self._task.remove_done_callback(self._close_if_incomplete)
        self._task.cancel()
        try:
            await asyncio.wait([self._task])
        except asyncio.CancelledError:
            self.close()
            raise
        stream, self._stream = self._stream, None
        if stream and deadline < math.inf:
            self._loop.call_later(deadline - time.monotonic(), stream.close)
        return stream

    def close(self) -> None:
        """Any thread may call it."""
        stream, self._stream = self._stream, None
        if stream:
            stream.close()

    def _close_if_incomplete(self, task: asyncio.Task[bool]) -> None:
        if task.cancelled() or not task.result():
            self.close()


class Process:
    """What the handles of a process know of it."""

    def __init__(
        self,
        front: Front,
        pid: int,
        tag: str | None = None,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
        kept_bytes: int = KEPT_BYTES,
    ) -> None:
        self.front = front
        self.pid = pid
        # Another process may get the pid after a restart of the sandbox, but not the tag.
        self.selector: dict[str, object] = {"tag": tag} if tag else {"pid": pid}
        self.on_stdout = on_stdout
        self.on_stderr = on_stderr
        self.transcript = Transcript(kept_bytes)
        self._ahead: ReadAhead | None = None
        self._input_locks: dict[asyncio.AbstractEventLoop, asyncio.Lock] = {}

    def input_lock(self) -> asyncio.Lock:
        """Returns the lock that keeps calls in order. Concurrent requests would overtake each other."""
        return self._input_locks.setdefault(asyncio.get_running_loop(), asyncio.Lock())

    def read_ahead(self, stream: Stream) -> None:
        """Keeps the stream that has started the process for the first attach, as long as a handle exists."""
        self._ahead = ReadAhead(stream, None if self.on_stdout or self.on_stderr else READ_AHEAD_SECONDS)
        weakref.finalize(self, self._ahead.close)

    async def attach(self, deadline: float = math.inf) -> Stream:
        ahead, self._ahead = self._ahead, None
        if ahead and (stream := await ahead.take(deadline)):
            return stream
        request = {"process": self.selector, "offset": self.transcript.offset}
        return await self.front.stream(SERVICE + "Connect", request, deadline=deadline)

    async def call(self, method: str, **fields: object) -> None:
        await self.front.call(SERVICE + method, {"process": self.selector, **fields})


class Follower:
    """Reads a process's output, and attaches again if its connection breaks."""

    def __init__(self, process: Process, timeout: float | None = None, stream: Stream | None = None) -> None:
        self._process = process
        self._deadline = after(timeout)
        self._stream = stream
        self._failures = 0

    async def next(self) -> tuple[str, bytes] | None:
        """Returns the next piece of output, or None once the process has ended."""
        while self._process.transcript.end is None:
            try:
                if piece := await self._read():
                    return piece
            except Interrupted, NotReady:
                self.close()
                if time.monotonic() >= self._deadline:
                    raise TimeoutError("the wait has timed out") from None
                if self._failures == len(REATTACH_DELAYS):
                    raise
                await asyncio.sleep(REATTACH_DELAYS[self._failures])
                self._failures += 1
        return None

    async def drain(
        self,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
        on_data: OnData | None = None,
    ) -> CommandResult:
        process = self._process
        with closing(self):
            while piece := await self.next():
                await notify(on_data, piece[1])
                await process.transcript.pass_on(*piece, on_stdout or process.on_stdout, on_stderr or process.on_stderr)
        return process.transcript.result()

    def close(self) -> None:
        if self._stream:
            self._stream.close()
        self._stream = None

    async def _read(self) -> tuple[str, bytes] | None:
        if self._stream is None:
            if self._failures and (await self._process.front.api("info", {}))["state"] == "Suspended":
                # Attaching would resume it.
                raise error_for("Suspended", "the sandbox was suspended, which has ended its processes")
            self._stream = await self._process.attach(self._deadline)
        message = await self._stream.next()
        if message is None:
            raise interrupted("the stream ended early")
        if "start" not in message["event"]:
            self._failures = 0
        return self._process.transcript.take(message)


class _HandleLike(Protocol):
    """A handle of a process, such as the blocking CommandHandle."""

    _process: Process
    pid: int


class AsyncCommandHandle:
    """CommandHandle for asyncio, with all its methods but output. Cancelling wait leaves the process running."""

    def __init__(self, handle: Process | _HandleLike) -> None:
        self._process: Process = handle if isinstance(handle, Process) else handle._process
        self.pid = handle.pid

    @property
    def missed_bytes(self) -> int:
        return self._process.transcript.missed_bytes

    async def wait(
        self,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
        on_data: OnData | None = None,
        timeout: float | None = None,
    ) -> CommandResult:
        """Passes output to the callbacks until the process ends. See CommandHandle.wait."""
        return await Follower(self._process, timeout).drain(on_stdout, on_stderr, on_data)

    async def send_stdin(self, data: str | bytes) -> None:
        """Writes to the process's input or terminal."""
        content = data.encode() if isinstance(data, str) else data
        async with self._process.input_lock():
            for offset in range(0, len(content), PIECE_BYTES):
                piece = base64.b64encode(content[offset : offset + PIECE_BYTES]).decode()
                await self._process.call("SendInput", input={"stdin": piece})

    async def close_stdin(self) -> None:
        """Makes the process read the end of its input."""
        async with self._process.input_lock():
            await self._process.call("CloseStdin")

    async def resize(self, rows: int, cols: int) -> None:
        """Changes the size of the process's terminal."""
        async with self._process.input_lock():
            await self._process.call("Update", pty={"size": {"rows": rows, "cols": cols}})

    async def kill(self, signal: str = "SIGKILL") -> bool:
        """Sends a signal, and returns False if the process and its descendants have ended."""
        try:
            await self._process.call("SendSignal", signal=signal, descendants=True)
        except ToolError as error:
            if error.reason == "NotFound":
                return False
            raise
        return True
