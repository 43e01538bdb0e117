"""The gateway's routes beside MCP: its API for one sandbox, and the streams that the sandbox's own token opens."""

from __future__ import annotations

import json
import select
import ssl
import struct
import threading
import time
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any
from urllib.parse import urlencode, urlsplit

from . import _gateway
from ._errors import Interrupted, NotReady, SandboxError, ToolError, error_for, interrupted

PIECE_BYTES = 256 << 10
# A sandbox is not trusted, so nothing that it sends as one message may be larger.
MAX_MESSAGE_BYTES = 32 << 20
# A connection is reused only for this long, so that no proxy closes it just as a request is sent.
REUSE_SECONDS = 2
# The gateway gives these reasons before it has passed a request on. A new token may cure them.
STALE_TOKEN = ("Unauthorized", "Suspended", "SandboxEnded")
TOOL_REASONS: dict[object, str] = {404: "NotFound", "not_found": "NotFound", 409: "Conflict", "already_exists": "AlreadyExists"}


@contextmanager
def reading() -> Iterator[None]:
    """Turns a broken or malformed response into Interrupted."""
    try:
        yield
    except (OSError, HTTPException, ValueError) as error:
        raise interrupted(error) from error


class Response:
    """The body of a successful response."""

    def __init__(self, connection: HTTPConnection, response: HTTPResponse) -> None:
        self._socket = connection.sock
        self._response = response

    def read(self, size: int = PIECE_BYTES) -> bytes:
        """Returns what has arrived, at most size bytes, and nothing at the end."""
        with reading():
            data = self._response.read1(size)
        if not data and self._response.length:
            raise interrupted("the response ended early")
        return data

    def read_exactly(self, size: int) -> bytes:
        if size > MAX_MESSAGE_BYTES:
            raise interrupted(f"the sandbox sent a message of {size} bytes")
        with reading():
            data = self._response.read(size)
        if len(data) < size:
            raise interrupted("the response ended early")
        return data

    def json(self) -> Any:
        with reading():
            return json.loads(self._response.read(MAX_MESSAGE_BYTES) or b"null")

    def lines(self) -> Iterator[Any]:
        while True:
            with reading():
                line = self._response.readline(MAX_MESSAGE_BYTES)
                if not line:
                    return
                message = json.loads(line)
            yield message

    def wait_at_most(self, seconds: float) -> None:
        """Limits the silence before the next read."""
        with suppress(OSError, AttributeError):  # The connection is closed once all has arrived.
            self._socket.settimeout(min(max(seconds, 0.001), _gateway.SILENCE_SECONDS))


def refusal(response: HTTPResponse) -> SandboxError:
    """Reads an error. Only the gateway's own have the header Omnia-Reason."""
    with reading():
        text = response.read(64 << 10).decode(errors="replace").strip()
    reason, delay = response.headers.get("Omnia-Reason"), response.headers.get("Retry-After", "")
    with suppress(ValueError, LookupError, TypeError):
        body = json.loads(text)
        return error_for(reason, body["message"], int(delay) if delay.isdecimal() else None) if reason else tool_error(body)
    if response.status == 404:
        return SandboxError("the gateway or this sandbox's tool server is too old for this call: upgrade, and create a new sandbox", "Unsupported")
    if response.headers.get("Content-Security-Policy") == "sandbox":  # The gateway has passed it on from the sandbox.
        return interrupted(f"HTTP {response.status}: {text}")
    return _gateway.status_error(response, text)


def tool_error(error: Mapping[str, Any]) -> SandboxError:
    if error["code"] in (429, "resource_exhausted"):
        return error_for("TooManyRequests", error["message"])
    if error["code"] == "data_loss":
        return Interrupted(error["message"], "Interrupted")
    return ToolError(error["message"], TOOL_REASONS.get(error["code"], "ToolError"))


class Front:
    """One sandbox at the gateway, given its URL for MCP. Threads may share it."""

    def __init__(self, url: str) -> None:
        self._url = urlsplit(url)
        self._prefix, _, self._route = self._url.path.partition("/mcp/")
        self._token: str | None = None
        self._idle: tuple[HTTPConnection, float] | None = None
        self._lock = threading.Lock()

    def __del__(self) -> None:
        if self._idle:
            self._idle[0].close()

    def api(self, action: str, body: Mapping[str, object], headers: Mapping[str, str] | None = None, timeout: float = _gateway.SILENCE_SECONDS) -> Any:
        """Calls the gateway's API with the caller's own token."""
        route = "/".join(self._route.split("/")[:2]) if action == "search" else f"{self._route}?{self._url.query}"
        data = json.dumps({name: value for name, value in body.items() if value is not None}).encode()
        with self._exchange("POST", f"/api/{action}/{route}", {**(headers or {}), **_gateway.auth_headers()}, data, timeout) as response:
            return response.json()

    def acquire(self, body: Mapping[str, object], headers: Mapping[str, str], timeout: float) -> None:
        """Creates the sandbox with settings, and waits for it."""
        deadline = time.monotonic() + timeout
        while True:
            try:
                self.api("acquire", body, headers, max(deadline - time.monotonic(), 0.001))
                return
            except (NotReady, Interrupted) as error:
                if deadline - time.monotonic() <= 0:
                    raise NotReady(f"the sandbox is not ready after {timeout:g} seconds: {error}", "NotReady") from error
                time.sleep(min(0.5, max(deadline - time.monotonic(), 0)))

    def forget_token(self) -> None:
        self._token = None

    def renew_token(self) -> str:
        """Also resumes a suspended sandbox. It never creates one."""
        existing = self if "mustExist=true" in self._url.query else Front(_gateway.must_exist(self._url.geturl()))
        token = self._token = str(existing.api("acquire", {"issueToken": True})["token"])
        return token

    @contextmanager
    def open(
        self, method: str, path: str, query: Mapping[str, str] | None = None, body: bytes | Iterable[bytes] | None = None,
        content_type: str = "application/json",
    ) -> Iterator[Response]:
        """Sends a request to the sandbox, once. A body that cannot be sent again gets a new token first."""
        target = f"{path}?{urlencode(query or {})}"
        token = self._token if body is None or isinstance(body, bytes) else None
        while True:
            headers = {"Content-Type": content_type, "X-Access-Token": token or self.renew_token(), "Omnia-Accept-Notice": "true"}
            exchange = self._exchange(method, target, headers, body, _gateway.SILENCE_SECONDS)
            began = False
            try:
                with exchange as response:
                    began = True
                    yield response
                return
            except SandboxError as error:
                if began or not token or error.reason not in STALE_TOKEN:
                    raise
                token = None

    def call(self, procedure: str, message: Mapping[str, object]) -> Any:
        """Makes a unary call of Connect RPC."""
        with self.open("POST", procedure, body=json.dumps(message).encode()) as response:
            return response.json()

    def stream(self, procedure: str, message: Mapping[str, object], deadline: float | None = None) -> Generator[Any, None, None]:
        """Yields the messages of a stream of Connect RPC. It raises TimeoutError at the deadline."""
        data = json.dumps(message).encode()
        with self.open("POST", procedure, body=struct.pack(">BI", 0, len(data)) + data, content_type="application/connect+json") as response:
            while True:
                try:
                    if deadline is not None:
                        response.wait_at_most(deadline - time.monotonic())
                    is_end, size = struct.unpack(">BI", response.read_exactly(5))
                    with reading():
                        received = json.loads(response.read_exactly(size))
                except Interrupted:
                    if deadline is None or time.monotonic() < deadline:
                        raise
                    raise TimeoutError("the wait has timed out") from None
                if is_end and "error" in received:
                    raise tool_error(received["error"])
                if is_end:
                    return
                yield received
                if deadline is not None and time.monotonic() >= deadline:
                    raise TimeoutError("the wait has timed out")

    @contextmanager
    def _exchange(self, method: str, target: str, headers: Mapping[str, str], body: bytes | Iterable[bytes] | None, timeout: float) -> Iterator[Response]:
        connection = self._connection(timeout)
        try:
            with reading():
                connection.sock.settimeout(min(timeout, _gateway.SILENCE_SECONDS))
            try:
                length = {"Content-Length": str(len(body))} if isinstance(body, bytes) else {}
                connection.request(method, self._prefix + target.rstrip("?"), _guarded(body), {**headers, **length})
            except _SourceError as error:
                raise error.cause from None
            except (ConnectionError, ssl.SSLEOFError):  # A refusal may come before all is sent.
                pass
            except OSError as error:
                raise interrupted(error) from error
            with reading():
                response = connection.getresponse()
            with closing(response):
                if response.status >= 300:
                    raise refusal(response)
                yield Response(connection, response)
                finished = response.isclosed() and connection.sock is not None
        except BaseException:
            connection.close()
            raise
        with self._lock:
            if finished and not self._idle and not _gateway.CANCELLATION.get(None):
                self._idle = (connection, time.monotonic())
                return
        connection.close()

    def _connection(self, timeout: float) -> HTTPConnection:
        if not _gateway.CANCELLATION.get(None):
            with self._lock:
                idle, self._idle = self._idle, None
            if idle and time.monotonic() - idle[1] < REUSE_SECONDS and _is_quiet(idle[0]):
                return idle[0]
            if idle:
                idle[0].close()
        kind = HTTPSConnection if self._url.scheme == "https" else HTTPConnection
        connection = kind(self._url.netloc, timeout=min(timeout, _gateway.CONNECT_SECONDS))
        _gateway._connect(connection)
        return connection


def _is_quiet(connection: HTTPConnection) -> bool:
    """An idle connection has something to read only if the other side has closed it."""
    with suppress(OSError, ValueError):
        return not select.select([connection.sock], [], [], 0)[0]
    return False


class _SourceError(Exception):
    """Carries an error of the caller's own file, which must not pass for a broken connection."""

    def __init__(self, cause: OSError) -> None:
        self.cause = cause


def _guarded(body: bytes | Iterable[bytes] | None) -> bytes | Iterable[bytes] | None:
    def pieces(source: Iterable[bytes]) -> Iterator[bytes]:
        try:
            yield from source
        except OSError as error:
            raise _SourceError(error) from error

    if isinstance(body, bytes) and len(body) > PIECE_BYTES:  # The socket's timeout is for a whole write.
        return (body[offset : offset + PIECE_BYTES] for offset in range(0, len(body), PIECE_BYTES))
    return body if body is None or isinstance(body, bytes) else pieces(body)
