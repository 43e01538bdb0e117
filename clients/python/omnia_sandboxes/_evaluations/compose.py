"""Turns a compose file into the Containers of its services, and refuses what a sandbox cannot honour."""

import ipaddress
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from .._group import MAX_MEMBERS
from . import compose_links as links
from .compose_file import (
    File,
    as_compose,
    as_list,
    as_mapping,
    cpu_list,
    is_true,
    nested,
    number,
    seconds,
    size_in_bytes,
)
from .compose_gpus import gpus_of
from .compose_variables import read_env_file
from .compose_volumes import refuse_shared, shared_memory_of, volumes_of
from .compose_words import split
from .container import Container, Health, Pairs, Recipe, Ulimit, Volume, Words
from .differences import Difference
from .shell import ULIMITS

# The keys of a service, with a dot between nested ones. Every other key is refused, unless it is empty or false.
_HONOURED = {
    "image",
    "user",
    "working_dir",
    "environment",
    "env_file",
    "command",
    "entrypoint",
    "healthcheck",
    "platform",
    "network_mode",
    "networks",
    "cpus",
    "mem_limit",
    "storage_opt.size",
    "build",
    "stdin_open",
    "shm_size",
    "restart",
    "extra_hosts",
    "hostname",
    "ulimits",
    "deploy.resources.limits.cpus",
    "deploy.resources.limits.memory",
    "volumes",
    "depends_on",
    "container_name",
    "links",
    "tmpfs",
    "cpuset",
    "gpus",
    "deploy.resources.reservations.devices",
}
_REPORTED = {"ports", "expose", "memswap_limit"}
# These do not change what a command sees.
_IGNORED = {
    "pull_policy",
    "init",
    "labels",
    "logging",
    "stop_grace_period",
    "stop_signal",
    "tty",
    "mem_reservation",
    "deploy.resources.reservations.cpus",
    "deploy.resources.reservations.memory",
}
_CAUSES = {
    "devices": "a sandbox has no devices of its node: ask for GPUs with gpus",
    "runtime": "a sandbox's class chooses the container runtime",
    "privileged": "a sandbox is never privileged",
    "cap_add": "a sandbox's capabilities are fixed",
    "cap_drop": "a sandbox's capabilities are fixed",
    "volumes_from": "services cannot share a volume",
}
_ARCHITECTURES = {
    "linux/amd64": "x86_64",
    "linux/x86_64": "x86_64",
    "linux/arm64": "aarch64",
    "linux/arm64/v8": "aarch64",
}
_BUILD_KEYS = {"context", "dockerfile", "args", "target", "tags", "labels", "cache_from", "cache_to", "pull"}
_HOST_NAME = r"[\w.-]+"
_HOST_GATEWAY = "host-gateway"
_NO_SUBNET = Difference("services", "services share no subnet, and lack ping and names such as SERVICE.NETWORK")


def read(file: File, main: str = "default") -> Container:
    """Returns the main service, or the only one. It raises ValueError with all refusals."""
    if not file.services:
        raise ValueError("it has no services: define one")
    refuse_shared(file)
    dependencies = links.dependencies(file)
    if len(file.services) == 1:
        return _container(file, *file.services)
    if len(file.services) > MAX_MEMBERS:
        raise ValueError(f"it has {len(file.services)} services, and a group may have {MAX_MEMBERS}")
    containers, refusals = {}, []
    for name in file.services:
        try:
            container = _container(file, name)
            containers[name] = replace(container, networks=links.networks(file, name), depends_on=dependencies[name])
        except ValueError as error:
            refusals.append(f"service {name}: {error}")
    if main not in file.services:
        refusals.append(f"it has no service named {main}: rename one, or give it x-default: true")
    if refusals:
        raise ValueError("; ".join(refusals))
    first = containers.pop(main)
    return replace(first, others=tuple(containers.values()), differences=(*first.differences, _NO_SUBNET))


def _container(file: File, name: str) -> Container:
    service, origin = file.services[name], file.origins.get(name, file)
    if refusals := [*_refusals(service), *links.refusals(file, name)]:
        raise ValueError("; ".join(refusals))
    build = _build(service["build"], origin) if service.get("build") else None
    if build and build.refusal and not service.get("image"):
        raise ValueError(build.refusal)

    limits = nested(service, "deploy", "resources", "limits")
    cpus = service.get("cpus") or limits.get("cpus")
    memory = _quantity("the memory limit", service.get("mem_limit") or limits.get("memory"))
    hosts = _hosts(service)
    volumes = volumes_of(file, name)
    env = _environment(service, origin.folder, origin.variables)
    gpus = gpus_of(service, env)
    differences = [*_differences(service, memory, hosts), *_differences_of_volumes(volumes), *gpus.differences]
    hostname = links.member_hostname(file, name)
    if not hostname and (ignored := service.get("hostname")):
        detail = f"{ignored} leads to the sandbox, but the command hostname prints another name"
        differences.append(Difference("hostname", detail))
    return Container(
        name=name,
        image=service.get("image") or None,
        build=build,
        cpu=number("cpus", cpus or 0) or None,
        memory=memory,
        disk=_quantity("storage_opt.size", nested(service, "storage_opt").get("size")),
        shared_memory=_quantity("shm_size", shared_memory_of(file, name)),
        gpus=gpus.number,
        network=links.reaches_outside(file, name),
        user=service.get("user") or None,
        working_dir=service.get("working_dir") or None,
        env=tuple(sorted(env.items())),
        entrypoint=_words("entrypoint", service.get("entrypoint")),
        cmd=_words("command", service.get("command")),
        stdin_open=is_true(service.get("stdin_open")),
        restart=_restart(service.get("restart")),
        health=healthcheck(nested(service, "healthcheck")),
        architecture=_ARCHITECTURES.get(service.get("platform") or ""),
        hosts=tuple((host, address) for host, address in hosts if address != _HOST_GATEWAY),
        own_names=_own_names(file, name),
        serves_dns=_declares_port(service, 53),
        cpuset=cpu_list("cpuset", service.get("cpuset") or ""),
        ulimits=tuple(_ulimit(*item) for item in sorted(nested(service, "ulimits").items())),
        volumes=volumes,
        hostname=hostname,
        differences=tuple(differences),
    )


def with_values_of_compose(container: Container) -> Container:
    """Converts the variables and the build's arguments, which read leaves as they are written."""

    def convert(pairs: Pairs) -> Pairs:
        return tuple((name, as_compose(value)) for name, value in pairs)

    build = container.build and replace(container.build, args=convert(container.build.args))
    return replace(container, env=convert(container.env), build=build)


def _differences(service: Mapping[str, Any], memory: str | None, hosts: Pairs) -> Iterator[Difference]:
    if service.get("ports"):
        yield Difference("ports", "no port is published on this machine")
    if (swap := service.get("memswap_limit")) == "-1" or _quantity("memswap_limit", swap) not in (None, memory):
        yield Difference("memswap_limit", "the sandbox has no swap")
    for host, address in hosts:
        if address == _HOST_GATEWAY:
            yield Difference("host-gateway", f"{host} does not lead to this machine")
        elif not (ip := ipaddress.ip_address(address)).is_loopback and not ip.is_unspecified:
            yield Difference("extra_hosts", f"{host} has the address {address}, which the sandbox may not reach")


def _differences_of_volumes(volumes: tuple[Volume, ...]) -> Iterator[Difference]:
    for volume in volumes:
        if volume.source:
            yield Difference("copied-mount", f"{volume.target} is a copy, which root can change for this sample alone")
        elif volume.is_tmpfs:
            yield Difference("tmpfs", f"{volume.target} is an ordinary folder, without a size limit or noexec")


def _refusals(service: Mapping[str, Any]) -> Iterator[str]:
    if not service.get("image") and not service.get("build"):
        yield "image is missing"
    for key in ("image", "user", "working_dir", "hostname"):
        if not isinstance(service.get(key) or "", str):
            yield f"{key} is not a string"
    if not str(service.get("working_dir") or "/").startswith("/"):
        yield "working_dir is not an absolute path"
    for key, value in _other_keys(service):
        if key == "runtime" and value in ("runc", "nvidia"):  # The first is Docker's default, and the second adds GPUs.
            continue
        yield f"{key} is not supported" + (f" ({_CAUSES[key]})" if key in _CAUSES else "")
    if (mode := service.get("network_mode")) and mode not in ("none", "bridge", "default"):
        yield f"network_mode {mode} is not supported (give none, or leave it out)"
    if (platform := service.get("platform")) and str(platform) not in _ARCHITECTURES:
        yield f"platform {platform} is not supported (give linux/amd64 or linux/arm64)"


def _other_keys(mapping: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, object]]:
    """Yields the keys that ask for something, and are neither honoured nor ignored."""
    known = _HONOURED | _REPORTED | _IGNORED
    for name, value in mapping.items():
        key = prefix + name
        if key in known or name.startswith("x-") or not value or str(value).lower() == "false":
            continue
        if any(other.startswith(key + ".") for other in known):
            yield from _other_keys(as_mapping(key, value), key + ".")
        else:
            yield key, value


def _quantity(key: str, text: object) -> str | None:
    """To Docker, a size of 0 means that none is set."""
    size = size_in_bytes(key, text or 0)
    if size % (1 << 20):
        return str(size)
    return f"{size >> 20}Mi" if size else None


def _environment(service: Mapping[str, Any], folder: Path, variables: Mapping[str, str]) -> dict[str, str]:
    entries = _entries("environment", service.get("environment"))
    own = _assignments(entries, variables)
    of_files: dict[str, str] = {}
    files = service.get("env_file") or []
    for entry in files if isinstance(files, list) else [files]:
        options = entry if isinstance(entry, dict) else {"path": entry}
        if options.get("format"):
            raise ValueError("env_file.format is not supported")
        file = folder / str(options.get("path"))
        if not file.is_file() and is_true(options.get("required", True)):
            raise ValueError(f"the env_file {file} does not exist")
        of_files = read_env_file(file, {**own, **variables}, of_files)
    # A name without a value unsets the variable, if there is none to pass on.
    return {**{name: value for name, value in of_files.items() if name not in entries}, **own}


def _entries(key: str, entries: object) -> dict[str, str | None]:
    """Reads a mapping, or a list of NAME=value."""
    if isinstance(entries, list):
        parts = (str(entry).partition("=") for entry in entries)
        return {name: value if equals else None for name, equals, value in parts}
    values = as_mapping(key, entries)
    if not all(isinstance(value, (str, type(None))) for value in values.values()):
        raise ValueError(f"{key} has a list or a mapping as a value: put it in quotes")
    return values


def _assignments(entries: Mapping[str, str | None], variables: Mapping[str, str]) -> dict[str, str]:
    """A name without a value passes the variable on."""
    values = {name: variables.get(name) if value is None else value for name, value in entries.items()}
    return {name: value for name, value in values.items() if value is not None}


def _build(definition: object, file: File) -> Recipe:
    options = {"context": definition} if isinstance(definition, str) else as_mapping("build", definition)
    context = (file.folder / str(options.get("context") or ".")).resolve()
    dockerfile = str(options.get("dockerfile") or "Dockerfile")
    refusal = ""
    if others := [key for key in options if key not in _BUILD_KEYS and not key.startswith("x-")]:
        refusal = f"build.{others[0]} is not supported (give only context, dockerfile, args and target)"
    elif not (context / dockerfile).is_file():
        refusal = f"the Dockerfile {context / dockerfile} does not exist"
    args = _assignments(_entries("build.args", options.get("args")), file.variables)
    target = str(options.get("target") or "")
    return Recipe(context, dockerfile, tuple(sorted(args.items())), target or None, refusal=refusal)


def _words(key: str, value: object) -> Words | None:
    if value is None:
        return None
    try:
        return tuple(map(str, value) if isinstance(value, list) else split(str(value)))
    except ValueError as error:
        raise ValueError(f"{key} cannot be split into words: {error}") from None


def _restart(policy: object) -> str:
    if not policy or policy == "false":
        return "no"
    if not re.fullmatch(r"no|always|unless-stopped|on-failure(:\d+)?", str(policy)):
        raise ValueError(f"restart is {policy!r}: give no, always, unless-stopped or on-failure")
    return str(policy)


def _hosts(service: Mapping[str, Any]) -> Pairs:
    """Reads extra_hosts as a mapping or as a list of NAME=ADDRESS or NAME:ADDRESS."""
    entries = service.get("extra_hosts") or []
    if not isinstance(entries, list):
        by_name = as_mapping("extra_hosts", entries).items()
        entries = [f"{name}={ip}" for name, ips in by_name for ip in (ips if isinstance(ips, list) else [ips])]
    hosts = []
    for entry in entries:
        match = re.fullmatch(rf"({_HOST_NAME})[=:]\[?([0-9A-Fa-f.:]+|host-gateway)]?", str(entry))
        if not match:
            raise ValueError(f"extra_hosts has {entry!r}: give a host's name and an IP address")
        hosts.append((match[1], match[2]))
    return tuple(hosts)


def _declares_port(service: Mapping[str, Any], port: int) -> bool:
    entries = [entry for key in ("ports", "expose") for entry in as_list(key, service.get(key))]
    targets = (entry.get("target") if isinstance(entry, dict) else entry for entry in entries)
    return any(re.fullmatch(rf"(.*:)?{port}(/\w+)?", str(target)) for target in targets)


def _own_names(file: File, name: str) -> Words:
    names = links.own_names(file, name)
    for each in names:
        if not re.fullmatch(_HOST_NAME, each):
            raise ValueError(f"the service has the name {each!r}: use only letters, digits, dots and hyphens")
    return names


def _ulimit(name: str, value: object) -> Ulimit:
    if name not in ULIMITS:
        raise ValueError(f"ulimits.{name} is not supported (give {', '.join(ULIMITS)})")
    soft, hard = (value.get("soft"), value.get("hard")) if isinstance(value, dict) else (value, value)
    try:
        return Ulimit(name, int(str(soft)), int(str(hard)))
    except ValueError:
        raise ValueError(f"ulimits.{name} is {value!r}: give a number, or soft and hard") from None


def healthcheck(check: Mapping[str, Any]) -> Health:
    test = check.get("test") or []
    words = tuple(map(str, test if isinstance(test, list) else ["CMD-SHELL", test]))
    if is_true(check.get("disable")) or words == ("NONE",):
        return Health(("NONE",))
    if words and (words[0] not in ("CMD", "CMD-SHELL") or not any(words[1:2])):
        raise ValueError("healthcheck.test is not valid: give a command line, or a list that begins with CMD")
    interval, timeout, start_period = (
        seconds(f"healthcheck.{key}", check.get(key, "0")) for key in ("interval", "timeout", "start_period")
    )
    return Health(words, interval, timeout, start_period, number("healthcheck.retries", check.get("retries", 0)))
