"""What the API says about sandboxes."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._settings import ALL_HOSTS, MIB, amount, hosts_in
from ._transport.front import Front


@dataclass(frozen=True)
class SandboxInfo:
    """session, sandbox and instance are what Sandbox.connect takes. state is "starting", "running" or "suspended".

    cpu is in cores, and memory and disk are in MiB. They are None without a limit.
    network is False if the sandbox was created with network=False. claim is the name of its SandboxClaim.
    keep_until and end_at are the times that keep_for and end_after have set.
    retained_until is when a suspended sandbox is deleted with its files, unless it is resumed before.
    hosts is its current list of hosts, or None if it reaches all that its Connections allow.
    """

    session: str
    sandbox: str
    instance: str
    claim: str
    state: str
    metadata: dict[str, str]
    created_at: datetime
    keep_until: datetime | None
    end_at: datetime | None
    image: str | None = None
    cpu: float | None = None
    memory: int | None = None
    disk: int | None = None
    network: bool = True
    hosts: list[str] | None = None
    retained_until: datetime | None = None


def info_of(item: Mapping[str, Any]) -> SandboxInfo:
    sandbox, instance = item["handle"].split("/")
    keep_until, end_at = (
        datetime.fromisoformat(item[name]) if name in item else None for name in ("keepUntil", "endAt")
    )
    cpu, memory, disk = (amount(item.get(name)) for name in ("cpu", "memory", "disk"))
    hosts = hosts_in(item)
    return SandboxInfo(
        item["sessionID"],
        sandbox,
        instance,
        item["claimName"],
        item["state"].lower(),
        item.get("metadata", {}),
        datetime.fromisoformat(item["createdAt"]),
        keep_until,
        end_at,
        image=item.get("image"),
        cpu=float(cpu) if cpu else None,
        memory=memory // MIB if memory else None,
        disk=disk // MIB if disk else None,
        network=not item.get("settings", {}).get("noNetwork"),
        hosts=None if ALL_HOSTS in hosts else hosts,
        retained_until=datetime.fromisoformat(item["retainedUntil"]) if "retainedUntil" in item else None,
    )


async def search(front: Front, metadata: Mapping[str, str] | None, state: str | None) -> list[SandboxInfo]:
    query: dict[str, object] = {"metadata": dict(metadata or {}), "states": [state.capitalize()] if state else None}
    return [info_of(item) for item in await front.pages("search", query)]
