"""Starts commands and terminals."""

import asyncio
import builtins
import json
import uuid
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from typing import Any, Literal, overload

from ._blocking import clean_up
from ._errors import Interrupted, SandboxError, ToolError, interrupted, wrong_option
from ._output import KEPT_BYTES, OnText, Transcript
from ._process import SERVICE, AsyncCommandHandle, Follower, Process
from ._results import CommandResult, ProcessInfo
from ._transport.front import Front, Stream, retry
from ._transport.http import after
from ._transport.refusals import ReadError, basic_error, tool_error
from ._transport.wait import IN_FLIGHT_SECONDS

# A call gets this long beyond its own work, for example to resume its sandbox.
SLACK_SECONDS = 120
# The timeout of a command whose call has none. That of the class is for MCP's clients, which give up much sooner.
DEFAULT_COMMAND_SECONDS = 30 * 60
# No class has a longer default timeout.
MAX_COMMAND_SECONDS = 3600
# The tool server can withhold all output but this much of its end.
MAX_TAIL_BYTES = 16 << 20
# A caller that keeps no more than this accepts a gap in the output.
SHORT_TAIL_BYTES = 1 << 20


class AsyncCommands:
    """Commands for asyncio. Cancelling a run in the foreground kills its command."""

    def __init__(self, front: Front) -> None:
        self._front = front

    async def connect(self, pid: int) -> AsyncCommandHandle:
        """Returns a handle for a background process, whoever has started it."""
        process = Process(await retry(self._front.until_restart), pid)  # After a restart, the pid is another's.

        async def check() -> None:
            with closing(await process.attach()) as stream:
                process.transcript.notice = (await stream.next() or {}).get("notice")

        await retry(check)
        return AsyncCommandHandle(process)

    async def list(self) -> builtins.list[ProcessInfo]:
        """Returns the background processes that run."""
        listed = await retry(lambda: self._front.call(SERVICE + "List", {}))
        return [
            ProcessInfo(p["pid"], p["config"]["cmd"], tuple(p["config"].get("args", ())), p["config"].get("cwd"))
            for p in listed.get("processes", [])
        ]

    async def kill(self, pid: int) -> bool:
        """Kills a background process with its descendants, and returns False if all have ended."""
        return await AsyncCommandHandle(Process(self._front, pid)).kill()

    @overload
    async def run(
        self,
        cmd: str | Sequence[str],
        cwd: str | None = ...,
        envs: Mapping[str, str] | None = ...,
        timeout: float | None = ...,
        on_stdout: OnText | None = ...,
        on_stderr: OnText | None = ...,
        *,
        stdin: str | bytes | None = ...,
        background: Literal[False] = ...,
        user: str | None = ...,
        max_output_bytes: int | None = ...,
    ) -> CommandResult: ...
    @overload
    async def run(
        self,
        cmd: str | Sequence[str],
        cwd: str | None = ...,
        envs: Mapping[str, str] | None = ...,
        timeout: float | None = ...,
        on_stdout: OnText | None = ...,
        on_stderr: OnText | None = ...,
        *,
        stdin: str | bytes | bool | None = ...,
        background: Literal[True],
        user: str | None = ...,
        max_output_bytes: int | None = ...,
    ) -> AsyncCommandHandle: ...
    async def run(
        self,
        cmd: str | Sequence[str],
        cwd: str | None = None,
        envs: Mapping[str, str] | None = None,
        timeout: float | None = None,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
        *,
        stdin: str | bytes | bool | None = None,
        background: bool = False,
        user: str | None = None,
        max_output_bytes: int | None = None,
    ) -> CommandResult | AsyncCommandHandle:
        """Runs a string with the class's shell, or a list without a shell, once. See Commands.run."""
        if stdin is True and not background:
            raise SandboxError("stdin=True needs background=True: otherwise give the input as a string", "BadRequest")
        kept = KEPT_BYTES if max_output_bytes is None else max_output_bytes
        if isinstance(kept, bool) or not isinstance(kept, int) or kept < 1:
            raise wrong_option("max_output_bytes", max_output_bytes, "a whole number from 1")
        data = _input(stdin)
        if not background and timeout != 0:
            front = self._front.as_user(user)
            return await _run(front, cmd, cwd, envs, timeout, data, on_stdout, on_stderr, max_output_bytes)
        request = {**_request(cmd, cwd, envs, timeout), "stdin": bool(stdin)}
        process, stream = await _start(self._front, request, user, on_stdout, on_stderr, kept)
        process.transcript.whole = max_output_bytes is None and not background
        handle = AsyncCommandHandle(process)
        try:
            if background:
                process.read_ahead(stream)
                await _feed(handle, data)
                return handle
            # Without a time limit it may run for days, so it has to outlast a broken connection.
            result = await _wait_while_feeding(handle, Follower(process, stream=stream), data)
        except BaseException:
            await clean_up(handle.kill)
            raise
        needs_all_output = self._front.fail_on_loss or kept > SHORT_TAIL_BYTES
        if handle.missed_bytes and needs_all_output:
            message = (
                f"the command has run, but {handle.missed_bytes} bytes of its output were lost while its connection"
            )
            raise Interrupted(message + " was broken: run it again, or redirect its output to a file", "Interrupted")
        return result


class AsyncPty:
    """Pty for asyncio."""

    def __init__(self, front: Front) -> None:
        self._front = front

    async def create(
        self,
        cmd: str | Sequence[str] | None = None,
        *,
        rows: int = 24,
        cols: int = 80,
        cwd: str | None = None,
        envs: Mapping[str, str] | None = None,
        timeout: float | None = None,
        user: str | None = None,
    ) -> AsyncCommandHandle:
        """Starts a command in a new terminal, by default the class's shell. See Pty.create."""
        request = _request(cmd or ["", "-i"], cwd, {"TERM": "xterm-256color", **(envs or {})}, timeout)
        process, stream = await _start(self._front, {**request, "pty": {"size": {"rows": rows, "cols": cols}}}, user)
        process.read_ahead(stream)
        return AsyncCommandHandle(process)


def milliseconds(seconds: float | None) -> int | None:
    if seconds is not None and seconds < 0:
        raise SandboxError(f"timeout is {seconds}: give a number of seconds, or 0 for no limit", "BadRequest")
    return max(round(seconds * 1000), 1) if seconds else None


def _input(stdin: object) -> bytes:
    if isinstance(stdin, str):
        return stdin.encode(errors="replace")
    if isinstance(stdin, (bytes, bytearray, memoryview)):
        return bytes(stdin)
    if stdin is None or isinstance(stdin, bool):
        return b""
    raise wrong_option("stdin", stdin, "a string or bytes")


def _text(value: object) -> object:
    """Programs also give numbers as arguments and variables."""
    return json.dumps(value) if isinstance(value, (int, float)) else value


def _request(
    cmd: str | Sequence[str],
    cwd: str | None,
    envs: Mapping[str, str] | None,
    timeout: float | None,
) -> dict[str, Any]:
    if not cmd:
        raise SandboxError("cmd is empty: give a command line, or a program and its arguments", "BadRequest")
    program, *args = ["", "-c", cmd] if isinstance(cmd, str) else map(_text, cmd)  # "" is the class's shell.
    variables = {name: _text(value) for name, value in (envs or {}).items() if value is not None}
    process = {"cmd": program, "args": args, "cwd": cwd, "envs": variables}
    return {"process": process, "timeoutMs": milliseconds(timeout)}


async def _run(
    front: Front,
    cmd: str | Sequence[str],
    cwd: str | None,
    envs: Mapping[str, str] | None,
    timeout: float | None,
    stdin: bytes,
    on_stdout: OnText | None,
    on_stderr: OnText | None,
    max_output_bytes: int | None,
) -> CommandResult:
    """Runs a command that is killed if its stream closes."""
    seconds = DEFAULT_COMMAND_SECONDS if timeout is None else timeout
    kept = max_output_bytes or KEPT_BYTES
    try:
        request = _request(cmd, cwd, envs, seconds)
    except SandboxError as error:  # Wrong arguments are a ToolError, whichever side finds them.
        raise ToolError(str(error), "ToolError") from None
    if not on_stdout and not on_stderr and kept <= MAX_TAIL_BYTES:
        request["tailBytes"] = kept
    deadline = after(seconds + SLACK_SECONDS)
    stream = await front.stream(SERVICE + "Run", request, stdin, deadline=deadline, read_error=basic_error)
    transcript = Transcript(kept)
    transcript.whole = max_output_bytes is None
    with closing(stream):
        message = await stream.next(basic_error)
        while message:
            if piece := transcript.take(message):
                await transcript.pass_on(*piece, on_stdout, on_stderr)
            message = await stream.next(lambda error: interrupted(error["message"]))
    if transcript.end is None:
        raise interrupted("the stream ended early")
    if timeout is None and transcript.end.get("timedOut"):
        why = f"it has run for {seconds:g} seconds: give a longer timeout, or 0 for no limit"
        raise transcript.stopped(why, "DefaultTimeout")
    return transcript.result()


async def _start(
    front: Front,
    request: Mapping[str, Any],
    user: str | None,
    on_stdout: OnText | None = None,
    on_stderr: OnText | None = None,
    kept_bytes: int = KEPT_BYTES,
    read_error: ReadError = tool_error,
) -> tuple[Process, Stream]:
    tag = str(uuid.uuid4())
    try:
        stream = await front.as_user(user).stream(SERVICE + "Start", {**request, "tag": tag})
        first = await stream.next(read_error)
    except asyncio.CancelledError:  # The process may have started, and the caller gets no handle for it.
        await clean_up(lambda: _kill_starting(front, tag))
        raise
    if first is None:
        raise interrupted("the stream ended early")
    process = Process(front, first["event"]["start"]["pid"], tag, on_stdout, on_stderr, kept_bytes)
    process.transcript.take(first)
    return process, stream


async def _kill_starting(front: Front, tag: str) -> None:
    handle = AsyncCommandHandle(Process(front, 0, tag))
    if not await handle.kill():
        await asyncio.sleep(IN_FLIGHT_SECONDS)  # A request that was broken off may yet start it.
        await handle.kill()


async def _feed(handle: AsyncCommandHandle, stdin: bytes) -> None:
    if stdin:
        with suppress(ToolError):  # The process need not read all of it.
            await handle.send_stdin(stdin)
            await handle.close_stdin()


async def _wait_while_feeding(handle: AsyncCommandHandle, output: Follower, stdin: bytes) -> CommandResult:
    """Fails if the input cannot be written, because the process would wait for it for ever."""
    waiting = asyncio.create_task(output.drain())
    feeding = asyncio.create_task(_feed(handle, stdin))
    try:
        await asyncio.wait([waiting, feeding], return_when=asyncio.FIRST_COMPLETED)
        if feeding.done():
            feeding.result()
        return await waiting
    finally:
        waiting.cancel()
        feeding.cancel()
