"""Run commands and work with files in Omnia sandboxes, through the sandbox gateway.

    with Sandbox.create("my-agent") as sandbox:
        print(sandbox.commands.run("uname -s").stdout)
"""

from ._asyncio import AsyncCommandHandle, AsyncSandbox
from ._code import CodeContexts, Execution, ExecutionError, Result
from ._errors import Ended, Forbidden, Interrupted, Limit, NotReady, SandboxError, ToolError
from ._info import SandboxInfo
from ._process import CommandHandle, ProcessInfo, Pty
from ._sandbox import CommandResult, Commands, Disruption, Entry, Files, Sandbox
from ._transfer import FileEvent, Watch

__all__ = [
    "CommandResult", "Commands", "Disruption", "Ended", "Entry", "Files", "Forbidden", "Interrupted", "Limit", "NotReady",
    "Sandbox", "SandboxError", "ToolError",
    "AsyncCommandHandle", "AsyncSandbox", "CodeContexts", "CommandHandle", "Execution", "ExecutionError", "FileEvent", "ProcessInfo", "Pty",
    "Result", "SandboxInfo", "Watch",
]
