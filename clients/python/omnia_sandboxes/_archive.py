"""Folders as tar archives. The sandbox that writes one is not trusted, and tarfile's own extraction is not safe in every supported Python."""

from __future__ import annotations

import os
import re
import stat
import tarfile
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from ._errors import SandboxError, ToolError
from ._front import PIECE_BYTES, Response, reading

BLOCK = tarfile.BLOCKSIZE
MAX_HEADER_BYTES = 64 << 10
# How long the paths of all folders and links may be together. They are kept in memory.
MAX_PATHS_LENGTH = 32 << 20
# On Windows these would name another folder or drive.
NOT_IN_NAME = re.compile(r"[\\:\0]" if os.name == "nt" else r"\0")


def pack(folder: Path) -> Iterator[bytes]:
    """Yields an archive of what is in a folder. It follows no link within it, and leaves out pipes, sockets and devices."""
    pending = bytearray()
    for piece in _entries(folder, ""):
        pending += piece
        if len(pending) >= PIECE_BYTES:
            yield bytes(pending)
            pending.clear()
    yield bytes(pending) + bytes(2 * BLOCK)


def _entries(folder: Path, prefix: str) -> Iterator[bytes]:
    with os.scandir(folder) as entries:
        for entry in entries:
            info, header = entry.stat(follow_symlinks=False), tarfile.TarInfo(prefix + entry.name)
            header.mode = stat.S_IMODE(info.st_mode)
            if entry.is_symlink():
                header.type, header.linkname = tarfile.SYMTYPE, os.readlink(entry.path)
                yield header.tobuf(tarfile.PAX_FORMAT)
            elif entry.is_dir():
                header.type = tarfile.DIRTYPE
                yield header.tobuf(tarfile.PAX_FORMAT)
                yield from _entries(Path(entry.path), header.name + "/")
            elif entry.is_file():
                header.size = info.st_size
                yield header.tobuf(tarfile.PAX_FORMAT)
                yield from _content(entry.path, header.size)


def _content(path: str, size: int) -> Iterator[bytes]:
    with open(path, "rb") as file:
        for offset in range(0, size, PIECE_BYTES):
            wanted = min(PIECE_BYTES, size - offset)
            if len(piece := file.read(wanted)) < wanted:
                raise OSError(f"{path} became shorter while it was read")
            yield piece
    yield bytes(-size % BLOCK)


def save(path: Path, pieces: Iterable[bytes], mode: int) -> None:
    """Replaces a file by rename, so a download that breaks off leaves the old one, and a link at the path is not followed."""
    descriptor, staged = tempfile.mkstemp(dir=path.parent, prefix=".download-")
    try:
        with open(descriptor, "wb") as file:
            for piece in pieces:
                file.write(piece)
        os.chmod(staged, mode & 0o755 | 0o600)
        os.replace(staged, path)
    except BaseException:
        os.unlink(staged)
        raise


def unpack(response: Response, target: Path, max_bytes: int, max_entries: int) -> list[str]:
    """Writes an archive into a folder, and returns the links that it has left out because they lead outside."""
    target.mkdir(parents=True, exist_ok=True)
    skipped: list[str] = []
    folders = {b""}  # known to be no links. As bytes they are smallest: one wide character widens a whole str.
    size = paths_length = 0
    for count, header in enumerate(_headers(response), start=1):
        size += header.size + len(header.name)
        if size > max_bytes or count > max_entries:
            raise SandboxError(f"the folder has more than {max_bytes} bytes or {max_entries} entries: give a larger max_bytes or max_entries", "TooLarge")
        paths_length += 0 if header.type == tarfile.REGTYPE else len(os.fsencode(header.name))
        if paths_length > MAX_PATHS_LENGTH:
            raise _hostile("more than 32 MiB of paths")
        name = header.name.rstrip("/")
        parts = name.split("/")
        parent = os.fsencode(name.rpartition("/")[0])
        if any(part in ("", ".", "..") for part in parts) or NOT_IN_NAME.search(name) or parent not in folders:
            raise _hostile(f"the path {header.name[:200]!r}")
        path = target / name
        if header.type == tarfile.REGTYPE:
            save(path, _pieces(response, header.size), header.mode)
        elif header.type == tarfile.DIRTYPE and not header.size:
            if path.is_symlink():
                raise SandboxError(f"{path} is a link here and a folder in the sandbox: remove it, or download elsewhere", "UnsafeArchive")
            path.mkdir(exist_ok=True)
            folders.add(os.fsencode(name))
        elif header.type != tarfile.SYMTYPE or header.size:
            raise _hostile(f"{header.name[:200]!r}, which is not a file, a folder or a link")
        elif _stays_inside(header.linkname, len(parts) - 1):
            with suppress(FileNotFoundError):
                path.unlink()
            path.symlink_to(header.linkname)
        else:
            skipped.append(header.name)
    return skipped


def _stays_inside(link: str, depth: int) -> bool:
    """A .. may stand only at the beginning. After another link, it would lead to the parent of that link's target."""
    parts = link.split("/")
    ups = next((i for i, part in enumerate(parts) if part != ".."), len(parts))
    return bool(parts[0]) and ups <= depth and ".." not in parts[ups:] and not NOT_IN_NAME.search(link)


def _hostile(what: str) -> SandboxError:
    return SandboxError(f"the sandbox's archive has {what}, so the download was stopped", "UnsafeArchive")


def _pieces(response: Response, size: int) -> Iterator[bytes]:
    for offset in range(0, size, PIECE_BYTES):
        yield response.read_exactly(min(PIECE_BYTES, size - offset))
    response.read_exactly(-size % BLOCK)


def _headers(response: Response) -> Iterator[tarfile.TarInfo]:
    extended: dict[bytes, bytes] | None = None
    while (block := response.read_exactly(BLOCK)) != bytes(BLOCK):
        try:
            header = tarfile.TarInfo.frombuf(block, "utf-8", "surrogateescape")
        except tarfile.HeaderError as error:
            raise _hostile("a malformed header") from error
        if header.type in (tarfile.XHDTYPE, tarfile.XGLTYPE):
            if extended is not None or not 0 <= header.size <= MAX_HEADER_BYTES:
                raise _hostile("a malformed header")
            extended = _records(b"".join(_pieces(response, header.size)))
            if b"SANDBOX.error" in extended:
                raise ToolError(extended[b"SANDBOX.error"].decode(errors="replace"), "ToolError")
            continue
        fields, extended = extended or {}, None
        header.name = os.fsdecode(fields.get(b"path", b"")) or header.name
        header.linkname = os.fsdecode(fields.get(b"linkpath", b"")) or header.linkname
        with reading():
            header.size = int(fields.get(b"size", header.size))
        if header.size < 0:
            raise _hostile("a malformed header")
        yield header


def _records(data: bytes) -> dict[bytes, bytes]:
    """Reads the records of an extended header. Each is its own length, a space, KEY=VALUE and a line break."""
    records = {}
    while data:
        found = re.match(rb"([1-9]\d{0,5}) ([^=]+)=", data)
        if not found or int(found[1]) <= found.end():
            raise _hostile("a malformed header")
        records[found[2]], data = data[found.end() : int(found[1]) - 1], data[int(found[1]) :]
    return records
