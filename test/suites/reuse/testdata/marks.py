"""Runs in a sandbox, and leaves a mark wherever its user can."""

import array
import ctypes
import fcntl
import os
import struct
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

GET_FLAGS, SET_FLAGS, NO_DUMP = 0x80086601, 0x40086602, 0x40
CREATE = 0o1600
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 7, -1, 2, 7, 1234, 4, 7, -1, 16, 7, -1, 32, 7, -1)
libc = ctypes.CDLL(None)


def set_flag(path):
    fd, flags = os.open(path, os.O_RDONLY), array.array("l", [0])
    fcntl.ioctl(fd, GET_FLAGS, flags)
    flags[0] |= NO_DUMP
    fcntl.ioctl(fd, SET_FLAGS, flags)


def mark_metadata(path):
    for change, *arguments in [
        (os.setxattr, "user.mark", b"1"),
        (os.setxattr, "system.posix_acl_access", ACL),
        (os.setxattr, "system.posix_acl_default", ACL),
        (set_flag,),
        (os.chown, 1234, 1234),
        (os.chmod, 0o2775),
        (os.utime, (1, 1)),
    ]:
        with suppress(OSError):
            change(path, *arguments)


def make_ipc_objects(key):
    assert libc.msgget(key, CREATE) >= 0
    assert libc.semget(key, 1, CREATE) >= 0
    assert libc.shmget(key, 4096, CREATE) >= 0
    assert libc.mq_open(b"/mark-%d" % key, os.O_CREAT | os.O_RDWR, 0o600, None) >= 0


make_ipc_objects(1)
if os.geteuid() == 0:
    os.seteuid(1234)
    make_ipc_objects(2)
    os.seteuid(0)
for folder in map(Path, sys.argv[1:]):
    (folder / "locked/deep").mkdir(parents=True)
    (folder / "locked/deep/mark").write_text("mark")
    (folder / "locked").chmod(0)
    (folder / "link").symlink_to("/usr")
    os.mkfifo(folder / "pipe")
    for n in range(2000):
        (folder / f".many-{n}").touch()
    mark_metadata(folder)
Path("/dev/shm/.sandbox-variables").write_text('["MARK=1"]')
mark_metadata("/dev/mqueue")
mark_metadata("/empty")  # No removal will update its time.
for file in ["/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/usr/bin/mark", "/dev/termination-log"]:
    with suppress(OSError), open(file, "a") as out:
        out.write("# mark\n")
    mark_metadata(file)
subprocess.run("trap '' TERM; setsid sleep 1000 </dev/null >/dev/null 2>&1 &", shell=True, check=True)
