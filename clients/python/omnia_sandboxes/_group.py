"""Creates a group: one acquire for each member, all with the same description of the group."""

import asyncio
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from . import _settings, _snapshots
from ._acquire import POLL_SECONDS, Acquisition
from ._errors import Ended, Interrupted, Limit, NotReady, wrong_option
from ._transport.front import Front, retry
from ._transport.http import after
from ._transport.wait import check_progress, together

MAX_MEMBERS = 16
Options = Mapping[str, Any]
# The options of create that a class with groups can honour, and the two that only a member has.
OPTIONS = (
    "image",
    "snapshot",
    "cpu",
    "memory",
    "disk",
    "shared_memory",
    "network",
    "hosts",
    "volumes",
    "gpus",
    "envs",
    "metadata",
    "sandbox",
    "timeout",
    "on_progress",
    "keep_for",
    "end_after",
    "fail_on_loss",
    "networks",
    "aliases",
)


def describe(members: Mapping[str, Options]) -> dict[str, object]:
    """Checks the members' options, and returns the API's SandboxGroup."""
    if not isinstance(members, Mapping) or not 1 <= len(members) <= MAX_MEMBERS:
        raise wrong_option("members", members, f"1 to {MAX_MEMBERS} names, each with a dict of options")
    for name, options in members.items():
        if not isinstance(name, str) or not isinstance(options, Mapping):
            raise wrong_option(f"member {name!r}", options, 'a name with a dict of options, such as "db": {}')
        if unknown := [option for option in options if option not in OPTIONS]:
            raise wrong_option(f"an option of member {name}", unknown[0], "one of " + ", ".join(OPTIONS))
    return {"members": [{"name": name, "networks": _networks(members[name])} for name in sorted(members)]}


def _networks(options: Options) -> list[object]:
    everywhere = _names("aliases", options.get("aliases", ()))
    networks = options.get("networks", ["default"])
    aliases = networks if isinstance(networks, Mapping) else {}
    return [
        {"name": name, "aliases": everywhere + _names("networks", aliases.get(name, ()))}
        for name in _names("networks", networks)
    ]


def _names(option: str, names: object) -> list[str]:
    if not isinstance(names, Collection) or isinstance(names, str) or not all(isinstance(n, str) for n in names):
        raise wrong_option(option, names, "a list of names")
    return sorted(names)


class Group:
    """One caller's wait for a group. common has the options of create_group, which a member's own replace."""

    def __init__(
        self,
        members: Mapping[str, Options],
        common: Options,
        front_of: Callable[[str, str | None], Front],
    ) -> None:
        group = describe(members)
        self._members = {name: {**common, **options} for name, options in members.items()}
        self.fronts = {name: front_of(name, options.get("sandbox")) for name, options in members.items()}
        for name, options in self._members.items():
            check_progress(options["on_progress"])
            if not isinstance(options["fail_on_loss"], bool):
                raise wrong_option("fail_on_loss", options["fail_on_loss"], "True or False")
            options["metadata"] = {**(common["metadata"] or {}), **(options["metadata"] or {})}
            self.fronts[name].settings = {"group": group, **_chosen(options)}
        self._fail_on_loss = any(self._given("fail_on_loss"))
        self._lifetime = {
            "keepForSeconds": max(self._given("keep_for"), default=None),
            "endAfterSeconds": min(self._given("end_after"), default=None),
        }
        self._starting = set(members)
        self._started = asyncio.Event()

    def _given(self, option: str) -> list[Any]:
        return [options[option] for options in self._members.values() if options[option] is not None]

    async def may_exist(self) -> bool:
        """Returns False only if the gateway confirms that no member exists. create reports any other error."""
        deadline = after(POLL_SECONDS)
        calls = [retry(partial(front.api, "info", {}, deadline=deadline), deadline) for front in self.fronts.values()]
        answers = await asyncio.gather(*calls, return_exceptions=True)
        return not all(isinstance(answer, Ended) for answer in answers)

    async def create(self) -> None:
        await together(map(self._acquire, self._members))
        if self._fail_on_loss:
            for name, front in self.fronts.items():
                front.others = {other: its for other, its in self.fronts.items() if other != name}

    async def _acquire(self, name: str) -> None:
        front, options = self.fronts[name], self._members[name]
        report = options["on_progress"] and (lambda text: options["on_progress"](f"{name}: {text}"))
        acquisition = Acquisition(front, options["timeout"], on_progress=report)
        settings = {"variables": dict(options.get("envs") or {}), "metadata": options["metadata"], **front.settings}
        await acquisition.create({"settings": settings, **self._lifetime})
        if self._fail_on_loss:
            await acquisition.fail_on_loss()
        self._starting.remove(name)
        if not self._starting:
            self._started.set()
        await self._await_others(front)

    async def _await_others(self, front: Front) -> None:
        """Keeps a member alive. If it ends all the same, this raises Ended, because the others would wait in vain."""
        interval = min(POLL_SECONDS, (self._lifetime["endAfterSeconds"] or POLL_SECONDS) / 2)
        while self._starting:
            try:
                await asyncio.wait_for(self._started.wait(), interval)
            except TimeoutError:
                with suppress(NotReady, Interrupted, Limit):
                    await front.api("acquire", self._lifetime, deadline=after(POLL_SECONDS), must_exist=True)


def _chosen(options: Options) -> dict[str, object]:
    get = options.get
    chosen = _settings.chosen(
        get("image"),
        get("cpu"),
        get("memory"),
        get("disk"),
        get("network", True),
        get("shared_memory"),
        get("hosts"),
        get("volumes"),
        get("gpus", 0),
    )
    if get("snapshot") is not None:
        chosen["snapshot"] = _snapshots.reference(options["snapshot"])
    return chosen
