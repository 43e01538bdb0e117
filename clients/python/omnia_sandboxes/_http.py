"""Requests to the gateway over pooled connections. Only the gateway sees a token: there is no proxy and no redirect."""

from __future__ import annotations

import asyncio
import json
import math
import socket
import time
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

import aiohttp
from yarl import URL

from . import _proxies
from ._errors import NotReady, SandboxError, error_for, interrupted

if TYPE_CHECKING:
    from ._client import Client

CONNECT_SECONDS = 10
# The gateway and the tool server send something at least every 30 seconds, so a connection this silent is dead.
SILENCE_SECONDS = 120
# A connection is reused only for this long, so that no proxy closes it just as a request is sent.
REUSE_SECONDS = 2
PIECE_BYTES = 1 << 20
# A sandbox is not trusted, so nothing that it sends as one message may be larger.
MAX_MESSAGE_BYTES = 32 << 20
STATUS_REASONS = {
    400: "BadRequest", 401: "Unauthorized", 403: "Forbidden", 404: "NotFound", 413: "RequestEntityTooLarge",
    429: "TooManyRequests", 503: "NotReady",
}


def after(seconds: float | None) -> float:
    """Returns a deadline. None means that there is no limit."""
    return math.inf if seconds is None else time.monotonic() + seconds


class _Pool(aiohttp.TCPConnector):
    """The connections of one event loop, for all clients."""

    def __del__(self, _warnings: object = None) -> None:
        """Programs need not close it, so it does not warn."""

    async def close_at_shutdown(self) -> AsyncGenerator[None, None]:
        """asyncio.run has no hook for its end, but it closes asynchronous generators then."""
        try:
            yield
        finally:
            if not self._acquired:  # Another generator may be releasing its sandbox.
                await self.close()


_POOLS: dict[asyncio.AbstractEventLoop, tuple[_Pool, AsyncGenerator[None, None]]] = {}


async def _pool() -> _Pool:
    loop = asyncio.get_running_loop()
    if loop not in _POOLS or _POOLS[loop][0].closed:
        for ended in [other for other in list(_POOLS) if other.is_closed()]:
            _POOLS.pop(ended, None)
        # With a cache, one call's lookup would depend on the thread of another call.
        pool = _Pool(limit=0, keepalive_timeout=REUSE_SECONDS, resolver=aiohttp.ThreadedResolver(), use_dns_cache=False)
        closer = pool.close_at_shutdown()
        _POOLS[loop] = (pool, closer)
        await closer.__anext__()
    return _POOLS[loop][0]


@contextmanager
def reading() -> Iterator[None]:
    """Turns a broken or malformed response into Interrupted."""
    try:
        yield
    except asyncio.TimeoutError as error:
        raise interrupted("timed out") from error
    except (aiohttp.ClientError, OSError, ValueError) as error:
        raise interrupted(error) from error


class Response:
    """A response whose body is still to be read. Any thread may close it."""

    def __init__(self, response: aiohttp.ClientResponse) -> None:
        self.status = response.status
        self.headers = response.headers
        self.content_length = response.content_length
        self._response = response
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

    async def json(self) -> Any:
        while await self._fill():
            pass
        with reading():
            return json.loads(self._pending or b"null")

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
        message = _proxies.describe(self._response, text)
        gateway_is_starting = self.status == 503 and "Retry-After" in self.headers
        # These are not the gateway's. A proxy may have passed the request on.
        if self.status in (408, 499) or (self.status >= 500 and not gateway_is_starting):
            return interrupted(message)
        return error_for(STATUS_REASONS.get(self.status, "ProtocolError"), message, self.retry_after())

    def close(self) -> None:
        """Closes the connection, unless the whole response has arrived and it is back in the pool."""
        if self._response.connection is not None:
            with suppress(RuntimeError):  # The loop has ended.
                self._loop.call_soon_threadsafe(self._response.close)

    def __enter__(self) -> Response:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()

    __del__ = close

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
    client: Client, method: str, url: str, headers: Mapping[str, str], body: bytes | AsyncIterator[bytes] | None,
    deadline: float,
) -> Response:
    """Sends a request and returns the response, whatever its status. The deadline also applies to its body."""
    remaining = deadline - time.monotonic()
    if remaining <= 0:
        raise interrupted("timed out")
    timeout = aiohttp.ClientTimeout(
        total=None if remaining == math.inf else remaining, sock_connect=CONNECT_SECONDS, sock_read=SILENCE_SECONDS,
        ceil_threshold=math.inf,
    )
    if isinstance(body, bytes) and len(body) > PIECE_BYTES:  # aiohttp would copy all of it, and block the loop.
        headers = {**headers, "Content-Length": str(len(body))}
        body = _pieces(body)
    source_errors: list[Exception] = []
    session = aiohttp.ClientSession(
        connector=await _pool(), timeout=timeout, cookie_jar=aiohttp.DummyCookieJar(), read_bufsize=PIECE_BYTES // 4,
        auto_decompress=False, skip_auto_headers=["Accept-Encoding"],
    )
    try:
        response = await session.request(
            method, URL(url, encoded=True), headers=headers, allow_redirects=False, ssl=client._tls(url),
            data=body if body is None or isinstance(body, bytes) else _recording_errors(body, source_errors),
        )
    except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError, aiohttp.InvalidURL) as error:
        raise _connection_error(client, url, error) from error
    except (aiohttp.ClientError, OSError, asyncio.TimeoutError):
        if source_errors:  # An error of the caller's own file must not pass for a broken connection.
            raise source_errors[0] from None
        with reading():
            raise
    finally:
        session.detach()
    return Response(response)


def _connection_error(client: Client, url: str, error: aiohttp.ClientError) -> SandboxError:
    cause = error.__cause__ or error
    message = f"connecting to the gateway at {url.split('/')[2]}: {str(cause) or 'timed out'}; check {client._source}"
    unknown_host = isinstance(cause, socket.gaierror) and cause.errno != socket.EAI_AGAIN
    if unknown_host or isinstance(error, (aiohttp.ClientConnectorCertificateError, aiohttp.InvalidURL)):
        return SandboxError(message, "Configuration")
    return NotReady(message, "Unreachable")


async def _pieces(data: bytes) -> AsyncIterator[bytes]:
    for offset in range(0, len(data), PIECE_BYTES):
        yield data[offset : offset + PIECE_BYTES]


async def _recording_errors(source: AsyncIterator[bytes], errors: list[Exception]) -> AsyncIterator[bytes]:
    try:
        async for piece in source:
            yield piece
    except Exception as error:
        errors.append(error)
        raise
