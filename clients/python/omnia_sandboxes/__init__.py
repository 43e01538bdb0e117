"""Run commands and work with files in Omnia sandboxes, through the sandbox gateway.

    with Sandbox.create("my-agent") as sandbox:
        print(sandbox.commands.run("uname -s").stdout)
"""

from ._errors import Ended, Forbidden, Interrupted, Limit, NotReady, SandboxError, ToolError
from ._sandbox import CommandResult, Commands, Disruption, Entry, Files, Sandbox

__all__ = [
    "CommandResult", "Commands", "Disruption", "Ended", "Entry", "Files", "Forbidden", "Interrupted", "Limit", "NotReady",
    "Sandbox", "SandboxError", "ToolError",
]
