"""Files of any size, folders, and their changes."""

from __future__ import annotations

import os
import stat
import time
from collections.abc import Generator, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import IO, Any, Literal

from . import _archive
from ._errors import SandboxError, ToolError, interrupted
from ._front import PIECE_BYTES, Front
from ._results import Entry

SERVICE = "/filesystem.Filesystem/"
TYPES: dict[str, Literal["file", "directory"]] = {"FILE_TYPE_FILE": "file", "FILE_TYPE_DIRECTORY": "directory"}


def pieces_of(file: IO[bytes] | IO[str]) -> Iterator[bytes]:
    while piece := file.read(PIECE_BYTES):
        yield piece.encode() if isinstance(piece, str) else piece


def write(front: Front, path: str, content: bytes | Iterable[bytes], mode: int | None = None) -> None:
    query = {"path": path} if mode is None else {"path": path, "mode": f"{mode & 0o777:o}"}
    with front.open("POST", "/files", query, content, "application/octet-stream") as response:
        response.json()


def read(front: Front, path: str, max_bytes: float, deadline: float | None = None) -> Generator[bytes, None, None]:
    size = 0
    with front.open("GET", "/files", {"path": path}) as response:
        while piece := response.read():
            size += len(piece)
            if size > max_bytes:
                raise SandboxError(f"{path} has more than {max_bytes} bytes: give a larger max_bytes", "TooLarge")
            if deadline is not None and time.monotonic() > deadline:
                raise interrupted("timed out")
            yield piece


def upload(front: Front, local: Path, path: str) -> None:
    if local.is_dir():
        with front.open("POST", "/archive", {"path": path}, _archive.pack(local), "application/x-tar") as response:
            response.json()
        return
    with local.open("rb") as file:
        write(front, path, pieces_of(file), stat.S_IMODE(os.fstat(file.fileno()).st_mode))


def download(front: Front, path: str, local: Path, max_bytes: int, max_entries: int) -> list[str]:
    entry = front.call(SERVICE + "Stat", {"path": path})["entry"]
    if TYPES.get(entry.get("type", "")) == "directory":
        with front.open("GET", "/archive", {"path": path}) as response:
            return _archive.unpack(response, local, max_bytes, max_entries)
    local.parent.mkdir(parents=True, exist_ok=True)
    with closing(read(front, path, max_bytes)) as pieces:
        _archive.save(local, pieces, 0o644 if entry.get("isSymlink") else entry["mode"])
    return []


def describe(front: Front, method: str, **message: str) -> Entry:
    entry = front.call(SERVICE + method, message)["entry"]
    kind: Literal["file", "directory", "symlink", "other"] = "symlink" if entry.get("isSymlink") else TYPES.get(entry.get("type", ""), "other")
    return Entry(entry["path"], kind, int(entry["size"]), f"{entry['mode']:04o}", datetime.fromisoformat(entry["modifiedTime"][:19] + "+00:00"))


def make_dir(front: Front, path: str) -> bool:
    try:
        describe(front, "MakeDir", path=path)
    except ToolError as error:
        if error.reason == "AlreadyExists":
            return False
        raise
    return True


@dataclass(frozen=True)
class FileEvent:
    """name is relative to the folder that is watched. type is create, write, remove, rename or chmod."""

    name: str
    type: str


class Watch:
    """Iterates over the changes in a folder, from when it was made. Close it, or use it in a with block."""

    def __init__(self, front: Front, path: str, recursive: bool, timeout: float | None) -> None:
        deadline = time.monotonic() + timeout if timeout else None
        self._messages: Generator[Any, None, None] = front.stream(SERVICE + "WatchDir", {"path": path, "recursive": recursive}, deadline)
        next(self._messages, None)  # It says that the folder is watched.

    def __iter__(self) -> Watch:
        return self

    def __next__(self) -> FileEvent:
        for message in self._messages:
            if event := message.get("filesystem"):
                return FileEvent(event["name"], event["type"].removeprefix("EVENT_TYPE_").lower())
        raise StopIteration

    def close(self) -> None:
        self._messages.close()

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()
