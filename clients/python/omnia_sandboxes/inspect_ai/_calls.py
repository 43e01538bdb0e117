"""A sample's commands and files, with the results and errors that Inspect AI defines for them.

Inspect shows some errors to the model and goes on: TimeoutError, SandboxUnavailableError and those of files. So only
what the task has caused is raised as one of these. Everything else is a fault, and stays a SandboxError.
"""

import asyncio
import errno
import math
import os
import posixpath
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import asdict
from functools import partial
from typing import Any

from inspect_ai.log import transcript
from inspect_ai.util import (
    ExecResult,
    OutputLimitExceededError,
    SandboxEnvironmentLimits,
    SandboxTimeoutError,
    SandboxUserUnsupportedError,
)

from .._asyncio import AsyncSandbox
from .._errors import Interrupted, Limit, NotReady, SandboxError, ToolError
from .._evaluations.check import Checked
from .._evaluations.differences import Difference
from .._evaluations.report import CheckedRun
from .._evaluations.shell import limited
from .._evaluations.start import Start
from .._evaluations.turns import Turns
from .._results import CommandResult

# How long a call is repeated while the gateway or the sandbox cannot be reached.
OUTAGE_SECONDS = 60
# How long a sandbox may take to show that it is still there.
PROBE_SECONDS = 30
# The timeout of a command that has none. The class's default is meant for models, and is far too short.
UNLIMITED_SECONDS = 365 * 24 * 3600
USER_REASONS = ("UnknownUser", "UserUnsupported")


class Calls:
    """The calls to one sandbox. After its first fault, every call raises that fault."""

    def __init__(self, run: CheckedRun, checked: Checked, sandbox: AsyncSandbox) -> None:
        self.sandbox = sandbox
        self.fault: SandboxError | None = None
        self._run = run
        self._checked = checked
        self._config = checked.container
        self._last_was_cancelled = False
        self._folder = self._config.working_dir or "."
        self._turns = Turns(self.report, self._record)

    async def prepare(self) -> Start:
        """Does what Docker does before it starts a container's command."""
        start = Start(self._run, self._checked, self.sandbox, self._call)
        self._config = await start.prepare()
        await self.report(*self._config.differences)
        self._run.checker.policy.enforce(self._config.differences)
        if not self._config.working_dir:
            self._folder = (await self._call(partial(self.sandbox.files.get_info, "."), repeatable=True)).path
        return start

    async def report(self, *differences: Difference) -> None:
        self._store(differences=[asdict(each) for each in differences])
        await self._run.announce(self._config.source, differences)

    def _store(self, **fields: Any) -> None:
        """Adds an event to the sample. Programs that read these expect differences in each."""
        transcript().info({"sandbox": self._checked.describe(), "differences": [], **fields}, source="omnia")

    def _record(self, fault: SandboxError) -> None:
        self.fault = self.fault or fault

    async def exec(
        self,
        command: Sequence[str],
        stdin: str | bytes | None = None,
        cwd: str | None = None,
        env: Mapping[str, str] | None = None,
        user: str | None = None,
        timeout: float | None = None,
    ) -> ExecResult[str]:
        variables = {**dict(self._config.env), **(env or {})}
        _refuse_null_bytes(*command, *variables, *variables.values())
        run = partial(
            self.sandbox.commands.run,
            limited(command, self._config.ulimits),
            self._path(cwd),
            variables,
            timeout or UNLIMITED_SECONDS,
            stdin=stdin,
            user=user or self._config.user,
            max_output_bytes=SandboxEnvironmentLimits.MAX_EXEC_OUTPUT_SIZE,
        )
        try:
            result = await self._call(run)
        except ToolError as error:
            if error is self.fault:
                raise
            if isinstance(error, PermissionError):
                raise _os_error(error, command[0]) from error
            # These are a shell's exit codes for a program that is missing, and for one that cannot start.
            return ExecResult(False, 127 if error.code == "ENOENT" else 126, "", f"{error}\n")
        if result.out_of_memory and self._config.memory is None:  # With Docker, this task would have had no limit.
            message = "a command was killed at the class's memory limit, and the task names no limit of its own"
            remedy = "set mem_limit in its compose file, or memory in its OmniaConfig"
            self.fault = SandboxError(f"{message}: {remedy}", "OutOfMemory")
            raise self.fault
        if result.timed_out:
            message = f"the command was killed at its timeout of {timeout} seconds"
            raise SandboxTimeoutError(message, result.stdout + result.stderr or None, reason="command")
        return ExecResult(result.exit_code == 0, result.exit_code, result.stdout, result.stderr)

    async def read(self, file: str, user: str | None) -> bytes:
        limit = SandboxEnvironmentLimits.MAX_READ_FILE_SIZE
        try:
            return await self._call(
                lambda: self.sandbox.files.read(self._path(file), "bytes", max_bytes=limit, user=self._file_user(user)),
                repeatable=True,
            )
        except SandboxError as error:
            if error is self.fault:
                raise
            if isinstance(error, NotADirectoryError):  # Inspect's callers do not expect it for a missing file.
                raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), file) from error
            if isinstance(error, ToolError):
                raise _os_error(error, file) from error
            raise OutputLimitExceededError(SandboxEnvironmentLimits.MAX_READ_FILE_SIZE_STR, None) from error

    async def write(self, file: str, contents: str | bytes, user: str | None) -> None:
        write = partial(self.sandbox.files.write, self._path(file), contents, user=self._file_user(user))
        try:
            await self._call(write, repeatable=True)
        except ToolError as error:
            if error is self.fault:
                raise
            raise _os_error(error, file) from error

    async def check_cancelled_call(self) -> None:
        """Records a fault if a time limit has cancelled the last call while it waited for a sandbox that is gone."""
        if self.fault or not self._last_was_cancelled:
            return
        try:
            await asyncio.wait_for(self.sandbox.files.exists("/"), PROBE_SECONDS)
        except SandboxError as error:
            self.fault = error
        except TimeoutError:
            self.fault = Interrupted(f"the sandbox has not answered for {PROBE_SECONDS} seconds", "Interrupted")

    async def _call[T](self, action: Callable[[], Awaitable[T]], *, repeatable: bool = False) -> T:
        """Repeats an action that has not reached the sandbox, or that may run twice. It records a fault."""
        temporary = (NotReady, Limit, Interrupted) if repeatable else (NotReady, Limit)
        deadline = math.inf
        while not self.fault:
            try:
                result = await self._turns.take(action)
            except asyncio.CancelledError:
                self._last_was_cancelled = True
                raise
            except SandboxError as error:
                if error.reason in USER_REASONS:
                    raise SandboxUserUnsupportedError(str(error)) from error
                if error.reason == "TooLarge" or (isinstance(error, ToolError) and error.code):
                    raise
                deadline = min(deadline, time.monotonic() + OUTAGE_SECONDS)
                if isinstance(error, temporary) and time.monotonic() < deadline:
                    await self._pause_after(error)
                else:
                    self._record(error)
            else:
                self._last_was_cancelled = False
                if isinstance(result, CommandResult) and result.notice:
                    self._store(notice=result.notice)
                return result
        raise self.fault

    async def _pause_after(self, error: SandboxError) -> None:
        try:
            await asyncio.sleep(min(error.retry_after or 0.5, 5))
        except asyncio.CancelledError:  # The outage has used up the sample's time.
            self._record(error)
            raise

    def _path(self, path: str | None) -> str:
        _refuse_null_bytes(path or "")
        return posixpath.join(self._folder, path) if path else self._folder

    def _file_user(self, user: str | None) -> str | None:
        if user == "":  # The default user may be root, which this caller has not asked for.
            raise SandboxUserUnsupportedError("user is empty: give a user's name, or None")
        return user or self._config.user


def _refuse_null_bytes(*texts: object) -> None:
    """Inspect shows the model a ValueError with Python's own words for it."""
    if any("\0" in str(text) for text in texts):
        raise ValueError("embedded null byte")


def _os_error(error: ToolError, path: str) -> OSError:
    """Returns the error of a local file, with the path as the caller gave it."""
    number = getattr(errno, str(error.code), errno.EIO)
    kind = PermissionError if isinstance(error, PermissionError) else OSError
    return kind(number, os.strerror(number), path)
