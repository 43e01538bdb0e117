"""The connections of each event loop, which all clients share."""

import asyncio
import socket
from collections.abc import AsyncGenerator
from contextlib import suppress
from contextvars import ContextVar
from typing import Any

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult
from aiohttp.connector import Connection

from .._blocking import in_thread

# A connection is reused only for this long, so that no proxy closes it just as a request is sent.
REUSE_SECONDS = 2


class Line:
    """The connection that the current request gets."""

    current: ContextVar[Line] = ContextVar("line")
    transport: Any = None

    def cut(self) -> None:
        """Unlike aiohttp's close, it waits neither for unsent data nor for a forked process that shares the socket."""
        with suppress(OSError, AttributeError, TypeError):  # It is not open, or uvloop hides its socket.
            self.transport.get_extra_info("socket").shutdown(socket.SHUT_RDWR)
        with suppress(AttributeError):
            self.transport.abort()


class _Resolver(AbstractResolver):
    async def resolve(self, host: str, port: int = 0, family: int = socket.AF_UNSPEC) -> list[ResolveResult]:
        found = await in_thread(lambda: socket.getaddrinfo(host, port, family, socket.SOCK_STREAM))
        return [
            ResolveResult(hostname=host, host=str(address[0]), port=port, family=kind, proto=protocol, flags=0)
            for kind, _, protocol, _, address in found
        ]

    async def close(self) -> None:
        pass


class _Pool(aiohttp.TCPConnector):
    def __del__(self, _warnings: object = None) -> None:
        """Programs need not close it, so it does not warn."""

    async def connect(self, req: aiohttp.ClientRequest, *args: Any, **options: Any) -> Connection:
        connection = await super().connect(req, *args, **options)
        if req.proxy and not req.is_ssl() and connection.protocol is not None:
            connection.protocol.force_close()  # Some proxies forward only one request, and do not say so.
        Line.current.get().transport = connection.transport
        return connection

    async def close_at_shutdown(self) -> AsyncGenerator[None]:
        """asyncio.run has no hook for its end, but it closes asynchronous generators then."""
        try:
            yield
        finally:
            if not self._acquired:  # Another generator may be releasing its sandbox.
                await self.close()


_POOLS: dict[asyncio.AbstractEventLoop, tuple[_Pool, AsyncGenerator[None]]] = {}


async def pool() -> aiohttp.TCPConnector:
    loop = asyncio.get_running_loop()
    if loop not in _POOLS or _POOLS[loop][0].closed:
        for ended in [other for other in list(_POOLS) if other.is_closed()]:
            _POOLS.pop(ended, None)
        # With a cache, one call's lookup would depend on the thread of another call.
        created = _Pool(limit=0, keepalive_timeout=REUSE_SECONDS, resolver=_Resolver(), use_dns_cache=False)
        closer = created.close_at_shutdown()
        _POOLS[loop] = (created, closer)
        await anext(closer)
    return _POOLS[loop][0]
