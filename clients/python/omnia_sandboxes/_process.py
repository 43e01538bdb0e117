"""Processes that outlive a call, and terminals."""

from __future__ import annotations

import base64
import codecs
import threading
import time
import uuid
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import closing, suppress
from contextvars import Context
from dataclasses import dataclass
from typing import Any

from ._errors import Interrupted, NotReady, SandboxError, ToolError, error_for, interrupted
from ._front import Front
from ._results import CommandResult

SERVICE = "/process.Process/"
KEPT_BYTES = 1 << 20
INPUT_PIECE_BYTES = 1 << 20
# The pauses before each new attempt to attach. They outlast the restart of a gateway.
REATTACH_DELAYS = (0, 0.2, 0.5, 1, 2, 4, 8)

OnText = Callable[[str], object]
OnData = Callable[[bytes], object]


@dataclass(frozen=True)
class ProcessInfo:
    """A process that runs in the background."""

    pid: int
    cmd: str
    args: tuple[str, ...]
    cwd: str | None


class Tail:
    """The last MiB of a stream."""

    def __init__(self) -> None:
        self._data = bytearray()
        self.truncated = False
        self.decoder = codecs.getincrementaldecoder("utf-8")("replace")

    def add(self, data: bytes) -> None:
        self._data += data
        if len(self._data) > KEPT_BYTES:
            del self._data[:-KEPT_BYTES]
            self.truncated = True

    def text(self) -> str:
        return self._data.decode(errors="replace")


class CommandHandle:
    """A process in a sandbox. It runs whether or not anybody waits for it, and keeps its sandbox in use only while somebody does.

    missed_bytes counts the output that the sandbox had already dropped when this handle asked for it. It keeps the last 512 KiB.
    """

    def __init__(self, front: Front, pid: int, tag: str | None = None, on_stdout: OnText | None = None, on_stderr: OnText | None = None) -> None:
        self.pid = pid
        self.missed_bytes = 0
        self._front = front
        # Another process may get the pid after a restart of the sandbox, but not the tag.
        self._selector: dict[str, object] = {"tag": tag} if tag else {"pid": pid}
        self._callbacks = (on_stdout, on_stderr)
        self._offset = 0
        self._stdout, self._stderr = Tail(), Tail()
        self._end: Mapping[str, Any] | None = None
        self._notice: str | None = None

    def wait(
        self, on_stdout: OnText | None = None, on_stderr: OnText | None = None, on_data: OnData | None = None, timeout: float | None = None,
    ) -> CommandResult:
        """Passes output to the callbacks until the process ends. on_data gets the bytes of all streams, and a terminal writes to stdout.

        It attaches again if its connection breaks. After timeout seconds it raises TimeoutError, and the process goes on.
        """
        with closing(self.output(timeout)) as output:
            return self._drain(output, on_stdout, on_stderr, on_data)

    def output(self, timeout: float | None = None) -> Generator[tuple[str, bytes], None, None]:
        """Yields "stdout" or "stderr" with each piece of output that this handle has not had yet, until the process ends."""
        return self._follow(None, None if timeout is None else time.monotonic() + timeout)

    def send_stdin(self, data: str | bytes) -> None:
        """Writes to the process's input or terminal. Ctrl-C is "\\x03"."""
        content = data.encode() if isinstance(data, str) else data
        for offset in range(0, len(content), INPUT_PIECE_BYTES):
            self._call("SendInput", input={"stdin": base64.b64encode(content[offset : offset + INPUT_PIECE_BYTES]).decode()})

    def close_stdin(self) -> None:
        """Makes the process read the end of its input."""
        self._call("CloseStdin")

    def resize(self, rows: int, cols: int) -> None:
        """Changes the size of the process's terminal."""
        self._call("Update", pty={"size": {"rows": rows, "cols": cols}})

    def kill(self, signal: str = "SIGKILL") -> bool:
        """Sends a signal, and returns False if the process has ended. SIGKILL reaches all its descendants, and any other its process group."""
        try:
            self._call("SendSignal", signal=signal)
        except ToolError as error:
            if error.reason == "NotFound":
                return False
            raise
        return True

    def _call(self, method: str, **fields: object) -> None:
        self._front.call(SERVICE + method, {"process": self._selector, **fields})

    def _attach(self, deadline: float | None) -> Generator[Any, None, None]:
        return self._front.stream(SERVICE + "Connect", {"process": self._selector, "offset": self._offset}, deadline)

    def _follow(self, stream: Generator[Any, None, None] | None, deadline: float | None) -> Generator[tuple[str, bytes], None, None]:
        failures, broke = 0, False
        while self._end is None:
            try:
                if broke and self._front.api("info", {})["state"] == "Suspended":  # Attaching would resume it.
                    raise error_for("Suspended", "the sandbox was suspended, which has ended its processes")
                with closing(stream or self._attach(deadline)) as messages:
                    for message in messages:
                        self._notice = message.get("notice", self._notice)
                        failures = 0 if "start" not in message["event"] else failures
                        if piece := self._take(message["event"]):
                            yield piece
                if self._end is None:
                    raise interrupted("the stream ended early")
            except (Interrupted, NotReady):
                if failures == len(REATTACH_DELAYS):
                    raise
                time.sleep(REATTACH_DELAYS[failures])
                failures, broke, stream = failures + 1, True, None

    def _take(self, event: Mapping[str, Any]) -> tuple[str, bytes] | None:
        if "start" in event:
            self._offset = event["start"].get("offset", 0)
            self.missed_bytes += event["start"].get("missed", 0)
        elif "end" in event:
            self._end = event["end"]
        for name, encoded in event.get("data", {}).items():
            data = base64.b64decode(encoded)
            self._offset += len(data)
            (self._stderr if name == "stderr" else self._stdout).add(data)
            return "stderr" if name == "stderr" else "stdout", data
        return None

    def _drain(
        self, output: Generator[tuple[str, bytes], None, None], on_stdout: OnText | None, on_stderr: OnText | None, on_data: OnData | None,
    ) -> CommandResult:
        texts = {"stdout": (self._stdout, on_stdout or self._callbacks[0]), "stderr": (self._stderr, on_stderr or self._callbacks[1])}
        for name, data in output:
            tail, on_text = texts[name]
            if on_data:
                on_data(data)
            if on_text and (text := tail.decoder.decode(data)):
                on_text(text)
        end = self._end or {}
        truncated = self._stdout.truncated or self._stderr.truncated or self.missed_bytes > 0
        return CommandResult(
            self._stdout.text(), self._stderr.text(), end["exitCode"], end.get("timedOut", False), truncated,
            end.get("outOfMemory", False), self._notice,
        )


def _start(
    front: Front, cmd: str | Sequence[str], cwd: str | None, envs: Mapping[str, str] | None, fields: Mapping[str, object],
    on_stdout: OnText | None = None, on_stderr: OnText | None = None,
) -> tuple[CommandHandle, Generator[Any, None, None]]:
    if not cmd:
        raise SandboxError("cmd is empty: give a command line, or a program and its arguments", "BadRequest")
    program, *args = ["", "-c", cmd] if isinstance(cmd, str) else cmd  # Without a program, the class's shell runs.
    tag = str(uuid.uuid4())
    stream = front.stream(SERVICE + "Start", {"process": {"cmd": program, "args": args, "cwd": cwd, "envs": dict(envs or {})}, "tag": tag, **fields})
    first = next(stream, None)
    if first is None:
        raise interrupted("the stream ended early")
    handle = CommandHandle(front, first["event"]["start"]["pid"], tag, on_stdout, on_stderr)
    handle._notice = first.get("notice")
    return handle, stream


def milliseconds(seconds: float | None) -> int:
    if seconds is not None and seconds < 0:
        raise SandboxError(f"timeout is {seconds}: give a number of seconds, or 0 for no limit", "BadRequest")
    return max(round(seconds * 1000), 1) if seconds else 0


def run(
    front: Front, cmd: str | Sequence[str], cwd: str | None, envs: Mapping[str, str] | None, timeout: float | None,
    on_stdout: OnText | None, on_stderr: OnText | None, stdin: str | bool | None, background: bool,
) -> CommandHandle | CommandResult:
    """Starts a process. In the foreground it waits for it, and kills it if the wait ends otherwise."""
    handle, stream = _start(front, cmd, cwd, envs, {"stdin": bool(stdin), "timeoutMs": milliseconds(timeout)}, on_stdout, on_stderr)
    try:
        if background:
            stream.close()  # An open stream that nobody reads would stop the process, and with it the writing of its input.
            _feed(handle, stdin)
            return handle
        failures: list[SandboxError] = []

        def feed() -> None:
            try:
                _feed(handle, stdin)
            except SandboxError as error:
                failures.append(error)
                with suppress(SandboxError):
                    handle.kill()  # It would wait for its input for ever.

        if stdin:
            threading.Thread(target=feed, daemon=True).start()
        with closing(handle._follow(stream, None)) as output:
            result = handle._drain(output, None, None, None)
        if failures:
            raise failures[0]
        return result
    except BaseException:
        stream.close()
        with suppress(SandboxError):
            Context().run(handle.kill)  # outside of the context in which a cancellation has closed all connections
        raise


def _feed(handle: CommandHandle, stdin: str | bool | None) -> None:
    if isinstance(stdin, str) and stdin:
        with suppress(ToolError):  # The process need not read all of it.
            handle.send_stdin(stdin)
            handle.close_stdin()


def connect(front: Front, pid: int) -> CommandHandle:
    """Fails at once if the sandbox does not know the process."""
    handle = CommandHandle(front, pid)
    with closing(handle._attach(None)) as stream:
        if first := next(stream, None):
            handle._notice = first.get("notice")
    return handle


def list_processes(front: Front) -> list[ProcessInfo]:
    listed = front.call(SERVICE + "List", {}).get("processes", [])
    return [ProcessInfo(p["pid"], p["config"]["cmd"], tuple(p["config"].get("args", ())), p["config"].get("cwd")) for p in listed]


class Pty:
    """The terminals of a sandbox."""

    def __init__(self, front: Front) -> None:
        self._front = front

    def create(
        self, cmd: str | Sequence[str] | None = None, *, rows: int = 24, cols: int = 80, cwd: str | None = None,
        envs: Mapping[str, str] | None = None, timeout: float | None = None,
    ) -> CommandHandle:
        """Starts a command in a new terminal, by default the class's shell. It is killed after timeout seconds, by default never."""
        fields = {"pty": {"size": {"rows": rows, "cols": cols}}, "timeoutMs": milliseconds(timeout)}
        handle, stream = _start(self._front, cmd or ["", "-i"], cwd, {"TERM": "xterm-256color", **(envs or {})}, fields)
        stream.close()
        return handle
