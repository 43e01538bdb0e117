"""The blocking forms of processes, terminals, watchers and code contexts."""

import builtins
from collections.abc import Generator, Mapping, Sequence
from contextlib import closing

from ._blocking import wait
from ._code import AsyncCodeContexts
from ._commands import AsyncPty
from ._files import AsyncFiles, Download
from ._output import OnData, OnText
from ._process import AsyncCommandHandle, Follower, Process
from ._results import CommandResult, FileEvent
from ._transport.front import Front


class CommandHandle:
    """A process in a sandbox. It runs whether or not anybody waits for it.

    It keeps its sandbox in use only while its output is read. That is during a wait, and also before the first wait:
    as long as the handle exists if run was given a callback, and otherwise for 5 seconds.
    """

    def __init__(
        self,
        front: Front,
        pid: int,
        tag: str | None = None,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
    ) -> None:
        self.pid = pid
        self._process = Process(front, pid, tag, on_stdout, on_stderr)

    @property
    def missed_bytes(self) -> int:
        """How much output the sandbox had already dropped when this handle asked for it. It keeps the last 512 KiB."""
        return self._process.transcript.missed_bytes

    def wait(
        self,
        on_stdout: OnText | None = None,
        on_stderr: OnText | None = None,
        on_data: OnData | None = None,
        timeout: float | None = None,
    ) -> CommandResult:
        """Passes output to the callbacks until the process ends. on_data gets the bytes of all streams.

        A terminal writes to stdout. The handle attaches again if its connection breaks. After timeout seconds it
        raises TimeoutError, and the process goes on.
        """
        return wait(AsyncCommandHandle(self).wait(on_stdout, on_stderr, on_data, timeout))

    def output(self, timeout: float | None = None) -> Generator[tuple[str, bytes]]:
        """Yields "stdout" or "stderr" with each new piece of output, until the process ends."""
        with closing(Follower(self._process, timeout)) as follower:
            while piece := wait(follower.next()):
                yield piece

    def send_stdin(self, data: str | bytes) -> None:
        """Writes to the process's input or terminal. Ctrl-C is "\\x03"."""
        wait(AsyncCommandHandle(self).send_stdin(data))

    def close_stdin(self) -> None:
        """Makes the process read the end of its input."""
        wait(AsyncCommandHandle(self).close_stdin())

    def resize(self, rows: int, cols: int) -> None:
        """Changes the size of the process's terminal."""
        wait(AsyncCommandHandle(self).resize(rows, cols))

    def kill(self, signal: str = "SIGKILL") -> bool:
        """Sends a signal, and returns False if the process and its descendants have ended.

        SIGKILL reaches all its descendants, and the call returns when they have ended. Any other signal reaches its
        process group, or after its end all that it has left running.
        """
        return wait(AsyncCommandHandle(self).kill(signal))


def blocking_handle(handle: AsyncCommandHandle) -> CommandHandle:
    blocking = CommandHandle(handle._process.front, handle.pid)
    blocking._process = handle._process
    return blocking


class Pty:
    """The terminals of a sandbox."""

    def __init__(self, front: Front) -> None:
        self._async = AsyncPty(front)

    def create(
        self,
        cmd: str | Sequence[str] | None = None,
        *,
        rows: int = 24,
        cols: int = 80,
        cwd: str | None = None,
        envs: Mapping[str, str] | None = None,
        timeout: float | None = None,
        user: str | None = None,
    ) -> CommandHandle:
        """Starts a command in a new terminal, by default the class's shell. It is killed after timeout, if given."""
        creating = self._async.create(cmd, rows=rows, cols=cols, cwd=cwd, envs=envs, timeout=timeout, user=user)
        return blocking_handle(wait(creating))


class Watch:
    """Iterates over the changes in a folder, from when it was made. Close it, or use it in a with block."""

    def __init__(self, front: Front, path: str, recursive: bool, timeout: float | None) -> None:
        self._async = wait(AsyncFiles(front).watch_dir(path, recursive, timeout))

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> FileEvent:
        try:
            return wait(anext(self._async))
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self) -> None:
        """Stops watching, which ends the iteration."""
        wait(self._async.close())

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()


def pieces_of(front: Front, path: str, max_bytes: int) -> Generator[bytes]:
    with closing(wait(Download.open(front, path, max_bytes))) as content:
        while piece := wait(content.read()):
            yield piece


class CodeContexts:
    """The contexts of a sandbox, by their IDs. Each is a process. The context "default" always exists."""

    def __init__(self, front: Front) -> None:
        self._async = AsyncCodeContexts(front)

    def create(self, cwd: str | None = None, *, language: str | None = None) -> str:
        """Starts a context in the folder cwd, and returns its ID. The default language is python."""
        return wait(self._async.create(cwd, language=language))

    def list(self) -> builtins.list[str]:
        """Returns the IDs of all contexts."""
        return wait(self._async.list())

    def restart(self, context: str = "default") -> None:
        """Drops a context's variables, and ends the code that runs in it."""
        wait(self._async.restart(context))

    def remove(self, context: str) -> None:
        """Ends a context's process, and drops its variables."""
        wait(self._async.remove(context))
