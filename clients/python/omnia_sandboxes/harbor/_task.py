"""What a Harbor task's environment folder asks for, and which of it a sandbox cannot provide."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from .._evaluations import compose
from .._evaluations.compose_file import File
from .._evaluations.container import Container, Image, Words
from .._evaluations.differences import Difference
from .._settings import ALL_HOSTS

DOCKERFILE = "Dockerfile"
COMPOSE_FILE = "docker-compose.yaml"
MAIN_SERVICE = "main"
PROJECT = "harbor"
KEEP_ALIVE = ["sh", "-c", "sleep infinity"]
# Older tasks mount Harbor's folders for logs by these variables. Harbor downloads them from a sandbox instead.
LOG_FOLDERS = {"VERIFIER_LOGS": "/logs/verifier", "AGENT_LOGS": "/logs/agent", "ARTIFACTS": "/logs/artifacts"}


def container_of(
    folder: Path,
    image: str | None,
    force_build: bool,
    variables: Mapping[str, str],
    allow_lists: tuple[Words, ...],
) -> Container:
    """Applies the task's compose file to Harbor's own main service. It raises ValueError with all refusals."""
    path = folder / COMPOSE_FILE
    of_harbor = {f"{side}_{name}_PATH": logs for name, logs in LOG_FOLDERS.items() for side in ("HOST", "ENV")}
    of_harbor.update(CONTEXT_DIR=str(folder), MAIN_IMAGE_NAME=image or "", PREBUILT_IMAGE_NAME=image or "")
    file = File(path.read_text("utf-8") if path.exists() else "", folder, {**variables, **of_harbor}, PROJECT)
    service = file.services.setdefault(MAIN_SERVICE, {})
    service.setdefault("command", KEEP_ALIVE)
    log_mounts = [f"{logs}:{logs}" for logs in LOG_FOLDERS.values()]
    service["volumes"] = [volume for volume in service.get("volumes") or () if volume not in log_mounts]

    build = service.get("build") or ("." if (folder / DOCKERFILE).is_file() else None)
    if build and (force_build or not image or service.get("pull_policy") == "build"):
        service.update(build=build, image=None)
    else:
        service.update(build=None, image=service.get("image") or image)
    if not service["build"] and not service["image"]:
        raise ValueError("it has no image (write a Dockerfile, or set docker_image in task.toml)")

    main = compose.read(file, MAIN_SERVICE)
    governed = _governed(file) if allow_lists != ((ALL_HOSTS,),) else []
    if len(governed) > 1:
        shared = Difference("shared-localhost", f"in Docker, {', '.join(governed)} would reach each other at localhost")
        main = replace(main, differences=(*main.differences, shared))

    def complete(each: Container) -> Container:
        if each.name in governed or each is main:
            network = each.network and any(allow_lists)
            restricts = network and allow_lists != ((ALL_HOSTS,),)
            each = replace(each, network=network, allow_lists=allow_lists if restricts else ())
        return replace(each, build=each.build and replace(each.build, cache=not force_build))

    return replace(
        complete(main),
        others=tuple(map(complete, main.others)),
        source=str(path if path.exists() else folder.parent),
        assumed=Image() if main.build else image_defaults(folder),
    )


def _governed(file: File) -> list[str]:
    """Returns the services to which Harbor's Docker environment applies a network policy, in one network namespace."""
    own = {name: service for name, service in file.services.items() if name not in file.origins}
    return [name for name, service in own.items() if not service.keys() & {"networks", "network_mode"}]


def image_defaults(folder: Path) -> Image:
    """Reads the USER and ENTRYPOINT of a prebuilt image from the last stage of the Dockerfile beside it."""
    instructions = _last_stage(folder / DOCKERFILE)
    return Image(instructions.get("USER"), _arguments(instructions.get("ENTRYPOINT", "[]")))


def _last_stage(dockerfile: Path) -> dict[str, str]:
    """Returns the argument with which each instruction was last given."""
    if not dockerfile.is_file():
        return {}
    text = dockerfile.read_text(encoding="utf-8-sig", errors="replace")
    text = re.sub(r"(?m)^[ \t]*(#.*)?\n", "", text)
    text = re.sub(r"\\[ \t]*\n", "", text)
    text = re.sub(r"""(?ms)(?<!<)<<-?["']?(\w+)["']?.*?^\t*\1$""", "", text)  # A here-document has no instructions.
    stages: dict[str, dict[str, str]] = {}
    stage: dict[str, str] = {}
    for instruction, argument in re.findall(r"(?m)^[ \t]*(\w+)[ \t]+(\S.*)$", text):
        if instruction.upper() != "FROM":
            stage[instruction.upper()] = argument.strip()
            continue
        names = [word for word in argument.lower().split() if not word.startswith("--")] or [""]
        stage = dict(stages.get(names[0], {}))
        if "as" in names:
            stages[names[-1]] = stage
    return stage


def _arguments(command: str) -> tuple[str, ...]:
    """A Dockerfile gives a command as a JSON list, or else as a line for the shell."""
    with suppress(ValueError):
        if isinstance(listed := json.loads(command), list):
            return tuple(map(str, listed))
    return ("/bin/sh", "-c", command)
