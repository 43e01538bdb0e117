"""Run commands and work with files in Omnia sandboxes, through the sandbox gateway.

    with Sandbox.create("my-agent") as sandbox:
        print(sandbox.commands.run("uname -s").stdout)
"""

from ._asyncio import AsyncSandbox
from ._build import Template
from ._client import Client
from ._code import Execution, ExecutionError, Result
from ._errors import BuildFailed, CommandStopped, Ended, Forbidden, ImageNotFound, Interrupted, Limit, Lost, NotReady, SandboxError, SnapshotFailed, SnapshotNotFound, ToolError
from ._handles import CodeContexts, CommandHandle, Pty, Watch
from ._info import SandboxInfo
from ._metrics import Metrics
from ._process import AsyncCommandHandle
from ._proposals import Proposal
from ._results import FileEvent, ProcessInfo
from ._sandbox import CommandResult, Commands, Disruption, Entry, Files, Sandbox
from ._snapshots import Snapshot

__version__ = "0.7.0"

__all__ = [
    "CommandResult", "Commands", "Disruption", "Ended", "Entry", "Files", "Forbidden", "Interrupted", "Limit", "NotReady",
    "Sandbox", "SandboxError", "ToolError",
    "AsyncCommandHandle", "AsyncSandbox", "CodeContexts", "CommandHandle", "Execution", "ExecutionError", "FileEvent", "ProcessInfo", "Pty",
    "Result", "SandboxInfo", "Watch", "Client", "Metrics", "ImageNotFound", "Lost",
    "Snapshot", "SnapshotFailed", "SnapshotNotFound", "BuildFailed", "Template", "Proposal", "CommandStopped",
]
