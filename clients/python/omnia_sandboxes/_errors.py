"""The errors, and which of the gateway's reasons each stands for."""

from __future__ import annotations


class SandboxError(Exception):
    """The base of all errors. reason names the cause, and retry_after is the delay in seconds that the gateway asked for."""

    def __init__(self, message: str, reason: str = "Unknown", retry_after: float | None = None) -> None:
        super().__init__(message)
        self.reason = reason
        self.retry_after = retry_after


class NotReady(SandboxError):
    """The sandbox or the gateway is not available yet."""


class Limit(SandboxError):
    """There are too many sandboxes or calls."""


class Ended(SandboxError):
    """The sandbox no longer exists, or has failed."""


class Lost(SandboxError):
    """The sandbox has lost files, so the call has not run. The next one runs, unless the sandbox has fail_on_loss."""


class ImageNotFound(SandboxError):
    """The requested image does not exist, or may not be pulled."""


class SnapshotNotFound(SandboxError):
    """The runtime has no snapshot with this name or ID."""


class SnapshotFailed(SandboxError):
    """The snapshot could not be taken. reason is the snapshot's own, such as "StoreFull", or "SuspensionFailed"."""


class BuildFailed(SandboxError):
    """A template could not be built. reason is "StepFailed" or "Invalid" if the cause is the Dockerfile or its files."""


class Forbidden(SandboxError):
    """The token is not valid, or does not allow this."""


class Interrupted(SandboxError):
    """No result arrived. The call may have run in part or in full."""


class CommandStopped(SandboxError):
    """A command was killed at a limit that its call has not chosen. reason is "DefaultTimeout" or "OutputTooLarge".

    stdout and stderr have the end of its output.
    """

    stdout: str = ""
    stderr: str = ""


class ToolError(SandboxError):
    """The tool itself reported an error, such as a missing file. code is the name of its errno, if it has one."""

    code: str | None = None


_REASONS = {
    NotReady: ("NotReady", "Unreachable"),
    Limit: ("TooManyRequests",),
    Ended: ("SandboxEnded", "SandboxFailed"),
    Forbidden: (
        "Forbidden", "Unauthorized", "DelegationRefused", "MountNotGranted", "MountNotPermitted", "SandboxesDisabled",
        "SettingNotPermitted", "FullRootNotAllowed", "ProjectProtected", "HostsNotPermitted", "VolumeNotAllowed",
    ),
    Lost: ("Lost",),
    ImageNotFound: ("ImageNotFound",),
    SnapshotNotFound: ("SnapshotNotFound",),
    SnapshotFailed: ("SuspensionFailed",),
    Interrupted: ("Interrupted",),
    ToolError: ("ToolError",),
}


def error_for(reason: str, message: str, retry_after: float | None = None) -> SandboxError:
    default = Limit if reason.startswith("Max") else SandboxError
    return next((kind for kind, reasons in _REASONS.items() if reason in reasons), default)(message, reason, retry_after)


def wrong_option(name: str, value: object, remedy: str) -> SandboxError:
    return SandboxError(f"{name} is {value!r:.100}: give {remedy}", "BadRequest")


def interrupted(cause: object) -> Interrupted:
    return Interrupted(f"no result arrived ({cause}): the call may have run in part or in full", "Interrupted")
