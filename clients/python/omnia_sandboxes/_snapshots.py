"""Takes, lists and deletes snapshots."""

import asyncio
import re
import uuid
import warnings
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._blocking import CLEANUP_SECONDS, clean_up
from ._errors import NotReady, SandboxError, SnapshotFailed, wrong_option
from ._output import OnText
from ._settings import MIB
from ._transport.front import Front, retry
from ._transport.http import after
from ._transport.wait import IN_FLIGHT_SECONDS, PASSING_LIMITS, Wait

NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.:-]{0,127}")
ID = re.compile(r"snap-[a-z2-7]{20}")
# It is longer than the server's default limit, whose error says more.
SNAPSHOT_SECONDS = 900
# How long the gateway holds a request before it reports the progress.
POLL_SECONDS = 2


@dataclass(frozen=True)
class Snapshot:
    """The files of a sandbox at one moment. session is that of the sandbox, and size is in compressed bytes.

    Using a snapshot postpones expires_at, which is None if the snapshot is kept.
    """

    id: str
    name: str | None
    size: int
    session: str
    image: str
    created_at: datetime
    expires_at: datetime | None


def _snapshot_of(item: Mapping[str, Any]) -> Snapshot:
    return Snapshot(
        id=item["id"],
        name=item.get("name"),
        size=item["bytes"],
        session=item["origin"]["sessionID"],
        image=item["image"],
        created_at=datetime.fromisoformat(item["createdAt"]),
        expires_at=datetime.fromisoformat(item["expiresAt"]) if "expiresAt" in item else None,
    )


def check_name(name: str | None) -> None:
    if name is not None and not (isinstance(name, str) and NAME.fullmatch(name) and not ID.fullmatch(name)):
        remedy = 'at most 128 letters, digits, "_", ".", ":" and "-", beginning with a letter or digit, and not an ID'
        raise wrong_option("name", name, remedy)


def reference(snapshot: str | Snapshot) -> str:
    """Returns a name or an ID. A Snapshot stands for its ID, because its name may have moved."""
    text = snapshot.id if isinstance(snapshot, Snapshot) else snapshot
    if not isinstance(text, str) or not NAME.fullmatch(text):
        raise wrong_option("snapshot", snapshot, "a Snapshot, or the name or ID of one")
    return text


async def search(front: Front) -> list[Snapshot]:
    return [_snapshot_of(item) for item in await front.pages("snapshots", {})]


async def delete(front: Front, name_or_id: str) -> bool:
    answer = await retry(lambda: front.api("delete-snapshot", {"snapshot": name_or_id}))
    return bool(answer["deleted"])


class Take:
    """One caller's wait for a new snapshot. All its requests have one ID, so repeating one takes no second snapshot."""

    def __init__(self, front: Front, timeout: float, on_progress: OnText | None) -> None:
        self._front = front
        self._wait = Wait("snapshot", timeout, on_progress)
        self._request_id = str(uuid.uuid4())
        self._sent = False
        self._latest: Mapping[str, Any] | None = None

    async def run(self, options: Mapping[str, object]) -> Snapshot:
        """Returns the snapshot once it is Ready. If it fails or is cancelled, it deletes the snapshot."""
        try:
            answer = await self._wait.repeat(lambda: self._poll(options))
        except BaseException as error:
            if self._latest or (self._sent and not _is_refusal(error)):
                await clean_up(self._abandon)
            raise
        if answer["phase"] == "Failed":
            await clean_up(lambda: delete(self._front, answer["id"]))
            reason = answer.get("reason", "Unknown")
            raise SnapshotFailed(f"the snapshot has failed: {answer.get('message', reason)}", reason)
        if omitted := answer.get("message"):
            warnings.warn(f"The snapshot is incomplete. {omitted}", stacklevel=1)
        return _snapshot_of(answer)

    async def _poll(self, options: Mapping[str, object]) -> Any:
        if not self._latest:  # Once the server has the request, it notices a loss itself.
            await self._front.check_unchanged(self._wait.deadline, resume=False)
        seconds, deadline = self._wait.next_poll(POLL_SECONDS)
        self._sent = True
        try:
            answer = await self._request({**options, "waitSeconds": seconds}, deadline)
        except SandboxError as error:
            if error.reason == "NotBound":
                raise NotReady(str(error), "NotReady") from error
            raise
        self._latest = answer
        if answer["phase"] in ("Pending", "Running"):
            raise NotReady(f"{answer.get('reason', answer['phase'])}: {_progress(answer)}", "NotReady")
        return answer

    async def _request(self, body: Mapping[str, object], deadline: float) -> Any:
        return await self._front.api("snapshot", {"requestID": self._request_id, **body}, deadline=deadline)

    async def _abandon(self) -> None:
        # Without a new answer, a snapshot with a name may be Ready by now.
        latest = self._latest if self._latest and not self._latest.get("name") else None
        with suppress(SandboxError):
            # It has no name, so that it replaces nothing if it is the first request to arrive.
            latest = await self._request({"waitSeconds": 0}, after(CLEANUP_SECONDS / 2))
        if not latest:
            return
        if latest["phase"] == "Ready" and latest.get("name"):
            return  # It has already replaced the earlier snapshot of its name, and the caller must not lose both.
        await delete(self._front, latest["id"])
        await asyncio.sleep(IN_FLIGHT_SECONDS)  # A request that was broken off may yet create it again.
        await delete(self._front, latest["id"])


def _is_refusal(error: BaseException) -> bool:
    return isinstance(error, SandboxError) and not isinstance(error, NotReady) and error.reason not in PASSING_LIMITS


def _progress(answer: Mapping[str, Any]) -> str:
    if answer["bytes"]:
        return f"{answer['bytes'] / MIB:.1f} MiB stored"
    return str(answer.get("message", "nothing is stored yet"))
