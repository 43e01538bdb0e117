"""Runs a command as Harbor's Docker environment does."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, Literal

from .. import _commands
from .._asyncio import AsyncSandbox
from .._errors import Limit, NotReady, SandboxError, ToolError, interrupted
from .._evaluations.container import Ulimit
from .._evaluations.shell import limited
from .._process import REATTACH_DELAYS, Follower, Process
from .._results import CommandResult
from .._transport.front import Front, Stream
from .._transport.refusals import tool_error

# How much of the output's end is kept. A sandbox is not trusted with the memory of Harbor's process.
MAX_OUTPUT_BYTES = 64 << 20
# Docker's exit code for a command that it cannot start.
CANNOT_START_CODE = 126

OnOutput = Callable[[str, Literal["stdout", "stderr"]], Awaitable[None]]


class _CannotStart(ToolError):
    """The task has kept a command from starting, for example by removing its working folder."""


async def run(
    sandbox: AsyncSandbox,
    command: str,
    *,
    cwd: str | None,
    envs: Mapping[str, str] | None,
    timeout: float | None,
    user: str | None,
    on_output: OnOutput | None,
    ulimits: Sequence[Ulimit],
    shell: str,
) -> CommandResult:
    """Unlike commands.run, it outlasts a broken connection despite its timeout, and once started also a cancellation.

    Harbor cancels an agent at its time limit and then grades its work, which may be a server that it has started.
    """
    # The redirection is on the command's first line, so that the line numbers in bash's errors stay right.
    arguments = limited([shell, "-c", f"exec 2>&1; {command}"], ulimits)
    request = {**_commands._request(arguments, cwd, envs, timeout), "stdin": False}
    try:
        process, stream = await _start(sandbox._front, request, user)
    except _CannotStart as error:
        return CommandResult(f"{error}\n", "", CANNOT_START_CODE, timed_out=False, truncated=False)
    on_text = (lambda text: on_output(text, "stdout")) if on_output else None
    try:
        result = await Follower(process, stream=stream).drain(on_text, on_text)
    except (ToolError, Limit) as error:  # The task cannot be the cause, and the command must not run again.
        raise interrupted(error) from error
    if missed := process.transcript.missed_bytes:
        raise interrupted(f"{missed} bytes of output were lost while the connection was broken")
    return result


async def _start(front: Front, request: Mapping[str, Any], user: str | None) -> tuple[Process, Stream]:
    """Tries again only after the errors that show that the command has not started."""
    for delay in REATTACH_DELAYS:
        try:
            return await _start_once(front, request, user)
        except (NotReady, Limit) as error:
            await asyncio.sleep(error.retry_after or delay)
    return await _start_once(front, request, user)


async def _start_once(front: Front, request: Mapping[str, Any], user: str | None) -> tuple[Process, Stream]:
    return await _commands._start(front, request, user, kept_bytes=MAX_OUTPUT_BYTES, read_error=_start_error)


def _start_error(body: Mapping[str, Any]) -> SandboxError:
    """Blames the task for an invalid request or an unknown user, and the sandbox for everything else."""
    error = tool_error(body)
    if not isinstance(error, ToolError) or error.reason == "UnknownUser":
        return error
    if body["code"] == "invalid_argument":
        return _CannotStart(str(error), error.reason)
    return interrupted(error)
