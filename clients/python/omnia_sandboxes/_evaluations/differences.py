"""The ways in which a sandbox can differ from Docker, and which of them stop a run. The manual has the same list."""

import os
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from .._errors import SandboxError

STRICT_VARIABLE = "OMNIA_SANDBOX_STRICT"
ACCEPT_VARIABLE = "OMNIA_SANDBOX_ACCEPT"
# How many details, and how many tasks, a report names for one kind. An error names more, so that they can be left out.
EXAMPLES = 3
TASKS_OF_ERROR = 30

_NEW_CLASS = "Use a class from kubectl sandbox init --evaluations."
_MORE_CPU = "Run fewer samples at once, name cpus in the task, or have the class request one CPU or more."
_MORE_IDS = "Raise the kubelet's userNamespaces.idsPerPod."


class Kind(NamedTuple):
    changes_scores: bool
    remedy: str = ""
    # False for a kind that nearly every sandbox has. Only the log of each sample names it.
    printed: bool = True


KINDS = {
    "network": Kind(True, "Run kubectl sandbox allow --internet, or allow all hosts that the tasks use."),
    "local-configuration": Kind(True, "Run Inspect in a folder without that file."),
    "defaults": Kind(True, f"Unset {STRICT_VARIABLE}, or use a class from kubectl sandbox init --evaluations."),
    "unread-image": Kind(True, "Check the name, run docker login, or set OMNIA_SANDBOX_REGISTRY_MIRRORS."),
    "onbuild": Kind(True, "Copy these instructions into the Dockerfile."),
    "root": Kind(True, _NEW_CLASS),
    "reservation": Kind(True, _NEW_CLASS),
    "unmapped-owners": Kind(True, _MORE_IDS),
    "host-gateway": Kind(True, "Allow that server as a host or a Service, and use its name."),
    "extra_hosts": Kind(True, "Allow that server as a host or a Service, and use its name."),
    "ulimits": Kind(True, "Raise the limits of the nodes' container runtime."),
    "cpuset": Kind(True, "Set cpus instead, or use nodes with these CPUs and an image with taskset."),
    "gpu-model": Kind(True, "Give the class a nodeSelector for nodes with that model, and then accept this."),
    "class-volumes": Kind(
        True, "Make the class's volumes optional, or accept this if the tasks are meant to have them."
    ),
    "dns-port": Kind(True, "Have the server bind particular addresses, and then accept this."),
    "shared-localhost": Kind(True, "Accept this if the services call each other by name."),
    "unchecked": Kind(True, "Check that the class exists."),
    "proxy-variables": Kind(True, "Give the class a transparent network."),
    "service-names": Kind(True, "Give the class a transparent network."),
    "starved": Kind(True, _MORE_CPU),
    "no-configuration": Kind(False, "If the task has a compose file, name it NAME-compose.yaml."),
    "proxy": Kind(False),
    "name-server": Kind(False),
    "size": Kind(False, "Name a size in the task."),
    "variables": Kind(False, _NEW_CLASS),
    "tar-owners": Kind(False, _MORE_IDS),
    "services": Kind(False),
    "copied-mount": Kind(False),
    "tmpfs": Kind(False),
    "cache-mount": Kind(False),
    "hostname": Kind(False),
    "ports": Kind(False),
    "memswap_limit": Kind(False, "Raise mem_limit instead."),
    "waiting": Kind(False, "To go faster, call the gateway: set OMNIA_SANDBOX_GATEWAY and OMNIA_SANDBOX_TOKEN."),
    "capabilities": Kind(False, printed=False),
    "certificates": Kind(False, printed=False),
    "cpu-variables": Kind(False, printed=False),
    "pid-1": Kind(False, printed=False),
    "pod": Kind(False, printed=False),
}


@dataclass(frozen=True)
class Difference:
    name: str
    detail: str

    def __str__(self) -> str:
        return f"{self.name}: {self.detail}. {KINDS[self.name].remedy}".rstrip()


class Policy:
    """What the environment says about differences."""

    def __init__(self) -> None:
        strict = os.environ.get(STRICT_VARIABLE, "").strip().lower()
        if strict not in ("", "0", "false", "1", "true"):
            raise SandboxError(f"{STRICT_VARIABLE} is {strict!r}: give 1 or 0", "Configuration")
        self.strict = strict not in ("0", "false")
        self.accepted = set(os.environ.get(ACCEPT_VARIABLE, "").replace(",", " ").split())
        if unknown := self.accepted - KINDS.keys():
            message = f"{ACCEPT_VARIABLE} has {min(unknown)!r}: give some of {', '.join(KINDS)}"
            raise SandboxError(message, "Configuration")

    def _level(self, name: str) -> str:
        if name in self.accepted:
            return "accepted"
        if not KINDS[name].changes_scores:
            return "note"
        return "error" if self.strict else "warning"

    def enforce(self, differences: Iterable[Difference]) -> None:
        """Raises a SandboxError with the reason Different if one of them is an error."""
        errors = {each.name: each for each in differences if self._level(each.name) == "error"}
        if errors:
            accept = f"To run anyway, set {ACCEPT_VARIABLE}={','.join(sorted(self.accepted | errors.keys()))}"
            lines = ["the scores could differ from Docker's:", *map(str, errors.values()), accept]
            raise SandboxError("\n  ".join(lines), "Different")

    def describe(self, by_task: Mapping[str, Iterable[Difference]]) -> list[str]:
        """Returns a few lines for each kind, however many tasks have it."""
        found: dict[str, list[tuple[str, str]]] = {name: [] for name in KINDS}
        for task, differences in by_task.items():
            for difference in differences:
                found[difference.name].append((task, difference.detail))
        lines = []
        for name, cases in found.items():
            if cases and KINDS[name].printed:
                tasks, details = zip(*cases, strict=True)
                level = self._level(name)
                named = some(tasks, TASKS_OF_ERROR if level == "error" else EXAMPLES)
                lines.append(f"{name} ({level}) in {', '.join(named)}")
                lines += [f"  {text}" for text in [*some(details), KINDS[name].remedy] if text]
        return lines


def some(texts: Iterable[str], count: int = EXAMPLES) -> list[str]:
    """Returns the first few distinct texts, and how many more there are."""
    distinct = list(dict.fromkeys(texts))
    rest = len(distinct) - count
    return distinct if rest <= 1 else [*distinct[:count], f"and {rest} more"]
