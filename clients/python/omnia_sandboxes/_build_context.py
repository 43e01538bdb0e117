"""Packs the files that a Dockerfile copies, and leaves out those that .dockerignore lists."""

import hashlib
import os
import posixpath
import re
import stat
import tarfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import IO

from ._errors import SandboxError

# The server's limit on the compressed archive.
MAX_BYTES = 1 << 30
_WILDCARDS = re.compile(r"\*\*/?|\*|\?|\[\^?(?:\\.|[^]\\])+]|\\.|.", re.DOTALL)
_RANGES = re.compile(r"\\?(.)(?:-\\?(.))?", re.DOTALL)


def _compile(pattern: str) -> re.Pattern[str]:
    """Translates a pattern of Go's filepath.Match, in which ** also stands for any number of folders."""
    is_suffix = re.fullmatch(r"\*\*[^/*?[\\][^*?[\\]*", pattern)  # Only then does Docker let ** match a part of a name.
    parts = []
    for token in _WILDCARDS.finditer(pattern):
        text = token.group()
        if text.startswith("**"):
            parts.append(".*" if token.end() == len(pattern) or is_suffix else "(?:.*/)?")
        elif len(text) > 1 and text.startswith("["):
            parts.append(text)
        else:
            parts.append({"*": "[^/]*", "?": "[^/]"}.get(text) or re.escape(text[-1]))
    return re.compile("".join(parts), re.DOTALL)


def _compile_source(name: str) -> re.Pattern[str]:
    """Translates one name in the source of a COPY. It matches itself, and what Go's path.Match does."""
    parts = []
    for text in _WILDCARDS.findall(name):
        if len(text) > 1 and text.startswith("["):
            ranges = [(low, high or low) for low, high in _RANGES.findall(text[1:-1].removeprefix("^"))]
            # A reversed range, as in the name [user-id], is empty. The slash keeps the class valid, and is in no name.
            members = "".join(f"{re.escape(low)}-{re.escape(high)}" for low, high in ranges if low <= high)
            parts.append(f"[^/{members}]" if text.startswith("[^") else f"[/{members}]")
        else:
            parts.append({"*": ".*", "**": ".*", "?": "."}.get(text) or re.escape(text[-1]))
    return re.compile(re.escape(name) + "|" + "".join(parts), re.DOTALL)


def _names(path: str) -> list[str]:
    return [name for name in posixpath.normpath("/" + path).split("/") if name]


class Ignored:
    """The rules of a .dockerignore. The last one that matches a path, or a folder above it, decides."""

    def __init__(self, text: str) -> None:
        self._rules: list[tuple[bool, re.Pattern[str]]] = []
        for line in text.split("\n"):
            pattern = line.strip()
            if pattern and not line.startswith("#"):
                ignores = not pattern.startswith("!")
                cleaned = posixpath.normpath(pattern.removeprefix("!").strip()).lstrip("/")
                self._rules.append((ignores, _compile(cleaned)))
        self.has_exceptions = not all(ignores for ignores, _ in self._rules)

    def __contains__(self, path: str) -> bool:
        names = path.split("/")
        paths = ["/".join(names[: depth + 1]) for depth in range(len(names))]
        matching = (ignores for ignores, rule in reversed(self._rules) if any(map(rule.fullmatch, paths)))
        return next(matching, False)


def select(folder: Path, dockerfile: Path, sources: Sequence[str]) -> Iterator[str]:
    """Yields the relative paths to pack, each folder before its content."""
    own = dockerfile.with_name(dockerfile.name + ".dockerignore")
    ignore_file = own if own.exists() else folder / ".dockerignore"
    try:
        ignored = Ignored(ignore_file.read_text("utf-8-sig") if ignore_file.exists() else "")
    except (re.error, UnicodeDecodeError) as error:
        raise SandboxError(f"{ignore_file} is not valid ({error}): correct it", "BadRequest") from None
    patterns = [[_compile_source(name) for name in _names(source)] for source in sources]

    def is_needed(names: Sequence[str]) -> bool:
        return any(
            all(rule.fullmatch(name) for name, rule in zip(names, pattern, strict=False)) for pattern in patterns
        )

    def walk(above: list[str]) -> Iterator[str]:
        for name in sorted(os.listdir(folder.joinpath(*above)), key=os.fsencode):
            names = [*above, name]
            path = "/".join(names)
            if not is_needed(names):
                continue
            is_included = path not in ignored
            if is_included:
                yield path
            if (is_included or ignored.has_exceptions) and stat.S_ISDIR((folder / path).lstat().st_mode):
                yield from walk(names)

    return walk([])


class _Reader:
    """Hashes a file while it is packed, so that the hash is that of the archive's content."""

    def __init__(self, file: IO[bytes], digest: hashlib._Hash, archive: IO[bytes]) -> None:
        self._file = file
        self._digest = digest
        self._archive = archive

    def read(self, size: int = -1) -> bytes:
        if self._archive.tell() > MAX_BYTES:
            remedy = "list those that the build does not need in .dockerignore"
            raise SandboxError(f"the files to copy exceed 1 GiB, compressed: {remedy}", "TooLarge")
        data = self._file.read(size)
        self._digest.update(data)
        return data


def pack(folder: Path, dockerfile: Path, sources: Sequence[str], to: IO[bytes]) -> str:
    """Writes a tar.gz archive, and returns the hash defined in docs/reference/snapshots.md, "The build cache"."""
    digest = hashlib.sha256()
    with tarfile.open(fileobj=to, mode="w:gz", compresslevel=1) as archive:
        for name in select(folder, dockerfile, sources):
            path = folder / name
            status = path.lstat()
            entry = tarfile.TarInfo(name)
            entry.mode = status.st_mode & 0o777
            entry.mtime = int(status.st_mtime)
            if stat.S_ISREG(status.st_mode):
                entry.size = status.st_size
            elif stat.S_ISDIR(status.st_mode):
                entry.type = tarfile.DIRTYPE
            elif stat.S_ISLNK(status.st_mode):
                entry.type = tarfile.SYMTYPE
                entry.mode = 0o777  # macOS applies the umask to links, and Linux does not.
                entry.linkname = os.readlink(path)
            else:
                continue
            fields = name, entry.type.decode(), f"{entry.mode:o}", str(entry.size), entry.linkname
            digest.update(b"".join(os.fsencode(field) + b"\0" for field in fields))
            if entry.isfile():
                with path.open("rb") as file:
                    archive.addfile(entry, _Reader(file, digest, to))
            else:
                archive.addfile(entry)
    return digest.hexdigest()
