"""The environment of a sample, and the hooks with which Inspect AI starts and cleans up an evaluation."""

import getpass
import logging
import math
import os
import socket
import sys
from typing import Any, Literal, NoReturn, overload

import sniffio
from inspect_ai._util.error import PrerequisiteError
from inspect_ai.solver._task_state import sample_state
from inspect_ai.util import ExecResult, SandboxEnvironment, SandboxEnvironmentConfigType, sandboxenv

from .._asyncio import AsyncSandbox
from .._errors import SandboxError
from .._evaluations import harness
from .._evaluations.container import Container
from .._evaluations.differences import some
from .._evaluations.report import CheckedRun, print_section
from .._evaluations.services import Service, start_all
from .._transport.wait import together
from . import _task
from ._calls import Calls
from ._config import OmniaConfig

logger = logging.getLogger("omnia_sandboxes.inspect_ai")

HARNESS = "inspect"
# The key of the metadata that says who has started a sandbox, and where.
OWNER_KEY = "owner"

# The runs of the current evaluation, by runtime, and its sandboxes that have not been cleaned up.
_runs: dict[str, CheckedRun] = {}
_remaining: set[OmniaSandboxEnvironment] = set()
# What the samples ask for, from task_init_environment until task_init: by configuration, and in order by runtime.
_containers: dict[str, set[Container]] = {}
_unreported: dict[str | None, dict[Container, None]] = {}
# The configurations for which Inspect does not call task_init again, even for another task.
_initialised: set[str] = set()


@sandboxenv(name="omnia")
class OmniaSandboxEnvironment(SandboxEnvironment):
    """One service of a sample. A fault, such as a lost pod, raises a SandboxError, which fails the sample."""

    def __init__(self, run: CheckedRun, calls: Calls, service: Service | None = None) -> None:
        super().__init__()
        self._run = run
        self._calls = calls
        self._service = service

    @property
    def sandbox(self) -> AsyncSandbox:
        """The package's own object, for what Inspect's interface lacks."""
        return self._calls.sandbox

    @classmethod
    def config_files(cls) -> list[str]:
        return _task.config_files()

    @classmethod
    def is_docker_compatible(cls) -> bool:
        return True

    @classmethod
    def config_deserialize(cls, config: dict[str, Any]) -> OmniaConfig:
        return OmniaConfig(**config)

    @classmethod
    async def task_init_environment(
        cls,
        config: SandboxEnvironmentConfigType | None,
        metadata: dict[str, str],
    ) -> dict[str, str]:
        """Reads a sample's configuration. Of the calls before the first sample, only this one has the metadata."""
        try:
            container = _task.container_of(config, metadata)
        except PrerequisiteError as error:
            _refuse(str(error.message))
        if repr(config) in _initialised:
            try:
                await _enforce(_run_for(config), {container})
            except SandboxError as error:
                _refuse(f"The sandbox omnia cannot be used: {error}")
        else:
            _containers.setdefault(repr(config), set()).add(container)
            _unreported.setdefault(_runtime_of(config), {})[container] = None
        return {}

    @classmethod
    async def task_init(cls, task_name: str, config: SandboxEnvironmentConfigType | None) -> None:
        if sniffio.current_async_library() != "asyncio":
            raise PrerequisiteError("The sandbox omnia needs asyncio: unset INSPECT_ASYNC_BACKEND.")
        try:
            run = _run_for(config)
            await run.check()
            await _check_samples(run, config)
        except SandboxError as error:
            _refuse(f"The sandbox omnia cannot be used: {error}")

    @classmethod
    async def sample_init(
        cls,
        task_name: str,
        config: SandboxEnvironmentConfigType | None,
        metadata: dict[str, str],
    ) -> dict[str, SandboxEnvironment]:
        run = _run_for(config)
        checked = await run.checker.check(_task.container_of(config, metadata))
        run.checker.policy.enforce(checked.differences)
        sample = str(metadata.get("__sample_id__", ""))
        labels = {"task": task_name, "sample": sample, OWNER_KEY: _owner()}
        containers = [each.container for each in checked.services]
        sandboxes = await run.create(f"sample {sample} of {task_name}", containers, labels)
        calls = [Calls(run, service, sandbox) for service, sandbox in zip(checked.services, sandboxes, strict=True)]
        try:
            services = await start_all(await together(each.prepare() for each in calls), run.start_seconds)
        except BaseException:
            await run.end(sandboxes[0])
            raise
        environments = {  # As in Docker, a service that has done its work is left out.
            container.name: cls(run, each, service)
            for container, each, service in zip(containers, calls, services, strict=True)
            if container is checked.container or not service.has_ended
        }
        _remaining.update(environments.values())
        return dict(environments)

    @classmethod
    async def sample_cleanup(
        cls,
        task_name: str,
        config: SandboxEnvironmentConfigType | None,
        environments: dict[str, SandboxEnvironment],
        interrupted: bool,
    ) -> None:
        services = [each.as_type(cls) for each in environments.values()]
        _remaining.difference_update(services)
        try:
            faults = [] if interrupted else await together(each._check_at_end() for each in services)
        finally:
            await services[0]._run.end(services[0].sandbox)
        # A tool, solver or scorer may have caught the fault, as Inspect's MCP client does. Its score must not count.
        if fault := next(filter(None, faults), None):
            _void_scores()
            raise fault

    async def _check_at_end(self) -> SandboxError | None:
        """Reports starvation, and returns the sandbox's fault."""
        await self._calls.check_cancelled_call()
        if self._calls.fault or not self._service:
            return self._calls.fault
        fault, differences = await self._service.examine(self._run.checker.policy)
        if differences:
            await self._calls.report(*differences)
        return fault

    @classmethod
    async def task_cleanup(cls, task_name: str, config: SandboxEnvironmentConfigType | None, cleanup: bool) -> None:
        """Inspect calls it for each configuration, after the last task of the evaluation."""
        runs = list(_runs.values())
        remaining = list(_remaining)
        _runs.clear()
        _remaining.clear()
        _initialised.clear()
        _forget_checks()
        for run in runs:
            if cleanup:
                await run.end_all()
            elif kept := [environment.sandbox for environment in remaining if environment._run is run]:
                await run.keep(*kept)
                print(
                    f"Sandboxes kept for up to {harness.KEPT_SECONDS // 3600} hours: {len(kept)}\n"
                    f"  List them: kubectl sandbox ls --metadata {harness.RUN_KEY}={run.id}\n"
                    f"  End them:  OMNIA_SANDBOX_RUNTIME={run.runtime} inspect sandbox cleanup omnia {run.id}",
                    file=sys.stderr,
                )

    @classmethod
    async def cli_cleanup(cls, id: str | None) -> None:
        """Ends the sandboxes of a run. Without one, only this user's from this host, because a runtime is shared."""
        selector = {harness.RUN_KEY: id} if id else {OWNER_KEY: _owner()}
        metadata = {harness.HARNESS_KEY: HARNESS, **selector}
        try:
            runtime = harness.runtime_name()
            count = await AsyncSandbox.kill_all(runtime, metadata=metadata, client=await harness.client())
        except SandboxError as error:
            raise PrerequisiteError(f"The sandboxes could not be ended: {error}") from error
        print(f"Sandboxes of {f'run {id}' if id else _owner()} that were ended: {count}")

    async def exec(
        self,
        cmd: list[str],
        input: str | bytes | None = None,
        cwd: str | None = None,
        env: dict[str, str] | None = None,
        user: str | None = None,
        timeout: int | None = None,
        timeout_retry: bool = True,
        concurrency: bool = True,
    ) -> ExecResult[str]:
        """Runs a command, at most once. Of output beyond Inspect's limit it returns the end, as with Docker."""
        return await self._calls.exec(cmd, input, cwd, env, user, timeout)

    async def write_file(self, file: str, contents: str | bytes, *, user: str | None = None) -> None:
        await self._calls.write(file, contents, user)

    @overload
    async def read_file(self, file: str, text: Literal[True] = True, *, user: str | None = None) -> str: ...
    @overload
    async def read_file(self, file: str, text: Literal[False], *, user: str | None = None) -> bytes: ...
    async def read_file(self, file: str, text: bool = True, *, user: str | None = None) -> str | bytes:
        content = await self._calls.read(file, user)
        return content.decode() if text else content


def _runtime_of(config: SandboxEnvironmentConfigType | None) -> str | None:
    return config.runtime if isinstance(config, OmniaConfig) else None


def _run_for(config: SandboxEnvironmentConfigType | None) -> CheckedRun:
    name = harness.runtime_name(_runtime_of(config))
    if name not in _runs:
        _runs[name] = CheckedRun(HARNESS, name, logger)
        print(f"The sandboxes in {name} have the run ID {_runs[name].id}.", file=sys.stderr)
    return _runs[name]


async def _check_samples(run: CheckedRun, config: SandboxEnvironmentConfigType | None) -> None:
    """Reports on all configurations at once, but fails only for this one, because others may be another task's."""
    unreported = _unreported.pop(_runtime_of(config), {})
    results = await run.check_all([(each.source, each) for each in unreported])
    refusals = (f"{each.source}: {result}" for each, result in results.items() if isinstance(result, SandboxError))
    print_section("These cannot run:", some(refusals))
    await _enforce(run, _containers.pop(repr(config), set()))
    _initialised.add(repr(config))


async def _enforce(run: CheckedRun, containers: set[Container]) -> None:
    if run.checker.policy.strict:
        checked = [await run.checker.check(each) for each in containers]
        run.checker.policy.enforce(difference for each in checked for difference in each.differences)


def _refuse(message: str) -> NoReturn:
    _forget_checks()
    _rich_traceback_guard = True  # Inspect prints errors with rich, which then leaves out the traceback.
    raise PrerequisiteError(message) from None


def _forget_checks() -> None:
    """Inspect does not clean up after a refusal, and the user of a notebook may then change the task or the class."""
    _containers.clear()
    _unreported.clear()
    for run in _runs.values():
        run.forget_checks()


def _void_scores() -> None:
    """Inspect counts the scores of a sample that has failed for good, unless they are NaN."""
    state = sample_state()
    for score in (state and state.scores or {}).values():
        score.value = math.nan


def _owner() -> str:
    try:
        user = getpass.getuser()
    except KeyError, OSError:  # A container's user may have no name.
        user = str(os.getuid())
    return f"{user}@{socket.gethostname()}"[: harness.MAX_METADATA_CHARACTERS]
