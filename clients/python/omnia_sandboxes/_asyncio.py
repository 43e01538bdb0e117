"""A sandbox and its lifetime, for asyncio. The blocking Sandbox is built on it."""

import asyncio
import builtins
import math
import os
import uuid
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Protocol, Self

from . import _code, _gateway, _info, _proposals, _settings, _snapshots
from ._acquire import Acquisition, discard, discard_all, end_all
from ._blocking import CLEANUP_SECONDS, clean_up
from ._build import BUILD_SECONDS, Build, Template
from ._client import Client
from ._code import AsyncCodeContexts, Execution, Result
from ._commands import MAX_COMMAND_SECONDS, SLACK_SECONDS, AsyncCommands, AsyncPty
from ._errors import Ended, NotReady, SandboxError, wrong_option
from ._files import AsyncFiles
from ._fork import ForkOptions, fork
from ._group import Group
from ._info import SandboxInfo
from ._metrics import Metrics, metrics_of
from ._output import OnText
from ._proposals import PROPOSE_SECONDS, Proposal
from ._results import Disruption
from ._snapshots import SNAPSHOT_SECONDS, Snapshot, Take
from ._transport import mcp
from ._transport.front import Front, retry
from ._transport.http import after
from ._transport.wait import check_progress


class _SandboxLike(Protocol):
    """A blocking Sandbox, or a sandbox that was just acquired."""

    _front: Front
    session: str
    mcp_url: str


@dataclass
class _Acquired:
    _front: Front
    session: str
    mcp_url: str


class AsyncSandbox:
    """Sandbox for asyncio, with the same methods. Callbacks run in the event loop, and may be coroutine functions.

    Await every method but mcp_headers, including those of commands, files, pty and code_contexts. files.read has no
    format "stream". Iterate over the result of files.watch_dir with async for.

    ```python
    async with await AsyncSandbox.create("my-agent") as sandbox:
        print((await sandbox.commands.run("uname -s")).stdout)
    ```
    """

    def __init__(self, sandbox: _SandboxLike) -> None:
        self._front: Front = sandbox._front
        self.session: str = sandbox.session
        self.mcp_url: str = sandbox.mcp_url
        self.commands = AsyncCommands(self._front)
        self.files = AsyncFiles(self._front)
        self.pty = AsyncPty(self._front)
        self.code_contexts = AsyncCodeContexts(self._front)

    @classmethod
    async def create(
        cls,
        runtime: str,
        session: str | None = None,
        sandbox: str | None = None,
        namespace: str | None = None,
        *,
        timeout: float = 180,
        instance: str | None = None,
        port: str | None = None,
        path: str | None = None,
        transport: str | None = None,
        mount_role: str | None = None,
        mount_id: str | None = None,
        replaces_session: str | None = None,
        delegation: str | None = None,
        envs: Mapping[str, str] | None = None,
        metadata: Mapping[str, str] | None = None,
        keep_for: float | None = None,
        end_after: float | None = None,
        suspend_at_end: bool = False,
        client: Client | None = None,
        image: str | None = None,
        cpu: float | str | None = None,
        memory: float | str | None = None,
        disk: float | str | None = None,
        network: bool = True,
        fail_on_loss: bool = False,
        on_progress: OnText | None = None,
        snapshot: str | Snapshot | None = None,
        shared_memory: float | str | None = None,
        hosts: Collection[str] | None = None,
        volumes: Collection[str] | None = None,
        gpus: int = 0,
    ) -> Self:
        """Gets the session's sandbox, or a new one, and waits up to timeout seconds for it. See Sandbox.create."""
        chosen = _settings.chosen(image, cpu, memory, disk, network, shared_memory, hosts, volumes, gpus)
        if snapshot is not None:
            chosen["snapshot"] = _snapshots.reference(snapshot)
        if not isinstance(fail_on_loss, bool):
            raise wrong_option("fail_on_loss", fail_on_loss, "True or False")
        check_progress(on_progress)
        client = client or Client()
        name = str(uuid.uuid4()) if session is None else session
        url = client._sandbox_url(
            runtime,
            name,
            sandbox,
            namespace,
            instance=instance,
            port=port,
            path=path,
            transport=transport,
        )
        front = Front(url, client)
        front.settings = chosen
        mount = {
            "Omnia-Mount-Role": mount_role,
            "Omnia-Mount-Id": mount_id,
            "Omnia-Replaces-Session": replaces_session,
            "X-Omnia-Delegation": delegation,
        }
        headers = {header: value.strip() for header, value in mount.items() if value}
        settings = {"variables": dict(envs or {}), "metadata": dict(metadata or {}), "suspendAtEnd": suspend_at_end}
        body = {}
        if chosen or any(settings.values()) or keep_for is not None or end_after is not None:
            body = {"settings": {**settings, **chosen}, "keepForSeconds": keep_for, "endAfterSeconds": end_after}
        acquisition = Acquisition(front, timeout, headers, on_progress)
        try:
            await acquisition.create(body)
            if fail_on_loss:
                await acquisition.fail_on_loss()
        except BaseException as error:
            if session is None:  # Nobody else knows this session, so nobody else could release it.
                broken_off = isinstance(error, (asyncio.CancelledError, NotReady))
                await clean_up(lambda: discard(front, broken_off))
            raise
        # Once the sandbox has ended, a call to the plain URL would create one without its files and options.
        return cls(_Acquired(front, name, _gateway.must_exist(url)))

    @classmethod
    async def create_group(
        cls,
        runtime: str,
        members: Mapping[str, Mapping[str, Any]],
        session: str | None = None,
        namespace: str | None = None,
        *,
        timeout: float = 180,
        metadata: Mapping[str, str] | None = None,
        keep_for: float | None = None,
        end_after: float | None = None,
        fail_on_loss: bool = False,
        on_progress: OnText | None = None,
        client: Client | None = None,
    ) -> dict[str, Self]:
        """Gets the session's group, or a new one, and returns its sandboxes by name. See Sandbox.create_group."""
        caller = client or Client()
        name = str(uuid.uuid4()) if session is None else session

        def front_of(member: str, sandbox: str | None) -> Front:
            return Front(caller._sandbox_url(runtime, name, sandbox, namespace, instance=member), caller)

        common = {
            "timeout": timeout,
            "metadata": metadata,
            "keep_for": keep_for,
            "end_after": end_after,
            "fail_on_loss": fail_on_loss,
            "on_progress": on_progress,
        }
        group = Group(members, common, front_of)
        is_new = session is None or not await group.may_exist()
        try:
            await group.create()
        except BaseException:
            if is_new:  # It could still be admitted, and would hold its capacity until the idle timeout.
                await clean_up(lambda: discard_all([*group.fronts.values()]))
            raise
        fronts = group.fronts.items()
        return {member: cls(_Acquired(front, name, _gateway.must_exist(front.url))) for member, front in fronts}

    @classmethod
    async def connect(
        cls,
        runtime: str,
        session: str,
        sandbox: str | None = None,
        namespace: str | None = None,
        *,
        timeout: float = 180,
        instance: str | None = None,
        port: str | None = None,
        path: str | None = None,
        transport: str | None = None,
        client: Client | None = None,
    ) -> Self:
        """Gets the session's sandbox, and raises Ended if it has none."""
        client = client or Client()
        url = client._sandbox_url(
            runtime,
            session,
            sandbox,
            namespace,
            instance=instance,
            port=port,
            path=path,
            transport=transport,
        )
        found = Front(_gateway.must_exist(url), client)
        await Acquisition(found, timeout).create({})
        front = Front(url, client)
        front.files = found.files
        return cls(_Acquired(front, session, found.url))

    @classmethod
    async def list(
        cls,
        runtime: str,
        namespace: str | None = None,
        *,
        metadata: Mapping[str, str] | None = None,
        state: str | None = None,
        client: Client | None = None,
    ) -> builtins.list[SandboxInfo]:
        """Returns the runtime's sandboxes that have all of this metadata and this state, the newest first."""
        front = _runtime_front(runtime, namespace, client)
        return await retry(lambda: _info.search(front, metadata, state))

    @classmethod
    async def kill_all(
        cls,
        runtime: str,
        namespace: str | None = None,
        *,
        metadata: Mapping[str, str],
        client: Client | None = None,
    ) -> int:
        """Ends the runtime's sandboxes that have all of this metadata, and counts them. See Sandbox.kill_all."""
        if not isinstance(metadata, Mapping) or not metadata:
            raise wrong_option("metadata", metadata, "at least one key and its value, so that not every sandbox ends")
        caller = client or Client()
        found = await cls.list(runtime, namespace, metadata=metadata, client=caller)
        urls = [
            caller._sandbox_url(runtime, info.session, info.sandbox, namespace, instance=info.instance)
            for info in found
        ]
        await end_all(Front(url, caller) for url in urls)
        return len(found)

    @classmethod
    async def list_snapshots(
        cls,
        runtime: str,
        namespace: str | None = None,
        *,
        client: Client | None = None,
    ) -> builtins.list[Snapshot]:
        """Returns the runtime's snapshots, the newest first."""
        front = _runtime_front(runtime, namespace, client)
        return await retry(lambda: _snapshots.search(front))

    @classmethod
    async def delete_snapshot(
        cls,
        runtime: str,
        snapshot: str | Snapshot,
        namespace: str | None = None,
        *,
        client: Client | None = None,
    ) -> bool:
        """Deletes a snapshot, and returns False if there was none. Sandboxes that started from it are unaffected."""
        return await _snapshots.delete(_runtime_front(runtime, namespace, client), _snapshots.reference(snapshot))

    @classmethod
    async def build(
        cls,
        runtime: str,
        folder: str | os.PathLike[str],
        name: str | None = None,
        namespace: str | None = None,
        *,
        dockerfile: str | os.PathLike[str] = "Dockerfile",
        args: Mapping[str, str] | None = None,
        sandbox: str | None = None,
        cpu: float | str | None = None,
        memory: float | str | None = None,
        disk: float | str | None = None,
        network: bool = True,
        keep: bool = False,
        cache: bool = True,
        start: bool = True,
        timeout: float = BUILD_SECONDS,
        on_log: OnText | None = None,
        client: Client | None = None,
        target: str | None = None,
    ) -> Template:
        """Builds a template from a Dockerfile. See Sandbox.build."""
        _snapshots.check_name(name)
        options = {
            "names": [name] if name else None,
            "keep": keep,
            "settings": _settings.chosen(None, cpu, memory, disk, network),
            "recipe": {"sandbox": sandbox, "skipCache": not cache},
        }
        if not all(isinstance(value, str) for value in (args or {}).values()):
            raise wrong_option("args", args, "a string as the value of each")
        build = Build(_runtime_front(runtime, namespace, client), timeout, on_log)
        fields = {"args": dict(args or {}), "noStart": not start, "target": target}
        return await build.run(Path(folder), Path(folder, dockerfile), fields, options)

    async def snapshot(
        self,
        name: str | None = None,
        keep: bool = False,
        *,
        timeout: float = SNAPSHOT_SECONDS,
        on_progress: OnText | None = None,
    ) -> Snapshot:
        """Saves the sandbox's files, so that new sandboxes can start from them. See Sandbox.snapshot."""
        _snapshots.check_name(name)
        if not isinstance(keep, bool):
            raise wrong_option("keep", keep, "True or False")
        check_progress(on_progress)
        return await Take(self._front, timeout, on_progress).run({"name": name, "keep": keep})

    async def propose(self, *, include_declined: bool = False, timeout: float = PROPOSE_SECONDS) -> Proposal | None:
        """Submits the sandbox's changes for approval. See Sandbox.propose."""
        return await _proposals.propose(self._front, include_declined, timeout)

    @classmethod
    async def wait_for_decision(
        cls,
        runtime: str,
        proposal: str | Proposal,
        namespace: str | None = None,
        *,
        timeout: float = math.inf,
        client: Client | None = None,
    ) -> Proposal:
        """Returns a proposal once it is no longer Pending. See Sandbox.wait_for_decision."""
        return await _proposals.wait_for_decision(_runtime_front(runtime, namespace, client), proposal, timeout)

    async def fork(
        self,
        count: int = 1,
        *,
        timeout: float = 180,
        keep_for: float | None = None,
        end_after: float | None = None,
        fail_on_loss: bool | None = None,
        on_progress: OnText | None = None,
    ) -> builtins.list[Self]:
        """Returns count new sandboxes with this one's files and settings, or none at all. See Sandbox.fork."""
        if fail_on_loss is None:
            fail_on_loss = self._front.fail_on_loss
        forks = await fork(self._front, ForkOptions(count, timeout, keep_for, end_after, fail_on_loss, on_progress))
        return [
            type(self)(_Acquired(front, session, _gateway.must_exist(front.url))) for session, front in forks.items()
        ]

    async def get_info(self) -> SandboxInfo:
        """Describes the sandbox. It does not count as use."""
        return _info.info_of(await self._api("info"))

    async def metrics(self) -> Metrics:
        """Returns the current use of CPU, memory and disk. It does not count as use, and resumes no sandbox."""
        return metrics_of(await self._api("metrics"))

    async def get_url(self, port: int, expires_in: int = 3600) -> str:
        """Returns a link that opens a port of the sandbox in a browser, for this many seconds and at most a day."""
        return str((await self._api("link", port=port, expirationSeconds=expires_in))["url"])

    async def keep_for(self, seconds: float) -> None:
        """Keeps the sandbox from being idle for this long, for example while a background process runs."""
        await self._api("lifetime", keepForSeconds=seconds)

    async def end_after(self, seconds: float) -> None:
        """Ends the sandbox after this long, even if it is in use. A later call replaces the time."""
        await self._api("lifetime", endAfterSeconds=seconds)

    async def set_hosts(self, hosts: Collection[str] | None) -> None:
        """Replaces the list of hosts that the sandbox may reach. See Sandbox.set_hosts."""
        listed = _settings.host_list([_settings.ALL_HOSTS] if hosts is None else hosts)
        answer = await self._api("hosts", **listed)
        self._front.hosts = _settings.KnownHosts(answer["claimUID"], listed["allow"])

    async def suspend(self) -> None:
        """Ends the sandbox's processes and keeps its files. See Sandbox.suspend."""
        self._front.killed = False
        while (await self._api("suspend")).get("suspending"):
            pass  # The gateway has waited.
        self._front.forget_token()

    async def run_code(
        self,
        code: str,
        *,
        context: str | None = None,
        language: str | None = None,
        envs: Mapping[str, str] | None = None,
        timeout: float = 60,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
        on_result: Callable[[Result], object] | None = None,
    ) -> Execution:
        """Runs code, once. Its variables stay for later code. See Sandbox.run_code."""
        return await _code.run(self._front, code, context, language, envs, timeout, on_stdout, on_stderr, on_result)

    def mcp_headers(self) -> dict[str, str]:
        """Returns the headers that an MCP client must send to mcp_url. They hold the current token, which expires."""
        return self._front.client._headers()

    async def call(
        self,
        tool: str,
        arguments: Mapping[str, Any] | None = None,
        *,
        timeout: float = MAX_COMMAND_SECONDS + SLACK_SECONDS,
    ) -> dict[str, Any]:
        """Calls any tool, once, and returns MCP's result. See Sandbox.call."""
        return await self._front.call_tool(tool, arguments or {}, after(timeout))

    async def last_disruption(self) -> Disruption | None:
        """Returns the sandbox's most recent loss of processes or files, if it had one."""
        url = _gateway.must_exist(self._front.url)
        listed = await retry(lambda: mcp.request(self._front.client, url, "tools/list", {}, after(SLACK_SECONDS)))
        last = listed.get("_meta", {}).get("sandbox.omnia/disruption")
        if not last:
            return None
        kept = tuple(last.get("kept", ()))
        restored_to = datetime.fromisoformat(last["restoredTo"]) if "restoredTo" in last else None
        return Disruption(last["reason"], last["message"], kept, datetime.fromisoformat(last["at"]), restored_to)

    async def kill(self, now: bool = False) -> None:
        """Releases the sandbox, which is deleted after a grace period. With now, it ends for good."""
        self._front.killed = True
        try:
            await self._release(now)
        except asyncio.CancelledError:
            await clean_up(lambda: self._release(now, after(CLEANUP_SECONDS)))
            raise

    async def _release(self, now: bool, deadline: float = math.inf) -> None:
        if now:
            await retry(lambda: self._front.api("end", {}, deadline=deadline), deadline)
        else:
            await retry(lambda: mcp.release(self._front.client, self._front.url), deadline)
        self._front.forget_token()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        if isinstance(error, asyncio.CancelledError):
            return await clean_up(self._leave)
        try:
            await self._leave()
        except SandboxError:
            if error is None:  # A failed release must not hide the block's own error.
                raise

    async def _leave(self) -> None:
        if not await self._keep():
            await self.kill()

    async def _keep(self) -> bool:
        """Suspends a sandbox with suspend_at_end at the end of a block, and reports whether the sandbox is suspended.

        It asks the server, because somebody else may have created or suspended the sandbox.
        """
        if self._front.killed:
            return False
        try:
            info: Mapping[str, object] = {}
            with suppress(Ended):
                info = await self._api("info")
            if info.get("state") == "Suspended":
                return True
            if info.get("suspendAtEnd"):
                await self.suspend()
                return True
        except asyncio.CancelledError:
            await clean_up(self._leave)
            raise
        return False

    async def _api(self, action: str, **body: object) -> Any:
        return await retry(lambda: self._front.api(action, body))


def _runtime_front(runtime: str, namespace: str | None, client: Client | None) -> Front:
    """Returns a front for the actions that concern no single sandbox."""
    client = client or Client()
    return Front(client._sandbox_url(runtime, "any", None, namespace), client)
