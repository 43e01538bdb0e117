"""Does in a new sandbox what Docker does before it starts a container's command."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Protocol, TypeVar

from .._asyncio import AsyncSandbox
from .._commands import AsyncCommands
from .._errors import SandboxError, ToolError
from .._process import AsyncCommandHandle
from .._results import CommandResult
from . import shell
from .check import Checked
from .container import Container, Volume
from .differences import Difference
from .report import CheckedRun

T = TypeVar("T")

SCRIPT_SECONDS = 120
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
        self.asked = checked.container
        self._sandbox = sandbox
        self.call = call
        # A check of the whole group would use up the short waits for the command.
        self.commands = AsyncCommands(sandbox._front.alone())
        self._root = "root" if checked.full_root else None
        self._env = dict(self.asked.env)
        self._found: list[Difference] = []

    async def prepare(self) -> Container:
        """Returns the container with the variables for its commands, and the differences that only a sandbox shows."""
        asked, files = self.asked, self._sandbox.files
        for volume in asked.volumes:
            await self.call(partial(self._provide, volume), repeatable=True)
        if asked.working_dir:
            owner = self._root if self._checked.docker_defaults else None
            await self.call(partial(files.make_dir, asked.working_dir, user=owner), repeatable=True)
        if asked.user:  # An unknown user fails here, and not in the model's first tool call.
            await self.call(partial(files.get_info, "/", user=asked.user), repeatable=True)
        if asked.architecture:
            await self._check_architecture(asked.architecture)
        if asked.network and asked.networks and (direct := (await self._script(shell.DIRECT_HOSTS)).stdout):
            self._env.update(NO_PROXY=direct, no_proxy=direct)  # The pod's own lacks the addresses.
        if asked.hosts:
            await self._add_hosts()
        if asked.ulimits:
            for name in (await self._script(shell.set_limits(asked.ulimits))).stdout.split():
                self._found.append(Difference("ulimits", f"{name} is lowered to the sandbox's hard limit"))
        if self._checked.full_root and not asked.native:
            await self._check_ids()
        return replace(asked, env=tuple(self._env.items()), differences=(*asked.differences, *self._found))

    async def launch(self, patient: bool) -> AsyncCommandHandle | None:
        """Starts the container's command, if it has one."""
        asked = self.asked
        if not asked.command:
            return None
        command = shell.limited(shell.restarting(asked.command, asked.restart, patient), asked.ulimits)
        return await self.call(
            lambda: self.commands.run(
                command,
                asked.working_dir,
                self._env,
                background=True,
                stdin=asked.stdin_open,
                user=asked.user,
            )
        )

    async def exec(self, command: Sequence[str], timeout: float, user: str | None) -> CommandResult:
        run = partial(self._sandbox.commands.run, command, self.asked.working_dir, self._env, timeout, user=user)
        try:
            return await self.call(run, repeatable=True)
        except ToolError as error:
            if not error.code:
                raise
            return CommandResult("", str(error), 127, timed_out=False, truncated=False)

    async def _script(self, script: str, *arguments: str) -> CommandResult:
        return await self.exec([*shell.SHELL, script, "sh", *arguments], SCRIPT_SECONDS, self._root)

    async def _provide(self, volume: Volume) -> None:
        """As in Docker, a new volume has the image's files, and a mount hides them."""
        files = self._sandbox.files
        if not volume.source:
            await files.make_dir(volume.target, user=self._root)
            return
        with suppress(FileNotFoundError):
            await files.remove(volume.target, recursive=True, user=self._root)
        await files.upload(volume.source, volume.target, user=self._root)

    async def _check_architecture(self, wanted: str) -> None:
        found = (await self.exec(["uname", "-m"], SCRIPT_SECONDS, None)).stdout.strip()
        if found != wanted:
            message = f"the task's platform needs {wanted}, but its sandbox runs on {found or 'an unknown one'}"
            raise SandboxError(message + ": use a class that selects such nodes", "Configuration")

    async def _add_hosts(self) -> None:
        hosts = self.asked.hosts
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
        search = self._run.searches[image, self.asked.build]
        async with search.lock:
            result = search.result = search.result or await self._script(shell.FIND_UNMAPPED)
        if file := result.stdout.strip():
            detail = f"root cannot change files of {image} whose owners exceed {count} IDs, such as {file!r:.200}"
            self._found.append(Difference("unmapped-owners", detail))
        elif result.exit_code:
            cause = "has too many files" if result.timed_out else "lacks find"
            self._found.append(Difference("unmapped-owners", f"{image} {cause}, so its owners were not checked"))
