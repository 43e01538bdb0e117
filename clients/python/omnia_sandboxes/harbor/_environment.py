"""The environment of a Harbor trial: its sandboxes, and the commands and files in them."""

import asyncio
import functools
import os
import posixpath
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import harbor
from harbor.environments.base import BaseEnvironment, ExecResult, SandboxBuildFailedError
from harbor.environments.capabilities import EnvironmentCapabilities, EnvironmentResourceCapabilities
from harbor.environments.options import EnvironmentOptions
from harbor.models.task.config import HealthcheckConfig, NetworkMode, NetworkPolicy, TaskOS
from harbor.utils.logger import logger
from pydantic import Field

from .. import _blocking
from .._asyncio import AsyncSandbox
from .._errors import BuildFailed, Interrupted, SandboxError, ToolError
from .._evaluations import harness
from .._evaluations.check import Checked
from .._evaluations.container import Container, Words
from .._evaluations.differences import Difference
from .._evaluations.report import CheckedRun
from .._evaluations.services import Service, start_all
from .._evaluations.shared import is_fault_of_task
from .._evaluations.shell import folder_modes
from .._evaluations.start import Start
from .._evaluations.turns import Turns
from .._results import CommandResult
from .._settings import ALL_HOSTS
from .._transport.front import retry
from .._transport.wait import together
from . import _commands, _gpus, _task
from ._faults import Faults, of_trial
from ._task import MAIN_SERVICE
from ._trial import watch_calling_trial

# Harbor's Docker environment transfers files as root, whoever runs the commands.
ROOT = "root"
# How long a sandbox may take to show that it is still there.
PROBE_SECONDS = 20


class OmniaOptions(EnvironmentOptions):
    """What --environment-kwarg may set."""

    runtime: str | None = Field(default=None, description="The AgentRuntime. The default is $OMNIA_SANDBOX_RUNTIME.")


@functools.cache
def _run_in(runtime: str) -> CheckedRun:
    return CheckedRun("harbor", runtime, logger.getChild("omnia_sandboxes.harbor"))


class OmniaEnvironment(BaseEnvironment):
    """A sandbox for each of the task's services, with its image, size and network. The class must have full root."""

    options_model = OmniaOptions
    options: OmniaOptions

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        watch_calling_trial()
        # Both are by the name of the service.
        self._containers = {MAIN_SERVICE: self._container_for(force_build=False)}
        self._sandboxes: dict[str, AsyncSandbox] = {}
        self._services: list[Service] = []
        self._turns = Turns(self._report, lambda fault: self._faults.record(fault))
        self._starting: asyncio.Task[None] | None = None
        self._last_call_was_cancelled = False
        if needed := _gpus.needed_by(self._containers[MAIN_SERVICE]):
            _gpus.refuse_too_many(self.environment_name, needed, self._run.checker)

    @staticmethod
    def type() -> str:
        return "omnia"

    @property
    def capabilities(self) -> EnvironmentCapabilities:
        return EnvironmentCapabilities(
            gpus=True,
            disable_internet=True,
            dynamic_network_policy=True,
            network_allowlist=True,
            network_allowlist_hostnames=True,
            network_allowlist_wildcard_hostnames=True,
            docker_compose=True,
        )

    @classmethod
    def resource_capabilities(cls) -> EnvironmentResourceCapabilities:
        return EnvironmentResourceCapabilities(cpu_limit=True, memory_limit=True, fractional_cpus=True)

    @classmethod
    def preflight(cls, kwargs: dict[str, Any] | None = None) -> None:
        """Checks that the gateway answers for the runtime, so that a wrong setup does not fail every trial."""

        async def reach(runtime: str | None) -> None:
            run = _run_in(harness.runtime_name(runtime))
            await run.check()
            await run.checker.check(Container())

        options = cls._parse_options_model(OmniaOptions, kwargs)
        try:
            _blocking.wait(reach(options.runtime))
        except SandboxError as error:
            raise SystemExit(f"Omnia sandboxes are not available: {error}") from None

    def _validate_definition(self) -> None:
        """Harbor would refuse some of these itself, but one at a time and without the task's name."""
        config = self.task_env_config
        found = []
        if config.tpu:
            found.append("TPUs (leave the task out)")
        if config.os != TaskOS.LINUX:
            found.append(f"the operating system {config.os.value} (leave the task out)")
        if self._host_mounts:
            found.append("mounts from the host (put the files into the image)")
        if self.extra_docker_compose_paths:
            found.append("--extra-docker-compose (put its services into the task's compose file)")
        if found:
            raise ValueError(f"Omnia sandboxes cannot run {self.environment_name}, which has {'; '.join(found)}")

    @functools.cached_property
    def _faults(self) -> Faults:
        """Harbor sets context_id only after the constructor."""
        return of_trial(self.context_id)

    @property
    def _run(self) -> CheckedRun:
        return _run_in(harness.runtime_name(self.options.runtime))

    async def start(self, force_build: bool) -> None:
        """Starts the sandbox. After half of the task's build timeout it returns, and the next call waits instead.

        That timeout is meant for a build alone, and a sandbox may be queued for as long as other trials take. Harbor
        sets no time limit on its next call.
        """
        self._starting = asyncio.create_task(self._start(force_build))
        try:
            await asyncio.wait([self._starting], timeout=self.task_env_config.build_timeout_sec / 2)
        except asyncio.CancelledError:
            self._starting.cancel()
            raise
        if self._starting.done():
            self._starting.result()
        else:
            self.logger.debug("The sandbox is not ready yet. The trial waits for it beyond its build timeout.")

    def _container_for(self, force_build: bool) -> Container:
        """As in Docker, the compose file overrides the task's size, and the task overrides that file's variables."""
        cpus, memory = self._effective_cpus, self._effective_memory_mb
        env = self._startup_env()
        variables = _compose_variables(env)
        variables.update(CPUS=str(cpus or ""), MEMORY=f"{memory}M" if memory else "")
        try:
            asked = _task.container_of(
                self.environment_dir.resolve(),
                self.task_env_config.docker_image,
                force_build,
                variables,
                self._allow_lists,
            )
        except ValueError as error:
            raise ValueError(f"Omnia sandboxes cannot run {self.environment_name}: {error}") from None
        return replace(
            _gpus.with_gpus(asked, self._effective_gpus, self.task_env_config.gpu_types),
            cpu=asked.cpu or cpus,
            memory=asked.memory or memory,
            disk=asked.disk or self._effective_storage_mb,
            env=(*asked.env, *env.items()),
        )

    @functools.cached_property
    def _allow_lists(self) -> tuple[Words, ...]:
        """The hosts of each phase, without repeats. The constructor reads it, while the policy is the baseline."""
        return tuple(dict.fromkeys(map(_hosts_of, [self.network_policy, *self._phase_network_policies])))

    async def _apply_network_policy(self, network_policy: NetworkPolicy) -> None:
        hosts = _hosts_of(network_policy)
        await self._started()
        services = {name for name, each in self._containers.items() if each.allow_lists}
        # As in Docker, no policy opens a network that the compose file has closed.
        if self._containers[MAIN_SERVICE].network or hosts not in self._allow_lists:
            services.add(MAIN_SERVICE)
        with self._faults.watching():  # Unlike a _call, it does not show that the pod still answers.
            await together(self._sandboxes[name].set_hosts(hosts) for name in services)

    async def _create(self, force_build: bool) -> tuple[Checked, list[AsyncSandbox]]:
        metadata = {
            "job": self.trial_paths.trial_dir.parent.name,
            "task": self.environment_name,
            "trial": self.session_id,
        }
        try:
            checked = await self._run.checker.check(self._container_for(force_build))
            self.logger.debug("The sandbox uses %s", "; ".join(each.describe() for each in checked.services))
            self._run.checker.policy.enforce(checked.differences)
            containers = [each.container for each in checked.services]
            return checked, await self._run.create(self.session_id, containers, metadata)
        except BuildFailed as error:
            if is_fault_of_task(error):
                raise SandboxBuildFailedError(f"{self.environment_name}: {error}") from error
            raise

    async def _report(self, *differences: Difference) -> None:
        for difference in differences:
            self.logger.debug("Difference from Docker: %s", difference)  # The trial's log has this level too.
        await self._run.announce(self.environment_name, differences)

    async def _start(self, force_build: bool) -> None:
        with self._faults.watching():
            checked, sandboxes = await self._create(force_build)
            services = list(zip(checked.services, sandboxes, strict=True))
            self._sandboxes = {each.container.name: sandbox for each, sandbox in services}
            starts = [Start(self._run, each, sandbox, self._in_turn) for each, sandbox in services]
            for container in await together(start.prepare() for start in starts):
                self._containers[container.name] = container
                await self._report(*container.differences)
                self._run.checker.policy.enforce(container.differences)
        if workdir := self.task_env_config.workdir:
            await starts[0].spare_class_volumes(workdir)
            await self._repeat(lambda sandbox: sandbox.files.make_dir(workdir, user=ROOT))
        async with self._call():
            self._services = await start_all(starts, self._run.start_seconds, watch=checked.docker_defaults)
        await self._upload_environment_dir_after_start()
        result = await self.ensure_dirs(self._mount_targets(writable_only=True))
        if result and result.return_code:
            raise RuntimeError(f"could not create the folders for the logs: {result.stdout}")

    async def run_healthcheck(self, healthcheck: HealthcheckConfig | None = None) -> None:
        await self._started()
        await super().run_healthcheck(healthcheck)

    async def stop(self, delete: bool) -> None:
        """Ends the sandbox, and raises a fault that the trial may have swallowed.

        As in Docker, where it only decides about images and volumes, delete=False does not keep the container.
        """
        try:
            if self._starting:
                self._starting.cancel()
                await asyncio.gather(self._starting, return_exceptions=True)
            if self._sandboxes and self._last_call_was_cancelled:
                await self._probe(self._sandboxes[MAIN_SERVICE])
            for fault, differences in await together(each.examine(self._run.checker.policy) for each in self._services):
                await self._report(*differences)
                if fault:
                    self._faults.record(fault)
        finally:
            sandbox = self._sandboxes.get(MAIN_SERVICE)
            self._sandboxes = {}
            if sandbox:
                await self._run.end(sandbox)
        self._faults.report()

    async def _probe(self, sandbox: AsyncSandbox) -> None:
        """Finds out whether a call that Harbor has timed out was waiting for a sandbox that is gone."""
        try:
            await asyncio.wait_for(sandbox.files.exists("/"), PROBE_SECONDS)
        except SandboxError as error:
            self._faults.record(error)
        except TimeoutError:
            self._faults.record(Interrupted(f"it has not answered for {PROBE_SECONDS} seconds", "Interrupted"))

    async def _started(self, service: str = MAIN_SERVICE) -> AsyncSandbox:
        starting = self._starting
        if starting and starting is not asyncio.current_task() and not starting.cancelling():
            await starting
        if service not in self._sandboxes:
            raise RuntimeError(f"the service {service} of {self.session_id} is not running")
        return self._sandboxes[service]

    @asynccontextmanager
    async def _call(self, service: str = MAIN_SERVICE) -> AsyncIterator[AsyncSandbox]:
        self._faults.check()
        sandbox = await self._started(service)
        self._last_call_was_cancelled = False
        try:
            with self._faults.watching():
                yield sandbox
        except asyncio.CancelledError:
            self._last_call_was_cancelled = True
            raise

    async def _repeat[T](self, action: Callable[[AsyncSandbox], Awaitable[T]], service: str = MAIN_SERVICE) -> T:
        """Makes a call that is safe to repeat, so that the end of a gateway does not cost the trial."""
        async with self._call(service) as sandbox:
            return await self._in_turn(lambda: action(sandbox), repeatable=True)

    async def _in_turn[T](self, action: Callable[[], Awaitable[T]], *, repeatable: bool = False) -> T:
        result = await self._turns.take(functools.partial(retry, action) if repeatable else action)
        if isinstance(result, CommandResult) and result.notice:
            self.logger.debug("Notice of the sandbox: %s", result.notice)  # The trial's log has this level too.
        return result

    async def exec(
        self,
        command: str,
        cwd: str | None = None,
        env: dict[str, str] | None = None,
        timeout_sec: int | None = None,
        user: str | int | None = None,
    ) -> ExecResult:
        """Runs a command with bash.

        As in Docker, stdout has both streams, a timeout is a RuntimeError, and a cancelled command runs on.
        """
        cwd = cwd or self.task_env_config.workdir
        return await self._exec(MAIN_SERVICE, command, cwd, self._merge_env(env), timeout_sec, self._resolve_user(user))

    async def service_exec(
        self,
        command: str,
        *,
        service: str | None = None,
        cwd: str | None = None,
        env: dict[str, str] | None = None,
        timeout_sec: int | None = None,
        user: str | int | None = None,
    ) -> ExecResult:
        """As in Docker, another service runs it with sh, and without the task's folder, variables and user."""
        if service is None or service == MAIN_SERVICE:
            return await self.exec(command, cwd, env, timeout_sec, user)
        return await self._exec(service, command, cwd, env, timeout_sec, user)

    async def stop_service(self, service: str) -> None:
        """Kills the service's processes. Its sandbox stays, because the group would end with it."""
        result = await self._exec(service, "kill -9 -1; exit 0", "/", None, None, ROOT)
        if result.return_code:  # Harbor would only log this, and then trust evidence that the agent can still change.
            self._faults.record(SandboxError(f"could not stop {service}: {result.stdout}", "ServiceFailed"))

    async def _exec(
        self,
        service: str,
        command: str,
        cwd: str | None,
        env: dict[str, str] | None,
        timeout_sec: int | None,
        user: str | int | None,
    ) -> ExecResult:
        async with self._call(service) as sandbox:
            container = self._containers[service]
            result = await self._in_turn(
                lambda: _commands.run(
                    sandbox,
                    command,
                    cwd=cwd or container.working_dir,
                    envs={**dict(container.env), **(env or {})},
                    timeout=timeout_sec,
                    user=container.user if user is None else str(user),
                    on_output=self._output_callback(),
                    ulimits=container.ulimits,
                    shell="bash" if service == MAIN_SERVICE else "sh",
                )
            )
            if result.out_of_memory and container.memory is None:
                message = "a command was killed at the class's memory limit, which the task has not asked for"
                raise SandboxError(message + ": set memory_mb, or pass --override-memory-mb", "OutOfMemory")
        if result.truncated:
            self.logger.warning("Kept only the last %d bytes of a command's output", _commands.MAX_OUTPUT_BYTES)
        if result.timed_out:
            raise RuntimeError(f"Command timed out after {timeout_sec} seconds")
        return ExecResult(stdout=result.stdout + result.stderr, return_code=result.exit_code)

    async def upload_file(self, source_path: Path | str, target_path: str) -> None:
        if target_path.endswith("/") or await self._repeat(lambda sandbox: _is_folder(sandbox, target_path)):
            target_path = posixpath.join(target_path, Path(source_path).name)
        await self._repeat(lambda sandbox: sandbox.files.upload(source_path, target_path, user=ROOT))

    async def upload_dir(self, source_dir: Path | str, target_dir: str) -> None:
        await self._repeat(lambda sandbox: sandbox.files.upload(source_dir, target_dir, user=ROOT))
        if script := await asyncio.to_thread(folder_modes, Path(source_dir)):
            result = await self.exec(script, cwd=target_dir, user=ROOT)
            if result.return_code:
                raise RuntimeError(f"could not set the modes of the folders in {target_dir}: {result.stdout}")

    async def download_file(self, source_path: str, target_path: Path | str) -> None:
        await self.service_download_file(source_path, target_path)

    async def download_dir(self, source_dir: str, target_dir: Path | str) -> None:
        await self.service_download_dir(source_dir, target_dir)

    async def service_download_file(
        self,
        source_path: str,
        target_path: Path | str,
        *,
        service: str | None = None,
    ) -> None:
        if Path(target_path).is_dir():
            target_path = Path(target_path, posixpath.basename(source_path))
        await self._download(source_path, target_path, service or MAIN_SERVICE)

    async def service_download_dir(
        self,
        source_dir: str,
        target_dir: Path | str,
        *,
        service: str | None = None,
    ) -> None:
        await self._download(source_dir, target_dir, service or MAIN_SERVICE)

    async def _download(self, source: str, target: Path | str, service: str) -> None:
        if skipped := await self._repeat(lambda sandbox: sandbox.files.download(source, target, user=ROOT), service):
            self.logger.warning("Did not download %d entries of %s, such as %r", len(skipped), source, skipped[0])


def _compose_variables(of_task: dict[str, str]) -> dict[str, str]:
    """Returns the values for ${NAME} in a compose file. Since Harbor 0.31, the host's override the task's in Docker."""
    release = tuple(map(int, harbor.__version__.split(".")[:2]))
    return {**of_task, **os.environ} if release >= (0, 31) else {**os.environ, **of_task}


def _hosts_of(policy: NetworkPolicy) -> Words:
    return (ALL_HOSTS,) if policy.network_mode == NetworkMode.PUBLIC else tuple(policy.allowed_hosts)


async def _is_folder(sandbox: AsyncSandbox, path: str) -> bool:
    with suppress(ToolError):
        return (await sandbox.files.get_info(path, user=ROOT)).type == "directory"
    return False
