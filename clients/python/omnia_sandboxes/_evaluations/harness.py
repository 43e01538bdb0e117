"""What the providers for evaluation harnesses share: the client, and the sandboxes of a run from start to end."""

import asyncio
import atexit
import functools
import logging
import math
import os
import re
import threading
import time
import uuid
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from concurrent import futures
from contextlib import suppress
from typing import Any

from .. import _lease
from .._acquire import discard
from .._asyncio import AsyncSandbox, _runtime_front
from .._blocking import in_thread
from .._client import Client
from .._errors import BuildFailed, Ended, Interrupted, Limit, NotReady, SandboxError, SnapshotNotFound
from .._transport.front import Front
from .._transport.wait import Wait, together
from .container import Container, Recipe
from .templates import ROLE_KEY, Templates

Members = dict[str, dict[str, Any]]
Labels = Mapping[str, str]

# The keys of the metadata that every sandbox of a run has.
HARNESS_KEY = "harness"
RUN_KEY = "run"
# A build serves many samples, so its sandbox has only these keys.
_KEYS_OF_BUILDS = (HARNESS_KEY, RUN_KEY, "owner", "job")
_OF_SAMPLES = {ROLE_KEY: "sample"}
ONLY_INSTANCE = "default"

DEFAULT_LEASE_SECONDS = 300
DEFAULT_START_SECONDS = 3600
# The server keeps a claim waiting for this long.
MAX_WAIT_SECONDS = 6 * 3600
# How long a sandbox stays if the user has asked not to clean up. It is the server's default for --max-keep.
KEPT_SECONDS = 24 * 3600
# How long ending a sandbox is retried. After that, its lease ends it.
END_SECONDS = 20
# A wait is logged as a warning once it has lasted this long, and a run logs at most one such warning in this time.
WARNING_SECONDS = 60
MAX_METADATA_CHARACTERS = 200
BUILD_ATTEMPTS = 3
# A template was evicted after or during its build, or others are evicted because it has found the store full.
EVICTION_REASONS = ("SnapshotNotFound", "Interrupted", "StoreFull")

_client_lock = threading.Lock()


def has_token() -> bool:
    return bool(os.environ.get("OMNIA_SANDBOX_TOKEN") or os.environ.get("OMNIA_SANDBOX_TOKEN_FILE"))


@functools.cache
def _new_client(_pid: int) -> Client:
    if has_token():
        return Client()
    return Client.from_kubeconfig(namespace=os.environ.get("OMNIA_SANDBOX_NAMESPACE"))


def _shared_client() -> Client:
    with _client_lock:
        return _new_client(os.getpid())


async def client() -> Client:
    """Returns the process's client: for the environment's gateway if it has a token, or else for the kubeconfig."""
    return await in_thread(_shared_client)


def runtime_name(option: str | None = None) -> str:
    """Returns the AgentRuntime that the harness's own option or the environment names."""
    name = option or os.environ.get("OMNIA_SANDBOX_RUNTIME")
    if not name:
        message = "no AgentRuntime is named: set OMNIA_SANDBOX_RUNTIME to the name that kubectl sandbox init was given"
        raise SandboxError(message, "Configuration")
    return name


def _seconds(variable: str, default: float, least: float, most: float) -> float:
    text = os.environ.get(variable)
    if not text:
        return default
    with suppress(ValueError):
        if least <= float(text) <= most:
            return float(text)
    raise SandboxError(f"{variable} is {text!r}: give a number of seconds from {least} to {most}", "Configuration")


def members_of(services: Sequence[Container]) -> Members:
    """Returns the instance of each service, with its networks if there are several. Its own name is an alias."""
    if len(services) == 1:
        return {ONLY_INSTANCE: {}}
    members: Members = {}
    for number, service in enumerate(services, 1):
        name = "-".join(re.findall("[a-z0-9]+", service.name.lower()[:50]))
        if name != service.name:  # No unchanged name has two hyphens in a row.
            name = f"{name or 'service'}--{number}"
        members[service.hostname or name] = {"networks": dict(service.networks)}
    return members


class Run:
    """The sandboxes of one run of a harness in one runtime. Those that are left when the program exits are ended."""

    def __init__(
        self,
        harness: str,
        runtime: str | None = None,
        *,
        run_id: str | None = None,
        logger: logging.Logger = _lease.logger,
    ) -> None:
        self.runtime = runtime_name(runtime)
        self.id = run_id or uuid.uuid4().hex[:12]
        self.metadata = {HARNESS_KEY: harness, RUN_KEY: self.id}
        self._logger = logger
        self._lease_seconds = _seconds("OMNIA_SANDBOX_LEASE_SECONDS", DEFAULT_LEASE_SECONDS, 5, KEPT_SECONDS)
        self.start_seconds = _seconds("OMNIA_SANDBOX_START_SECONDS", DEFAULT_START_SECONDS, 1, MAX_WAIT_SECONDS)
        # The sessions that this run must end, with their instances, and the renewals of those that are ready.
        self._sessions: dict[str, list[str]] = {}
        self._renewals: dict[str, futures.Future[None]] = {}
        self._templates = Templates(self._front, self.start_seconds, logger)
        self._last_warning = -math.inf
        self._checked = False
        self._pid = os.getpid()
        atexit.register(self._end_at_exit)

    async def check(self) -> None:
        """Fails if the gateway cannot be reached, or the caller may not use the runtime. It asks only once."""
        if not self._checked:
            await AsyncSandbox.list(self.runtime, metadata=self.metadata, client=await client())
            self._checked = True

    async def plan(self, settings: Mapping[str, object], instance: str | None = None) -> Mapping[str, Any]:
        """Returns the server's SandboxPlan, or nothing without a class. Like a create, it waits out a full queue."""
        shared = await client()
        front = Front(shared._sandbox_url(self.runtime, str(uuid.uuid4()), None, None, instance=instance), shared)
        wait = Wait("check", self.start_seconds, lambda status: self._warn(f"The check of a task waits: {status}"))
        return dict((await wait.repeat(lambda: front.api("plan", {"settings": settings}))).get("plan", {}))

    async def parse(self, recipe: Recipe) -> Any:
        """Returns the server's DockerfileInfo."""
        return await self._templates.parse(recipe)

    async def _front(self) -> Front:
        return _runtime_front(self.runtime, None, await client())

    async def create(self, name: str, services: Sequence[Container], metadata: Mapping[str, str]) -> list[AsyncSandbox]:
        """Waits for a new sandbox for each service. Calls raise Lost once any has restarted. name is for the log.

        A template is built once for all samples, and again if it has been evicted. If the call fails or is cancelled,
        no sandbox is left.
        """
        labels = {key: value[:MAX_METADATA_CHARACTERS] for key, value in metadata.items()} | self.metadata
        for _ in range(BUILD_ATTEMPTS - 1):
            try:
                return await self._create_built(name, services, labels)
            except (SnapshotNotFound, BuildFailed) as error:
                if error.reason not in EVICTION_REASONS:
                    raise
        return await self._create_built(name, services, labels)

    async def _create_built(self, name: str, services: Sequence[Container], labels: Labels) -> list[AsyncSandbox]:
        recipes = {each.build for each in services if each.build}
        of_build = {key: value for key, value in labels.items() if key in _KEYS_OF_BUILDS}
        templates = dict(
            zip(recipes, await together(self._templates.get(recipe, of_build) for recipe in recipes), strict=True)
        )
        members = members_of(services)
        for options, each in zip(members.values(), services, strict=True):
            options.update(
                image=each.image,
                snapshot=each.build and templates[each.build].id,
                cpu=each.cpu,
                memory=each.memory,
                disk=each.disk,
                shared_memory=each.shared_memory,
                gpus=each.gpus,
                network=each.network,
                hosts=each.allow_lists[0] if each.allow_lists else None,
            )
        try:
            return await self._create(name, members, labels)
        except SnapshotNotFound:
            for recipe, template in templates.items():
                self._templates.forget(recipe, template)
            raise

    async def _create(self, name: str, members: Members, labels: Labels) -> list[AsyncSandbox]:
        shared = await client()
        session = str(uuid.uuid4())
        status = "the gateway has not answered"

        def on_progress(text: str) -> None:
            nonlocal status
            status = text
            self._logger.info("The sandbox of %s is not ready: %s", name, text)

        common: dict[str, Any] = {
            "client": shared,
            "metadata": {**labels, **_OF_SAMPLES},
            "fail_on_loss": True,
            "on_progress": on_progress,
            "keep_for": self._lease_seconds,
            "end_after": self._lease_seconds,
            "timeout": self.start_seconds,
        }
        self._sessions[session] = list(members)
        warnings = asyncio.create_task(self._warn_while_waiting(name, lambda: status))
        try:
            if len(members) > 1:
                sandboxes = [*(await AsyncSandbox.create_group(self.runtime, members, session, **common)).values()]
            else:
                sandboxes = [await AsyncSandbox.create(self.runtime, session, **members[ONLY_INSTANCE], **common)]
        except BaseException:
            self._forget(session)
            await _shielded(self._discard(session, list(members)))
            raise
        finally:
            warnings.cancel()
        self._renewals[session] = _lease.in_background(_lease.renew(sandboxes[0], self._lease_seconds))
        return sandboxes

    async def end(self, sandbox: AsyncSandbox) -> None:
        """Ends a sandbox with its group, even if the caller is cancelled. After a failure, the lease does that."""
        self._forget(sandbox.session)
        await _shielded(self._persist(f"end sandbox {sandbox.session}", lambda: sandbox.kill(now=True)))

    async def end_all(self) -> None:
        """Ends the run's builds and all its samples, also those that were kept or are starting. Otherwise as end."""

        async def end() -> None:
            await AsyncSandbox.kill_all(self.runtime, metadata=self.metadata | _OF_SAMPLES, client=await client())

        for session in list(self._sessions):
            self._forget(session)
        ending = _shielded(self._persist(f"end the sandboxes of run {self.id}", end))
        await asyncio.gather(ending, *map(_shielded, self._cancel_builds()))

    def _cancel_builds(self) -> list[Coroutine[Any, Any, None]]:
        return [self._persist("cancel a build", build.cancel, has_lease=False) for build in self._templates.abandon()]

    async def keep(self, *sandboxes: AsyncSandbox) -> None:
        """Leaves sandboxes running for KEPT_SECONDS, also after the program has ended."""
        calls = []
        for sandbox in sandboxes:
            self._forget(sandbox.session)
            extend = functools.partial(_lease.set_lifetime, sandbox, KEPT_SECONDS)
            calls.append(_shielded(self._persist(f"keep sandbox {sandbox.session}", extend)))
        await asyncio.gather(*calls)

    def _forget(self, session: str) -> None:
        self._sessions.pop(session, None)
        if renewal := self._renewals.pop(session, None):
            renewal.cancel()

    async def _discard(self, session: str, instances: list[str]) -> None:
        """Ends a session's sandboxes, even if a claim has failed or an acquire is still on its way."""

        async def end() -> None:
            shared = await client()
            urls = [shared._sandbox_url(self.runtime, session, None, None, instance=each) for each in instances]
            await together(discard(Front(url, shared), broken_off=True) for url in urls)

        await self._persist(f"end sandbox {session}", end)

    async def _persist(self, purpose: str, action: Callable[[], Awaitable[object]], has_lease: bool = True) -> None:
        """Repeats an action through an outage for END_SECONDS, and logs its failure."""
        deadline = time.monotonic() + END_SECONDS
        cause = "timed out"
        while (remaining := deadline - time.monotonic()) > 0:
            try:
                await asyncio.wait_for(action(), remaining)
                return
            except Ended:
                return
            except (TimeoutError, NotReady, Interrupted, Limit) as error:
                cause = str(error) or cause
                await asyncio.sleep(1)
            except SandboxError as error:
                cause = str(error)
                break
        lease = f" The lease expires within {self._lease_seconds:g} s." if has_lease else ""
        self._logger.warning("Could not %s: %s.%s", purpose, cause, lease)

    def _end_at_exit(self) -> None:
        if os.getpid() != self._pid:  # A forked process does not own its parent's sandboxes.
            return
        with suppress(SandboxError):
            discards = [self._discard(*each) for each in list(self._sessions.items())]
            futures.wait([_lease.in_background(call) for call in [*discards, *self._cancel_builds()]])

    async def _warn_while_waiting(self, name: str, status: Callable[[], str]) -> None:
        """Harnesses show only warnings by default."""
        started = time.monotonic()
        while True:
            await asyncio.sleep(WARNING_SECONDS)
            self._warn(f"The sandbox of {name} has waited for {time.monotonic() - started:.0f} s: {status()}")

    def _warn(self, message: str) -> None:
        if time.monotonic() - self._last_warning >= WARNING_SECONDS:
            self._last_warning = time.monotonic()
            self._logger.warning("%s", message)


def _shielded(call: Coroutine[Any, Any, None]) -> Awaitable[None]:
    """Starts a call that goes on if the caller is cancelled, and that the program waits for before it exits."""
    running = _lease.in_background(call)
    _unfinished.add(running)
    running.add_done_callback(_unfinished.discard)
    return asyncio.shield(asyncio.wrap_future(running))


_unfinished: set[futures.Future[None]] = set()
atexit.register(lambda: futures.wait(list(_unfinished), timeout=END_SECONDS + 2))
