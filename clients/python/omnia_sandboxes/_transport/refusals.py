"""Turns the errors of the gateway's API and of a sandbox's streams into exceptions."""

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from .._errors import Interrupted, SandboxError, ToolError, error_for, interrupted
from .._file_errors import error_with_code
from .http import Response

TOOL_REASONS: dict[object, str] = {
    404: "NotFound",
    "not_found": "NotFound",
    409: "Conflict",
    "already_exists": "AlreadyExists",
}
WATCH_ERRNO = {"not_found": "ENOENT", "permission_denied": "EACCES"}

# It turns the body of a tool server's error into an exception.
ReadError = Callable[[Mapping[str, Any]], SandboxError]


def tool_error(error: Mapping[str, Any]) -> SandboxError:
    if error["code"] in (429, "resource_exhausted"):
        return error_for("TooManyRequests", error["message"])
    if error["code"] in ("data_loss", "unavailable"):
        return Interrupted(error["message"], "Interrupted")
    if error.get("reason") == "UnknownUser":
        return ToolError(error["message"], "UnknownUser")
    return error_with_code(error["message"], TOOL_REASONS.get(error["code"], "ToolError"), error.get("errno"))


def watch_error(error: Mapping[str, Any]) -> SandboxError:
    """The stream of a watch reports its error without an errno."""
    return tool_error({"errno": WATCH_ERRNO.get(error["code"]), **error})


def basic_error(error: Mapping[str, Any]) -> SandboxError:
    """For the calls that report every failed operation with the reason ToolError, as the MCP tools do."""
    if error["code"] == "unavailable" or error.get("reason") == "UnknownUser":
        return tool_error(error)
    return error_with_code(error["message"], "ToolError", error.get("errno"))


async def checked(response: Response, read_error: ReadError = tool_error) -> Response:
    if response.status < 300:
        return response
    with response:
        raise _refusal(response, await response.error_text(), read_error)


def _refusal(response: Response, text: str, read_error: ReadError) -> SandboxError:
    """Only the gateway's own errors have the header Omnia-Reason."""
    reason = response.headers.get("Omnia-Reason")
    with suppress(ValueError, LookupError, TypeError):
        body = json.loads(text)
        return error_for(reason, body["message"], response.retry_after()) if reason else read_error(body)
    if response.status == 404:
        message = "the gateway or this sandbox's tool server is too old for this call"
        return SandboxError(message + ": upgrade, and create a new sandbox", "Unsupported")
    if response.headers.get("Content-Security-Policy") == "sandbox":  # The gateway has passed it on from the sandbox.
        return interrupted(f"HTTP {response.status}: {text}")
    return response.status_error(text)
