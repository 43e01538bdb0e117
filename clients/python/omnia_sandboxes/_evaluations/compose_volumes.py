"""Reads the volumes of a compose file. A sandbox mounts nothing, so each becomes a folder or a copy, or is refused."""

from __future__ import annotations

import posixpath
from pathlib import Path
from typing import NamedTuple

from .compose_file import File, as_list, is_true, nested
from .container import Volume

# These options of a mount do not change what a command sees.
_IGNORED = {"rw", "z", "Z", "cached", "delegated", "consistent", "consistency", "bind"}


class _Mount(NamedTuple):
    kind: str
    source: str
    target: str
    options: set[str]


def _parse(entry: object) -> _Mount:
    """Reads the long form of a mount, or [SOURCE:]TARGET[:OPTIONS]."""
    if isinstance(entry, dict):
        options = {*entry, *nested(entry, "volume")} - {"type", "source", "target", "read_only", "volume"}
        if is_true(entry.get("read_only")):
            options.add("ro")
        return _Mount(str(entry.get("type")), str(entry.get("source") or ""), str(entry.get("target")), options)
    source, target, *modes = str(entry).split(":") if ":" in str(entry) else ["", str(entry)]
    kind = "bind" if source.startswith((".", "/", "~")) else "volume"
    return _Mount(kind, source, target, {option for mode in modes for option in mode.split(",")})


def _mounts(file: File, name: str) -> list[_Mount]:
    return [_parse(entry) for entry in as_list("volumes", file.services[name].get("volumes"))]


def refuse_shared(file: File) -> None:
    users: dict[str, list[str]] = {}
    for name in file.services:
        for mount in _mounts(file, name):
            if mount.kind == "volume" and mount.source:
                volume = str(file.volumes.get(mount.source, {}).get("name") or mount.source)
                users.setdefault(volume, []).append(f"{name}:{mount.target}")
    if shared := [f"the volume {volume} is shared by {', '.join(by)}" for volume, by in users.items() if len(by) > 1]:
        raise ValueError("; ".join(shared) + " (each sandbox has its own files, so pass them over the network)")


def volumes_of(file: File, name: str) -> tuple[Volume, ...]:
    """Returns them with the outer ones first."""
    volumes = []
    for mount in _mounts(file, name):
        target = posixpath.normpath(mount.target)
        if not target.startswith("/") or not target.strip("/"):
            raise ValueError(f"volumes has the target {mount.target!r}: give an absolute path below /")
        definition = file.volumes.get(mount.source, {})
        unknown = ({mount.kind} - {"bind", "volume"}) | (mount.options - _IGNORED)
        if mount.kind == "bind":
            unknown.discard("ro")
        elif is_true(definition.get("external")) or definition.get("driver_opts"):
            raise ValueError(f"the volume {mount.source} is external or has driver_opts, which is not supported")
        if unknown:
            raise ValueError(f"{min(unknown)} is not supported for the volume at {target}")
        folder = file.origins.get(name, file).folder
        volumes.append(Volume(target, _source(mount, folder) if mount.kind == "bind" else None))
    return tuple(sorted(volumes, key=lambda volume: volume.target))


def _source(mount: _Mount, folder: Path) -> Path:
    source = (folder / mount.source).resolve()
    is_elsewhere = mount.source.startswith("/") and not source.is_relative_to(folder.resolve())
    if is_elsewhere or mount.source.startswith("~"):
        raise ValueError(f"the mount of {mount.source} is not supported (give a relative path to the task's own files)")
    if "ro" not in mount.options:
        raise ValueError(f"the writable mount of {mount.source} is not supported (add :ro to get a copy)")
    if not source.is_file() and not source.is_dir():
        raise ValueError(f"the mount of {mount.source} needs a file or a folder at {source}")
    return source
