"""A sandbox, its commands and its files."""

from __future__ import annotations

import builtins
import math
import os
from collections.abc import Callable, Collection, Coroutine, Generator, Mapping, Sequence
from typing import IO, Any, Literal, overload

from ._asyncio import AsyncSandbox
from ._blocking import wait
from ._build import BUILD_SECONDS, Template
from ._client import Client
from ._code import Execution, Result
from ._commands import MAX_COMMAND_SECONDS, SLACK_SECONDS, AsyncCommands
from ._errors import SandboxError
from ._files import FILE_SECONDS, MAX_DOWNLOAD_BYTES, MAX_DOWNLOAD_ENTRIES, MAX_READ_BYTES, AsyncFiles
from ._transport.front import Front
from ._handles import CodeContexts, CommandHandle, Pty, Watch, blocking_handle, pieces_of
from ._info import SandboxInfo
from ._metrics import Metrics
from ._output import OnText
from ._process import AsyncCommandHandle
from ._proposals import PROPOSE_SECONDS, Proposal
from ._results import CommandResult as CommandResult
from ._results import Disruption as Disruption
from ._results import Entry as Entry
from ._results import ProcessInfo
from ._snapshots import SNAPSHOT_SECONDS, Snapshot


class Sandbox:
    """One sandbox, from create or connect. Threads may share it. Leaving a with block releases it.

    A sandbox that is suspended stays so instead, and one with suspend_at_end is suspended.
    """

    def __init__(self, url: str, session: str, mcp_url: str) -> None:
        self.session = session
        self.mcp_url = mcp_url
        self._front = Front(url)
        self.commands = Commands(url, self._front)
        self.files = Files(url, self._front)
        self.pty = Pty(self._front)
        self.code_contexts = CodeContexts(self._front)
        self._async = AsyncSandbox(self)

    @classmethod
    def create(
        cls, runtime: str, session: str | None = None, sandbox: str | None = None, namespace: str | None = None, *,
        timeout: float = 180, instance: str | None = None, port: str | None = None, path: str | None = None, transport: str | None = None,
        mount_role: str | None = None, mount_id: str | None = None, replaces_session: str | None = None, delegation: str | None = None,
        envs: Mapping[str, str] | None = None, metadata: Mapping[str, str] | None = None,
        keep_for: float | None = None, end_after: float | None = None, suspend_at_end: bool = False, client: Client | None = None,
        image: str | None = None, cpu: float | str | None = None,
        memory: float | str | None = None, disk: float | str | None = None, network: bool = True,
        fail_on_loss: bool = False, on_progress: OnText | None = None, snapshot: str | Snapshot | None = None,
        shared_memory: float | str | None = None, hosts: Collection[str] | None = None,
        volumes: Collection[str] | None = None, gpus: int = 0,
    ) -> Sandbox:
        """Gets the session's sandbox, or a new one, and waits up to timeout seconds for it. The default session is a random one.

        envs are variables for all its commands, and metadata is what list finds it by. Both are fixed when the sandbox is created.
        keep_for and end_after are as the methods of these names. With suspend_at_end it is suspended where it would otherwise end,
        also at the end of a with block, and only kill deletes it. Its class must have snapshots or a workspace.

        image, cpu, memory and disk replace the class's, as far as it allows. cpu is a number of cores or a quantity.
        memory and disk are a number of MiB or a quantity such as "2Gi". network=False gives up the class's network.
        If the sandbox loses files, the next call raises Lost. With fail_on_loss, all calls do so after any restart.
        on_progress hears what the sandbox waits for. The server keeps it waiting for at most 6 hours.
        snapshot is a Snapshot, or the name or ID of one, whose files and image the sandbox starts with.
        shared_memory is the size of /dev/shm, given like memory. It needs a class with full root.
        hosts limits the sandbox to some of the hosts of its Connections from the start, as set_hosts does later.
        volumes chooses among the class's volumes, each as NAME[:PATH][:ro]. gpus is a number of GPUs.
        """
        return cls._of(wait(AsyncSandbox.create(
            runtime, session, sandbox, namespace, timeout=timeout, instance=instance, port=port, path=path,
            transport=transport, mount_role=mount_role, mount_id=mount_id, replaces_session=replaces_session,
            delegation=delegation, envs=envs, metadata=metadata, keep_for=keep_for, end_after=end_after,
            suspend_at_end=suspend_at_end, client=client, image=image, cpu=cpu, memory=memory, disk=disk,
            network=network, fail_on_loss=fail_on_loss, on_progress=on_progress, snapshot=snapshot,
            shared_memory=shared_memory, hosts=hosts, volumes=volumes, gpus=gpus,
        )))

    @classmethod
    def create_group(
        cls, runtime: str, members: Mapping[str, Mapping[str, Any]], session: str | None = None,
        namespace: str | None = None, *, timeout: float = 180, metadata: Mapping[str, str] | None = None,
        keep_for: float | None = None, end_after: float | None = None, fail_on_loss: bool = False,
        on_progress: OnText | None = None, client: Client | None = None,
    ) -> dict[str, Sandbox]:
        """Gets the session's group, or a new one: up to 16 sandboxes that reach each other by name, and end together.

        members has the options of create for each name, and two more. networks lists the networks that a member joins,
        or maps each to its aliases there. The default is ["default"]. aliases are further names on all of them.
        With fail_on_loss, the loss of any member makes the calls to all raise Lost. The class must permit groups.
        """
        group = wait(AsyncSandbox.create_group(
            runtime, members, session, namespace, timeout=timeout, metadata=metadata, keep_for=keep_for,
            end_after=end_after, fail_on_loss=fail_on_loss, on_progress=on_progress, client=client,
        ))
        return {name: cls._of(member) for name, member in group.items()}

    @classmethod
    def connect(
        cls, runtime: str, session: str, sandbox: str | None = None, namespace: str | None = None, *,
        timeout: float = 180, instance: str | None = None, port: str | None = None, path: str | None = None, transport: str | None = None,
        client: Client | None = None,
    ) -> Sandbox:
        """Gets the session's sandbox, and raises Ended if it has none."""
        return cls._of(wait(AsyncSandbox.connect(
            runtime, session, sandbox, namespace, timeout=timeout, instance=instance, port=port, path=path,
            transport=transport, client=client,
        )))

    @classmethod
    def _of(cls, acquired: AsyncSandbox) -> Sandbox:
        sandbox = cls(acquired._front.url, acquired.session, acquired.mcp_url)
        vars(sandbox._front).update(vars(acquired._front))  # Its commands and files already refer to this front.
        return sandbox

    @classmethod
    def list(
        cls, runtime: str, namespace: str | None = None, *, metadata: Mapping[str, str] | None = None, state: str | None = None,
        client: Client | None = None,
    ) -> builtins.list[SandboxInfo]:
        """Returns the runtime's sandboxes that have all of this metadata and this state, the newest first. It does not count as use."""
        return wait(AsyncSandbox.list(runtime, namespace, metadata=metadata, state=state, client=client))

    @classmethod
    def kill_all(
        cls, runtime: str, namespace: str | None = None, *, metadata: Mapping[str, str], client: Client | None = None,
    ) -> int:
        """Ends the runtime's sandboxes that have all of this metadata, without grace, and returns their number.

        If one cannot be ended, it ends the others and then raises the error.
        """
        return wait(AsyncSandbox.kill_all(runtime, namespace, metadata=metadata, client=client))

    @classmethod
    def list_snapshots(
        cls, runtime: str, namespace: str | None = None, *, client: Client | None = None,
    ) -> builtins.list[Snapshot]:
        """Returns the runtime's snapshots, the newest first."""
        return wait(AsyncSandbox.list_snapshots(runtime, namespace, client=client))

    @classmethod
    def delete_snapshot(
        cls, runtime: str, snapshot: str | Snapshot, namespace: str | None = None, *, client: Client | None = None,
    ) -> bool:
        """Deletes a snapshot, and returns False if there was none. Sandboxes that started from it are unaffected."""
        return wait(AsyncSandbox.delete_snapshot(runtime, snapshot, namespace, client=client))

    @classmethod
    def build(
        cls, runtime: str, folder: str | os.PathLike[str], name: str | None = None, namespace: str | None = None, *,
        dockerfile: str | os.PathLike[str] = "Dockerfile", args: Mapping[str, str] | None = None,
        sandbox: str | None = None, cpu: float | str | None = None, memory: float | str | None = None,
        disk: float | str | None = None, network: bool = True, keep: bool = False, cache: bool = True,
        start: bool = True, timeout: float = BUILD_SECONDS, on_log: OnText | None = None, client: Client | None = None,
        target: str | None = None,
    ) -> Template:
        """Builds a template from the Dockerfile in a folder. Start sandboxes from it with snapshot=template.id or name.

        An equal build's template is used again unless cache is False. cpu, memory, disk and network are for the build's
        sandbox. With start, ENTRYPOINT and CMD run in each sandbox. on_log gets each line of the log. It raises
        BuildFailed. If the call ends early, the build goes on. target names a stage to build in place of the last.
        """
        return wait(AsyncSandbox.build(
            runtime, folder, name, namespace, dockerfile=dockerfile, args=args, sandbox=sandbox, cpu=cpu, memory=memory,
            disk=disk, network=network, keep=keep, cache=cache, start=start, timeout=timeout, on_log=on_log,
            client=client, target=target,
        ))

    def snapshot(
        self, name: str | None = None, keep: bool = False, *, timeout: float = SNAPSHOT_SECONDS,
        on_progress: OnText | None = None,
    ) -> Snapshot:
        """Saves the sandbox's files, so that new sandboxes can start from them. Its processes are stopped meanwhile.

        The snapshot replaces the runtime's earlier one of this name. One without a name or keep expires if it is not
        used.
        on_progress hears how much is stored. The class must have snapshots.
        """
        return wait(self._async.snapshot(name, keep, timeout=timeout, on_progress=on_progress))

    def propose(self, *, include_declined: bool = False, timeout: float = PROPOSE_SECONDS) -> Proposal | None:
        """Submits the sandbox's changes to a project that requires approval. It returns None if nothing has changed.

        Changes that were rejected or left out are proposed again only if the file has changed since, or with
        include_declined. The end of a sandbox proposes its changes too.
        """
        return wait(self._async.propose(include_declined=include_declined, timeout=timeout))

    @classmethod
    def wait_for_decision(
        cls, runtime: str, proposal: str | Proposal, namespace: str | None = None, *, timeout: float = math.inf,
        client: Client | None = None,
    ) -> Proposal:
        """Returns a proposal, or the one that has taken its place, once it is no longer Pending.

        It works after the sandbox has ended, and does not keep it alive. After timeout seconds it raises NotReady.
        """
        return wait(AsyncSandbox.wait_for_decision(runtime, proposal, namespace, timeout=timeout, client=client))

    def fork(
        self, count: int = 1, *, timeout: float = 180, keep_for: float | None = None, end_after: float | None = None,
        fail_on_loss: bool | None = None, on_progress: OnText | None = None,
    ) -> builtins.list[Sandbox]:
        """Returns count new sandboxes with this one's files and settings, each in a random session of its own.

        If one fails, it ends the others and raises the error. It waits up to timeout seconds for the snapshot, and as
        long again for the forks. The other options are those of create. By default, a fork has this sandbox's
        fail_on_loss, and as much time as this sandbox has left.
        """
        forks = wait(self._async.fork(
            count, timeout=timeout, keep_for=keep_for, end_after=end_after, fail_on_loss=fail_on_loss,
            on_progress=on_progress,
        ))
        return [self._of(fork) for fork in forks]

    def get_info(self) -> SandboxInfo:
        """Describes the sandbox. It does not count as use."""
        return wait(self._async.get_info())

    def metrics(self) -> Metrics:
        """Returns the current use of CPU, memory and disk. It does not count as use, and resumes no sandbox."""
        return wait(self._async.metrics())

    def get_url(self, port: int, expires_in: int = 3600) -> str:
        """Returns a link that opens a port of the sandbox in a browser, for this many seconds and at most a day."""
        return wait(self._async.get_url(port, expires_in))

    def keep_for(self, seconds: float) -> None:
        """Keeps the sandbox from being idle for this long, for example while a background process runs."""
        wait(self._async.keep_for(seconds))

    def end_after(self, seconds: float) -> None:
        """Ends the sandbox after this long, even if it is in use. A later call replaces the time."""
        wait(self._async.end_after(seconds))

    def set_hosts(self, hosts: Collection[str] | None) -> None:
        """Limits the sandbox to these hosts of its Connections, such as "api.example.com" or "*.example.com".

        An empty list allows nothing, and None all that the Connections allow. It returns once connections to other
        hosts have been closed. If it raises an error, the sandbox may have either list.
        """
        wait(self._async.set_hosts(hosts))

    def suspend(self) -> None:
        """Ends the sandbox's processes. The next command or file call resumes it.

        A class with snapshots keeps all files, and any other those of its workspace. If the snapshot fails, this raises
        SnapshotFailed, and the sandbox keeps running.
        """
        wait(self._async.suspend())

    def run_code(
        self, code: str, *, context: str | None = None, language: str | None = None, envs: Mapping[str, str] | None = None, timeout: float = 60,
        on_stdout: OnText | None = None, on_stderr: OnText | None = None, on_result: Callable[[Result], object] | None = None,
    ) -> Execution:
        """Runs code, once. Its variables stay for later code. After timeout seconds, unless 0, it is interrupted.

        language is python, bash, javascript or typescript. The default is that of the context, or else python.
        """
        return wait(self._async.run_code(
            code, context=context, language=language, envs=envs, timeout=timeout, on_stdout=on_stdout,
            on_stderr=on_stderr, on_result=on_result,
        ))

    def mcp_headers(self) -> dict[str, str]:
        """Returns the headers that an MCP client must send to mcp_url. They hold the current token, which expires."""
        return self._async.mcp_headers()

    def call(self, tool: str, arguments: Mapping[str, Any] | None = None, *, timeout: float = MAX_COMMAND_SECONDS + SLACK_SECONDS) -> dict[str, Any]:
        """Calls any tool, once. Returns MCP's result, with "content" and perhaps "structuredContent", or raises Interrupted after timeout seconds."""
        return wait(self._async.call(tool, arguments, timeout=timeout))

    def last_disruption(self) -> Disruption | None:
        """Returns the sandbox's most recent loss of processes or files, if it had one."""
        return wait(self._async.last_disruption())

    def kill(self, now: bool = False) -> None:
        """Releases the sandbox. It is deleted after the runtime's grace period, unless it is used again before. With now, it ends for good."""
        wait(self._async.kill(now))

    def __enter__(self) -> Sandbox:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        try:
            if not wait(self._async._keep()):
                self.kill()
        except SandboxError:
            if error is None:  # A failed release must not hide the block's own error.
                raise


class Commands:
    """The commands of a sandbox."""

    def __init__(self, url: str, front: Front | None = None) -> None:
        self._async = AsyncCommands(front or Front(url))

    def connect(self, pid: int) -> CommandHandle:
        """Returns a handle for a background process, whoever has started it. Its output begins with the oldest that the sandbox still has."""
        return blocking_handle(wait(self._async.connect(pid)))

    def list(self) -> builtins.list[ProcessInfo]:
        """Returns the background processes that run."""
        return wait(self._async.list())

    def kill(self, pid: int) -> bool:
        """Kills a background process with its descendants, and returns False if all have ended."""
        return wait(self._async.kill(pid))

    @overload
    def run(
        self, cmd: str | Sequence[str], cwd: str | None = ..., envs: Mapping[str, str] | None = ..., timeout: float | None = ...,
        on_stdout: OnText | None = ..., on_stderr: OnText | None = ..., *, stdin: str | bytes | None = ..., background: Literal[False] = ...,
        user: str | None = ..., max_output_bytes: int | None = ...,
    ) -> CommandResult: ...
    @overload
    def run(
        self, cmd: str | Sequence[str], cwd: str | None = ..., envs: Mapping[str, str] | None = ..., timeout: float | None = ...,
        on_stdout: OnText | None = ..., on_stderr: OnText | None = ..., *, stdin: str | bytes | bool | None = ..., background: Literal[True],
        user: str | None = ..., max_output_bytes: int | None = ...,
    ) -> CommandHandle: ...
    def run(
        self, cmd: str | Sequence[str], cwd: str | None = None, envs: Mapping[str, str] | None = None, timeout: float | None = None,
        on_stdout: Callable[[str], object] | None = None, on_stderr: Callable[[str], object] | None = None, *, stdin: str | bytes | bool | None = None,
        background: bool = False, user: str | None = None, max_output_bytes: int | None = None,
    ) -> CommandResult | CommandHandle:
        """Runs a string with the class's shell, or a list without a shell, once. Neither an exit code nor your timeout raises an error.

        timeout=0 means no limit, which is the default in the background. There, stdin=True keeps the input open for send_stdin.
        user needs a class with fullRoot. With max_output_bytes, the result keeps only the end of each stream.
        In the foreground, it raises CommandStopped after 30 minutes unless you give timeout, and after 64 MiB of one
        stream unless you give max_output_bytes.
        """
        run: Callable[..., Any] = self._async.run
        outcome = wait(run(
            cmd, cwd, envs, timeout, on_stdout, on_stderr, stdin=stdin, background=background, user=user,
            max_output_bytes=max_output_bytes,
        ))
        return blocking_handle(outcome) if isinstance(outcome, AsyncCommandHandle) else outcome


class Files:
    """The files of a sandbox. Relative paths start in its working folder. user needs a class with fullRoot."""

    def __init__(self, url: str, front: Front | None = None) -> None:
        self._front = front or Front(url)
        self._async = AsyncFiles(self._front)

    @overload
    def read(self, path: str, format: Literal["stream"], *, max_bytes: int = ..., user: str | None = ...) -> Generator[bytes, None, None]: ...
    @overload
    def read(self, path: str, format: Literal["text"] = "text", *, max_bytes: int = ..., timeout: float = ..., user: str | None = ...) -> str: ...
    @overload
    def read(self, path: str, format: Literal["bytes"], *, max_bytes: int = ..., timeout: float = ..., user: str | None = ...) -> bytes: ...
    def read(
        self, path: str, format: str = "text", *, max_bytes: int = MAX_READ_BYTES, timeout: float = FILE_SECONDS,
        user: str | None = None,
    ) -> str | bytes | Generator[bytes, None, None]:
        """Reads a whole file of at most max_bytes within timeout seconds, as UTF-8 text or as bytes. A stream yields its pieces, without a timeout."""
        if format == "stream":
            return pieces_of(self._front.as_user(user), path, max_bytes)
        read: Callable[..., Coroutine[Any, Any, str | bytes]] = self._async.read
        return wait(read(path, format, max_bytes=max_bytes, timeout=timeout, user=user))

    def write(self, path: str, data: str | bytes | IO[bytes] | IO[str], *, user: str | None = None) -> None:
        """Replaces a file by text, bytes or what an open file holds, and makes missing folders. A write that breaks off leaves the old file."""
        wait(self._async.write(path, data, user=user))

    def upload(self, local: str | os.PathLike[str], path: str, *, user: str | None = None) -> None:
        """Copies a local file to a path, or what is in a local folder into a folder. Modes, times and symbolic links are kept."""
        wait(self._async.upload(local, path, user=user))

    def download(
        self, path: str, local: str | os.PathLike[str], *, max_bytes: int = MAX_DOWNLOAD_BYTES, max_entries: int = MAX_DOWNLOAD_ENTRIES,
        user: str | None = None,
    ) -> builtins.list[str]:
        """Copies a file to a local path, or what is in a folder into a local folder.

        It returns what it has skipped: links that lead outside, and entries that the local system cannot create.
        """
        return wait(self._async.download(path, local, max_bytes=max_bytes, max_entries=max_entries, user=user))

    def get_info(self, path: str, *, user: str | None = None) -> Entry:
        """Describes a file, a folder or a link, with its absolute path."""
        return wait(self._async.get_info(path, user=user))

    def make_dir(self, path: str, *, user: str | None = None) -> bool:
        """Makes a folder with its missing parents, and returns False if it exists."""
        return wait(self._async.make_dir(path, user=user))

    def rename(self, old_path: str, new_path: str, *, user: str | None = None) -> Entry:
        """Moves a file or a folder, also to another volume."""
        return wait(self._async.rename(old_path, new_path, user=user))

    def watch_dir(
        self, path: str, recursive: bool = False, timeout: float | None = None, *, user: str | None = None,
    ) -> Watch:
        """Watches a folder from now on. After timeout seconds, the iteration raises TimeoutError."""
        return Watch(self._front.as_user(user), path, recursive, timeout)

    def list(self, path: str = ".", depth: int = 1, *, user: str | None = None) -> list[Entry]:
        """Lists a folder, up to 8 levels deep."""
        return wait(self._async.list(path, depth, user=user))

    def exists(self, path: str, *, user: str | None = None) -> bool:
        """Says whether a file or folder exists. It follows symbolic links."""
        return wait(self._async.exists(path, user=user))

    def remove(self, path: str, recursive: bool = False, *, user: str | None = None) -> None:
        """Removes a file or an empty folder. With recursive, it removes a folder and its content."""
        wait(self._async.remove(path, recursive, user=user))
