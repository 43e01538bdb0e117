"""Requests to the gateway over pooled connections. They follow no redirect, and use only the Client's proxy.

This uses aiohttp because the time spent in httpx's pool grows quadratically with the number of concurrent calls.
"""

import asyncio
import json
import math
import socket
import time
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

import aiohttp
from yarl import URL

from .._errors import Interrupted, NotReady, SandboxError, error_for, interrupted
from . import proxies
from .pool import Line, pool

if TYPE_CHECKING:
    from .._client import Client

CONNECT_SECONDS = 10
# The gateway and the tool server send something at least every 30 seconds, so a connection this silent is dead.
SILENCE_SECONDS = 120
PIECE_BYTES = 1 << 20
# A sandbox is not trusted, so nothing that it sends as one message may be larger.
MAX_MESSAGE_BYTES = 32 << 20
STATUS_REASONS = {
    400: "BadRequest",
    401: "Unauthorized",
    403: "Forbidden",
    404: "NotFound",
    413: "RequestEntityTooLarge",
    429: "TooManyRequests",
    503: "NotReady",
}


def after(seconds: float | None) -> float:
    """Returns a deadline. None means that there is no limit."""
    return math.inf if seconds is None else time.monotonic() + seconds


@contextmanager
def reading() -> Iterator[None]:
    """Turns a broken or malformed response into Interrupted."""
    try:
        yield
    except TimeoutError as error:
        raise interrupted("timed out") from error
    except (aiohttp.ClientError, OSError, ValueError, RuntimeError) as error:
        raise interrupted(error) from error


class Response:
    """A response whose body is still to be read. Any thread may close it."""

    def __init__(self, response: aiohttp.ClientResponse, line: Line) -> None:
        self.status = response.status
        self.headers = response.headers
        self.content_length = response.content_length
        self._response = response
        self._line = line
        self._loop = asyncio.get_running_loop()
        self._pending = bytearray()

    async def read(self) -> bytes:
        """Returns what has arrived, and nothing at the end."""
        content = self._response.content
        # aiohttp raises a broken connection before the data that preceded it, which may say why it broke.
        if content.exception() and content._buffer:
            return content._buffer.popleft()
        with reading():
            return await content.readany()

    async def read_exactly(self, size: int) -> bytes:
        while len(self._pending) < size:
            if not await self._fill():
                raise interrupted("the response ended early")
        return self._take(size)

    async def read_line(self) -> bytes:
        """Returns a line with its line break, and nothing at the end."""
        searched = 0
        while (end := self._pending.find(b"\n", searched)) < 0:
            searched = len(self._pending)
            if not await self._fill():
                return self._take(searched)
        return self._take(end + 1)

    async def read_ahead(self, limit: int) -> bool:
        """Buffers the body for later reads, and returns False if it exceeds the limit. Cancelling it loses nothing."""
        with suppress(Interrupted):  # A later read gets the error again.
            while await self._fill():
                if len(self._pending) > limit:
                    return False
        return True

    async def json(self) -> Any:
        while await self._fill():
            pass
        with reading():
            return json.loads(self._take(len(self._pending)) or b"null")

    async def finish(self) -> None:
        """Reads the end of a body that has nothing more to say, because only that returns the connection."""
        with suppress(Interrupted):
            await self.read()

    async def error_text(self) -> str:
        limit = 64 << 10
        while len(self._pending) < limit and await self._fill():
            pass
        return self._take(limit).decode(errors="replace").strip()

    def retry_after(self) -> int | None:
        delay = self.headers.get("Retry-After", "")
        return int(delay) if delay.isdecimal() else None

    def status_error(self, text: str) -> SandboxError:
        """Returns the error for a response that names no reason."""
        message = proxies.describe(self._response, text)
        gateway_is_starting = self.status == 503 and "Retry-After" in self.headers
        # These are not the gateway's. A proxy may have passed the request on.
        if self.status in (408, 499) or (self.status >= 500 and not gateway_is_starting):
            return interrupted(message)
        return error_for(STATUS_REASONS.get(self.status, "ProtocolError"), message, self.retry_after())

    def close(self) -> None:
        """Closes the connection, unless the whole response has arrived and it is back in the pool."""
        if self._response.connection is not None:
            try:
                self._loop.call_soon_threadsafe(self._disconnect)
            except RuntimeError:  # The loop has ended, so aiohttp's destructor must not use it either.
                self._response._closed = True

    def __enter__(self) -> Response:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()

    __del__ = close

    def _disconnect(self) -> None:
        if self._response.connection is not None:  # The rest may have arrived meanwhile.
            self._line.cut()
            self._response.close()

    async def _fill(self) -> bool:
        if len(self._pending) > MAX_MESSAGE_BYTES:
            raise interrupted(f"the sandbox sent a message of more than {MAX_MESSAGE_BYTES} bytes")
        data = await self.read()
        self._pending += data
        return bool(data)

    def _take(self, size: int) -> bytes:
        data = bytes(self._pending[:size])
        del self._pending[:size]
        return data


async def send(
    client: Client,
    method: str,
    url: str,
    headers: Mapping[str, str],
    body: bytes | AsyncIterator[bytes] | None,
    deadline: float,
) -> Response:
    """Sends a request and returns the response, whatever its status. The deadline also applies to its body."""
    remaining = deadline - time.monotonic()
    if remaining <= 0:
        raise interrupted("timed out")
    timeout = aiohttp.ClientTimeout(
        total=None if remaining == math.inf else remaining,
        sock_connect=CONNECT_SECONDS,
        sock_read=SILENCE_SECONDS,
        ceil_threshold=math.inf,
    )
    if isinstance(body, bytes) and len(body) > PIECE_BYTES:  # aiohttp would copy all of it, and block the loop.
        headers = {**headers, "Content-Length": str(len(body))}
        body = _pieces(body)
    session = aiohttp.ClientSession(
        connector=await pool(),
        timeout=timeout,
        cookie_jar=aiohttp.DummyCookieJar(),
        read_bufsize=PIECE_BYTES // 4,
        auto_decompress=False,
        skip_auto_headers=["Accept-Encoding"],
    )
    session._retry_connection = False  # It would send a DELETE twice.
    line = Line()
    Line.current.set(line)
    source_errors: list[Exception] = []
    data = body if body is None or isinstance(body, bytes) else _watched(body, line, source_errors)
    try:
        response = await session.request(
            method,
            URL(url, encoded=True),
            headers=headers,
            data=data,
            allow_redirects=False,
            ssl=client._tls(url),
            proxy=client._proxy(),
        )
    except aiohttp.ClientHttpProxyError as error:  # Its own text has the proxy's password.
        raise _connection_error(client, url, error) from None
    except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError, aiohttp.InvalidURL) as error:
        raise _connection_error(client, url, error) from error
    except TimeoutError, aiohttp.ClientError, OSError, asyncio.CancelledError:
        line.cut()
        if source_errors:  # An error of the caller's own file must not pass for a broken connection.
            raise source_errors[0] from None
        with reading():
            raise
    finally:
        session.detach()
    return Response(response, line)


def _connection_error(client: Client, url: str, error: aiohttp.ClientError) -> SandboxError:
    cause = error.__cause__ or error
    route = f"connecting to the gateway at {url.split('/')[2]}"
    remedy = f"check {client._source}"
    if proxy := client._proxy():
        route += f" through the proxy {proxy.origin()}"
        remedy += f", and {client._proxy_source}"
    if isinstance(error, aiohttp.ClientHttpProxyError):
        reason = "Configuration" if error.status < 500 else "Unreachable"
        return error_for(reason, f"{route}: the proxy answered HTTP {error.status}; {remedy}")
    message = f"{route}: {str(cause) or 'timed out'}; {remedy}"
    unknown_host = isinstance(cause, socket.gaierror) and cause.errno != socket.EAI_AGAIN
    if unknown_host or isinstance(error, (aiohttp.ClientConnectorCertificateError, aiohttp.InvalidURL)):
        return SandboxError(message, "Configuration")
    return NotReady(message, "Unreachable")


async def _pieces(data: bytes) -> AsyncIterator[bytes]:
    for offset in range(0, len(data), PIECE_BYTES):
        yield data[offset : offset + PIECE_BYTES]


async def _watched(source: AsyncIterator[bytes], line: Line, errors: list[Exception]) -> AsyncIterator[bytes]:
    """Records an error of the source, and ends an upload that makes no progress. aiohttp limits only reading."""
    try:
        async for piece in source:
            stalled = asyncio.get_running_loop().call_later(SILENCE_SECONDS, line.cut)
            try:
                yield piece
            finally:
                stalled.cancel()
    except Exception as error:
        errors.append(error)
        raise
