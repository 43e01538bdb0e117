"""The gateway's routes beside MCP: its API for one sandbox, and the streams that the sandbox's own token opens."""

from __future__ import annotations

import asyncio
import json
import math
import struct
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any, TypeVar
from urllib.parse import urlencode

from . import _gateway, _http
from ._client import Client
from ._errors import Interrupted, NotReady, SandboxError, error_for, interrupted
from ._file_errors import error_with_code
from ._http import Response

T = TypeVar("T")
RETRY_DELAYS = (0.2, 1.0)
# The gateway reads such a body before it refuses it. The refusal of a larger one can be lost with its connection.
SMALL_BODY_BYTES = 128 << 10
# The gateway gives these reasons before it has passed a request on. A new token may cure them.
STALE_TOKEN = ("Unauthorized", "Suspended", "SandboxEnded")
TOOL_REASONS: dict[object, str] = {
    404: "NotFound", "not_found": "NotFound", 409: "Conflict", "already_exists": "AlreadyExists",
}
# Earlier tool servers send no errno.
IMPLIED_ERRNO: dict[object, str] = {404: "ENOENT", "not_found": "ENOENT", 403: "EACCES", "permission_denied": "EACCES"}

# It turns the body of a tool server's error into an exception.
ReadError = Callable[[Mapping[str, Any]], SandboxError]


def tool_error(error: Mapping[str, Any]) -> SandboxError:
    if error["code"] in (429, "resource_exhausted"):
        return error_for("TooManyRequests", error["message"])
    if error["code"] == "data_loss":
        return Interrupted(error["message"], "Interrupted")
    return error_with_code(error["message"], TOOL_REASONS.get(error["code"], "ToolError"), error.get("errno"))


def file_error(error: Mapping[str, Any]) -> SandboxError:
    return tool_error({"errno": IMPLIED_ERRNO.get(error["code"]), **error})


def basic_error(error: Mapping[str, Any]) -> SandboxError:
    """For the calls that have an MCP tool too. Their reason is ToolError either way."""
    return error_with_code(error["message"], "ToolError", error.get("errno", IMPLIED_ERRNO.get(error["code"])))


async def retry(action: Callable[[], Awaitable[T]], deadline: float = math.inf) -> T:
    """Repeats an action after a temporary error, until the deadline. The action must be safe to run twice."""
    for delay in RETRY_DELAYS:
        try:
            return await action()
        except SandboxError as error:
            temporary = isinstance(error, (NotReady, Interrupted)) or error.reason == "TooManyRequests"
            if not temporary or time.monotonic() >= deadline:
                raise
            await asyncio.sleep(min(error.retry_after or delay, 10))
    return await action()


class Stream:
    """The messages of a stream of Connect RPC."""

    def __init__(self, response: Response) -> None:
        self._response = response
        self.close = response.close

    async def next(self, read_error: ReadError = tool_error) -> Any:
        """Returns None at the end."""
        is_end, size = struct.unpack(">BI", await self._response.read_exactly(5))
        data = await self._response.read_exactly(size)
        with _http.reading():
            message = json.loads(data)
        if not is_end:
            return message
        await self._response.finish()
        if "error" in message:
            raise read_error(message["error"])
        return None


class Front:
    """One sandbox at the gateway, given its URL for MCP. Threads and event loops may share it."""

    def __init__(self, url: str, client: Client | None = None) -> None:
        self.url = url
        self.client = client or Client()
        self._gateway, _, self._route = url.partition("/mcp/")
        self._token: str | None = None
        self._renewals: dict[asyncio.AbstractEventLoop, asyncio.Future[str | None]] = {}

    async def api(
        self, action: str, body: Mapping[str, object], headers: Mapping[str, str] | None = None,
        deadline: float = math.inf, must_exist: bool = False,
    ) -> Any:
        """Calls the gateway's API with the caller's own token."""
        route = "/".join(self._route.split("/")[:2]) if action == "search" else self._route
        url = f"{self._gateway}/api/{action}/{_gateway.must_exist(route) if must_exist else route}"
        data = json.dumps({name: value for name, value in body.items() if value is not None}).encode()
        headers = {"Content-Type": "application/json", **(headers or {}), **await self.client._authorize()}
        with await _checked(await _http.send(self.client, "POST", url, headers, data, deadline)) as response:
            return await response.json()

    def forget_token(self) -> None:
        self._token = None

    async def open(
        self, method: str, path: str, query: Mapping[str, object] | None = None,
        body: bytes | AsyncIterator[bytes] | None = None, content_type: str = "application/json", *,
        deadline: float = math.inf, read_error: ReadError = tool_error,
    ) -> Response:
        """Sends a request to the sandbox, once. A body that is streamed or large gets a new token first."""
        given = {name: value for name, value in (query or {}).items() if value is not None}
        url = f"{self._gateway}{path}?{urlencode(given, errors='surrogateescape')}".rstrip("?")

        async def send(token: str) -> Response:
            headers = {"Content-Type": content_type, "X-Access-Token": token, "Omnia-Accept-Notice": "true"}
            return await _checked(await _http.send(self.client, method, url, headers, body, deadline), read_error)

        if self._token and (body is None or isinstance(body, bytes) and len(body) <= SMALL_BODY_BYTES):
            try:
                return await send(self._token)
            except SandboxError as error:
                if error.reason not in STALE_TOKEN:
                    raise
        return await send(await self._renew_token(deadline))

    async def _renew_token(self, deadline: float) -> str:
        """Resumes a suspended sandbox, and never creates one. Calls at once share a token, but not a failure."""
        loop = asyncio.get_running_loop()
        if running := self._renewals.get(loop):
            await asyncio.wait([running], timeout=None if deadline == math.inf else deadline - time.monotonic())
            if running.done() and (shared := running.result()):
                return shared
        own = self._renewals[loop] = loop.create_future()
        token = None
        try:
            token = str((await self.api("acquire", {"issueToken": True}, deadline=deadline, must_exist=True))["token"])
            self._token = token
            return token
        finally:
            self._renewals.pop(loop, None)
            own.set_result(token)

    async def call(
        self, procedure: str, message: Mapping[str, object], *, deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Any:
        """Makes a unary call of Connect RPC."""
        body = json.dumps(message).encode()
        with await self.open("POST", procedure, body=body, deadline=deadline, read_error=read_error) as response:
            return await response.json()

    async def stream(
        self, procedure: str, message: Mapping[str, object], suffix: bytes = b"", *, deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Stream:
        """Opens a stream of Connect RPC. The suffix follows the request's message as it is."""
        data = json.dumps(message).encode()
        body = struct.pack(">BI", 0, len(data)) + data + suffix
        kind = "application/connect+json"
        return Stream(await self.open("POST", procedure, None, body, kind, deadline=deadline, read_error=read_error))


async def _checked(response: Response, read_error: ReadError = tool_error) -> Response:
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
