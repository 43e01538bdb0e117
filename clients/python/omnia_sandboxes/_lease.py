"""Gives sandboxes a short lifetime and renews it, so that they expire soon after their program was killed."""

import asyncio
import logging
from collections.abc import Coroutine
from concurrent.futures import Future
from typing import Any

from ._asyncio import AsyncSandbox
from ._blocking import _background_loop
from ._errors import Ended, SandboxError

logger = logging.getLogger("omnia_sandboxes")

# A sandbox survives an outage that lasts for all but one of these parts of its lease.
RENEWALS_PER_LEASE = 5
MAX_RETRY_SECONDS = 5


def in_background[T](call: Coroutine[Any, Any, T]) -> Future[T]:
    """Runs a call in the package's own thread, where a blocked or cancelled event loop does not affect it."""
    loop = _background_loop()
    if loop is None:
        call.close()
        raise SandboxError("this call needs a thread: make it before the interpreter exits", "BadRequest")
    return asyncio.run_coroutine_threadsafe(call, loop)


async def set_lifetime(sandbox: AsyncSandbox, seconds: float) -> None:
    """Keeps the sandbox for this long, even if it is idle, and ends it then."""
    await sandbox._api("lifetime", keepForSeconds=seconds, endAfterSeconds=seconds)


async def renew(sandbox: AsyncSandbox, seconds: float) -> None:
    """Renews the lease until it is cancelled or the sandbox has ended."""
    interval = seconds / RENEWALS_PER_LEASE
    failing = False
    while True:
        await asyncio.sleep(min(interval, MAX_RETRY_SECONDS) if failing else interval)
        try:
            # A request to a replica that has vanished can hang for longer than the lease.
            await asyncio.wait_for(set_lifetime(sandbox, seconds), interval)
        except Ended:
            return
        except (TimeoutError, SandboxError) as error:
            if not failing:
                cause = str(error) or "timed out"
                logger.warning("Could not renew the lease of sandbox %s, and will retry: %s", sandbox.session, cause)
            failing = True
        else:
            failing = False
