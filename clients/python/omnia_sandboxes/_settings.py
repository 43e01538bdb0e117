"""The image, size, volumes and network that a caller chooses for one sandbox."""

import math
import re
from collections.abc import Collection, Mapping
from fractions import Fraction
from typing import Any, NamedTuple

from ._errors import wrong_option

MIB = 1 << 20
# In a list of hosts, this allows all that the Connections do.
ALL_HOSTS = "*"
MAX_GPUS = 64
VOLUME = re.compile(r"([a-z0-9-]+)(?::(/[^:]*))?(?::(ro|rw))?")
ACCESSES = {"ro": "ReadOnly", "rw": "ReadWrite"}
QUANTITY = re.compile(r"(\d{1,20}(?:\.\d{0,20})?|\.\d{1,20})(?:([eE][-+]?\d{1,2})|([KMGTPE]i|[numkMGTPE])?)", re.ASCII)
FACTORS = {
    **{unit: Fraction(1000) ** power for power, unit in enumerate(["n", "u", "m", "", *"kMGTPE"], -3)},
    **{unit + "i": Fraction(1024) ** power for power, unit in enumerate("KMGTPE", 1)},
}


def amount(quantity: object) -> Fraction | None:
    """Returns the value of a Kubernetes quantity such as "500m" or "2Gi", or None if it is not one."""
    match = QUANTITY.fullmatch(quantity) if isinstance(quantity, str) else None
    if not match:
        return None
    number, exponent, unit = match.groups("")
    return Fraction(number + exponent) * FACTORS[unit]


def _is_number(value: object) -> bool:
    return isinstance(value, (int, float)) and not isinstance(value, bool) and math.isfinite(value)


def chosen(
    image: str | None,
    cpu: float | str | None,
    memory: float | str | None,
    disk: float | str | None,
    network: bool,
    shared_memory: float | str | None = None,
    hosts: Collection[str] | None = None,
    volumes: Collection[str] | None = None,
    gpus: int = 0,
) -> dict[str, object]:
    """Checks the options, and returns those that were given as the API's settings."""
    settings: dict[str, object] = {}
    if image is not None:
        if not isinstance(image, str) or image.split() != [image]:
            raise wrong_option("image", image, 'a reference such as "registry.example.com/team/app:1"')
        settings["image"] = image
    if cpu is not None:
        settings["cpu"] = _cpu(cpu)
    if memory is not None:
        settings["memory"] = _size("memory", memory)
    if disk is not None:
        settings["disk"] = _size("disk", disk)
    if shared_memory is not None:
        settings["sharedMemory"] = _size("shared_memory", shared_memory)
    if not isinstance(network, bool):
        raise wrong_option("network", network, "True or False")
    if not network:
        settings["noNetwork"] = True
    if hosts is not None:
        settings["hosts"] = host_list(hosts)
    if volumes is not None and (mounts := _volume_mounts(volumes)):
        settings["volumes"] = mounts
    if type(gpus) is not int or not 0 <= gpus <= MAX_GPUS:
        raise wrong_option("gpus", gpus, f"a whole number from 0 to {MAX_GPUS}")
    if gpus:
        settings["gpus"] = gpus
    return settings


def _volume_mounts(volumes: Collection[str]) -> list[dict[str, str]]:
    """A mapping has the rest of the entry as each name's value."""
    remedy = 'a list of NAME[:PATH][:ro], such as ["models", "cache:/var/cache/app:ro"]'
    if not isinstance(volumes, Collection) or isinstance(volumes, (str, bytes)):
        raise wrong_option("volumes", volumes, remedy)
    entries = [f"{name}:{rest}" for name, rest in volumes.items()] if isinstance(volumes, Mapping) else volumes
    mounts = []
    for entry in entries:
        match = VOLUME.fullmatch(entry) if isinstance(entry, str) else None
        if not match:
            raise wrong_option("volumes", volumes, remedy)
        fields = {"name": match[1], "mountPath": match[2], "access": ACCESSES.get(match[3])}
        mounts.append({key: value for key, value in fields.items() if value})
    return sorted(mounts, key=lambda mount: mount["name"])  # The server compares the lists of two calls in order.


def host_list(hosts: Collection[str]) -> dict[str, list[str]]:
    is_list = isinstance(hosts, Collection) and not isinstance(hosts, (str, bytes, Mapping))
    if not is_list or not all(isinstance(host, str) for host in hosts):
        raise wrong_option("hosts", hosts, 'a list of names, such as ["api.example.com"]')
    return {"allow": list(hosts)}


def hosts_in(answer: Mapping[str, Any]) -> list[str]:
    """Returns the current list of hosts in the answer to an acquire, or in a sandbox's description."""
    return list((answer.get("settings") or {}).get("hosts", {"allow": [ALL_HOSTS]}).get("allow", ()))


class KnownHosts(NamedTuple):
    """A claim's list of hosts. Others may replace it, but a later claim of the session must have the same."""

    claim_uid: str | None
    hosts: list[str]

    def accepts(self, answer: Mapping[str, Any]) -> bool:
        return answer.get("claimUID") == self.claim_uid or set(hosts_in(answer)) == set(self.hosts)


def unconfirmed(settings: Mapping[str, object], answer: Mapping[str, Any]) -> str | None:
    """Returns the option of the first setting that the answer to an acquire does not confirm."""
    confirmed = answer.get("settings") or {}
    for name, value in settings.items():
        if _canonical(name, confirmed.get(name)) != _canonical(name, value):
            return {"noNetwork": "network", "sharedMemory": "shared_memory"}.get(name, name)
    return None


def _canonical(name: str, value: object) -> object:
    """Kubernetes rewrites a quantity in its shortest form, and may round it up to a thousandth."""
    if name in ("hosts", "group"):  # The server compares these, and a list may have been replaced since.
        return value is not None
    return math.ceil((amount(value) or 0) * 1000) if name in ("cpu", "memory", "disk", "sharedMemory") else value


def _cpu(cores: float | str) -> str:
    quantity = f"{round(float(cores) * 1000)}m" if _is_number(cores) else cores
    if (amount(quantity) or 0) < FACTORS["m"]:
        raise wrong_option("cpu", cores, 'a number of cores from 0.001, or a quantity such as "500m"')
    return str(quantity)


def _size(option: str, size: float | str) -> str:
    """Less than a MiB is a mistake: "512" means bytes, and "512m" thousandths of a byte."""
    quantity = f"{math.floor(float(size))}Mi" if _is_number(size) else size
    if (amount(quantity) or 0) < MIB:
        raise wrong_option(option, size, 'a number of MiB from 1, or a quantity of at least 1Mi such as "2Gi"')
    return str(quantity)
