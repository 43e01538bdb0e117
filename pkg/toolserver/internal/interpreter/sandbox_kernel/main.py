"""Sets Python up for a context, and runs one request after another."""

from __future__ import annotations

import importlib.util
import json
import os
import resource
import signal
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

from . import e2b, imports, ipython, plain, results, syntax
from .eventloop import allow_create_task_without_await, event_loop
from .events import events


def choose_runner() -> Callable[[str, int], None]:
    if importlib.util.find_spec("IPython"):
        try:
            return ipython.Runner().run
        except Exception as error:
            print(f"IPython is not used, because it failed to start: {error!r}", file=sys.stderr)
    return plain.Runner().run


def replace_show(pyplot: Any) -> None:
    """A backend in MPLBACKEND would also reach subprocesses, which could not load it."""
    pyplot.show = results.show_figures


def fork_by_default(context: Any) -> None:
    """Python 3.14 starts workers from a new process, which lacks the functions that the code has defined.

    set_start_method would make the code's own call of it fail.
    """
    with suppress(AttributeError):
        context._default_context._default_context = context._default_context.get_context("fork")


def report(error: BaseException) -> None:
    """Leaves the frames of this package out of the traceback."""
    described = traceback.TracebackException.from_exception(error)
    frames = [frame for frame in described.stack if not frame.filename.startswith(f"<{__package__}")]
    described.stack = traceback.StackSummary.from_list(frames)
    events.error(error, list(described.format()))


@contextmanager
def marked(mark: dict[str, int] | None) -> Iterator[None]:
    """Sets the resource limit by which the tool server recognizes the processes that one request has started."""

    def set_limit(key: str) -> None:
        if mark:
            with suppress(OSError, ValueError):  # the code has lowered the hard limit
                resource.setrlimit(mark["resource"], (mark[key], resource.RLIM_INFINITY))

    set_limit("during")
    yield
    set_limit("after")


def execute(run: Callable[[str, int], None], sites: imports.Sites, request: dict[str, Any], count: int) -> None:
    variables = request["env"] or {}
    before = {name: os.environ.get(name) for name in variables}
    e2b.enabled = request["e2b"]
    try:
        try:
            events.interrupted = False
            events.running = True
            events.emit(type="number_of_executions", execution_count=count)
            os.environ.update(variables)
            sites.refresh_all()
            event_loop.make_current()
            try:
                run(syntax.dedent(request["code"]), count)
            finally:
                results.show_figures()
        finally:
            events.running = False
    except BaseException as error:
        report(error)
    for name, value in before.items():
        with suppress(OSError, ValueError):  # an invalid name was reported when it was set
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value


def reopen(name: str, descriptor: int) -> None:
    """Gives a standard stream a line buffer.

    With PYTHONUNBUFFERED it has none, and a signal cuts a long write short.
    """
    stream = open(descriptor, "w", buffering=1, encoding="utf-8", errors="backslashreplace", closefd=False)
    setattr(sys, name, stream)
    setattr(sys, f"__{name}__", stream)


def serve(requests: Iterable[bytes]) -> None:
    for descriptor in (3, 4):
        os.set_inheritable(descriptor, False)
    reopen("stdout", 1)
    reopen("stderr", 2)
    sys.modules["sandbox_kernel.bootstrap"] = sys.modules["__main__"]  # the runner replaces it
    imports.patch("matplotlib.pyplot", replace_show)
    imports.patch("multiprocessing.context", fork_by_default)
    allow_create_task_without_await()
    sites = imports.Sites()
    run = choose_runner()
    imports.follow_installations(sites)
    sys.path.insert(0, "")
    for count, line in enumerate(requests, start=1):
        signal.signal(signal.SIGINT, events.interrupt)
        request = json.loads(line)
        with marked(request["mark"]):
            execute(run, sites, request, count)
        if os.getpid() != events.pid:
            os._exit(0)
        events.emit(type="done")
        events.discarding = True
        event_loop.run_until_readable(3)  # nothing is buffered, because a request is sent only after the last is done
        events.discarding = False
