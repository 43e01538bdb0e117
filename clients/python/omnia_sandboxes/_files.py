"""Files of any size, folders, and their changes."""

import asyncio
import builtins
import math
import os
import stat
import time
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from datetime import datetime
from functools import partial
from itertools import chain
from pathlib import Path
from typing import IO, Any, Literal, overload

from . import _archive
from ._blocking import in_thread, wait
from ._errors import Interrupted, SandboxError, ToolError
from ._results import Entry, EntryType, FileEvent
from ._transport.front import Front, Stream, retry
from ._transport.http import PIECE_BYTES, Response, after
from ._transport.refusals import ReadError, basic_error, tool_error, watch_error

SERVICE = "/filesystem.Filesystem/"
TYPES: dict[str, EntryType] = {"FILE_TYPE_FILE": "file", "FILE_TYPE_DIRECTORY": "directory"}
FILE_SECONDS = 600
MAX_READ_BYTES = 256 << 20
MAX_DOWNLOAD_BYTES = 4 << 30
MAX_DOWNLOAD_ENTRIES = 200_000


class Download:
    """The content of a file, up to a limit."""

    def __init__(self, response: Response, path: str, max_bytes: int) -> None:
        self.close = response.close
        self._response = response
        self._path = path
        self._max_bytes = max_bytes
        self._size = 0

    @classmethod
    async def open(
        cls,
        front: Front,
        path: str,
        max_bytes: int,
        deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Download:
        response = await front.open("GET", "/files", {"path": path}, deadline=deadline, read_error=read_error)
        return cls(response, path, max_bytes)

    async def read(self) -> bytes:
        """Returns the next piece, and nothing at the end."""
        piece = await self._response.read()
        self._size += len(piece)
        if max(self._size, self._response.content_length or 0) > self._max_bytes:
            remedy = "give a larger max_bytes, or read a part with a command"
            raise SandboxError(f"{self._path} has more than {self._max_bytes} bytes: {remedy}", "TooLarge")
        return piece


class AsyncFiles:
    """Files for asyncio. To read a file that does not fit into memory, use download."""

    def __init__(self, front: Front) -> None:
        self._front = front

    @overload
    async def read(
        self,
        path: str,
        format: Literal["text"] = ...,
        *,
        max_bytes: int = ...,
        timeout: float = ...,
        user: str | None = ...,
    ) -> str: ...
    @overload
    async def read(
        self,
        path: str,
        format: Literal["bytes"],
        *,
        max_bytes: int = ...,
        timeout: float = ...,
        user: str | None = ...,
    ) -> bytes: ...
    async def read(
        self,
        path: str,
        format: str = "text",
        *,
        max_bytes: int = MAX_READ_BYTES,
        timeout: float = FILE_SECONDS,
        user: str | None = None,
    ) -> str | bytes:
        """Reads a whole file of at most max_bytes within timeout seconds, as UTF-8 text or as bytes."""
        if format == "stream":
            raise SandboxError('format="stream" would block the event loop: use download', "BadRequest")
        if format not in ("text", "bytes"):
            raise SandboxError(f'format is {format!r}: give "text", "bytes" or "stream"', "BadRequest")
        deadline = after(timeout)
        data = await retry(lambda: _read(self._front.as_user(user), path, max_bytes, deadline), deadline)
        try:
            return data if format == "bytes" else data.decode()
        except UnicodeDecodeError:
            raise SandboxError(f'{path} is not UTF-8 text: read it with format="bytes"', "NotText") from None

    async def write(self, path: str, data: str | bytes | IO[bytes] | IO[str], *, user: str | None = None) -> None:
        """Replaces a file, and makes missing folders. A write that breaks off leaves the old file."""
        front = self._front.as_user(user)
        if not isinstance(data, (str, bytes, bytearray, memoryview)):
            return await _post(front, "/files", {"path": path}, _pieces(partial(data.read, PIECE_BYTES)))
        content = data.encode() if isinstance(data, str) else bytes(data)
        await _post(front, "/files", {"path": path}, content, after(FILE_SECONDS), basic_error)

    async def upload(self, local: str | os.PathLike[str], path: str, *, user: str | None = None) -> None:
        """Copies a local file to a path, or what is in a local folder into a folder. See Files.upload."""
        front = self._front.as_user(user)
        if os.path.isdir(local):
            archive = chain([_archive.root_entry(Path(local))], _archive.pack(Path(local)))
            return await _post(front, "/archive", {"path": path}, _pieces(partial(next, archive, b"")))
        with await in_thread(lambda: open(local, "rb")) as file:
            info = os.fstat(file.fileno())
            query = {"path": path, "mode": f"{stat.S_IMODE(info.st_mode) & 0o777:o}", "mtime": int(info.st_mtime)}
            await _post(front, "/files", query, _pieces(partial(file.read, PIECE_BYTES)))

    async def download(
        self,
        path: str,
        local: str | os.PathLike[str],
        *,
        max_bytes: int = MAX_DOWNLOAD_BYTES,
        max_entries: int = MAX_DOWNLOAD_ENTRIES,
        user: str | None = None,
    ) -> builtins.list[str]:
        """Copies a file to a local path, or what is in a folder into a local folder. See Files.download."""
        front = self._front.as_user(user)
        entry = await _entry(front, "Stat", path=path)
        if TYPES.get(entry.get("type", "")) == "directory":
            with await front.open("GET", "/archive", {"path": path}) as response:
                return await _unpack(response, Path(local), max_bytes, max_entries, entry["mode"])
        # Of a link, the entry describes the link itself.
        mode = 0o644 if entry.get("isSymlink") else entry["mode"]
        modified = None if entry.get("isSymlink") else _described(entry).modified.timestamp()
        Path(local).parent.mkdir(parents=True, exist_ok=True)
        with closing(await Download.open(front, path, max_bytes)) as content:
            with _archive.replacing(Path(local), mode, modified) as file:
                while piece := await content.read():
                    await in_thread(partial(file.write, piece))
        return []

    async def get_info(self, path: str, *, user: str | None = None) -> Entry:
        """Describes a file, a folder or a link, with its absolute path."""
        return _described(await retry(lambda: _entry(self._front.as_user(user), "Stat", path=path)))

    async def make_dir(self, path: str, *, user: str | None = None) -> bool:
        """Makes a folder with its missing parents, and returns False if it exists."""
        try:
            await _entry(self._front.as_user(user), "MakeDir", path=path)
        except ToolError as error:
            if error.reason == "AlreadyExists":
                return False
            raise
        return True

    async def rename(self, old_path: str, new_path: str, *, user: str | None = None) -> Entry:
        """Moves a file or a folder, also to another volume."""
        return _described(await _entry(self._front.as_user(user), "Move", source=old_path, destination=new_path))

    async def watch_dir(
        self,
        path: str,
        recursive: bool = False,
        timeout: float | None = None,
        *,
        user: str | None = None,
    ) -> AsyncWatch:
        """Watches a folder from now on. After timeout seconds, the iteration raises TimeoutError."""
        deadline = after(timeout or None)
        with _timing_out(deadline):
            request = {"path": path, "recursive": recursive}
            stream = await self._front.as_user(user).stream(SERVICE + "WatchDir", request, deadline=deadline)
            await stream.next(watch_error)  # It says that the folder is watched.
        return AsyncWatch(stream, deadline)

    async def list(self, path: str = ".", depth: int = 1, *, user: str | None = None) -> builtins.list[Entry]:
        """Lists a folder, up to 8 levels deep."""
        result = await retry(lambda: _call(self._front.as_user(user), "List", path=path, depth=depth))
        if result["truncated"]:
            message = f"{path} has too many entries for one list: give a smaller depth, or run find"
            raise SandboxError(message, "TooManyEntries")
        return [
            Entry(e["path"], e["type"], e["size"], e["mode"], datetime.fromisoformat(e["modified"]), e.get("note"))
            for e in result["entries"]
        ]

    async def exists(self, path: str, *, user: str | None = None) -> bool:
        """Reports whether a file or folder exists. It follows symbolic links."""
        try:
            found = await retry(lambda: _call(self._front.as_user(user), "Stat", path=path))
        except FileNotFoundError, NotADirectoryError:
            return False
        # A link has the type of its target, if that exists.
        return bool(found.get("entry", {}).get("type") != "FILE_TYPE_SYMLINK")

    async def remove(self, path: str, recursive: bool = False, *, user: str | None = None) -> None:
        """Removes a file or an empty folder. With recursive, it removes a folder and its content."""
        await _call(self._front.as_user(user), "Delete", path=path, recursive=recursive)


class AsyncWatch:
    """Watch for asyncio. Close it, or use it in an async with block."""

    def __init__(self, stream: Stream, deadline: float) -> None:
        self._stream = stream
        self._deadline = deadline
        self._closed = False

    def __aiter__(self) -> AsyncWatch:
        return self

    async def __anext__(self) -> FileEvent:
        try:
            with _timing_out(self._deadline):
                while not self._closed and (message := await self._stream.next()):
                    if event := message.get("filesystem"):
                        return FileEvent(event["name"], event["type"].removeprefix("EVENT_TYPE_").lower())
        except SandboxError, TimeoutError:
            if not self._closed:
                await self.close()
                raise
        await self.close()
        raise StopAsyncIteration

    async def close(self) -> None:
        self._closed = True
        self._stream.close()

    async def __aenter__(self) -> AsyncWatch:
        return self

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        await self.close()


async def _call(front: Front, method: str, **message: object) -> Any:
    return await front.call(SERVICE + method, message, deadline=after(FILE_SECONDS), read_error=basic_error)


async def _entry(front: Front, method: str, **message: str) -> Any:
    return (await front.call(SERVICE + method, message))["entry"]


async def _read(front: Front, path: str, max_bytes: int, deadline: float) -> bytes:
    pieces = []
    with closing(await Download.open(front, path, max_bytes, deadline, basic_error)) as content:
        while piece := await content.read():
            pieces.append(piece)
    return b"".join(pieces)


async def _post(
    front: Front,
    route: str,
    query: Mapping[str, object],
    body: bytes | AsyncIterator[bytes],
    deadline: float = math.inf,
    read_error: ReadError = tool_error,
) -> None:
    kind = "application/octet-stream"
    response = await front.open("POST", route, query, body, kind, deadline=deadline, read_error=read_error)
    with response:
        await response.json()


@contextmanager
def _timing_out(deadline: float) -> Iterator[None]:
    try:
        yield
    except Interrupted:
        if time.monotonic() < deadline:
            raise
        raise TimeoutError("the wait has timed out") from None


def _described(entry: Mapping[str, Any]) -> Entry:
    kind: EntryType = "symlink" if entry.get("isSymlink") else TYPES.get(entry.get("type", ""), "other")
    modified = datetime.fromisoformat(entry["modifiedTime"][:19] + "Z")
    return Entry(entry["path"], kind, int(entry["size"]), f"{entry['mode']:04o}", modified)


async def _pieces(read: Callable[[], str | bytes]) -> AsyncIterator[bytes]:
    while piece := await in_thread(read):
        yield piece.encode() if isinstance(piece, str) else piece


async def _unpack(response: Response, target: Path, max_bytes: int, max_entries: int, mode: int) -> list[str]:
    loop = asyncio.get_running_loop()
    source = _archive.Pieces(lambda: wait(response.read(), loop))
    unpack = partial(_archive.unpack, source, target, max_bytes, max_entries, mode)
    return await in_thread(unpack, abort=response.close)  # It then removes the file that it was writing.
