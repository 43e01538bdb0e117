"""Waits for a sandbox, and ends those that a failed call has created."""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from . import _settings
from ._errors import Ended, SandboxError
from ._output import OnText
from ._transport import mcp
from ._transport.front import Front, retry
from ._transport.wait import IN_FLIGHT_SECONDS, Wait

# How long the gateway holds a request before it says what the sandbox waits for: the first one, and each later one.
FIRST_POLL_SECONDS = 2
POLL_SECONDS = 10
# How many sandboxes end_all ends at once.
ENDS_AT_ONCE = 16


class Acquisition:
    """One caller's wait for a sandbox."""

    def __init__(
        self,
        front: Front,
        timeout: float,
        headers: Mapping[str, str] | None = None,
        on_progress: OnText | None = None,
    ) -> None:
        self._front = front
        self._wait = Wait("sandbox", timeout, on_progress)
        self._headers = headers
        self._poll_seconds = FIRST_POLL_SECONDS

    async def create(self, body: Mapping[str, object]) -> None:
        """Fails unless the answer confirms the settings of the front."""
        answer = await self._wait.repeat(partial(self._poll, body))
        if option := _settings.unconfirmed(self._front.settings, answer):
            message = f"the gateway did not confirm {option}, because it or the server is too old: upgrade them"
            raise SandboxError(f"{message}, or leave {option} out", "Unsupported")
        self._front.files.id = answer.get("filesID")
        if "hosts" in (answer.get("settings") or {}):
            self._front.hosts = _settings.KnownHosts(answer.get("claimUID"), _settings.hosts_in(answer))
        if not body:
            await self._connect()

    async def _connect(self) -> None:
        """Waits until the sandbox's MCP server answers."""
        front = self._front
        await self._wait.repeat(
            lambda: mcp.request(
                front.client,
                front.url,
                "tools/list",
                {},
                self._wait.deadline,
                self._headers,
                self._wait.report,
            )
        )

    async def fail_on_loss(self) -> None:
        """Ties the front to the tool server that runs now."""
        self._front.boot_id = await self._wait.repeat(partial(self._front.current_boot_id, self._wait.deadline))
        self._front.fail_on_loss = True

    async def _poll(self, body: Mapping[str, object]) -> Any:
        seconds, deadline = self._wait.next_poll(self._poll_seconds)
        self._poll_seconds = POLL_SECONDS
        return await self._front.api("acquire", {**body, "waitSeconds": seconds}, self._headers, deadline)


async def discard(front: Front, broken_off: bool) -> None:
    """Ends the sandbox of a create that has failed. A request that was broken off may yet create it."""
    try:
        await front.api("end", {})
    except SandboxError:
        return await mcp.release(front.client, front.url)
    if broken_off:
        await asyncio.sleep(IN_FLIGHT_SECONDS)
        await front.api("end", {})


async def discard_all(fronts: list[Front]) -> None:
    """Ends the sandboxes of a fork or a group that has failed."""
    try:
        await end_all(fronts)
    finally:
        await asyncio.sleep(IN_FLIGHT_SECONDS)  # An acquire that was broken off may yet create its sandbox.
        await end_all(fronts)


async def end_all(fronts: Iterable[Front]) -> None:
    """Ends sandboxes without grace. If one cannot be ended, it ends the others and then raises the error."""
    turns = asyncio.Semaphore(ENDS_AT_ONCE)

    async def end(front: Front) -> None:
        async with turns:
            with suppress(Ended):
                await retry(lambda: front.api("end", {}))

    for error in await asyncio.gather(*map(end, fronts), return_exceptions=True):
        if error:
            raise error
