"""Does in a new sandbox what Docker does before it starts a container's command."""

import asyncio
import posixpath
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Protocol

from .._asyncio import AsyncSandbox
from .._commands import AsyncCommands
from .._errors import SandboxError, ToolError
from .._process import AsyncCommandHandle
from .._results import CommandResult
from . import cpus, shell
from .check import Checked
from .container import Container, Volume
from .differences import Difference
from .report import CheckedRun

SCRIPT_SECONDS = 120
# How many user IDs the kubelet gives a pod by default.
DEFAULT_IDS = 1 << 16
NO_OWNERS = "--no-same-owner"


class Call(Protocol):
    """Makes a call with a provider's own retries, and records its faults."""

    def __call__[T](self, action: Callable[[], Awaitable[T]], *, repeatable: bool = False) -> Awaitable[T]: ...


class Start:
    def __init__(self, run: CheckedRun, checked: Checked, sandbox: AsyncSandbox, call: Call) -> None:
        self._run = run
        self._checked = checked
        self.asked = checked.container
        self._sandbox = sandbox
        self.call = call
        # A check of the whole group would use up the short waits for the command.
        self.commands = AsyncCommands(sandbox._front.alone())
        self.root = "root" if checked.full_root else None
        self._env = dict(self.asked.env)
        self._found: list[Difference] = []

    async def prepare(self) -> Container:
        """Returns the container with the variables for its commands, and the differences that only a sandbox shows."""
        asked, files = self.asked, self._sandbox.files
        await self.spare_class_volumes(asked.working_dir, [volume.target for volume in asked.volumes])
        await self._provide_volumes()
        if asked.working_dir:
            owner = self.root if self._checked.docker_defaults else None
            await self.call(partial(files.make_dir, asked.working_dir, user=owner), repeatable=True)
        if asked.user:  # An unknown user fails here, and not in the model's first tool call.
            await self.call(partial(files.get_info, "/", user=asked.user), repeatable=True)
        if asked.architecture:
            await self._check_architecture(asked.architecture)
        if asked.network and asked.networks and (direct := (await self._script(shell.DIRECT_HOSTS)).stdout):
            self._env.update(NO_PROXY=direct, no_proxy=direct)  # The pod's own lacks the addresses.
        gets_own_names = asked.own_names and self._checked.full_root
        if asked.hosts or gets_own_names:
            await self._add_hosts()
        if asked.cpuset:
            await self._pin()
        if asked.ulimits:
            for name in (await self._script(shell.set_limits(asked.ulimits))).stdout.split():
                self._found.append(Difference("ulimits", f"{name} is lowered to the sandbox's hard limit"))
        if self._checked.full_root and not asked.native:
            await self._check_ids()
        return replace(asked, env=tuple(self._env.items()), differences=(*asked.differences, *self._found))

    async def spare_class_volumes(self, working_dir: str | None, targets: Sequence[str] = ()) -> None:
        """Refuses folders that the start fills or empties, if that would change a volume which sandboxes share."""
        paths = [*targets, *filter(None, [working_dir])]
        if not self._checked.class_volumes or not paths:
            return
        found = await self._require("a class with volumes", shell.RESOLVE, *(posixpath.join("/", p) for p in paths))
        for path, resolved in zip(paths, found.stdout.split("\0"), strict=False):
            own = PurePosixPath("/", resolved.lstrip("/"))
            for shared, access in self._checked.class_volumes:
                is_inside = own.is_relative_to(shared)
                hides = PurePosixPath(shared).is_relative_to(own)
                overlaps = (is_inside or hides) if path in targets else (is_inside and access == "ReadWrite")
                if overlaps:
                    message = f"the task's {path} overlaps the class's volume at {shared}: move one of them"
                    raise SandboxError(message, "Configuration")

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

    async def exec(self, command: Sequence[str], timeout: float, user: str | None, cwd: str | None) -> CommandResult:
        run = partial(self._sandbox.commands.run, command, cwd, self._env, timeout, user=user)
        try:
            return await self.call(run, repeatable=True)
        except ToolError as error:
            if not error.code:
                raise
            return CommandResult("", str(error), 127, timed_out=False, truncated=False)

    async def _script(self, script: str, *arguments: str) -> CommandResult:
        return await self.exec([*shell.SHELL, script, "sh", *arguments], SCRIPT_SECONDS, self.root, "/")

    async def _require(self, purpose: str, script: str, *arguments: str) -> CommandResult:
        result = await self._script(script, *arguments)
        if result.exit_code:
            message = f"{purpose} needs a shell with the usual tools, and a class with full root: {result.stderr}"
            raise SandboxError(message, "Configuration")
        return result

    async def _provide_volumes(self) -> None:
        """As in Docker, a mount hides the image's files, and a new volume has them, even inside a mount."""
        volumes = self.asked.volumes
        hiding = tuple(f"{each.target}/" for each in volumes if each.source or each.is_tmpfs)
        plain = [each.target for each in volumes if not each.source and not each.is_tmpfs]
        aside = {target: f"/.volume-{number}" for number, target in enumerate(plain) if target.startswith(hiding)}
        for target in reversed(aside):
            await self._script(shell.SET_ASIDE, target, aside[target])
        for volume in volumes:
            if volume.target in aside:
                await self._script(shell.PUT_BACK, volume.target, aside[volume.target])
            await self._provide(volume)

    async def _provide(self, volume: Volume) -> None:
        target = volume.target
        if volume.is_tmpfs:
            await self._require(f"the tmpfs at {target}", shell.EMPTY_FOLDER, target, volume.owner, volume.mode)
        elif volume.source:
            await self.call(partial(self._copy, volume.source, target), repeatable=True)
            # The copy is usable without these two, which need a shell and root.
            if modes := await asyncio.to_thread(shell.folder_modes, volume.source):
                await self._script(f'cd "$1" && {modes}', target)
            if volume.owner:
                await self._script('chown -R "$1" "$2"', volume.owner, target)
        else:
            await self.call(partial(self._sandbox.files.make_dir, target, user=self.root), repeatable=True)

    async def _copy(self, source: Path, target: str) -> None:
        with suppress(FileNotFoundError):
            await self._sandbox.files.remove(target, recursive=True, user=self.root)
        await self._sandbox.files.upload(source, target, user=self.root)

    async def _pin(self) -> None:
        result = await self._script(cpus.PIN, ",".join(map(str, self.asked.cpuset)))
        variables, differences = cpus.after_pinning(self.asked.cpuset, result.stdout)
        self._env = variables | self._env
        self._found += differences

    async def _check_architecture(self, wanted: str) -> None:
        found = (await self.exec(["uname", "-m"], SCRIPT_SECONDS, None, "/")).stdout.strip()
        if found != wanted:
            message = f"the task's platform needs {wanted}, but its sandbox runs on {found or 'an unknown one'}"
            raise SandboxError(message + ": use a class that selects such nodes", "Configuration")

    async def _add_hosts(self) -> None:
        hostname, _, text = (await self._script(shell.READ_HOSTS)).stdout.partition("\n")
        if not text and not self.asked.hosts:  # The image has no shell.
            return
        existing = [line.split() for line in text.splitlines()]
        own_address = next((words[0] for words in existing if hostname in words[1:]), "127.0.0.1")
        own_names = [name for name in self.asked.own_names if name not in dict(self.asked.hosts)]
        hosts = [*self.asked.hosts, *((name, own_address) for name in own_names)]
        replaced = dict(hosts).keys() - {"localhost"}  # The file leads the class's hosts to the egress proxy.
        lines = [" ".join(word for word in words if word not in replaced) for words in existing]
        lines += [f"{address} {name}" for name, address in hosts]
        content = "\n".join(line for line in lines if " " in line)
        result = await self._require("extra_hosts", shell.WRITE_HOSTS, content)
        # A program that asks the proxy would not read /etc/hosts. But an entry also matches as a domain, and a service
        # may have a name such as dev.
        may_be_domain = {self.asked.name} - {"default", "main"}
        direct = [name for name in dict(hosts) if name not in may_be_domain]
        for variable, value in zip(("NO_PROXY", "no_proxy"), result.stdout.splitlines(), strict=False):
            if value:
                self._env[variable] = ",".join([value, *direct])

    async def _check_ids(self) -> None:
        count, _, rest = (await self._script(shell.COUNT_IDS)).stdout.strip().partition(" ")
        has_shim, _, options = rest.partition(" ")
        if not count.isdecimal() or int(count) >= 1 << 31:  # The image has no shell, or the pod has all IDs.
            return
        if int(count) <= DEFAULT_IDS:
            effect = self._prepare_tar(has_shim == "1", options)
            detail = f"the sandbox has only {count} user IDs, so chown fails for higher ones, and tar {effect}"
            self._found.append(Difference("tar-owners", detail))
        await self._find_unmapped(count)

    def _prepare_tar(self, has_shim: bool, options: str) -> str:
        """Returns what tar does with the owners of an archive."""
        if has_shim:
            return "gives their files to root"
        if NO_OWNERS not in options:
            if not self._checked.docker_defaults:
                return "fails on their files"
            self._env["TAR_OPTIONS"] = f"{NO_OWNERS} {options}".strip()
        return "keeps no owners"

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
