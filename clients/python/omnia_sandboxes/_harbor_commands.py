"""Runs a command as Harbor's Docker environment does."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Literal

from . import _commands
from ._asyncio import AsyncSandbox
from ._errors import Limit, NotReady, ToolError, interrupted
from ._front import Stream
from ._process import REATTACH_DELAYS, Follower, Process
from ._results import CommandResult

# How much of each stream's end is kept. A sandbox is not trusted with the memory of Harbor's process.
MAX_OUTPUT_BYTES = 64 << 20

OnOutput = Callable[[str, Literal["stdout", "stderr"]], Awaitable[None]]


async def run(
    sandbox: AsyncSandbox, command: str, *, cwd: str | None, envs: Mapping[str, str] | None, timeout: float | None,
    user: str | None, on_output: OnOutput | None,
) -> CommandResult:
    """Unlike commands.run, it outlasts a broken connection despite its timeout, and kills nothing if it is cancelled.

    Harbor cancels an agent at its time limit and then grades its work, which may be a server that it has started.
    """
    request = {**_commands._request(["bash", "-c", command], cwd, envs, timeout), "stdin": False}
    process, stream = await _start(sandbox, request, user)
    on_stdout = (lambda text: on_output(text, "stdout")) if on_output else None
    on_stderr = (lambda text: on_output(text, "stderr")) if on_output else None
    try:
        result = await Follower(process, stream=stream).drain(on_stdout, on_stderr)
    except ToolError as error:  # Once the command has started, the task cannot be the cause.
        raise interrupted(error) from error
    if missed := process.transcript.missed_bytes:
        raise interrupted(f"{missed} bytes of output were lost while the connection was broken")
    return result


async def _start(sandbox: AsyncSandbox, request: Mapping[str, Any], user: str | None) -> tuple[Process, Stream]:
    """Tries again only after the errors that show that the command has not started."""
    for delay in REATTACH_DELAYS:
        try:
            return await _commands._start(sandbox._front, request, user, kept_bytes=MAX_OUTPUT_BYTES)
        except (NotReady, Limit) as error:
            await asyncio.sleep(error.retry_after or delay)
    return await _commands._start(sandbox._front, request, user, kept_bytes=MAX_OUTPUT_BYTES)
