"""What calls return."""

from dataclasses import dataclass
from datetime import datetime
from typing import Literal

EntryType = Literal["file", "directory", "symlink", "other"]


@dataclass(frozen=True)
class CommandResult:
    """truncated says that a part of stdout or stderr is missing, which takes max_output_bytes or a background process.

    out_of_memory says that a process was killed at the sandbox's memory limit while the command ran.
    notice says which files or processes the sandbox has lost since the last call, or which hosts it was refused.
    output_may_be_missing says that a process which the command started still had the output open when the command
    ended. What that process writes later is discarded.
    """

    stdout: str
    stderr: str
    exit_code: int
    timed_out: bool
    truncated: bool
    out_of_memory: bool = False
    notice: str | None = None
    output_may_be_missing: bool = False


@dataclass(frozen=True)
class Entry:
    """A file or folder. Its path begins with the path that was listed, and its mode is octal, like "0644".

    note is set if the path cannot be used as it stands, and says what to do.
    """

    path: str
    type: EntryType
    size: int
    mode: str
    modified: datetime
    note: str | None = None


@dataclass(frozen=True)
class ProcessInfo:
    """A process that runs in the background."""

    pid: int
    cmd: str
    args: tuple[str, ...]
    cwd: str | None


@dataclass(frozen=True)
class FileEvent:
    """name is relative to the folder that is watched. type is create, write, remove, rename or chmod."""

    name: str
    type: str


@dataclass(frozen=True)
class Disruption:
    """An event that ended all processes of a sandbox, and removed its files except in the folders that were kept.

    If the sandbox started from a snapshot, the lost files are back as they were at restored_to.
    """

    reason: str
    message: str
    kept: tuple[str, ...]
    at: datetime
    restored_to: datetime | None = None
