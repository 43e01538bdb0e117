"""What both MCP and the streams return."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Literal


@dataclass(frozen=True)
class CommandResult:
    """stdout and stderr hold at most the last MiB each. truncated says that a beginning is missing.

    notice says which files or processes the sandbox has lost since the last call, and why.
    """

    stdout: str
    stderr: str
    exit_code: int
    timed_out: bool
    truncated: bool
    out_of_memory: bool = False
    notice: str | None = None


@dataclass(frozen=True)
class Entry:
    """A file or folder. Its path begins with the path that was listed, and its mode is octal, like "0644".

    note is set if the path cannot be used as it stands, and says what to do.
    """

    path: str
    type: Literal["file", "directory", "symlink", "other"]
    size: int
    mode: str
    modified: datetime
    note: str | None = None
