"""Starts the commands of a task's services in their order, as docker compose up --wait does."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial

from .._errors import SandboxError, ToolError
from .._process import AsyncCommandHandle
from .._results import CommandResult
from .._transport.wait import together
from . import cpus
from .container import COMPLETED, CONDITIONS, HEALTHY, STARTED
from .differences import Difference, Policy
from .shell import RESTART_NOTICE
from .start import Start

# How long a service's command is watched for an early failure, and the pause between two health checks.
SETTLE_SECONDS = 1
# How long a command that restarts may keep failing, because another service may not be listening yet.
RESTART_SECONDS = 60
# How long it must then run without a failure. That is well above the pause before a restart.
RESTART_WATCH_SECONDS = 3
PROBE_SECONDS = 30
# How much of a failed command's output an error quotes.
QUOTED_CHARACTERS = 2000
# The reason of the fault of a sample that has waited too long for a CPU.
STARVED = "Starved"


async def start_all(starts: Sequence[Start], timeout: float, watch: bool = True) -> list[Service]:
    """Waits until each service is healthy, or with watch has not failed at once. timeout is for those that must end."""
    services = {start.asked.name: Service(start, alone=len(starts) == 1) for start in starts}
    awaited = {dependency for start in starts for dependency in start.asked.depends_on}
    for start in starts:
        if (start.asked.name, HEALTHY) in awaited and not start.asked.health.command:
            message = f"another service waits until {start.asked.name} is healthy, but that has no healthcheck"
            raise SandboxError(message + ": give it one", "Configuration")

    async def run(name: str) -> None:
        # Compose ignores the health check of a service for whose end alone the others wait.
        only_ends = (name, COMPLETED) in awaited and (name, HEALTHY) not in awaited
        await services[name].start(services, watch, checks_health=not only_ends)
        if (name, COMPLETED) in awaited:
            await services[name].complete(timeout)

    await together(map(run, services))
    if len(services) > 1:  # One may have failed while the others were starting.
        await together(service.settle() for service in services.values())
    return list(services.values())


class Service:
    """The command of one service."""

    def __init__(self, start: Start, alone: bool) -> None:
        self.reached = {condition: asyncio.Event() for condition in CONDITIONS}
        self.has_ended = False
        self._start = start
        self._alone = alone
        self._command: AsyncCommandHandle | None = None

    async def start(self, services: Mapping[str, Service], watch: bool, checks_health: bool) -> None:
        asked = self._start.asked
        for name, condition in asked.depends_on:
            await services[name].reached[condition].wait()
        self._command = await self._start.launch(patient=not self._alone)
        self.reached[STARTED].set()
        if asked.health.command and checks_health:
            await self._wait_until_healthy()
            self.reached[HEALTHY].set()
        elif self._command and watch:
            await self.settle()

    async def complete(self, timeout: float) -> None:
        deadline = time.monotonic() + timeout
        while self._command and not self.has_ended:
            if time.monotonic() >= deadline:
                raise self._failure(f"command has not ended within {timeout:g} seconds")
            await self.settle()
        self.reached[COMPLETED].set()

    async def settle(self) -> None:
        """Returns once the command has succeeded, or has run for a moment without failing."""
        patient = not self._alone and self._start.asked.restart != "no"
        seconds = RESTART_WATCH_SECONDS if patient else SETTLE_SECONDS
        deadline = time.monotonic() + RESTART_SECONDS
        while self._command and not self.has_ended:
            errors: list[str] = []
            try:
                result = await self._start.call(partial(self._command.wait, on_stderr=errors.append, timeout=seconds))
            except TimeoutError:
                if not patient or RESTART_NOTICE not in (said := "".join(errors)):
                    return
                if time.monotonic() >= deadline:
                    raise self._failure(f"command keeps failing: {said[-QUOTED_CHARACTERS:]!r}") from None
                continue
            if result.exit_code != 0:
                raise self._failure(f"command has exited with {result.exit_code}: {_quote(result)}")
            self.has_ended = True

    async def examine(self, policy: Policy) -> tuple[SandboxError | None, list[Difference]]:
        """Finds out at a sample's end what it has suffered from a size that it would not have had in Docker.

        It returns a fault if a process was killed at the class's memory limit. A long wait for a CPU is a difference,
        and also a fault whatever the score, because repeating only the samples that failed would inflate the mean.
        A loss after the task's last call has not changed its score, and is ignored.
        """
        asked = self._start.asked
        if asked.cpu is None or asked.memory is None:
            with suppress(SandboxError, TimeoutError, asyncio.TimeoutError):
                return await asyncio.wait_for(self._examine(policy), PROBE_SECONDS)
        return None, []

    async def _examine(self, policy: Policy) -> tuple[SandboxError | None, list[Difference]]:
        asked = self._start.asked
        has_killed = asked.memory is None and await self._ended_for_memory()
        differences = []
        with suppress(ToolError):  # The image may lack cat.
            probe = await self._start.commands.run(cpus.READ_WAITS, "/", timeout=60, user=self._start.root)
            has_killed |= asked.memory is None and probe.out_of_memory  # A part of the command may have survived.
            if asked.cpu is None and not asked.native:
                differences = cpus.starvation(probe.stdout)
        if has_killed:
            killed = "command was killed at the class's memory limit: set mem_limit"
            return self._failure(killed, "OutOfMemory"), differences
        try:
            policy.enforce(differences)
        except SandboxError as error:
            return SandboxError(str(error), STARVED), differences
        return None, differences

    async def _ended_for_memory(self) -> bool:
        if not self._command or self.has_ended:
            return False
        running = {each.pid for each in await self._start.commands.list()}
        return self._command.pid not in running and (await self._command.wait()).out_of_memory

    async def _wait_until_healthy(self) -> None:
        asked = self._start.asked
        check = asked.health.completed()
        deadline = time.monotonic() + check.deadline
        while True:
            await together([self.settle(), asyncio.sleep(SETTLE_SECONDS)])
            result = await self._start.exec(check.command, check.timeout, asked.user, asked.working_dir)
            if result.exit_code == 0:
                return
            if time.monotonic() >= deadline:
                outcome = "it timed out" if result.timed_out else f"exit code {result.exit_code}: {_quote(result)}"
                raise self._failure(f"healthcheck has not passed within {check.deadline:g} seconds: {outcome}")

    def _failure(self, what: str, reason: str = "ServiceFailed") -> SandboxError:
        which = "" if self._alone else f"{self._start.asked.name}: "
        return SandboxError(f"{which}the service's {what}", reason)


def _quote(result: CommandResult) -> str:
    return (result.stdout + result.stderr)[-QUOTED_CHARACTERS:]
