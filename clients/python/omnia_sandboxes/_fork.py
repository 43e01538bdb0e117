"""Forks a sandbox: one snapshot, and new sandboxes that start from it."""

import asyncio
import math
import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial

from . import _snapshots
from ._acquire import Acquisition, discard_all
from ._blocking import clean_up
from ._errors import wrong_option
from ._info import info_of
from ._output import OnText
from ._snapshots import Snapshot, Take
from ._transport.front import Front, retry
from ._transport.wait import check_progress, together

MAX_FORKS = 100
# The snapshot expires after this long if the program is killed before it can delete it.
SNAPSHOT_TTL_SECONDS = 3600


@dataclass(frozen=True)
class ForkOptions:
    """The options of Sandbox.fork."""

    count: int
    timeout: float
    keep_for: float | None
    end_after: float | None
    fail_on_loss: bool
    on_progress: OnText | None

    def __post_init__(self) -> None:
        if not isinstance(self.count, int) or isinstance(self.count, bool) or not 1 <= self.count <= MAX_FORKS:
            raise wrong_option("count", self.count, f"a whole number from 1 to {MAX_FORKS}")
        if not isinstance(self.fail_on_loss, bool):
            raise wrong_option("fail_on_loss", self.fail_on_loss, "True or False")
        check_progress(self.on_progress)


async def fork(source: Front, options: ForkOptions) -> dict[str, Front]:
    """Returns the forks by their sessions. If one fails, it ends them all."""
    snapshot = await Take(source, options.timeout, options.on_progress).run({"ttlSeconds": SNAPSHOT_TTL_SECONDS})
    sessions = [str(uuid.uuid4()) for _ in range(options.count)]
    forks = {session: source.in_session(session) for session in sessions}
    fronts = list(forks.values())
    delete_snapshot = partial(_snapshots.delete, source, snapshot.id)
    try:
        lifetime = await _lifetime(source, snapshot, options)
        await _acquire_all(fronts, snapshot, lifetime, options)
        await clean_up(delete_snapshot)  # The server keeps its archive while the forks need it.
    except BaseException:
        await clean_up(lambda: asyncio.gather(delete_snapshot(), discard_all(fronts), return_exceptions=True))
        raise
    return forks


async def _lifetime(source: Front, snapshot: Snapshot, options: ForkOptions) -> dict[str, float | None]:
    """The default is what the source had left at the snapshot. Both times are the server's, so our clock is unused."""
    info = info_of(await retry(lambda: source.api("info", {})))

    def left(until: datetime) -> int:
        return math.ceil((until - snapshot.created_at).total_seconds())

    keep_for = options.keep_for
    if keep_for is None and info.keep_until and left(info.keep_until) > 0:
        keep_for = left(info.keep_until)
    end_after = options.end_after
    if end_after is None and info.end_at:
        end_after = max(left(info.end_at), 1)
    return {"keepForSeconds": keep_for, "endAfterSeconds": end_after}


async def _acquire_all(
    fronts: list[Front],
    snapshot: Snapshot,
    lifetime: Mapping[str, float | None],
    options: ForkOptions,
) -> None:
    async def acquire(number: int, front: Front) -> None:
        def report(text: str) -> object:
            return options.on_progress(f"fork {number} of {len(fronts)}: {text}") if options.on_progress else None

        front.settings = {"snapshot": snapshot.id}
        acquisition = Acquisition(front, options.timeout, on_progress=report)
        await acquisition.create({"settings": front.settings, "fork": True, **lifetime})
        if options.fail_on_loss:
            await acquisition.fail_on_loss()

    await together(acquire(number, front) for number, front in enumerate(fronts, 1))
