"""Waits for a sandbox, with a gateway of this release or an earlier one."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any

from . import _mcp, _settings
from ._blocking import notify
from ._errors import Interrupted, Limit, NotReady, SandboxError
from ._front import Front
from ._http import after
from ._output import OnText
from ._refusals import NoRoute

# How long the gateway holds a request before it says what the sandbox waits for: the first one, and each later one.
FIRST_POLL_SECONDS = 2
POLL_SECONDS = 10
# A claim keeps its place in the queue for a minute, so a replica that hangs must be given up sooner.
POLL_SLACK_SECONDS = 30
# These limits clear as other callers are served.
PASSING_LIMITS = ("MaxWaiting", "TooManyRequests")
# How long an acquire that was broken off may still be on its way to the server.
IN_FLIGHT_SECONDS = 0.5


class Acquisition:
    """One caller's wait for a sandbox."""

    def __init__(
        self, front: Front, timeout: float, headers: Mapping[str, str] | None = None, on_progress: OnText | None = None,
    ) -> None:
        self._front = front
        self._timeout = timeout
        self._deadline = after(timeout)
        self._headers = headers
        self._on_progress = on_progress
        self._status = "the gateway has not answered"
        self._poll_seconds = FIRST_POLL_SECONDS

    async def create(self, body: Mapping[str, object]) -> None:
        """Fails unless the answer confirms the settings of the front. An empty body works with every gateway."""
        settings = self._front.settings
        answer = {}
        try:
            answer = await self._repeat(partial(self._poll, body))
        except _OlderGateway as error:
            if settings:
                raise _unconfirmed(_settings.unconfirmed(settings, {})) from error
            if body:
                await self._repeat(partial(self._front.api, "acquire", body, self._headers, self._deadline))
        if option := _settings.unconfirmed(settings, answer):
            raise _unconfirmed(option)
        if not body:
            await self.connect()

    async def connect(self) -> None:
        """Waits until the sandbox's MCP server answers."""
        front = self._front
        await self._repeat(lambda: _mcp.request(
            front.client, front.url, "tools/list", {}, self._deadline, self._headers, lambda _, text: self._report(text),
        ))

    async def fail_on_loss(self) -> None:
        """Ties the front to the tool server that runs now."""
        boot_id = await self._repeat(partial(self._front.current_boot_id, self._deadline))
        if not boot_id:
            raise _unconfirmed("fail_on_loss")
        self._front.boot_id = boot_id
        self._front.fail_on_loss = True

    async def _poll(self, body: Mapping[str, object]) -> Any:
        seconds = max(1, math.floor(min(self._poll_seconds, self._deadline - time.monotonic())))
        self._poll_seconds = POLL_SECONDS
        deadline = min(self._deadline, after(seconds + POLL_SLACK_SECONDS))
        try:
            return await self._front.api("acquire", {**body, "waitSeconds": seconds}, self._headers, deadline)
        except SandboxError as error:
            # The releases that refuse the field no longer change their words. Those before them lack the route.
            refused = error.reason == "BadRequest" and "unknown field" in str(error)
            if refused or isinstance(error, NoRoute):
                raise _OlderGateway(str(error)) from None
            raise

    async def _repeat(self, attempt: Callable[[], Awaitable[Any]]) -> Any:
        delay = 0.2
        limit = None
        while (began := time.monotonic()) < self._deadline:
            try:
                return await attempt()
            except SandboxError as error:
                if not isinstance(error, (NotReady, Interrupted)) and error.reason not in PASSING_LIMITS:
                    raise
                if isinstance(error, Interrupted) and time.monotonic() >= self._deadline:
                    break
                limit = error.reason if isinstance(error, Limit) else None
                resume_at = min(began + (error.retry_after or delay), self._deadline)
                status = str(error)
            await self._report(status)
            await asyncio.sleep(max(resume_at - time.monotonic(), 0))
            delay = min(delay * 2, 2)
        message = f"the sandbox is not ready after {self._timeout:g} seconds: {self._status}"
        raise Limit(message, limit) if limit else NotReady(message, "NotReady")

    async def _report(self, status: str) -> None:
        status = status.removesuffix("; call again")
        if status != self._status:
            self._status = status
            await notify(self._on_progress, status)


class _OlderGateway(Exception):
    """The gateway does not know waitSeconds, and has created nothing."""


async def discard(front: Front, broken_off: bool) -> None:
    """Ends the sandbox of a create that has failed. A request that was broken off may yet create it."""
    try:
        await front.api("end", {})
    except SandboxError:
        return await _mcp.release(front.client, front.url)
    if broken_off:
        await asyncio.sleep(IN_FLIGHT_SECONDS)
        await front.api("end", {})


def _unconfirmed(option: str | None) -> SandboxError:
    message = f"the gateway did not confirm {option}, because it or the server is too old: upgrade them"
    return SandboxError(f"{message}, or leave {option} out", "Unsupported")
