"""Runs in a sandbox, and lists all that it can see. It knows nothing of what the tool server cleans."""

import array
import fcntl
import hashlib
import os
import stat
import time
from contextlib import suppress
from pathlib import Path

GET_FLAGS, INDEXED = 0x80086601, 0x1000
IMAGE = os.stat("/").st_dev


def details(path, info):
    if path == "/dev/null":  # It is the node's, and crun gives it to the root of the last container to start.
        return
    yield from (stat.filemode(info.st_mode), info.st_uid, info.st_gid)
    yield "recent" if time.time() - info.st_mtime < 86400 else "old"
    yield sorted(os.listxattr(path, follow_symlinks=False))
    if "ca-bundle" in path:  # Each replica of the proxy signs its own copy of the authority.
        return
    if stat.S_ISREG(info.st_mode):
        yield info.st_size
    if info.st_dev != IMAGE and (stat.S_ISREG(info.st_mode) or stat.S_ISDIR(info.st_mode)):
        with suppress(OSError):
            if info.st_size < 1 << 16:
                yield hashlib.sha256(Path(path).read_bytes()).hexdigest()
        with suppress(OSError):
            fd, flags = os.open(path, os.O_RDONLY), array.array("l", [0])
            try:
                fcntl.ioctl(fd, GET_FLAGS, flags)
            finally:
                os.close(fd)
            yield flags[0] & ~INDEXED


def walk(path):
    info = os.lstat(path)
    print(path, *details(path, info))
    if stat.S_ISDIR(info.st_mode) and os.access(path, os.R_OK | os.X_OK):
        for name in sorted(os.listdir(path)):
            if os.path.join(path, name) not in ("/proc", "/sys"):
                walk(os.path.join(path, name))


walk("/")
for table in sorted(Path("/proc/sysvipc").iterdir()):
    print(table.read_text())
print(sorted(process.read_text() for process in Path("/proc").glob("[0-9]*/comm")))
print(sorted(os.environ.items()))
