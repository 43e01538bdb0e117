"""The sandbox provider "omnia" for Inspect AI: inspect eval task.py --sandbox omnia.

Inspect finds it by the package's entry point. A task's configuration is a compose file with one service, a
Dockerfile, or an OmniaConfig.
"""

from __future__ import annotations

import getpass
import logging
import math
import os
import socket
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, overload

import sniffio
import yaml
from inspect_ai._util.error import PrerequisiteError
from inspect_ai.solver._task_state import sample_state
from inspect_ai.util import (
    ComposeConfig,
    ExecResult,
    SandboxEnvironment,
    SandboxEnvironmentConfigType,
    is_dockerfile,
    sandboxenv,
)

from . import _harness, _inspect_compose
from ._asyncio import AsyncSandbox
from ._build import Template
from ._errors import SandboxError
from ._inspect_calls import Calls
from ._inspect_config import Build, Healthcheck, OmniaConfig

__all__ = ["Build", "Healthcheck", "OmniaConfig", "OmniaSandboxEnvironment"]

logger = logging.getLogger(__name__)

HARNESS = "inspect"
# The key of the metadata that says who has started a sandbox, and where.
OWNER_KEY = "owner"
KEEP_ALIVE = ("tail", "-f", "/dev/null")

# The runs of the current evaluation, by runtime, and its sandboxes that have not been cleaned up.
_runs: dict[str, _harness.Run] = {}
_remaining: set[OmniaSandboxEnvironment] = set()


@sandboxenv(name="omnia")
class OmniaSandboxEnvironment(SandboxEnvironment):
    """One sample's sandbox. A fault, such as a lost pod, raises a SandboxError, which fails the sample."""

    def __init__(self, run: _harness.Run, calls: Calls) -> None:
        super().__init__()
        self._run = run
        self._calls = calls

    @property
    def sandbox(self) -> AsyncSandbox:
        """The package's own object, for what Inspect's interface lacks."""
        return self._calls.sandbox

    @classmethod
    def config_files(cls) -> list[str]:
        return ["compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", "Dockerfile"]

    @classmethod
    def config_deserialize(cls, config: dict[str, Any]) -> OmniaConfig:
        return OmniaConfig(**config)

    @classmethod
    async def task_init_environment(
        cls, config: SandboxEnvironmentConfigType | None, metadata: dict[str, str],
    ) -> dict[str, str]:
        """Refuses a sample's configuration. Of the calls before the first sample, only this one has the metadata."""
        _resolve(config, metadata)
        return {}

    @classmethod
    async def task_init(cls, task_name: str, config: SandboxEnvironmentConfigType | None) -> None:
        if sniffio.current_async_library() != "asyncio":
            raise PrerequisiteError("The sandbox omnia needs asyncio: unset INSPECT_ASYNC_BACKEND.")
        needs_metadata = isinstance(config, str) and _inspect_compose.METADATA_PREFIX in _text_of(config)
        runtime = None if needs_metadata else _resolve(config, {}).runtime
        try:
            await _run_in(runtime).check()
        except SandboxError as error:
            raise PrerequisiteError(f"The sandbox omnia cannot be used: {error}") from error

    @classmethod
    async def sample_init(
        cls, task_name: str, config: SandboxEnvironmentConfigType | None, metadata: dict[str, str],
    ) -> dict[str, SandboxEnvironment]:
        wanted = _resolve(config, metadata)
        run = _run_in(wanted.runtime)
        sample = str(metadata.get("__sample_id__", ""))
        template = None
        if wanted.build and not wanted.image:
            template, wanted = await _build(run, wanted, wanted.build)
        sandbox = await run.create(
            f"sample {sample} of {task_name}", image=wanted.image, cpu=wanted.cpu, memory=wanted.memory,
            disk=wanted.disk, network=wanted.network, template=template,
            metadata={"task": task_name, "sample": sample, OWNER_KEY: _owner()},
        )
        calls = Calls(sandbox, wanted)
        try:
            await calls.prepare()
        except BaseException:
            await run.end(sandbox)
            raise
        environment = cls(run, calls)
        _remaining.add(environment)
        return {wanted.name: environment}

    @classmethod
    async def sample_cleanup(
        cls, task_name: str, config: SandboxEnvironmentConfigType | None, environments: dict[str, SandboxEnvironment],
        interrupted: bool,
    ) -> None:
        [environment] = (each.as_type(cls) for each in environments.values())
        _remaining.discard(environment)
        try:
            if not interrupted:
                await environment._calls.check_cancelled_call()
        finally:
            await environment._run.end(environment.sandbox)
        # A tool, solver or scorer may have caught the fault, as Inspect's MCP client does. Its score must not count.
        if environment._calls.fault and not interrupted:
            _void_scores()
            raise environment._calls.fault

    @classmethod
    async def task_cleanup(cls, task_name: str, config: SandboxEnvironmentConfigType | None, cleanup: bool) -> None:
        """Inspect calls it for each configuration, after the last task of the evaluation."""
        runs = list(_runs.values())
        remaining = list(_remaining)
        _runs.clear()
        _remaining.clear()
        for run in runs:
            if cleanup:
                await run.end_all()
            elif kept := [environment.sandbox for environment in remaining if environment._run is run]:
                await run.keep(*kept)
                print(
                    f"Sandboxes kept for up to {_harness.KEPT_SECONDS // 3600} hours: {len(kept)}\n"
                    f"  List them: kubectl sandbox ls --metadata {_harness.RUN_KEY}={run.id}\n"
                    f"  End them:  OMNIA_SANDBOX_RUNTIME={run.runtime} inspect sandbox cleanup omnia {run.id}",
                    file=sys.stderr,
                )

    @classmethod
    async def cli_cleanup(cls, id: str | None) -> None:
        """Ends the sandboxes of a run. Without one, only this user's from this host, because a runtime is shared."""
        selector = {_harness.RUN_KEY: id} if id else {OWNER_KEY: _owner()}
        metadata = {_harness.HARNESS_KEY: HARNESS, **selector}
        try:
            runtime = _harness.runtime_name()
            count = await AsyncSandbox.kill_all(runtime, metadata=metadata, client=await _harness.client())
        except SandboxError as error:
            raise PrerequisiteError(f"The sandboxes could not be ended: {error}") from error
        print(f"Sandboxes of {f'run {id}' if id else _owner()} that were ended: {count}")

    async def exec(
        self, cmd: list[str], input: str | bytes | None = None, cwd: str | None = None,
        env: dict[str, str] | None = None, user: str | None = None, timeout: int | None = None,
        timeout_retry: bool = True, concurrency: bool = True,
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


def _run_in(runtime: str | None) -> _harness.Run:
    name = _harness.runtime_name(runtime)
    if name not in _runs:
        _runs[name] = _harness.Run(HARNESS, name, logger=logger)
        print(f"The sandboxes in {name} have the run ID {_runs[name].id}.", file=sys.stderr)
    return _runs[name]


async def _build(run: _harness.Run, config: OmniaConfig, build: Build) -> tuple[Template, OmniaConfig]:
    """Returns the template, and the configuration with the command that Docker would start."""
    template = await run.build(_harness.Recipe(
        Path(build.context).resolve(), build.dockerfile, build.args, config.cpu, config.memory, config.disk,
    ))
    if build.entrypoint is None:
        words = template.entrypoint + (template.cmd if build.cmd is None else build.cmd)
    else:
        words = build.entrypoint + (build.cmd or ())
    return template, config.model_copy(update={"command": config.command or _inspect_compose.service_command(words)})


def _void_scores() -> None:
    """Inspect counts the scores of a sample that has failed for good, unless they are NaN."""
    state = sample_state()
    for score in (state and state.scores or {}).values():
        score.value = math.nan


def _owner() -> str:
    try:
        user = getpass.getuser()
    except (KeyError, OSError):  # A container's user may have no name.
        user = str(os.getuid())
    return f"{user}@{socket.gethostname()}"[: _harness.MAX_METADATA_CHARACTERS]


def _resolve(config: SandboxEnvironmentConfigType | None, metadata: Mapping[str, object]) -> OmniaConfig:
    """Returns what a sample's configuration asks for, or refuses it."""
    if config is None or isinstance(config, OmniaConfig):
        return config or OmniaConfig()
    try:
        if isinstance(config, str) and is_dockerfile(config):  # These are the settings that Inspect gives Docker.
            file = Path(config).absolute()
            _text_of(config)
            return OmniaConfig(build=Build(context=str(file.parent), dockerfile=file.name, cmd=KEEP_ALIVE))
        if isinstance(config, str):
            return _inspect_compose.read(_text_of(config), Path(config).parent, metadata)
        if isinstance(config, ComposeConfig):
            text = yaml.safe_dump(config.model_dump(mode="json", by_alias=True, exclude_none=True))
            return _inspect_compose.read(text, Path(), {})
        raise ValueError("give a compose file, a Dockerfile, a ComposeConfig or an OmniaConfig")
    except ValueError as error:
        raise _refusal(config if isinstance(config, str) else f"this {type(config).__name__}", error) from None


def _text_of(file: str) -> str:
    try:
        return Path(file).read_text("utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise _refusal(file, error) from None


def _refusal(source: str, cause: object) -> PrerequisiteError:
    return PrerequisiteError(f"The sandbox omnia cannot run {source}: {cause}.")
