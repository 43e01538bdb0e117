"""What a Harbor task's environment folder asks for, and which of it a sandbox cannot provide."""

from __future__ import annotations

import json
import re
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import yaml

DOCKERFILE = "Dockerfile"
COMPOSE_FILE = "docker-compose.yaml"
MAIN_SERVICE = "main"


@dataclass(frozen=True)
class ImageDefaults:
    """What Docker takes from a prebuilt image and a sandbox does not. It is known only from a Dockerfile."""

    user: str | None = None
    entrypoint: tuple[str, ...] = ()


def image_defaults(folder: Path) -> ImageDefaults:
    """Reads USER and ENTRYPOINT from the last stage of the Dockerfile."""
    instructions = _last_stage(folder / DOCKERFILE)
    return ImageDefaults(instructions.get("USER"), _arguments(instructions.get("ENTRYPOINT", "[]")))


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


def is_built(folder: Path, image: str | None, force_build: bool) -> bool:
    """Reports whether the task's Dockerfile is built. As in Docker, a prebuilt image is preferred."""
    return (force_build or not image) and (folder / DOCKERFILE).is_file()


def unsupported(folder: Path, image: str | None) -> list[str]:
    """Returns what the folder's files ask for and a sandbox cannot provide, each with its remedy."""
    found = _unsupported_in_compose_file(folder / COMPOSE_FILE, is_prebuilt=bool(image))
    if not image and not (folder / DOCKERFILE).is_file():
        found.append("no image (write a Dockerfile, or set docker_image in task.toml)")
    if image and "$" in (user := image_defaults(folder).user or ""):
        found.append(f"a variable in the Dockerfile's USER {user} (write the user's name)")
    return found


def _unsupported_in_compose_file(path: Path, is_prebuilt: bool) -> list[str]:
    if not path.exists():
        return []
    try:
        services = dict(yaml.safe_load(path.read_bytes())["services"])
        keys = set(services.get(MAIN_SERVICE) or {})
    except (yaml.YAMLError, LookupError, TypeError, ValueError):
        return [f"a {COMPOSE_FILE} without a valid mapping of services (correct or remove it)"]
    found = []
    if others := [str(name) for name in services if name != MAIN_SERVICE]:
        found.append(f"several services (run {', '.join(others)} in the main one, or leave the task out)")
    if "privileged" in keys and services[MAIN_SERVICE]["privileged"]:
        found.append("a privileged container (leave the task out)")
    if "build" in keys and not is_prebuilt and services[MAIN_SERVICE]["build"] not in (".", {"context": "."}):
        found.append(f"settings of the build in {COMPOSE_FILE} (put them into the Dockerfile)")
    if settings := sorted(map(str, keys - {"build", "privileged"})):
        found.append(f"{', '.join(settings)} in {COMPOSE_FILE} (only the settings of task.toml are applied)")
    return found
