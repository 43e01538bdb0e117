"""The errors of a sandbox's files. Each is a ToolError, and also the OSError that a local file would raise."""

import errno
import os
from typing import Any

from ._errors import ToolError


class _FileError(ToolError, OSError):
    def __str__(self) -> str:
        return str(self.args[0])

    def __reduce__(self) -> tuple[Any, ...]:
        """OSError would be pickled without its errno."""
        return error_with_code, (str(self), self.reason, self.code)


class FileNotFound(_FileError, FileNotFoundError):
    """The path does not exist in the sandbox."""


class PermissionDenied(_FileError, PermissionError):
    """The sandbox's user may not do this with the path, or its file system is read-only."""


class IsADirectory(_FileError, IsADirectoryError):
    """The path is a folder, and the call needs a file."""


class NotADirectory(_FileError, NotADirectoryError):
    """A file is where the call needs a folder."""


_CLASSES: dict[str | None, type[_FileError]] = {
    "ENOENT": FileNotFound,
    "EACCES": PermissionDenied,
    "EPERM": PermissionDenied,
    "EROFS": PermissionDenied,
    "EISDIR": IsADirectory,
    "ENOTDIR": NotADirectory,
}


def error_with_code(message: str, reason: str, code: str | None) -> ToolError:
    error = _CLASSES.get(code, ToolError)(message, reason)
    error.code = code
    if isinstance(error, OSError):
        number: int = getattr(errno, str(code))
        error.errno = number
        error.strerror = os.strerror(number)
    return error
