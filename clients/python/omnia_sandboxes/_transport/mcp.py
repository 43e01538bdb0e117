"""MCP over HTTP, by which the gateway acquires and releases a sandbox, and calls any of its tools."""

import json
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import parse_qsl, urlencode

from .. import _gateway
from .._client import Client
from .._errors import SandboxError, error_for, interrupted
from . import http
from .files import KnownFiles
from .http import Response

PROTOCOL_VERSION = "2026-07-28"
RELEASE_SECONDS = 30


async def request(
    client: Client,
    url: str,
    method: str,
    params: Mapping[str, Any],
    deadline: float,
    headers: Mapping[str, str] | None = None,
    on_progress: Callable[[str], Awaitable[None]] | None = None,
) -> dict[str, Any]:
    """Sends one request, once, and returns its result."""
    meta: dict[str, Any] = {
        "io.modelcontextprotocol/protocolVersion": PROTOCOL_VERSION,
        "io.modelcontextprotocol/clientCapabilities": {},
    }
    if method == "tools/call":
        meta["sandbox.omnia/fullOutput"] = True  # A class's limit of output is meant for models.
    if on_progress:
        meta["progressToken"] = "progress"
    all_headers = {
        "Content-Type": "application/json",
        "Accept": "application/json, text/event-stream",
        "MCP-Protocol-Version": PROTOCOL_VERSION,
        "Mcp-Method": method,
        **(headers or {}),
        **await client._authorize(),
    }
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": {**params, "_meta": meta}}).encode()
    with await http.send(client, "POST", url, all_headers, body, deadline) as response:
        await _check_status(response)
        while message := await _next_message(response):
            if "error" in message:
                raise _rpc_error(message["error"])
            if "result" in message:
                return dict(message["result"])
            if on_progress and message.get("method") == "notifications/progress":
                await on_progress(message["params"].get("message", ""))
    raise interrupted("the response ended early")


async def call(
    client: Client,
    url: str,
    tool: str,
    arguments: Mapping[str, Any],
    deadline: float,
    files: KnownFiles,
) -> dict[str, Any]:
    """Calls a tool with mustExist, so that a program never continues in a new, empty sandbox."""
    params = {"name": tool, "arguments": dict(arguments)}
    url = _gateway.must_exist(url)
    headers = {"Mcp-Name": tool, **files.headers}
    result = await request(client, url, "tools/call", params, deadline, headers)
    if result.get("isError"):
        files.id = result.get("_meta", {}).get("sandbox.omnia/filesID", files.id)
        message = "\n".join(part["text"] for part in result.get("content") or [] if "text" in part)
        raise error_for(result.get("_meta", {}).get("sandbox.omnia/reason", "ToolError"), message)
    return result


async def release(client: Client, url: str) -> None:
    """Always names the instance, because a URL with neither sandbox nor instance would release the whole session."""
    base, _, query = url.partition("?")
    url = base + "?" + urlencode({"instance": "default", **dict(parse_qsl(query))})
    headers = await client._authorize()
    with await http.send(client, "DELETE", url, headers, None, http.after(RELEASE_SECONDS)) as response:
        await _check_status(response)


async def _next_message(response: Response) -> Any:
    """Returns None at the end."""
    if response.headers.get("Content-Type", "").startswith("application/json"):
        return await response.json()
    data = b""
    while line := await response.read_line():
        if line.startswith(b"data:"):
            data += line.removeprefix(b"data:")
        elif not line.strip() and data.strip():
            with http.reading():
                return json.loads(data)
    return None


async def _check_status(response: Response) -> None:
    if response.status < 300:
        return
    text = await response.error_text()
    with suppress(ValueError, LookupError, TypeError):
        if (body := json.loads(text))["jsonrpc"]:
            raise _rpc_error(body["error"])
    raise response.status_error(text)


def _rpc_error(error: Mapping[str, Any]) -> SandboxError:
    data = error.get("data")
    reason = data.get("reason", "ProtocolError") if isinstance(data, dict) else "ProtocolError"
    return error_for(reason, error["message"])
