"""Checks all tasks of a run, and prints what the user has to know about them."""

import asyncio
import logging
import sys
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from .. import _gateway
from .._errors import Limit, NotReady, SandboxError
from .._results import CommandResult
from .._transport.wait import together
from . import harness
from .check import Checked, Checker
from .container import Container, Recipe
from .differences import KINDS, Difference, some

CHECKS_AT_ONCE = 16


class Search:
    """The search for unmapped owners in an image or a template. Only its first sandbox runs that."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.result: CommandResult | None = None


class CheckedRun(harness.Run):
    """A run that knows how its sandboxes differ from Docker."""

    def __init__(self, harness: str, runtime: str, logger: logging.Logger) -> None:
        super().__init__(harness, runtime, logger=logger)
        self._checker: Checker | None = None
        self.searches: defaultdict[tuple[str, Recipe | None], Search] = defaultdict(Search)
        self._printed: set[str] = set()

    @property
    def checker(self) -> Checker:
        self._checker = self._checker or Checker(self)
        return self._checker

    def forget_checks(self) -> None:
        self._checker = None

    async def check_all(self, tasks: Sequence[tuple[str, Container]]) -> dict[Container, Checked | SandboxError]:
        """Takes each container with the name of its task, and prints a report. It raises only after an outage."""
        turns = asyncio.Semaphore(CHECKS_AT_ONCE)

        async def check(container: Container) -> Checked | SandboxError:
            async with turns:
                try:
                    return await self.checker.check(container)
                except NotReady, Limit:
                    raise
                except SandboxError as error:
                    return error

        distinct = {container for _, container in tasks}
        results = dict(zip(distinct, await together(map(check, distinct)), strict=True))
        by_task: dict[str, list[Difference]] = {}
        used = []
        for task, container in tasks:
            if isinstance(result := results[container], Checked):
                by_task.setdefault(task, []).extend(result.differences)
                used += [each.describe() for each in result.services]
        print_section("The sandboxes use:", some(used))
        print_section("Differences from Docker:", await self._describe(by_task))
        return results

    async def announce(self, task: str, differences: Iterable[Difference]) -> None:
        """Warns of those kinds of differences that no report has had."""
        if new := [each for each in differences if each.name not in self._printed and KINDS[each.name].printed]:
            self._logger.warning("%s", _section("Differences from Docker:", await self._describe({task: new})))

    async def _describe(self, by_task: Mapping[str, Sequence[Difference]]) -> list[str]:
        names = {each.name for differences in by_task.values() for each in differences}
        self._printed |= names
        lines = self.checker.policy.describe(by_task)
        if names & {"proxy-variables", "service-names"}:
            namespace = await _namespace()
            lines.append("This gives new sandboxes a transparent network:")
            lines.append(f"  kubectl sandbox allow -n {namespace} --runtime {self.runtime} --transparent-network")
        if names & {"network", "proxy", "proxy-variables"}:
            namespace = await _namespace()
            lines.append("Once any host is allowed, this shows the refused ones during a run:")
            lines.append(f"  kubectl logs -n {namespace} -l sandbox.omnia/egress-proxy --tail=-1 | grep NotAllowed")
        return lines


async def _namespace() -> str:
    client = await harness.client()
    return client._namespace or _gateway.default_namespace(client._token)


def _section(heading: str, lines: Sequence[str]) -> str:
    """The lines quote images and sandboxes, which must not control the terminal."""
    return "\n  ".join("".join(c if c.isprintable() else " " for c in line) for line in [heading, *lines])


def print_section(heading: str, lines: Sequence[str]) -> None:
    if lines:
        print(_section(heading, lines), file=sys.stderr)
