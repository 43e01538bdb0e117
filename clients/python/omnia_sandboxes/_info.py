"""What the API says about sandboxes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._front import Front
from ._results import parse_time


@dataclass(frozen=True)
class SandboxInfo:
    """session, sandbox and instance are what Sandbox.connect takes. state is "starting", "running" or "suspended"."""

    session: str
    sandbox: str
    instance: str
    claim: str
    state: str
    metadata: dict[str, str]
    created_at: datetime
    keep_until: datetime | None
    end_at: datetime | None


def info_of(item: Mapping[str, Any]) -> SandboxInfo:
    sandbox, instance = item["handle"].split("/")
    keep_until, end_at = (parse_time(item[name]) if name in item else None for name in ("keepUntil", "endAt"))
    return SandboxInfo(
        item["sessionID"], sandbox, instance, item["claimName"], item["state"].lower(), item.get("metadata", {}),
        parse_time(item["createdAt"]), keep_until, end_at,
    )


async def search(front: Front, metadata: Mapping[str, str] | None, state: str | None) -> list[SandboxInfo]:
    query: dict[str, object] = {"metadata": dict(metadata or {}), "states": [state.capitalize()] if state else None}
    found: list[SandboxInfo] = []
    while True:
        page = await front.api("search", query)
        found += map(info_of, page.get("items", []))
        if "continue" not in page:
            return found
        query["continue"] = page["continue"]
