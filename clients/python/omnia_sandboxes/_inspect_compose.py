"""Turns a compose file with one service into an OmniaConfig, and refuses what a sandbox cannot honour."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from dotenv import dotenv_values

from ._inspect_compose_file import load, number, seconds, size_in_bytes
from ._inspect_config import Build, Healthcheck, OmniaConfig

METADATA_PREFIX = "SAMPLE_METADATA_"

# The keys of a service, with a dot between nested ones. Every other key is refused, unless it is empty or false.
_HONOURED = {
    "image", "user", "working_dir", "environment", "env_file", "command", "entrypoint", "healthcheck", "platform",
    "network_mode", "networks", "cpus", "mem_limit", "storage_opt.size",
    "deploy.resources.limits.cpus", "deploy.resources.limits.memory",
}
# These do not change what a command sees. build is honoured only without an image.
_IGNORED = {
    "build", "pull_policy", "init", "expose", "labels", "logging", "stop_grace_period", "stop_signal", "tty",
    "stdin_open", "mem_reservation", "deploy.resources.reservations.cpus", "deploy.resources.reservations.memory",
}
# The definitions of volumes, secrets and configs have no effect unless the service uses them, which is refused.
_TOP_LEVEL = {"services", "networks", "name", "version", "volumes", "secrets", "configs"}
_CAUSES = {
    "gpus": "a sandbox has no GPUs",
    "deploy.resources.reservations.devices": "a sandbox has no GPUs or other devices",
    "devices": "a sandbox has no GPUs or other devices",
    "runtime": "a sandbox has no GPUs, and its class chooses the container runtime",
    "privileged": "a sandbox is never privileged",
    "cap_add": "a sandbox's capabilities are fixed",
    "cap_drop": "a sandbox's capabilities are fixed",
    "volumes": "a sandbox mounts nothing; use the sample's files",
    "ports": "a sandbox publishes no ports",
    "restart": "the command is started once",
}
_ARCHITECTURES = {
    "linux/amd64": "x86_64", "linux/x86_64": "x86_64", "linux/arm64": "aarch64", "linux/arm64/v8": "aarch64",
}
# Commands whose only purpose is to keep a container running, which a sandbox does anyway.
_KEEP_ALIVE = re.compile(r"(\S*/)?(tail -[fF] /dev/null|sleep (inf|infinity)|(ba)?sh)")


def read(text: str, folder: Path, metadata: Mapping[str, object]) -> OmniaConfig:
    """Converts a compose file's text, whose relative paths start in folder. It raises ValueError with all refusals."""
    of_sample = {METADATA_PREFIX + key.replace(" ", "_").upper(): str(value) for key, value in metadata.items()}
    variables = {**_variables_in(folder / ".env"), **os.environ, **of_sample}
    document = _mapping("the document", load(text, variables))
    services = _mapping("services", document.get("services"))
    if not services:
        raise ValueError("it has no services: define one")
    if len(services) > 1:
        raise ValueError(f"it has several services ({', '.join(services)}), and a sandbox is one container")
    [(name, definition)] = services.items()
    service = _mapping(f"services.{name}", definition)
    if refusals := list(_refusals(document, service)):
        raise ValueError("; ".join(refusals))

    limits = _nested(service, "deploy", "resources", "limits")
    cpus = service.get("cpus") or limits.get("cpus")
    build = None if service.get("image") else _build(service, folder, variables)
    return OmniaConfig(
        name=name,
        image=service.get("image") or None,
        build=build,
        cpu=number("cpus", cpus or 0) or None,
        memory=_quantity("the memory limit", service.get("mem_limit") or limits.get("memory")),
        disk=_quantity("storage_opt.size", _nested(service, "storage_opt").get("size")),
        network=_has_network(document, service),
        user=service.get("user") or None,
        working_dir=service.get("working_dir") or None,
        env=_environment(service, folder, variables),
        command=() if build else _command(service),
        healthcheck=_healthcheck(_nested(service, "healthcheck")),
        architecture=_ARCHITECTURES.get(service.get("platform") or ""),
    )


def _refusals(document: Mapping[str, Any], service: Mapping[str, Any]) -> Iterator[str]:
    for key in document:
        if key not in _TOP_LEVEL and not key.startswith("x-"):
            yield f"{key} is not supported"
    if not service.get("image") and not service.get("build"):
        yield "image is missing"
    for key, value in _other_keys(service):
        if key == "restart" and (value == "no" or not _command(service)):
            continue
        if key == "memswap_limit" and value == service.get("mem_limit"):  # It turns swap off.
            continue
        yield f"{key} is not supported" + (f" ({_CAUSES[key]})" if key in _CAUSES else "")
    if (mode := service.get("network_mode")) and mode not in ("none", "bridge", "default"):
        yield f"network_mode {mode} is not supported (give none, or leave it out)"
    if (platform := service.get("platform")) and str(platform) not in _ARCHITECTURES:
        yield f"platform {platform} is not supported (give linux/amd64 or linux/arm64)"
    for name, attachment in _networks(service).items():
        for key in attachment or ():
            yield f"networks.{name}.{key} is not supported"
        if _is_true(_nested(document, "networks", name).get("external")):
            yield f"the external network {name} is not supported"


def _other_keys(mapping: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, object]]:
    """Yields the keys that ask for something, and are neither honoured nor ignored."""
    known = _HONOURED | _IGNORED
    for name, value in mapping.items():
        key = prefix + name
        if key in known or name.startswith("x-") or not value or str(value).lower() == "false":
            continue
        if any(other.startswith(key + ".") for other in known):
            yield from _other_keys(_mapping(key, value), key + ".")
        else:
            yield key, value


def _mapping(key: str, value: object) -> dict[str, Any]:
    if value is not None and not isinstance(value, dict):
        raise ValueError(f"{key} is not a mapping")
    return value or {}


def _nested(mapping: Mapping[str, Any], *keys: str) -> Mapping[str, Any]:
    for key in keys:
        mapping = _mapping(key, mapping.get(key))
    return mapping


def _is_true(value: object) -> bool:
    return str(value).lower() in ("true", "yes", "on", "y")


def _quantity(key: str, text: object) -> str | None:
    """To Docker, a size of 0 means that none is set."""
    size = size_in_bytes(key, text or 0)
    if size % (1 << 20):
        return str(size)
    return f"{size >> 20}Mi" if size else None


def _networks(service: Mapping[str, Any]) -> Mapping[str, Any]:
    networks = service.get("networks") or ["default"]
    return dict.fromkeys(map(str, networks)) if isinstance(networks, list) else _mapping("networks", networks)


def _has_network(document: Mapping[str, Any], service: Mapping[str, Any]) -> bool:
    if mode := service.get("network_mode"):
        return bool(mode != "none")
    return not all(_is_true(_nested(document, "networks", name).get("internal")) for name in _networks(service))


def _variables_in(file: Path) -> dict[str, str]:
    values = dotenv_values(file) if file.is_file() else {}
    return {name: value for name, value in values.items() if value is not None}


def _environment(service: Mapping[str, Any], folder: Path, variables: Mapping[str, str]) -> dict[str, str]:
    environment: dict[str, str] = {}
    files = service.get("env_file") or []
    for entry in files if isinstance(files, list) else [files]:
        options = entry if isinstance(entry, dict) else {"path": entry}
        if options.get("format"):
            raise ValueError("env_file.format is not supported")
        file = folder / str(options.get("path"))
        if not file.is_file() and _is_true(options.get("required", True)):
            raise ValueError(f"the env_file {file} does not exist")
        environment.update(_variables_in(file))

    return {**environment, **_assignments("environment", service.get("environment"), variables)}


def _assignments(key: str, entries: object, variables: Mapping[str, str]) -> dict[str, str]:
    """Reads a mapping, or a list of NAME=value. A name alone passes the variable on."""
    if isinstance(entries, list):
        parts = (str(entry).partition("=") for entry in entries)
        entries = {name: value if equals else None for name, equals, value in parts}
    values = {name: variables.get(name) if value is None else value for name, value in _mapping(key, entries).items()}
    return {name: value for name, value in values.items() if value is not None}


def _build(service: Mapping[str, Any], folder: Path, variables: Mapping[str, str]) -> Build:
    options = service["build"]
    options = {"context": options} if isinstance(options, str) else _mapping("build", options)
    if others := [key for key in options if key not in ("context", "dockerfile", "args") and not key.startswith("x-")]:
        raise ValueError(f"build.{others[0]} is not supported (give only context, dockerfile and args)")
    context = folder / str(options.get("context") or ".")
    dockerfile = str(options.get("dockerfile") or "Dockerfile")
    if not (context / dockerfile).is_file():
        raise ValueError(f"the Dockerfile {context / dockerfile} does not exist")
    given = {key: tuple(_words(key, service[key])) for key in ("entrypoint", "command") if service.get(key) is not None}
    return Build(
        context=str(context.resolve()), dockerfile=dockerfile, entrypoint=given.get("entrypoint"),
        cmd=given.get("command"), args=tuple(sorted(_assignments("build.args", options.get("args"), variables).items())),
    )


def _words(key: str, value: object) -> list[str]:
    if isinstance(value, list):
        return [str(word) for word in value]
    try:
        return shlex.split(str(value or ""))
    except ValueError as error:
        raise ValueError(f"{key} cannot be split into words: {error}") from None


def _command(service: Mapping[str, Any]) -> tuple[str, ...]:
    return service_command(_words("entrypoint", service.get("entrypoint")) + _words("command", service.get("command")))


def service_command(words: Sequence[str]) -> tuple[str, ...]:
    """Returns nothing for a container's command that only keeps it running."""
    is_shell_line = len(words) == 3 and words[0].endswith("sh") and words[1] == "-c"
    line = words[2].strip() if is_shell_line else " ".join(words)
    return () if _KEEP_ALIVE.fullmatch(line) else tuple(words)


def _healthcheck(check: Mapping[str, Any]) -> Healthcheck | None:
    test = check.get("test")
    if not check or _is_true(check.get("disable")) or test == ["NONE"]:
        return None
    kind, *words = test if isinstance(test, list) and test else ["CMD-SHELL", test]
    if kind not in ("CMD", "CMD-SHELL") or not words or not words[0]:
        raise ValueError("healthcheck.test is not valid: give a command line, or a list that begins with CMD")
    timeout = seconds("healthcheck.timeout", check.get("timeout", "0")) or 30
    interval = seconds("healthcheck.interval", check.get("interval", "0")) or 30
    start_period = seconds("healthcheck.start_period", check.get("start_period", "0"))
    retries = number("healthcheck.retries", check.get("retries", 0)) or 3
    shell = () if kind == "CMD" else ("/bin/sh", "-c")
    deadline = start_period + retries * (interval + timeout)
    return Healthcheck(command=(*shell, *map(str, words)), timeout=timeout, deadline=deadline)
