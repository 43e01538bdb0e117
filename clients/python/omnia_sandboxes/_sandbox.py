"""A sandbox, its commands and its files."""

from __future__ import annotations

import base64
import math
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, TypeVar, overload

from . import _gateway
from ._errors import Interrupted, NotReady, SandboxError, ToolError, error_for

T = TypeVar("T")
PIECE_BYTES = 1 << 20
RETRY_DELAYS = (0.2, 1.0)
MAX_READ_BYTES = 256 << 20
# A call gets this long beyond its own work, for example to wake its sandbox.
SLACK_SECONDS = 120
MAX_COMMAND_SECONDS = 3600
FILE_SECONDS = 600


@dataclass(frozen=True)
class CommandResult:
    """stdout and stderr hold at most the last MiB each. truncated says that a beginning is missing.

    notice says which files or processes the sandbox has lost since the last call, and why.
    """

    stdout: str
    stderr: str
    exit_code: int
    timed_out: bool
    truncated: bool
    out_of_memory: bool = False
    notice: str | None = None


@dataclass(frozen=True)
class Disruption:
    """An event that ended all processes of a sandbox, and removed its files except for those in the folders that were kept."""

    reason: str
    message: str
    kept: tuple[str, ...]
    at: datetime


@dataclass(frozen=True)
class Entry:
    """A file or folder. Its path begins with the path that was listed, and its mode is octal, like "0644".

    note is set if the path cannot be used as it stands, and says what to do.
    """

    path: str
    type: Literal["file", "directory", "symlink", "other"]
    size: int
    mode: str
    modified: datetime
    note: str | None = None


class Sandbox:
    """One sandbox, from create or connect. Threads may share it. Leaving a with block releases it."""

    def __init__(self, url: str, session: str, mcp_url: str) -> None:
        self._url = url
        self.session = session
        self.mcp_url = mcp_url
        self.commands = Commands(url)
        self.files = Files(url)

    @classmethod
    def create(
        cls, runtime: str, session: str | None = None, sandbox: str | None = None, namespace: str | None = None, *,
        timeout: float = 180, instance: str | None = None, port: str | None = None, path: str | None = None, transport: str | None = None,
        mount_role: str | None = None, mount_id: str | None = None, replaces_session: str | None = None, delegation: str | None = None,
    ) -> Sandbox:
        """Gets the session's sandbox, or a new one, and waits up to timeout seconds for it. The default session is a random one."""
        name = str(uuid.uuid4()) if session is None else session
        url = _gateway.sandbox_url(runtime, name, sandbox, namespace, instance=instance, port=port, path=path, transport=transport)
        mount = {"Omnia-Mount-Role": mount_role, "Omnia-Mount-Id": mount_id, "Omnia-Replaces-Session": replaces_session, "X-Omnia-Delegation": delegation}
        try:
            _acquire(url, {header: value.strip() for header, value in mount.items() if value}, timeout)
        except BaseException:
            if session is None:  # Nobody else knows this session, so nobody else could release it.
                with suppress(SandboxError):
                    _gateway.release(url)
            raise
        return cls(url, name, url)

    @classmethod
    def connect(
        cls, runtime: str, session: str, sandbox: str | None = None, namespace: str | None = None, *,
        timeout: float = 180, instance: str | None = None, port: str | None = None, path: str | None = None, transport: str | None = None,
    ) -> Sandbox:
        """Gets the session's sandbox, and raises Ended if it has none."""
        url = _gateway.sandbox_url(runtime, session, sandbox, namespace, instance=instance, port=port, path=path, transport=transport)
        _acquire(_gateway.must_exist(url), {}, timeout)
        return cls(url, session, _gateway.must_exist(url))

    def mcp_headers(self) -> dict[str, str]:
        """Returns the headers that an MCP client must send to mcp_url. They hold the current token, which expires."""
        return _gateway.auth_headers()

    def call(self, tool: str, arguments: Mapping[str, Any] | None = None, *, timeout: float = MAX_COMMAND_SECONDS + SLACK_SECONDS) -> dict[str, Any]:
        """Calls any tool, once. Returns MCP's result, with "content" and perhaps "structuredContent", or raises Interrupted after timeout seconds."""
        return _call(self._url, tool, arguments or {}, _after(timeout))

    def last_disruption(self) -> Disruption | None:
        """Returns the sandbox's most recent loss of processes or files, if it had one."""
        listed = _retry(lambda: _gateway.request(_gateway.must_exist(self._url), "tools/list", {}, deadline=_after(SLACK_SECONDS)))
        last = listed.get("_meta", {}).get("sandbox.omnia/disruption")
        return Disruption(last["reason"], last["message"], tuple(last.get("kept", ())), _time(last["at"])) if last else None

    def kill(self) -> None:
        """Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before."""
        _retry(lambda: _gateway.release(self._url))

    def __enter__(self) -> Sandbox:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        try:
            self.kill()
        except SandboxError:
            if error is None:  # A failed release must not hide the block's own error.
                raise


class Commands:
    """The commands of a sandbox."""

    def __init__(self, url: str) -> None:
        self._url = url

    def run(
        self, cmd: str | Sequence[str], cwd: str | None = None, envs: Mapping[str, str] | None = None, timeout: float | None = None,
        on_stdout: Callable[[str], object] | None = None, on_stderr: Callable[[str], object] | None = None, *, stdin: str | None = None,
    ) -> CommandResult:
        """Runs a string with the class's shell, or a list without a shell, once. Neither an exit code nor the timeout raises an error."""

        def on_progress(stream: str | None, text: str) -> None:
            if callback := {"stdout": on_stdout, "stderr": on_stderr}.get(stream or ""):
                callback(text)

        options = {"cwd": cwd, "env": dict(envs or {}), "timeout_seconds": timeout, "stdin": stdin}
        arguments: dict[str, Any] = {"command": cmd} if isinstance(cmd, str) else {"args": list(cmd)}
        arguments.update((name, value) for name, value in options.items() if value)
        deadline = _after((timeout or MAX_COMMAND_SECONDS) + SLACK_SECONDS)
        answer = _call(self._url, "run_command", arguments, deadline, on_progress if on_stdout or on_stderr else None)
        result = answer["structuredContent"]
        return CommandResult(
            result["stdout"], result["stderr"], result["exit_code"], result["timed_out"], result["truncated"],
            result.get("out_of_memory", False), result.get("sandbox_notice") or answer.get("_meta", {}).get("sandbox.omnia/notice"),
        )


class Files:
    """The files of a sandbox. Relative paths start in its working folder."""

    def __init__(self, url: str) -> None:
        self._url = url

    @overload
    def read(self, path: str, format: Literal["text"] = "text", *, max_bytes: int = ..., timeout: float = ...) -> str: ...
    @overload
    def read(self, path: str, format: Literal["bytes"], *, max_bytes: int = ..., timeout: float = ...) -> bytes: ...
    def read(self, path: str, format: str = "text", *, max_bytes: int = MAX_READ_BYTES, timeout: float = FILE_SECONDS) -> str | bytes:
        """Reads a whole file of at most max_bytes within timeout seconds, as UTF-8 text or as bytes."""
        data, deadline = bytearray(), _after(timeout)
        while True:
            piece = self._query("read_file", deadline, path=path, offset=len(data), length=PIECE_BYTES)
            data += base64.b64decode(piece["content"]) if piece["encoding"] == "base64" else piece["content"].encode()
            if max(len(data), piece.get("size", 0)) > max_bytes:
                raise SandboxError(f"{path} has more than {max_bytes} bytes: give a larger max_bytes, or read a part with a command", "TooLarge")
            if piece["eof"] or not piece["content"]:
                break
        try:
            return bytes(data) if format == "bytes" else data.decode()
        except UnicodeDecodeError:
            raise SandboxError(f'{path} is not UTF-8 text: read it with format="bytes"', "NotText") from None

    def write(self, path: str, data: str | bytes) -> None:
        """Replaces a file, and makes missing folders. After an error, a file of more than 1 MiB may be incomplete."""
        content = data.encode() if isinstance(data, str) else data
        for offset in range(0, max(len(content), 1), PIECE_BYTES):
            piece = base64.b64encode(content[offset : offset + PIECE_BYTES]).decode()
            _call(self._url, "write_file", {"path": path, "content": piece, "encoding": "base64", "append": offset > 0}, _after(FILE_SECONDS))

    def list(self, path: str = ".", depth: int = 1) -> list[Entry]:
        """Lists a folder, up to 8 levels deep."""
        result = self._query("list_files", _after(FILE_SECONDS), path=path, depth=depth)
        if result["truncated"]:
            raise SandboxError(f"{path} has too many entries for one list: give a smaller depth, or run find", "TooManyEntries")
        return [
            Entry(e["path"], e["type"], e["size"], e["mode"], _time(e["modified"]), e.get("note"))
            for e in result["entries"]
        ]

    def exists(self, path: str) -> bool:
        """Says whether a file or folder exists. It follows symbolic links."""
        try:
            self._query("list_files", _after(FILE_SECONDS), path=path)
        except ToolError as error:
            if str(error).endswith("list_files shows what exists"):  # The tool server's errors have no codes.
                return False
            raise
        return True

    def remove(self, path: str, recursive: bool = False) -> None:
        """Removes a file or an empty folder. With recursive, it removes a folder and its content."""
        _call(self._url, "remove_file", {"path": path, "recursive": recursive}, _after(FILE_SECONDS))

    def _query(self, tool: str, deadline: float, **arguments: object) -> Any:
        return _retry(lambda: _call(self._url, tool, arguments, deadline), deadline)["structuredContent"]


def _after(seconds: float) -> float:
    return time.monotonic() + seconds


def _time(text: str) -> datetime:
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def _acquire(url: str, headers: Mapping[str, str], timeout: float) -> None:
    deadline, delay, status = time.monotonic() + timeout, 0.2, "the gateway has not answered"

    def on_progress(_: str | None, text: str) -> None:
        nonlocal status
        status = text

    while time.monotonic() < deadline:
        try:
            _gateway.request(url, "tools/list", {}, headers=headers, on_progress=on_progress, deadline=deadline)
            return
        except (NotReady, Interrupted) as error:
            if (remaining := deadline - time.monotonic()) > 0:
                status = str(error)
                time.sleep(min(error.retry_after or delay, remaining))
                delay = min(delay * 2, 2)
    raise NotReady(f"the sandbox is not ready after {timeout:g} seconds: {status}", "NotReady")


def _call(
    url: str, tool: str, arguments: Mapping[str, Any], deadline: float, on_progress: Callable[[str | None, str], None] | None = None,
) -> dict[str, Any]:
    """Calls a tool with mustExist, so that a program never continues in a new, empty sandbox."""
    params = {"name": tool, "arguments": dict(arguments)}
    result = _gateway.request(_gateway.must_exist(url), "tools/call", params, headers={"Mcp-Name": tool}, on_progress=on_progress, deadline=deadline)
    if result.get("isError"):
        message = "\n".join(part["text"] for part in result.get("content") or [] if "text" in part)
        raise error_for(result.get("_meta", {}).get("sandbox.omnia/reason", "ToolError"), message)
    return result


def _retry(action: Callable[[], T], deadline: float = math.inf) -> T:
    """Repeats an action after a temporary error, until the deadline. The action must be safe to run twice."""
    for delay in RETRY_DELAYS:
        try:
            return action()
        except SandboxError as error:
            if not isinstance(error, (NotReady, Interrupted)) and error.reason != "TooManyRequests":
                raise
            if time.monotonic() >= deadline:
                raise
            time.sleep(min(error.retry_after or delay, 10))
    return action()
