"""Reads how the services of a compose file are connected: their networks, their names, and the order of their start."""

import graphlib
import re
from collections.abc import Iterator, Mapping
from typing import Any

from .compose_file import File, as_list, as_mapping, is_true
from .container import CONDITIONS, STARTED, Pairs, Words

# The names that a member may have, except those with two hyphens in a row, which the providers generate.
_MEMBER_NAME = re.compile(r"(?!\d+$|localhost$|.{64})[a-z0-9]+(-[a-z0-9]+)*")


def _entries(key: str, value: object) -> dict[str, dict[str, Any]]:
    """Reads a list of names, or a mapping of names to their options."""
    by_name = dict.fromkeys(map(str, value)) if isinstance(value, list) else as_mapping(key, value)
    return {name: as_mapping(f"{key}.{name}", options) for name, options in by_name.items()}


def _attachments(file: File, name: str) -> dict[str, dict[str, Any]]:
    service = file.services[name]
    return {} if service.get("network_mode") else _entries("networks", service.get("networks") or ["default"])


def _aliases(attachment: Mapping[str, Any]) -> list[str]:
    return [str(alias) for alias in as_list("aliases", attachment.get("aliases"))]


def _links(file: File, name: str) -> list[tuple[str, str]]:
    """Returns the services that this one links to, each with the name that it uses for it."""
    parts = (str(link).partition(":") for link in as_list("links", file.services[name].get("links")))
    return [(target, alias or target) for target, _, alias in parts]


def refusals(file: File, name: str) -> Iterator[str]:
    for target, alias in _links(file, name):  # In Docker only this service would see the alias, and here all do.
        others = (other for other in file.services if other != target)
        if any(alias in names for other in others for _, names in networks(file, other)):
            yield f"links gives {target} the name {alias}, which another service has too (choose another)"
    for network, attachment in _attachments(file, name).items():
        definition = file.networks.get(network, {})
        for key in sorted(attachment.keys() - {"aliases"}):
            yield f"networks.{network}.{key} is not supported"
        if is_true(definition.get("external")):
            yield f"the external network {network} is not supported"
        if definition.get("driver_opts") and len(file.services) > 1:  # They can keep services apart.
            yield f"the driver_opts of the network {network} are not supported"


def reaches_outside(file: File, name: str) -> bool:
    if mode := file.services[name].get("network_mode"):
        return bool(mode != "none")
    return not all(is_true(file.networks.get(network, {}).get("internal")) for network in _attachments(file, name))


def networks(file: File, name: str) -> tuple[tuple[str, Words], ...]:
    """Returns each network of a service, with the names that Docker's DNS would give it there."""
    service = file.services[name]
    everywhere = [name, *(str(service[key]) for key in ("container_name", "hostname") if service.get(key))]
    everywhere += [alias for other in file.services for target, alias in _links(file, other) if target == name]
    found = []
    for network, attachment in _attachments(file, name).items():
        names = {*everywhere, *_aliases(attachment)} - {"localhost"}
        found.append((str(file.networks.get(network, {}).get("name") or network), tuple(sorted(names))))
    return tuple(found)


def member_hostname(file: File, name: str) -> str | None:
    """Returns the hostname of a service if that can be its name in a group, which is also its sandbox's host name."""
    hostname = str(file.services[name].get("hostname") or "")
    others = {other: service for other, service in file.services.items() if other != name}
    is_taken = any(hostname in (other, service.get("hostname")) for other, service in others.items())
    is_usable = others and not is_taken and _MEMBER_NAME.fullmatch(hostname)
    return hostname if is_usable else None


def own_names(file: File, name: str) -> Words:
    """Returns the names by which a service reaches itself, unless a group provides them."""
    if len(file.services) > 1 and _attachments(file, name):
        return ()
    on_networks = {each for _, names in networks(file, name) for each in names}
    return tuple(sorted({*on_networks, str(file.services[name].get("hostname") or "")} - {"", "localhost"}))


def dependencies(file: File) -> dict[str, Pairs]:
    """Returns the depends_on of each service."""
    found = {name: tuple(_depends_on(file, name)) for name in file.services}
    try:
        graphlib.TopologicalSorter({name: dict(pairs) for name, pairs in found.items()}).prepare()
    except graphlib.CycleError as error:
        raise ValueError(f"depends_on has a cycle ({', '.join(error.args[1])}): remove one entry") from None
    return found


def _depends_on(file: File, name: str) -> Iterator[tuple[str, str]]:
    linked: dict[str, dict[str, Any]] = {target: {} for target, _ in _links(file, name)}
    for other, options in {**linked, **_entries("depends_on", file.services[name].get("depends_on"))}.items():
        condition = options.get("condition", STARTED)
        if condition not in CONDITIONS:
            raise ValueError(f"depends_on.{other}.condition is {condition!r}: give one of {', '.join(CONDITIONS)}")
        if other in file.services:
            yield other, condition
        elif is_true(options.get("required", True)):
            raise ValueError(f"service {name} depends on {other}, which is not defined")
