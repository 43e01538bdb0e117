"""Folders as tar archives. The sandbox is not trusted.

tarfile's filters would neither limit the size of headers, nor keep the old file if a download breaks off.
"""

import errno
import io
import os
import re
import shutil
import stat
import tarfile
import tempfile
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any

from ._errors import Interrupted, SandboxError, ToolError, interrupted
from ._transport.http import PIECE_BYTES

BLOCK = tarfile.BLOCKSIZE
READ_BYTES = 32 << 10
# tarfile keeps the headers of an entry in memory, whatever their size.
MAX_HEADER_BYTES = 64 << 10
# An extended header has at most two paths.
MAX_RECORDS_BYTES = 9 << 10
# How long the paths of all folders, links and skipped entries may be together. They are kept in memory.
MAX_PATHS_LENGTH = 32 << 20
# The last header of an archive that could not be completed has this record.
ERROR_RECORD = "SANDBOX.error"
STAGED_PREFIX = ".download-"

WINDOWS = os.name == "nt"
WINDOWS_MAX_PATH = 248
# On Windows, such a name is refused, or means another file, a drive or a device.
NOT_ON_WINDOWS = re.compile(
    r'[<>:"|?*\\\x00-\x1f]|[. ]$|^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)',
    re.IGNORECASE,
)
# The errors by which a file system refuses a name, and a link. Windows reports a missing privilege as EINVAL.
NAME_ERRORS = (errno.ENAMETOOLONG, errno.EILSEQ, errno.EINVAL)
LINK_ERRORS = (*NAME_ERRORS, errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS)


def root_entry(folder: Path) -> bytes:
    """Returns the entry that precedes an upload, so that a new target gets the folder's mode. It has no time."""
    header = tarfile.TarInfo(".")
    header.type = tarfile.DIRTYPE
    header.mode = stat.S_IMODE(folder.stat().st_mode)
    return header.tobuf()


def pack(folder: Path) -> Iterator[bytes]:
    """Yields an archive of what is in a folder. It follows no link within it.

    It leaves out special files, and whatever vanishes meanwhile.
    """
    pending = bytearray()
    for piece in _packed_entries(folder, os.listdir(folder), ""):
        pending += piece
        if len(pending) >= PIECE_BYTES:
            yield bytes(pending)
            pending.clear()
    yield bytes(pending) + bytes(2 * BLOCK)


def _packed_entries(folder: Path, names: list[str], prefix: str) -> Iterator[bytes]:
    for name in names:
        try:
            yield from _packed_entry(folder / name, prefix + name)
        except OSError as error:
            if not _has_vanished(error):
                raise


def _has_vanished(error: OSError) -> bool:
    """Reports whether an entry was removed, or changed its type, after it had been listed."""
    if error.filename is None:  # A read has failed.
        return False
    if WINDOWS:  # It also reports a path that is too long as missing.
        return error.errno == errno.ENOENT and len(os.path.abspath(error.filename)) < WINDOWS_MAX_PATH
    return error.errno in (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.EINVAL)


def _packed_entry(path: Path, name: str) -> Iterator[bytes]:
    """It yields nothing before it has opened the entry."""
    info = os.lstat(path)
    if stat.S_ISLNK(info.st_mode):
        yield _header(name, info, tarfile.SYMTYPE, link=os.readlink(path))
    elif stat.S_ISDIR(info.st_mode):
        names = os.listdir(path)
        yield _header(name, info, tarfile.DIRTYPE)
        yield from _packed_entries(path, names, name + "/")
    elif stat.S_ISREG(info.st_mode):
        with open(path, "rb") as file:
            yield from _packed_file(file, name)


def _packed_file(file: IO[bytes], name: str) -> Iterator[bytes]:
    """A small file is read before its size is announced. A large one that grows keeps the size that it had."""
    info = os.fstat(file.fileno())  # Another file may have taken the name.
    start = file.read(min(info.st_size, PIECE_BYTES))
    size = len(start) if len(start) < PIECE_BYTES else info.st_size
    yield _header(name, info, tarfile.REGTYPE, size=size)
    yield start
    for offset in range(len(start), size, PIECE_BYTES):
        wanted = min(PIECE_BYTES, size - offset)
        if len(piece := file.read(wanted)) < wanted:
            raise OSError(f"{file.name} became shorter while it was read")
        yield piece
    yield bytes(-size % BLOCK)


def _header(name: str, info: os.stat_result, kind: bytes, size: int = 0, link: str = "") -> bytes:
    header = tarfile.TarInfo(name)
    header.type = kind
    header.mode = stat.S_IMODE(info.st_mode)
    header.mtime = int(info.st_mtime)
    header.size = size
    header.linkname = link
    return header.tobuf(tarfile.PAX_FORMAT)


@contextmanager
def replacing(path: Path, mode: int, modified: float | None) -> Iterator[IO[bytes]]:
    """Replaces a file by rename, so a download that breaks off leaves the old one, and no link is followed."""
    descriptor, staged = tempfile.mkstemp(dir=path.parent, prefix=STAGED_PREFIX)
    try:
        with open(descriptor, "wb") as file:
            yield file
        os.chmod(staged, mode & 0o755 | 0o600)
        _set_time(staged, modified)
        os.replace(staged, path)
    except BaseException:
        os.unlink(staged)
        raise


def _set_time(path: str | Path, modified: float | None) -> None:
    if modified is not None:
        with suppress(OverflowError, ValueError, OSError):  # The file system cannot hold this time.
            os.utime(path, (modified, modified))


class Pieces(io.BytesIO):
    """A file that consists of what a function returns."""

    def __init__(self, next_piece: Callable[[], bytes]) -> None:
        self._next_piece = next_piece
        self._piece = io.BytesIO()

    def read(self, size: int | None = -1) -> bytes:
        if data := self._piece.read(size):
            return data
        self._piece = io.BytesIO(self._next_piece())
        return self._piece.read(size)


class _Rationed:
    """A file from which only an allowed number of bytes can be read."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self.allowed = MAX_HEADER_BYTES

    def read(self, size: int) -> bytes:
        if self.allowed <= 0:
            raise _hostile("a malformed header")
        data = self._file.read(size)
        if not data:
            raise interrupted("the response ended early")
        self.allowed -= len(data)
        return data


class _Header(tarfile.TarInfo):
    def _proc_member(self, archive: tarfile.TarFile) -> Any:
        """tarfile's hook for subclasses, before it reads what follows a header."""
        if self.type != tarfile.REGTYPE and self.size > MAX_RECORDS_BYTES:
            raise _hostile("a malformed header")
        return super()._proc_member(archive)  # type: ignore[misc]


def _entries(source: IO[bytes]) -> Iterator[tuple[tarfile.TarInfo, tarfile.TarFile]]:
    rationed: Any = _Rationed(source)
    records: dict[str, str] = {}
    try:
        with tarfile.open(
            None,
            "r|",
            rationed,
            READ_BYTES,
            tarinfo=_Header,
            pax_headers=records,
            encoding="utf-8",
        ) as archive:
            while header := archive.next():
                archive.members.clear()  # type: ignore[attr-defined]
                if header.size < 0 or header.sparse is not None or records:
                    raise _hostile("a malformed header")
                rationed.allowed = header.size + MAX_HEADER_BYTES
                yield header, archive
            # tarfile takes a malformed header for the end, which is two blocks of zeros.
            if archive.fileobj.read(BLOCK) != bytes(BLOCK):
                raise _hostile("a malformed header")
    except (tarfile.TarError, ValueError, RecursionError, Interrupted) as error:
        if ERROR_RECORD in records:
            raise ToolError(records[ERROR_RECORD], "ToolError") from None
        if isinstance(error, Interrupted):
            raise
        raise _hostile("a malformed header") from error


def unpack(source: IO[bytes], target: Path, max_bytes: int, max_entries: int, mode: int = 0o755) -> list[str]:
    """Writes an archive into a folder, which gets the mode if it is new, and returns the skipped entries."""
    target.mkdir(_folder_mode(mode), parents=True, exist_ok=True)
    skipped: list[str] = []
    # The times of the folders, which are known not to be links; None for one that was skipped. As bytes the names are
    # smallest: one wide character widens a whole str.
    folders: dict[bytes, float | None] = {}
    written: dict[object, int] = {}
    size = paths_length = 0
    for count, (header, archive) in enumerate(_entries(source), start=1):
        size += header.size + len(header.name)
        if size > max_bytes or count > max_entries:
            message = f"the folder has more than {max_bytes} bytes or {max_entries} entries"
            raise SandboxError(message + ": give a larger max_bytes or max_entries", "TooLarge")
        name = header.name.encode(errors="surrogateescape")
        parent = name.rpartition(b"/")[0]
        _check(header, not parent or parent in folders)
        created = (not parent or folders[parent] is not None) and _create(target, header, archive, written)
        if header.isdir():
            folders[name] = header.mtime if created else None
        if not created:
            skipped.append(header.name)
        if not (created and header.isreg()):
            paths_length += len(name)
        if paths_length > MAX_PATHS_LENGTH:
            raise _hostile("more than 32 MiB of paths")
    for name, modified in folders.items():  # Their content has changed their times.
        _set_time(target / name.decode(errors="surrogateescape"), modified)
    return skipped


def _folder_mode(mode: int) -> int:
    return mode & 0o755 | 0o700


def _check(header: tarfile.TarInfo, parent_is_known: bool) -> None:
    if not parent_is_known or "\0" in header.name or any(part in ("", ".", "..") for part in header.name.split("/")):
        raise _hostile(f"the path {header.name[:200]!r}")
    if header.type != tarfile.REGTYPE and (header.size or not (header.isdir() or header.issym())):
        raise _hostile(f"{header.name[:200]!r}, which is not a file, a folder or a link")


def _create(target: Path, header: tarfile.TarInfo, archive: tarfile.TarFile, written: dict[object, int]) -> bool:
    """Returns False for an entry that cannot be created here. written maps the files so far to their names' hashes."""
    if WINDOWS and NOT_ON_WINDOWS.search(header.name.rpartition("/")[2]):
        return False
    if header.issym() and not _stays_inside(header.linkname, header.name.count("/")):
        return False
    path = target / header.name
    try:
        with suppress(FileNotFoundError):
            if written.get(_identity(path), hash(header.name)) != hash(header.name):
                return False  # The file system takes this name for an earlier one, as README for readme.
        _write(path, header, archive)
        written[_identity(path)] = hash(header.name)
    except UnicodeEncodeError:
        return False
    except OSError as error:
        if error.errno in (LINK_ERRORS if header.issym() else NAME_ERRORS):
            return False
        raise
    return True


def _identity(path: Path) -> object:
    """Some file systems of Windows have no inode numbers."""
    info = os.lstat(path)
    return info.st_dev << 128 | info.st_ino if info.st_ino else str(path).casefold()


def _write(path: Path, header: tarfile.TarInfo, archive: tarfile.TarFile) -> None:
    if header.isdir():
        if path.is_symlink():
            message = f"{path} is a link here and a folder in the sandbox: remove it, or download elsewhere"
            raise SandboxError(message, "UnsafeArchive")
        path.mkdir(_folder_mode(header.mode), exist_ok=True)
    elif header.issym():
        staged = path.with_name(STAGED_PREFIX + uuid.uuid4().hex)
        staged.symlink_to(header.linkname)
        try:
            staged.replace(path)
        finally:
            staged.unlink(missing_ok=True)
    else:
        content = archive.extractfile(header)
        assert content
        with replacing(path, header.mode, header.mtime) as file:
            try:
                shutil.copyfileobj(content, file)
            except Interrupted as error:
                message = f"the download broke off within {header.name[:200]!r}, which may have become shorter"
                raise Interrupted(message + " while it was read: download again", "Interrupted") from error


def _stays_inside(link: str, depth: int) -> bool:
    """A .. may stand only at the beginning. After another link, it would lead to the parent of that link's target."""
    parts = link.split("/")
    ups = next((i for i, part in enumerate(parts) if part != ".."), len(parts))
    unsafe = "\0" in link or (WINDOWS and any(NOT_ON_WINDOWS.search(part) for part in parts[ups:] if part != "."))
    return bool(parts[0]) and ups <= depth and ".." not in parts[ups:] and not unsafe


def _hostile(what: str) -> SandboxError:
    return SandboxError(f"the sandbox's archive has {what}, so the download was stopped", "UnsafeArchive")
