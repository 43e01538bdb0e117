"""Reads the volumes of a compose file. A sandbox mounts nothing, so each becomes a folder or a copy, or is refused."""

import itertools
import posixpath
import re
from pathlib import Path
from typing import NamedTuple

from .compose_file import File, as_compose, as_list, is_true, nested
from .container import Volume

# These options of a mount do not change what a command sees.
_IGNORED = {"rw", "z", "Z", "cached", "delegated", "consistent", "consistency", "bind"}
# The further options that each kind may have. The difference tmpfs covers those of its own that are not applied.
_OPTIONS = {
    "volume": set(),
    "bind": {"ro"},
    "tmpfs": {"mode", "uid", "gid", "size", "exec", "noexec", "suid", "nosuid", "dev", "nodev", "noatime", "relatime"},
}
_SHARED_MEMORY = "/dev/shm"


class _Mount(NamedTuple):
    kind: str
    source: str
    target: str
    options: dict[str, str]


def _parse(entry: object) -> _Mount:
    """Reads the long form of a mount, or [SOURCE:]TARGET[:OPTIONS]."""
    if not isinstance(entry, dict):
        source, target, *modes = str(entry).split(":") if ":" in str(entry) else ["", str(entry)]
        kind = "bind" if source.startswith((".", "/", "~")) else "volume"
        return _Mount(kind, source, posixpath.normpath(target), _options(",".join(modes)))
    flags = {*entry, *nested(entry, "volume")} - {"type", "source", "target", "read_only", "volume", "tmpfs"}
    options = {key: str(as_compose(value)) for key, value in nested(entry, "tmpfs").items()} | dict.fromkeys(flags, "")
    if options.get("mode", "").isdecimal():  # Unlike that of the short form, it is a number.
        options["mode"] = f"{int(options['mode']):o}"
    if is_true(entry.get("read_only")):
        options["ro"] = ""
    target = posixpath.normpath(str(entry.get("target")))
    return _Mount(str(entry.get("type")), str(entry.get("source") or ""), target, options)


def _parse_tmpfs(entry: object) -> _Mount:
    """Reads TARGET[:OPTIONS]."""
    target, _, options = str(entry).partition(":")
    return _Mount("tmpfs", "", posixpath.normpath(target), _options(options))


def _options(text: str) -> dict[str, str]:
    return {name: value for name, _, value in (option.partition("=") for option in text.split(",") if option)}


def _mounts(file: File, name: str) -> list[_Mount]:
    service = file.services[name]
    tmpfs = service.get("tmpfs") or []
    return [
        *map(_parse, as_list("volumes", service.get("volumes"))),
        *map(_parse_tmpfs, tmpfs if isinstance(tmpfs, list) else [tmpfs]),
    ]


def refuse_shared(file: File) -> None:
    users: dict[str, list[str]] = {}
    binds: list[tuple[str, _Mount, Path]] = []
    for name in file.services:
        for mount in _mounts(file, name):
            if mount.kind == "bind":
                binds.append((name, mount, (file.origins.get(name, file).folder / mount.source).resolve()))
            elif mount.source:
                volume = str(file.volumes.get(mount.source, {}).get("name") or mount.source)
                users.setdefault(f"the volume {volume}", []).append(f"{name}:{mount.target}")
    for (name, mount, path), (other, others_mount, others_path) in itertools.permutations(binds, 2):
        overlaps = path.is_relative_to(others_path) or others_path.is_relative_to(path)
        if overlaps and "ro" not in mount.options:
            pair = sorted([f"{name}:{mount.target}", f"{other}:{others_mount.target}"])
            users.setdefault(f"the writable mount of {mount.source}", pair)
    if shared := [f"{what} is shared by {', '.join(by)}" for what, by in users.items() if len(by) > 1]:
        raise ValueError("; ".join(shared) + " (each sandbox has its own files, so pass them over the network)")


def shared_memory_of(file: File, name: str) -> object:
    """Returns the size of a service's /dev/shm, if it names one."""
    sizes = [mount.options.get("size") for mount in _mounts(file, name) if _is_shared_memory(mount)]
    return next(filter(None, sizes), file.services[name].get("shm_size"))


def _is_shared_memory(mount: _Mount) -> bool:
    return (mount.kind, mount.target) == ("tmpfs", _SHARED_MEMORY)


def volumes_of(file: File, name: str) -> tuple[Volume, ...]:
    """Returns them with the outer ones first."""
    volumes = []
    for mount in _mounts(file, name):
        _check(mount, file)
        if mount.kind == "bind":
            volumes.append(_copy(mount, file.origins.get(name, file).folder))
        elif mount.kind == "volume":
            volumes.append(Volume(mount.target))
        elif not _is_shared_memory(mount):
            volumes.append(_tmpfs(mount))
        elif not mount.options.get("size"):
            raise ValueError(f"the tmpfs at {_SHARED_MEMORY} needs a size: add one, or use shm_size")
    return tuple(sorted(volumes, key=lambda volume: volume.target))


def _check(mount: _Mount, file: File) -> None:
    if not mount.target.startswith("/") or not mount.target.strip("/"):
        raise ValueError(f"volumes has the target {mount.target!r}: give an absolute path below /")
    unknown = mount.options.keys() - _IGNORED - _OPTIONS[mount.kind] if mount.kind in _OPTIONS else {mount.kind}
    if unknown:
        raise ValueError(f"{min(unknown)} is not supported for the volume at {mount.target}")
    definition = file.volumes.get(mount.source, {})
    if is_true(definition.get("external")) or definition.get("driver_opts"):
        raise ValueError(f"the volume {mount.source} is external or has driver_opts, which is not supported")


def _tmpfs(mount: _Mount) -> Volume:
    owner = f"{mount.options.get('uid', '0')}:{mount.options.get('gid', '0')}"
    mode = mount.options.get("mode", "")
    if not re.fullmatch("[0-9]+:[0-9]+", owner) or not re.fullmatch("0*[0-7]{0,4}", mode):
        raise ValueError(f"the tmpfs at {mount.target} has an invalid uid, gid or mode: give numbers")
    return Volume(mount.target, is_tmpfs=True, owner=owner, mode=mode)


def _copy(mount: _Mount, folder: Path) -> Volume:
    """A writable copy has the owner that the source has on this machine, so the same user can write it as in Docker."""
    source = (folder / mount.source).resolve()
    is_elsewhere = mount.source.startswith("/") and not source.is_relative_to(folder.resolve())
    if is_elsewhere or mount.source.startswith("~"):
        raise ValueError(f"the mount of {mount.source} is not supported (give a relative path to the task's own files)")
    if not source.is_file() and not source.is_dir():
        raise ValueError(f"the mount of {mount.source} needs a file or a folder at {source}")
    status = source.stat()
    return Volume(mount.target, source, owner="" if "ro" in mount.options else f"{status.st_uid}:{status.st_gid}")
