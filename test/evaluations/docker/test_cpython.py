"""Compares the result of each of CPython's own tests of the operating system, as Debian ships them."""

import shlex
from pathlib import Path

from comparison import compare
from harnesses import Task

# The modules of each task. The tasks run side by side.
MODULES = {
    "cpython-files": """os posix posixpath genericpath pathlib stat glob fileio fcntl ioctl mmap tempfile shutil tarfile
        zipfile pwd grp spwd getpass resource platform uuid time locale syslog""",
    "cpython-processes": "subprocess signal pty openpty fork1 wait3 wait4 popen threading threadsignals faulthandler",
    "cpython-network": """socket ssl select selectors poll epoll socketserver urllib urllib2 urllib2_localnet httplib
        httpservers ftplib smtplib asyncio.test_events asyncio.test_subprocess""",
    "cpython-multiprocessing": "multiprocessing_fork multiprocessing_spawn",
}


def test_each_result_is_as_in_docker_or_is_a_named_difference(tmp_path):
    runner = shlex.quote(Path(__file__).with_name("run_cpython.py").read_text())
    tasks = [Task(name, f"python3 -c {runner} {' '.join(modules.split())}") for name, modules in MODULES.items()]
    compare(tmp_path, tasks)
