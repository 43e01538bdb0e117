"""A sandbox, its commands and its files."""

from __future__ import annotations

import base64
import builtins
import math
import os
import time
import uuid
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import Context
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import IO, Any, Literal, TypeVar, overload

from . import _code, _gateway, _info, _process, _transfer
from ._code import CodeContexts, Execution, Result
from ._errors import Interrupted, NotReady, SandboxError, ToolError, error_for
from ._front import Front
from ._info import SandboxInfo
from ._process import CommandHandle, OnText, ProcessInfo, Pty
from ._results import CommandResult as CommandResult
from ._results import Entry as Entry
from ._transfer import Watch

T = TypeVar("T")
PIECE_BYTES = 1 << 20
RETRY_DELAYS = (0.2, 1.0)
MAX_READ_BYTES = 256 << 20
MAX_DOWNLOAD_BYTES = 4 << 30
MAX_DOWNLOAD_ENTRIES = 200_000
# A call gets this long beyond its own work, for example to wake its sandbox.
SLACK_SECONDS = 120
MAX_COMMAND_SECONDS = 3600
FILE_SECONDS = 600


@dataclass(frozen=True)
class Disruption:
    """An event that ended all processes of a sandbox, and removed its files except for those in the folders that were kept."""

    reason: str
    message: str
    kept: tuple[str, ...]
    at: datetime


class Sandbox:
    """One sandbox, from create or connect. Threads may share it. Leaving a with block releases it."""

    def __init__(self, url: str, session: str, mcp_url: str) -> None:
        self._url = url
        self.session = session
        self.mcp_url = mcp_url
        self._front = Front(url)
        self.commands = Commands(url, self._front)
        self.files = Files(url, self._front)
        self.pty = Pty(self._front)
        self.code_contexts = CodeContexts(self._front)

    @classmethod
    def create(
        cls, runtime: str, session: str | None = None, sandbox: str | None = None, namespace: str | None = None, *,
        timeout: float = 180, instance: str | None = None, port: str | None = None, path: str | None = None, transport: str | None = None,
        mount_role: str | None = None, mount_id: str | None = None, replaces_session: str | None = None, delegation: str | None = None,
        envs: Mapping[str, str] | None = None, metadata: Mapping[str, str] | None = None,
        keep_for: float | None = None, end_after: float | None = None, suspend_at_end: bool = False,
    ) -> Sandbox:
        """Gets the session's sandbox, or a new one, and waits up to timeout seconds for it. The default session is a random one.

        envs are variables for all its commands, and metadata is what list finds it by. Both are fixed when the sandbox is created.
        keep_for and end_after are as the methods of these names. With suspend_at_end it is suspended where it would otherwise end.
        """
        name = str(uuid.uuid4()) if session is None else session
        url = _gateway.sandbox_url(runtime, name, sandbox, namespace, instance=instance, port=port, path=path, transport=transport)
        mount = {"Omnia-Mount-Role": mount_role, "Omnia-Mount-Id": mount_id, "Omnia-Replaces-Session": replaces_session, "X-Omnia-Delegation": delegation}
        headers = {header: value.strip() for header, value in mount.items() if value}
        created = cls(url, name, url)
        try:
            if envs or metadata or suspend_at_end or keep_for is not None or end_after is not None:
                settings = {"variables": dict(envs or {}), "metadata": dict(metadata or {}), "suspendAtEnd": suspend_at_end}
                created._front.acquire({"settings": settings, "keepForSeconds": keep_for, "endAfterSeconds": end_after}, headers, timeout)
            else:
                _acquire(url, headers, timeout)
        except BaseException:
            if session is None:  # Nobody else knows this session, so nobody else could release it.
                with suppress(SandboxError):
                    Context().run(_gateway.release, url)  # outside of the context in which a cancellation has closed all connections
            raise
        return created

    @classmethod
    def connect(
        cls, runtime: str, session: str, sandbox: str | None = None, namespace: str | None = None, *,
        timeout: float = 180, instance: str | None = None, port: str | None = None, path: str | None = None, transport: str | None = None,
    ) -> Sandbox:
        """Gets the session's sandbox, and raises Ended if it has none."""
        url = _gateway.sandbox_url(runtime, session, sandbox, namespace, instance=instance, port=port, path=path, transport=transport)
        _acquire(_gateway.must_exist(url), {}, timeout)
        return cls(url, session, _gateway.must_exist(url))

    @classmethod
    def list(
        cls, runtime: str, namespace: str | None = None, *, metadata: Mapping[str, str] | None = None, state: str | None = None,
    ) -> builtins.list[SandboxInfo]:
        """Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count as use."""
        return _retry(lambda: _info.search(Front(_gateway.sandbox_url(runtime, "any", None, namespace)), metadata, state))

    def get_info(self) -> SandboxInfo:
        """Describes the sandbox. It does not count as use."""
        return _info.info_of(_retry(lambda: self._front.api("info", {})))

    def get_url(self, port: int, expires_in: int = 3600) -> str:
        """Returns a link that opens a port of the sandbox in a browser, for this many seconds and at most a day."""
        return str(_retry(lambda: self._front.api("link", {"port": port, "expirationSeconds": expires_in}))["url"])

    def keep_for(self, seconds: float) -> None:
        """Keeps the sandbox from being idle for this long, for example while a background process runs."""
        _retry(lambda: self._front.api("lifetime", {"keepForSeconds": seconds}))

    def end_after(self, seconds: float) -> None:
        """Ends the sandbox after this long, even if it is in use. A later call replaces the time."""
        _retry(lambda: self._front.api("lifetime", {"endAfterSeconds": seconds}))

    def suspend(self) -> None:
        """Ends the sandbox's processes and keeps the files of its workspace. The next command or file call resumes it."""
        _retry(lambda: self._front.api("suspend", {}))
        self._front.forget_token()

    def run_code(
        self, code: str, *, context: str | None = None, language: str | None = None, envs: Mapping[str, str] | None = None, timeout: float = 60,
        on_stdout: OnText | None = None, on_stderr: OnText | None = None, on_result: Callable[[Result], object] | None = None,
    ) -> Execution:
        """Runs Python code, once. Its variables stay for later code. After timeout seconds, unless that is 0, the code is interrupted."""
        return _code.run(self._front, code, context, language, envs, timeout, on_stdout, on_stderr, on_result)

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
        return Disruption(last["reason"], last["message"], tuple(last.get("kept", ())), _info.parse_time(last["at"])) if last else None

    def kill(self, now: bool = False) -> None:
        """Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it ends for good."""
        _retry(lambda: self._front.api("end", {}) if now else _gateway.release(self._url))
        self._front.forget_token()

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

    def __init__(self, url: str, front: Front | None = None) -> None:
        self._url = url
        self._front = front or Front(url)

    def connect(self, pid: int) -> CommandHandle:
        """Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the sandbox still has."""
        return _retry(lambda: _process.connect(self._front, pid))

    def list(self) -> builtins.list[ProcessInfo]:
        """Returns the background processes that run."""
        return _retry(lambda: _process.list_processes(self._front))

    def kill(self, pid: int) -> bool:
        """Kills a background process with its descendants, and returns False if it has ended."""
        return CommandHandle(self._front, pid).kill()

    @overload
    def run(
        self, cmd: str | Sequence[str], cwd: str | None = ..., envs: Mapping[str, str] | None = ..., timeout: float | None = ...,
        on_stdout: OnText | None = ..., on_stderr: OnText | None = ..., *, stdin: str | None = ..., background: Literal[False] = ...,
    ) -> CommandResult: ...
    @overload
    def run(
        self, cmd: str | Sequence[str], cwd: str | None = ..., envs: Mapping[str, str] | None = ..., timeout: float | None = ...,
        on_stdout: OnText | None = ..., on_stderr: OnText | None = ..., *, stdin: str | bool | None = ..., background: Literal[True],
    ) -> CommandHandle: ...
    def run(
        self, cmd: str | Sequence[str], cwd: str | None = None, envs: Mapping[str, str] | None = None, timeout: float | None = None,
        on_stdout: Callable[[str], object] | None = None, on_stderr: Callable[[str], object] | None = None, *, stdin: str | bool | None = None,
        background: bool = False,
    ) -> CommandResult | CommandHandle:
        """Runs a string with the class's shell, or a list without a shell, once. Neither an exit code nor the timeout raises an error.

        timeout=0 means no limit, which is the default in the background. There, stdin=True keeps the input open for send_stdin.
        """
        if stdin is True and not background:
            raise SandboxError("stdin=True needs background=True: otherwise give the input as a string", "BadRequest")
        if background or timeout == 0:
            return _process.run(self._front, cmd, cwd, envs, timeout, on_stdout, on_stderr, stdin, background)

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

    def __init__(self, url: str, front: Front | None = None) -> None:
        self._url = url
        self._front = front or Front(url)

    @overload
    def read(self, path: str, format: Literal["stream"], *, max_bytes: int = ...) -> Generator[bytes, None, None]: ...
    @overload
    def read(self, path: str, format: Literal["text"] = "text", *, max_bytes: int = ..., timeout: float = ...) -> str: ...
    @overload
    def read(self, path: str, format: Literal["bytes"], *, max_bytes: int = ..., timeout: float = ...) -> bytes: ...
    def read(self, path: str, format: str = "text", *, max_bytes: int = MAX_READ_BYTES, timeout: float = FILE_SECONDS) -> str | bytes | Generator[bytes, None, None]:
        """Reads a whole file of at most max_bytes within timeout seconds, as UTF-8 text or as bytes. A stream yields its pieces, without a timeout."""
        if format == "stream":
            return _transfer.read(self._front, path, max_bytes)
        if format not in ("text", "bytes"):
            raise SandboxError(f'format is {format!r}: give "text", "bytes" or "stream"', "BadRequest")
        data, deadline, streams = bytearray(), _after(timeout), True
        while True:
            piece = self._query("read_file", deadline, path=path, offset=len(data), length=PIECE_BYTES)
            data += base64.b64decode(piece["content"]) if piece["encoding"] == "base64" else piece["content"].encode()
            if max(len(data), piece.get("size", 0)) > max_bytes:
                raise SandboxError(f"{path} has more than {max_bytes} bytes: give a larger max_bytes, or read a part with a command", "TooLarge")
            if piece["eof"] or not piece["content"]:
                break
            if streams:  # The rest of a large file comes much faster without MCP.
                with _unless_unsupported():
                    data = bytearray(_retry(lambda: b"".join(_transfer.read(self._front, path, max_bytes, deadline)), deadline))
                    break
                streams = False
        try:
            return bytes(data) if format == "bytes" else data.decode()
        except UnicodeDecodeError:
            raise SandboxError(f'{path} is not UTF-8 text: read it with format="bytes"', "NotText") from None

    def write(self, path: str, data: str | bytes | IO[bytes] | IO[str]) -> None:
        """Replaces a file by text, bytes or what an open file holds, and makes missing folders. A write that breaks off leaves the old file."""
        if not isinstance(data, (str, bytes, bytearray, memoryview)):
            return _transfer.write(self._front, path, _transfer.pieces_of(data))
        content = data.encode() if isinstance(data, str) else bytes(data)
        if len(content) > PIECE_BYTES:
            with _unless_unsupported():
                return _transfer.write(self._front, path, content)
        for offset in range(0, max(len(content), 1), PIECE_BYTES):
            piece = base64.b64encode(content[offset : offset + PIECE_BYTES]).decode()
            _call(self._url, "write_file", {"path": path, "content": piece, "encoding": "base64", "append": offset > 0}, _after(FILE_SECONDS))

    def upload(self, local: str | os.PathLike[str], path: str) -> None:
        """Copies a local file to a path, or what is in a local folder into a folder. Modes and symbolic links are kept."""
        _transfer.upload(self._front, Path(local), path)

    def download(
        self, path: str, local: str | os.PathLike[str], *, max_bytes: int = MAX_DOWNLOAD_BYTES, max_entries: int = MAX_DOWNLOAD_ENTRIES,
    ) -> builtins.list[str]:
        """Copies a file to a local path, or what is in a folder into a local folder. It returns the links that it left out because they lead outside."""
        return _transfer.download(self._front, path, Path(local), max_bytes, max_entries)

    def get_info(self, path: str) -> Entry:
        """Describes a file, a folder or a link, with its absolute path."""
        return _retry(lambda: _transfer.describe(self._front, "Stat", path=path))

    def make_dir(self, path: str) -> bool:
        """Makes a folder with its missing parents, and returns False if it exists."""
        return _transfer.make_dir(self._front, path)

    def rename(self, old_path: str, new_path: str) -> Entry:
        """Moves a file or a folder, also to another volume."""
        return _transfer.describe(self._front, "Move", source=old_path, destination=new_path)

    def watch_dir(self, path: str, recursive: bool = False, timeout: float | None = None) -> Watch:
        """Watches a folder from now on. After timeout seconds, the iteration raises TimeoutError."""
        return Watch(self._front, path, recursive, timeout)

    def list(self, path: str = ".", depth: int = 1) -> list[Entry]:
        """Lists a folder, up to 8 levels deep."""
        result = self._query("list_files", _after(FILE_SECONDS), path=path, depth=depth)
        if result["truncated"]:
            raise SandboxError(f"{path} has too many entries for one list: give a smaller depth, or run find", "TooManyEntries")
        return [
            Entry(e["path"], e["type"], e["size"], e["mode"], _info.parse_time(e["modified"]), e.get("note"))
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


@contextmanager
def _unless_unsupported() -> Generator[None, None, None]:
    """Leaves a block quietly if the gateway or the sandbox has no streams, so that the caller can use MCP."""
    try:
        yield
    except SandboxError as error:
        if error.reason not in ("Unsupported", "NoToolServer"):
            raise


def _after(seconds: float) -> float:
    return time.monotonic() + seconds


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
