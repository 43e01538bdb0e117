"""Does in a new sandbox what Docker does before a container counts as started."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Protocol, TypeVar

from . import _harness_shell as shell
from ._asyncio import AsyncSandbox
from ._errors import SandboxError, ToolError
from ._harness_check import Checked
from ._harness_container import Container
from ._harness_differences import Difference
from ._harness_report import CheckedRun
from ._process import AsyncCommandHandle
from ._results import CommandResult

T = TypeVar("T")

# How long the service's command is watched for an early failure, and the pause between two health checks.
SETTLE_SECONDS = 1
SCRIPT_SECONDS = 120
# How much of a failed command's output an error quotes.
QUOTED_CHARACTERS = 2000
# How many user IDs the kubelet gives a pod by default.
DEFAULT_IDS = 1 << 16
NO_OWNERS = "--no-same-owner"


class Call(Protocol):
    """Makes a call with a provider's own retries, and records its faults."""

    def __call__(self, action: Callable[[], Awaitable[T]], *, repeatable: bool = False) -> Awaitable[T]: ...


class Start:
    def __init__(self, run: CheckedRun, checked: Checked, sandbox: AsyncSandbox, call: Call) -> None:
        self._run = run
        self._checked = checked
        self._asked = checked.container
        self._sandbox = sandbox
        self._call = call
        self._env = dict(self._asked.env)
        self._found: list[Difference] = []

    async def prepare(self) -> Container:
        """Returns the container with the variables for its commands, and the differences that only a sandbox shows."""
        asked, files = self._asked, self._sandbox.files
        if asked.working_dir:
            owner = "root" if self._checked.docker_defaults and self._checked.full_root else None
            await self._call(partial(files.make_dir, asked.working_dir, user=owner), repeatable=True)
        if asked.user:  # An unknown user fails here, and not in the model's first tool call.
            await self._call(partial(files.get_info, "/", user=asked.user), repeatable=True)
        if asked.architecture:
            await self._check_architecture(asked.architecture)
        if asked.hosts:
            await self._add_hosts()
        if asked.ulimits:
            for name in (await self._script(shell.set_limits(asked.ulimits))).stdout.split():
                self._found.append(Difference("ulimits", f"{name} is lowered to the sandbox's hard limit"))
        if self._checked.full_root and not asked.native:
            await self._check_ids()
        return replace(asked, env=tuple(self._env.items()), differences=(*asked.differences, *self._found))

    async def start_service(self, watch: bool = True) -> None:
        """Starts the container's command, and waits until it is healthy, or with watch has not failed at once."""
        asked = self._asked
        service = None
        if asked.command:
            command = shell.limited(shell.restarting(asked.command, asked.restart), asked.ulimits)
            service = await self._call(lambda: self._sandbox.commands.run(
                command, asked.working_dir, self._env, background=True, stdin=asked.stdin_open, user=asked.user,
            ))
        if asked.health.command:
            await self._wait_until_healthy(service)
        elif service and watch:
            await self._settle(service)

    async def _exec(self, command: Sequence[str], timeout: float, user: str | None) -> CommandResult:
        run = partial(self._sandbox.commands.run, command, self._asked.working_dir, self._env, timeout, user=user)
        try:
            return await self._call(run, repeatable=True)
        except ToolError as error:
            if not error.code:
                raise
            return CommandResult("", str(error), 127, timed_out=False, truncated=False)

    async def _script(self, script: str, *arguments: str) -> CommandResult:
        user = "root" if self._checked.full_root else None
        return await self._exec([*shell.SHELL, script, "sh", *arguments], SCRIPT_SECONDS, user)

    async def _check_architecture(self, wanted: str) -> None:
        found = (await self._exec(["uname", "-m"], SCRIPT_SECONDS, None)).stdout.strip()
        if found != wanted:
            message = f"the task's platform needs {wanted}, but its sandbox runs on {found or 'an unknown one'}"
            raise SandboxError(message + ": use a class that selects such nodes", "Configuration")

    async def _add_hosts(self) -> None:
        hosts = self._asked.hosts
        replaced = dict(hosts).keys() - {"localhost"}  # The file leads the class's hosts to the egress proxy.
        existing = (await self._script("cat /etc/hosts")).stdout.splitlines()
        lines = [" ".join(word for word in line.split() if word not in replaced) for line in existing]
        lines += [f"{address} {name}" for name, address in hosts]
        result = await self._script(shell.WRITE_HOSTS, "\n".join(line for line in lines if " " in line))
        if result.exit_code:
            message = f"extra_hosts and hostname need a shell and a class with full root: {result.stderr}"
            raise SandboxError(message, "Configuration")
        if result.stdout:  # A program that asks the proxy would not read /etc/hosts.
            direct = ",".join([result.stdout, *dict(hosts)])
            self._env.update(NO_PROXY=direct, no_proxy=direct)

    async def _check_ids(self) -> None:
        count, _, options = (await self._script(shell.COUNT_IDS)).stdout.strip().partition(" ")
        if not count.isdecimal() or int(count) >= 1 << 31:  # The image has no shell, or the pod has all IDs.
            return
        if int(count) <= DEFAULT_IDS:
            if self._checked.docker_defaults and NO_OWNERS not in options:
                options = self._env["TAR_OPTIONS"] = f"{NO_OWNERS} {options}".strip()
            effect = "keeps no owners" if NO_OWNERS in options else "fails on files of higher ones"
            self._found.append(Difference("tar-owners", f"the sandbox has only {count} user IDs, so tar {effect}"))
        await self._find_unmapped(count)

    async def _find_unmapped(self, count: str) -> None:
        image = self._checked.image
        search = self._run.searches[image, self._asked.build]
        async with search.lock:
            result = search.result = search.result or await self._script(shell.FIND_UNMAPPED)
        if file := result.stdout.strip():
            detail = f"root cannot change files of {image} whose owners exceed {count} IDs, such as {file!r:.200}"
            self._found.append(Difference("unmapped-owners", detail))
        elif result.exit_code:
            cause = "has too many files" if result.timed_out else "lacks find"
            self._found.append(Difference("unmapped-owners", f"{image} {cause}, so its owners were not checked"))

    async def _settle(self, service: AsyncCommandHandle | None) -> None:
        """Waits for SETTLE_SECONDS, and fails if the service's command has failed."""
        pause = time.monotonic() + SETTLE_SECONDS
        with suppress(TimeoutError):
            result = await self._call(partial(service.wait, timeout=SETTLE_SECONDS)) if service else None
            if result and result.exit_code != 0:
                message = f"the service's command has exited with {result.exit_code}: {_quote(result)}"
                raise SandboxError(message, "ServiceFailed")
        await asyncio.sleep(pause - time.monotonic())

    async def _wait_until_healthy(self, service: AsyncCommandHandle | None) -> None:
        check = self._asked.health.completed()
        deadline = time.monotonic() + check.deadline
        while True:
            await self._settle(service)
            result = await self._exec(check.command, check.timeout, self._asked.user)
            if result.exit_code == 0:
                return
            if time.monotonic() >= deadline:
                outcome = "it timed out" if result.timed_out else f"exit code {result.exit_code}: {_quote(result)}"
                message = f"the service's healthcheck has not passed within {check.deadline:g} seconds: {outcome}"
                raise SandboxError(message, "ServiceFailed")


def _quote(result: CommandResult) -> str:
    return (result.stdout + result.stderr)[-QUOTED_CHARACTERS:]
