"""Reads the text of a compose file as Docker Compose does: its YAML, includes and units."""

import functools
import re
from collections.abc import Mapping
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from typing import Any

import yaml

from .compose_variables import read_env_file, substitute

_SIZE = re.compile(r"(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?", re.IGNORECASE)
_NOT_TEXT = re.compile(r"(True|TRUE|False|FALSE|[-+]?(0[xob][\da-fA-F]+|(\d[\d_]*\.?\d*|\.\d+)([eE][-+]?\d+)?))$")
_DURATION_PART = re.compile(r"(\d+(?:\.\d+)?)(us|ms|s|m|h)")
_UNIT_SECONDS = {"us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}
# The definitions of secrets and configs have no effect unless a service uses them, which is refused.
_TOP_LEVEL = {"services", "networks", "name", "version", "volumes", "secrets", "configs", "include"}
_MAX_INCLUDE_DEPTH = 10


class File:
    """A compose file with all that it includes. Its variables have been substituted.

    project is Compose's --project-name. The harnesses choose a random one, so no task can depend on its value.
    """

    def __init__(
        self,
        text: str,
        folder: Path,
        variables: Mapping[str, str],
        project: str = "",
        *,
        depth: int = 0,
        reads_env: bool = True,
    ) -> None:
        self.folder = folder
        self.variables = read_env_file(folder / ".env", variables) if reads_env else {}
        self.variables.update(variables)
        if project:
            self.variables["COMPOSE_PROJECT_NAME"] = project
        document = as_mapping("the document", load(text, self.variables))
        for key in document:
            if key not in _TOP_LEVEL and not key.startswith("x-"):
                raise ValueError(f"{key} is not supported")
        self.services, self.networks, self.volumes = (
            {name: as_mapping(f"{key}.{name}", each) for name, each in nested(document, key).items()}
            for key in ("services", "networks", "volumes")
        )
        # The file of each included service, whose folder and variables apply to it.
        self.origins: dict[str, File] = {}
        for entry in as_list("include", document.get("include")):
            self._add(self._included(entry if isinstance(entry, dict) else {"path": entry}, depth + 1))

    def _included(self, options: Mapping[str, Any], depth: int) -> File:
        if not isinstance(options.get("path"), str) or options.keys() - {"path", "project_directory"}:
            raise ValueError(f"include has {options}: give one path, and at most a project_directory")
        path = (self.folder / options["path"]).resolve()
        if not path.is_file():
            raise ValueError(f"the included file {path} does not exist")
        if depth > _MAX_INCLUDE_DEPTH:
            raise ValueError(f"{path} includes itself, or is more than {_MAX_INCLUDE_DEPTH} includes deep")
        folder = self.folder / str(options.get("project_directory") or path.parent)
        return File(path.read_text("utf-8"), folder, self.variables, depth=depth)

    def _add(self, other: File) -> None:
        for name, service in other.services.items():
            origin = other.origins.get(name, other)
            same_folder = self.origins.get(name, self).folder == origin.folder
            if name in self.services and not (same_folder and self.services[name] == service):
                raise ValueError(f"the service {name} is also in an included file: define it once")
            self.services[name] = service
            self.origins[name] = origin
        for own, included in ((self.networks, other.networks), (self.volumes, other.volumes)):
            for name, definition in included.items():
                own[name] = {**definition, **own.get(name, {})}


class _Unquoted(str):
    """A number or a truth value as it is written."""


class _Loader(yaml.SafeLoader):
    """Reads every scalar but null as text. Unlike Compose, PyYAML would turn no into False, and 1:30 into 90."""

    yaml_implicit_resolvers = {
        first: [(tag, pattern) for tag, pattern in resolvers if tag.endswith((":null", ":merge"))]
        for first, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()
    }


_Loader.add_implicit_resolver("!unquoted", _NOT_TEXT, None)  # type: ignore[no-untyped-call]
_Loader.add_constructor("!unquoted", lambda _, node: _Unquoted(node.value))  # type: ignore[no-untyped-call]


def as_compose(value: str) -> str:
    """Returns a variable's value as Compose passes it on, which turns an unquoted 3.10 into 3.1, and True into true."""
    if not isinstance(value, _Unquoted):
        return value
    text = value.lower().replace("_", "")
    with suppress(ValueError):
        return str(int(text, 8 if re.fullmatch(r"[-+]?0\d+", text) else 0))
    with suppress(ValueError):  # This is Go's format.
        real = float(text)
        digits = len(Decimal(repr(real)).normalize().as_tuple().digits)
        return f"{real:.{digits - 1}e}" if abs(real) >= 1e6 else f"{real:.{max(digits, 6)}g}"
    return text


@functools.lru_cache(maxsize=16)
def _parse(text: str) -> Any:
    """All samples of a task usually share one file."""
    try:
        return yaml.load(text, _Loader)
    except yaml.YAMLError as error:
        raise ValueError(f"it is not valid YAML: {error}") from None


def load(text: str, variables: Mapping[str, str]) -> Any:
    """Returns the document as dicts, lists, strings and None, with the variables substituted in its values."""

    def resolve(value: Any) -> Any:
        if isinstance(value, dict):
            return {key: resolve(item) for key, item in value.items()}
        if isinstance(value, list):
            return [resolve(item) for item in value]
        return value if value is None or isinstance(value, _Unquoted) else substitute(str(value), variables)

    return resolve(_parse(text))


def as_list(key: str, value: object) -> list[Any]:
    if value is not None and not isinstance(value, list):
        raise ValueError(f"{key} is not a list")
    return value or []


def as_mapping(key: str, value: object) -> dict[str, Any]:
    if value is not None and not isinstance(value, dict):
        raise ValueError(f"{key} is not a mapping")
    return value or {}


def nested(mapping: Mapping[str, Any], *keys: str) -> Mapping[str, Any]:
    for key in keys:
        mapping = as_mapping(key, mapping.get(key))
    return mapping


def is_true(value: object) -> bool:
    return str(value).lower() in ("true", "yes", "on", "y")


def size_in_bytes(key: str, text: object) -> int:
    """Docker's units are binary: 1g and 1gb are both 1 GiB."""
    match = _SIZE.fullmatch(str(text))
    if not match:
        raise ValueError(f"{key} is {text!r}: give a size such as 512m or 2g")
    exponent = " kmgt".index((match[2] or " ").lower())
    return int(float(match[1]) * 1024**exponent)


def seconds(key: str, text: object) -> float:
    if text == "0":
        return 0
    if not isinstance(text, str) or not text or _DURATION_PART.sub("", text):
        raise ValueError(f"{key} is {text!r}: give a duration such as 30s or 1m30s")
    return sum(float(number) * _UNIT_SECONDS[unit] for number, unit in _DURATION_PART.findall(text))


def number(key: str, text: object) -> float:
    if not re.fullmatch(r"\d+(\.\d*)?|\.\d+", str(text)):
        raise ValueError(f"{key} is {text!r}: give a number")
    return float(str(text))


def cpu_list(key: str, text: object) -> tuple[int, ...]:
    """Reads a list of CPUs in the kernel's format, which may be empty."""
    cpus: set[int] = set()
    for part in str(text).split(",") if text else ():
        match = re.fullmatch(r"([0-9]{1,4})(?:-([0-9]{1,4}))?", part)
        found = range(int(match[1]), int(match[2] or match[1]) + 1) if match else ()
        if not found:
            raise ValueError(f"{key} is {text!r}: give CPUs such as 0-3 or 0,2")
        cpus.update(found)
    return tuple(sorted(cpus))
