"""Commands and files over MCP, for a gateway or a sandbox that lacks their streams."""

from __future__ import annotations

import base64
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any

from ._blocking import notify
from ._errors import Interrupted, SandboxError, ToolError
from ._file_errors import error_with_code
from ._output import OnText, Tail
from ._results import CommandResult
from ._transport.front import Front
from ._transport.http import PIECE_BYTES

# The errors of MCP tools have no codes, but the releases without streams no longer change their words.
ERRNO_BY_WORDS = {
    r": no such file or directory: list_files shows what exists$": "ENOENT",
    r": not a directory: list_files shows what exists$": "ENOTDIR",
    r": permission denied: check the mode, or use a path below ": "EACCES",
    r" is a folder: name a file in it$": "EISDIR",
}


@contextmanager
def unless_unsupported() -> Iterator[None]:
    """Leaves a block quietly if its stream does not exist. Nothing has happened in the sandbox then."""
    try:
        yield
    except SandboxError as error:
        if error.reason not in ("Unsupported", "NoToolServer"):
            raise


async def run(
    front: Front,
    cmd: str | Sequence[str],
    cwd: str | None,
    envs: Mapping[str, str] | None,
    timeout: float | None,
    stdin: bytes,
    on_stdout: OnText | None,
    on_stderr: OnText | None,
    max_output_bytes: int,
    deadline: float,
) -> CommandResult:
    async def on_progress(stream: str, text: str) -> None:
        await notify({"stdout": on_stdout, "stderr": on_stderr}.get(stream), text)

    try:
        text = stdin.decode()
    except UnicodeDecodeError:
        message = "this gateway or sandbox takes only UTF-8 text as stdin: write the bytes to a file"
        raise SandboxError(message, "Unsupported") from None
    options = {"cwd": cwd, "env": dict(envs or {}), "timeout_seconds": timeout, "stdin": text}
    arguments: dict[str, Any] = {"command": cmd} if isinstance(cmd, str) else {"args": list(cmd)}
    arguments.update((name, value) for name, value in options.items() if value)
    progress = on_progress if on_stdout or on_stderr else None
    answer = await front.call_tool("run_command", arguments, deadline, progress)
    result = answer["structuredContent"]
    stdout, stderr = Tail(max_output_bytes), Tail(max_output_bytes)
    stdout.add(result["stdout"].encode())
    stderr.add(result["stderr"].encode())
    return CommandResult(
        stdout.text(),
        stderr.text(),
        result["exit_code"],
        result["timed_out"],
        result["truncated"] or stdout.truncated or stderr.truncated,
        result.get("out_of_memory", False),
        result.get("sandbox_notice") or answer.get("_meta", {}).get("sandbox.omnia/notice"),
        result.get("output_may_be_missing", False),
    )


async def file_tool(front: Front, tool: str, deadline: float, **arguments: object) -> Any:
    try:
        return (await front.call_tool(tool, arguments, deadline)).get("structuredContent")
    except ToolError as error:
        code = next((code for words, code in ERRNO_BY_WORDS.items() if re.search(words, str(error))), None)
        raise error_with_code(str(error), error.reason, code) from None


def too_large(path: str, max_bytes: int) -> SandboxError:
    message = f"{path} has more than {max_bytes} bytes: give a larger max_bytes, or read a part with a command"
    return SandboxError(message, "TooLarge")


async def read(front: Front, path: str, max_bytes: int, deadline: float) -> bytes:
    data = bytearray()
    size = 0
    while True:
        piece = await file_tool(front, "read_file", deadline, path=path, offset=len(data), length=PIECE_BYTES)
        data += base64.b64decode(piece["content"]) if piece["encoding"] == "base64" else piece["content"].encode()
        if piece.get("size", 0) < size:
            raise Interrupted(f"{path} became shorter while it was read: read it again", "Interrupted")
        size = piece.get("size", 0)
        if max(len(data), size) > max_bytes:
            raise too_large(path, max_bytes)
        if piece["eof"] or not piece["content"]:
            return bytes(data)


async def write(front: Front, path: str, content: bytes, deadline: float) -> None:
    """It is atomic only for one piece."""
    for offset in range(0, max(len(content), 1), PIECE_BYTES):
        piece = base64.b64encode(content[offset : offset + PIECE_BYTES]).decode()
        await file_tool(front, "write_file", deadline, path=path, content=piece, encoding="base64", append=offset > 0)
