"""Finds the container that a task of Inspect AI would get from Docker."""

import inspect
import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import yaml
from inspect_ai import Task
from inspect_ai._util.error import PrerequisiteError
from inspect_ai.util import (
    ComposeConfig,
    SandboxEnvironmentConfigType,
    SandboxEnvironmentSpec,
    is_compose_yaml,
    is_dockerfile,
)
from inspect_ai.util._sandbox.docker.config import COMPOSE_GENERIC_YAML
from inspect_ai.util._sandbox.environment import sandbox_prebuilt

from .._evaluations import compose
from .._evaluations.compose_file import File, is_true
from .._evaluations.container import Container, Health, Recipe
from .._evaluations.differences import Difference
from ._config import OmniaConfig

METADATA_PREFIX = "SAMPLE_METADATA_"
PROJECT = "inspect"
CONFIG_FILES = ("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", "Dockerfile")
KEEP_ALIVE = ("tail", "-f", "/dev/null")
DEFAULT_IMAGE = yaml.safe_load(COMPOSE_GENERIC_YAML)["services"]["default"]["image"]

# The files that Inspect may have taken for the configuration of a task that config_files could not see.
_doubtful: set[Path] = set()


def config_files() -> list[str]:
    """Returns the files for which Inspect looks beside a task, or in the current folder for a packaged one.

    With --sandbox, Inspect prefers those to the task's own configuration. It does not pass the task, so this takes it
    from the caller's variables.
    """
    task = _task_of_caller()
    if task is None:
        _doubtful.update(Path(name).resolve() for name in CONFIG_FILES)
        return list(CONFIG_FILES)
    _keep_files_of_samples(task)
    if task.sandbox and task.sandbox.type == "docker" and task.sandbox.config is not None:
        return [task.sandbox.config] if isinstance(task.sandbox.config, str) else []
    return list(CONFIG_FILES)


def _keep_files_of_samples(task: Task) -> None:
    """Inspect drops a sample's compose file with an unusual name, unless it is declared for this provider."""
    for sample in task.dataset if isinstance(task.dataset, Sequence) else ():
        file = sample.sandbox.config if sample.sandbox and sample.sandbox.type == "docker" else None
        if isinstance(file, str) and not is_compose_yaml(file) and not is_dockerfile(file):
            sample.sandbox = SandboxEnvironmentSpec("omnia", file)


def _task_of_caller() -> Task | None:
    frame = inspect.currentframe()
    while frame and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    task = frame.f_locals.get("task") if frame else None
    return task if isinstance(task, Task) else None


def container_of(config: SandboxEnvironmentConfigType | None, metadata: Mapping[str, object]) -> Container:
    """Returns what a sample's configuration asks for, or refuses it."""
    source = config if isinstance(config, str) else type(config).__name__ if config else "no configuration"
    try:
        container = _read(config, metadata)
    except (ValueError, OSError) as error:
        raise PrerequisiteError(f"The sandbox omnia cannot run {source}: {error}.") from None
    if isinstance(config, str) and Path(config).resolve() in _doubtful:
        doubt = Difference("local-configuration", f"Inspect may have chosen {config} over the task's own")
        container = replace(container, differences=(*container.differences, doubt))
    if sandbox_prebuilt():
        container = _prebuilt(container)
    return replace(container, source=source, stdin_open=True)  # Some programs end with their input.


def _prebuilt(container: Container) -> Container:
    others = tuple(map(_prebuilt, container.others))
    return replace(container, build=None if container.image else container.build, others=others)


def _compose(file: File) -> Container:
    marked = [name for name, service in file.services.items() if is_true(service.get("x-default"))]
    return compose.read(file, max(marked, default="default"))  # Inspect takes the last in Compose's order.


def _read(config: SandboxEnvironmentConfigType | None, metadata: Mapping[str, object]) -> Container:
    if config is None:
        missing = Difference("no-configuration", "Inspect has found none, so the sample gets its default image")
        return Container(default_image=DEFAULT_IMAGE, cmd=KEEP_ALIVE, differences=(missing,))
    if isinstance(config, OmniaConfig):
        return _native(config)
    if isinstance(config, ComposeConfig):
        text = yaml.safe_dump(config.model_dump(mode="json", by_alias=True, exclude_none=True))
        # Inspect has loaded the current folder's .env by its own rules, and Compose would not read that file.
        return _compose(File(text, Path(), os.environ, PROJECT, reads_env=False))
    if not isinstance(config, str):
        raise ValueError("give a compose file, a Dockerfile, a ComposeConfig or an OmniaConfig")
    file = Path(config).absolute()
    text = file.read_text("utf-8")
    if is_dockerfile(config):  # These are the settings that Inspect gives Docker.
        return Container(build=Recipe(file.parent.resolve(), file.name), cmd=KEEP_ALIVE)
    of_sample = {METADATA_PREFIX + key.replace(" ", "_").upper(): str(value) for key, value in metadata.items()}
    return _compose(File(text, file.parent, {**os.environ, **of_sample}, PROJECT))


def _native(config: OmniaConfig) -> Container:
    container = Container(
        native=True,
        name=config.name,
        image=config.image,
        cpu=config.cpu,
        memory=config.memory,
        disk=config.disk,
        gpus=config.gpus,
        network=config.network,
        user=config.user,
        working_dir=config.working_dir,
        env=tuple(config.env.items()),
        architecture=config.architecture,
    )
    if (build := config.build) and not config.image:
        recipe = Recipe(Path(build.context).resolve(), build.dockerfile, build.args)
        container = replace(container, build=recipe, entrypoint=build.entrypoint, cmd=build.cmd)
    if config.command:
        container = replace(container, entrypoint=config.command, cmd=())
    if check := config.healthcheck:
        health = Health(("CMD", *check.command), timeout=check.timeout, deadline=check.deadline)
        container = replace(container, health=health)
    return container
