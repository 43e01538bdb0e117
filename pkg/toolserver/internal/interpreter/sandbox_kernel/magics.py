"""The most common %magics of IPython, for images without it."""

from __future__ import annotations

import os
import re
import runpy
import shlex
import sys
import time
import timeit
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from . import shell

TIMEIT_OPTION = re.compile(r"-([nr])\s*(\d+)\s*")


def change_folder(text: str) -> None:
    words = shlex.split(text, comments=True)
    quiet = words[:1] == ["-q"]
    folder = " ".join(words[quiet:]) or "~"
    previous = os.environ.get("PWD", "")
    with suppress(OSError):  # the folder may have been removed
        previous = os.getcwd()
    os.chdir(os.environ.get("OLDPWD", ".") if folder == "-" else os.path.expanduser(folder))
    os.environ.update(OLDPWD=previous, PWD=os.getcwd())
    if not quiet:
        print(os.getcwd())


def environment(text: str) -> object:
    if not text:
        return dict(os.environ)
    name, *value = re.split(r"\s*=\s*|\s+", text, maxsplit=1)
    if not value:
        return os.environ[name]
    os.environ[name] = value[0]
    print(f"env: {name}={value[0]}")
    return None


def run_script(text: str) -> None:
    arguments = shlex.split(text, comments=True)
    if not arguments or arguments[0].startswith("-"):
        raise ValueError("without IPython, %run takes only a file and its arguments")
    before = sys.argv
    folder = os.path.dirname(os.path.abspath(arguments[0]))
    sys.argv = arguments
    sys.path.insert(0, folder)
    try:
        names = runpy.run_path(arguments[0], run_name="__main__")
        vars(sys.modules["__main__"]).update({name: names[name] for name in names if not name.startswith("__")})
    except SystemExit as end:
        if end.code:
            raise
    finally:
        sys.argv = before
        if folder in sys.path:
            sys.path.remove(folder)


def system(command: str) -> None:
    vars(sys.modules["__main__"])["_exit_code"] = shell.run(command).returncode


def alias(program: str) -> Callable[[str], None]:
    return lambda text: system(f"{program} {text}")


# These get their arguments after shell.expand.
LINE_MAGICS: dict[str, Callable[[str], object]] = {
    "!": system,
    "sx": shell.output_lines,
    "pip": alias(f"{shlex.quote(sys.executable)} -m pip"),
    "cd": change_folder,
    "pwd": lambda _: os.getcwd(),
    "env": environment,
    "set_env": environment,
    "run": run_script,
    "matplotlib": lambda _: None,  # figures are always shown
    "config": lambda _: None,  # there is no IPython to configure
    **{program: alias(program) for program in ("ls", "cat", "cp", "mv", "rm", "mkdir", "rmdir")},
}


def duration(seconds: float) -> str:
    for unit, size in (("s", 1.0), ("ms", 1e-3), ("µs", 1e-6)):
        if seconds >= size:
            return f"{seconds / size:.2f} {unit}"
    return f"{seconds * 1e9:.0f} ns"


@contextmanager
def timed() -> Iterator[None]:
    cpu = time.process_time()
    wall = time.perf_counter()
    yield
    print(f"CPU times: total: {duration(time.process_time() - cpu)}\nWall time: {duration(time.perf_counter() - wall)}")


def time_repeatedly(text: str, body: str | None, names: dict[str, Any]) -> None:
    """Is %timeit, or with a body %%timeit, whose first line is run once before each repetition."""
    options = {}
    while option := TIMEIT_OPTION.match(text):
        options[option[1]] = int(option[2])
        text = text[option.end() :]
    timer = timeit.Timer(text, globals=names) if body is None else timeit.Timer(body, text, globals=names)
    loops = options.get("n") or timer.autorange()[0]
    runs = options.get("r") or 7
    mean = sum(timer.repeat(runs, loops)) / runs / loops
    print(f"{duration(mean)} per loop (mean of {runs} runs, {loops} loops each)")


def write_file(text: str, body: str) -> None:
    words = shlex.split(text, comments=True)
    paths = [os.path.expanduser(word) for word in words if word not in ("-a", "--append")]
    if len(paths) != 1:
        raise ValueError("%%writefile takes the name of one file, and -a to append to it")
    append = len(words) > 1
    action = "Writing"
    if os.path.exists(paths[0]):
        action = "Appending to" if append else "Overwriting"
    with open(paths[0], "a" if append else "w", encoding="utf-8") as file:
        file.write(body if body.endswith("\n") else body + "\n")
    print(action, paths[0])
