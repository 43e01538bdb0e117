"""Runs the code of one context. It reads requests from file descriptor 3 and writes events to 4, each as a line of JSON.

It needs nothing but Python 3.8. IPython is used if the image has it.
"""

from __future__ import annotations

import ast
import asyncio
import base64
import builtins
import importlib.machinery
import importlib.util
import inspect
import io
import json
import linecache
import os
import re
import signal
import sys
import threading
import traceback
import types
from collections.abc import Callable
from contextlib import suppress
from typing import Any

MAX_EVENT_BYTES = 8 << 20
# Each format's key in an event, its MIME type, and the method by which an object offers it.
FORMATS = [
    ("html", "text/html", "_repr_html_"),
    ("markdown", "text/markdown", "_repr_markdown_"),
    ("svg", "image/svg+xml", "_repr_svg_"),
    ("png", "image/png", "_repr_png_"),
    ("jpeg", "image/jpeg", "_repr_jpeg_"),
    ("pdf", "application/pdf", "_repr_pdf_"),
    ("latex", "text/latex", "_repr_latex_"),
    ("json", "application/json", "_repr_json_"),
    ("javascript", "application/javascript", "_repr_javascript_"),
]


class Events:
    """Writes events. An interrupt is held back meanwhile, so that it cannot tear a line, and is dropped between executions."""

    def __init__(self) -> None:
        self.file = os.fdopen(4, "w", encoding="ascii")
        self.pid = os.getpid()
        self.lock = threading.Lock()
        self.running = False
        self.writing = False
        self.interrupted = False

    def interrupt(self, _signal: int, _frame: object) -> None:
        if self.writing:
            self.interrupted = True
        elif self.running:
            raise KeyboardInterrupt

    def emit(self, **event: object) -> None:
        if os.getpid() != self.pid:  # a child that the code has forked
            return
        line = json.dumps(event, allow_nan=False)
        if len(line) > MAX_EVENT_BYTES:
            line = json.dumps({"type": "stderr", "text": f"A result of {len(line)} bytes was left out, because the limit is 8 MiB. Write it to a file.\n"})
        on_main_thread = threading.current_thread() is threading.main_thread()
        self.writing = self.writing or on_main_thread
        try:
            for stream in (sys.__stdout__, sys.__stderr__):
                with suppress(OSError, ValueError, RuntimeError):
                    if stream:
                        stream.flush()
            with self.lock:
                self.file.write(line + "\n")
                self.file.flush()
        finally:
            self.writing = self.writing and not on_main_thread
        if on_main_thread and self.interrupted:
            self.interrupted = False
            self.interrupt(signal.SIGINT, None)

    def result(self, bundle: dict[str, Any], main: bool) -> None:
        forms: dict[str, object] = {"text": str(bundle.get("text/plain", ""))}
        for key, mime_type, _ in FORMATS:
            value = bundle.get(mime_type)
            if isinstance(value, tuple):  # it comes with metadata
                value = value[0]
            if key == "json":
                with suppress(TypeError, ValueError):
                    forms[key] = json.loads(json.dumps(value, allow_nan=False))
            elif isinstance(value, bytes):
                forms[key] = base64.b64encode(value).decode() if key in ("png", "jpeg", "pdf") else value.decode(errors="replace")
            elif isinstance(value, str):
                forms[key] = value
        self.emit(type="result", is_main_result=main, **forms)

    def error(self, error: BaseException, lines: list[str]) -> None:
        try:
            value = str(error)
        except Exception:
            value = "<the exception cannot be printed>"
        text = re.sub(r"\x1b\[[0-9;]*m", "", "".join(lines))
        self.emit(type="error", name=type(error).__name__, value=value[: 1 << 16], traceback=text[-(1 << 18) :])


events = Events()


def is_figure(value: object) -> bool:
    figures = sys.modules.get("matplotlib.figure")
    return figures is not None and isinstance(value, figures.Figure)


def figure_bundle(figure: Any) -> dict[str, Any]:
    """Also closes the figure, so that it is shown once."""
    image = io.BytesIO()
    try:
        figure.savefig(image, format="png", bbox_inches="tight")
    finally:
        if pyplot := sys.modules.get("matplotlib.pyplot"):
            pyplot.close(figure)
    return {"text/plain": repr(figure), "image/png": image.getvalue()}


def show_figures(*_args: object, **_options: object) -> None:
    """Takes the place of pyplot.show, and also runs after each execution."""
    if pyplot := sys.modules.get("matplotlib.pyplot"):
        for number in pyplot.get_fignums():
            events.result(figure_bundle(pyplot.figure(number)), main=False)


class PyplotHook:
    """Replaces pyplot.show when that module is imported. A backend in MPLBACKEND would also reach subprocesses, which could not load it."""

    def find_spec(self, name: str, path: Any, _target: object = None) -> importlib.machinery.ModuleSpec | None:
        spec = importlib.machinery.PathFinder.find_spec(name, path) if name == "matplotlib.pyplot" else None
        if spec is None or spec.loader is None:
            return None
        loader: Any = spec.loader
        load = loader.exec_module

        def load_and_patch(module: Any) -> None:
            load(module)
            module.show = show_figures

        loader.exec_module = load_and_patch
        return spec


def bundle_of(value: Any) -> dict[str, Any]:
    """Asks an object for its forms, as IPython would."""
    if is_figure(value):
        return figure_bundle(value)
    bundle: dict[str, Any] = {"text/plain": repr(value)}
    if isinstance(value, type):
        return bundle
    for _, mime_type, method in FORMATS:
        with suppress(Exception):  # most objects lack most methods
            bundle[mime_type] = getattr(value, method)()
    with suppress(Exception):
        offered = value._repr_mimebundle_(include=None, exclude=None)
        bundle.update(offered[0] if isinstance(offered, tuple) else offered)
    return bundle


def display(*values: object) -> None:
    for value in values:
        events.result(bundle_of(value), main=False)


def plain_runner() -> Callable[[str, int], None]:
    module = types.ModuleType("__main__")  # so that pickle finds the code's classes
    sys.modules["sandbox_kernel"], sys.modules["__main__"] = sys.modules["__main__"], module
    vars(builtins)["display"] = display
    loops: list[asyncio.AbstractEventLoop] = []

    def evaluate(tree: ast.Module | ast.Expression, name: str, mode: str) -> object:
        code = compile(tree, name, mode, flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
        value = eval(code, vars(module))
        if not code.co_flags & inspect.CO_COROUTINE:
            return value
        loops[:] = loops or [asyncio.new_event_loop()]
        task = loops[0].create_task(value)
        try:
            return loops[0].run_until_complete(task)
        finally:
            task.cancel()

    def run(code: str, count: int) -> None:
        name = f"<code {count}>"
        linecache.cache[name] = (len(code), None, code.splitlines(keepends=True), name)
        tree: Any = compile(code, name, "exec", flags=ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
        last = tree.body.pop() if tree.body and isinstance(tree.body[-1], ast.Expr) else None
        evaluate(tree, name, "exec")
        value = evaluate(ast.Expression(last.value), name, "eval") if last else None
        if value is not None and not code.rstrip().endswith(";"):
            events.result(bundle_of(value), main=True)

    return run


def ipython_runner() -> Callable[[str, int], None]:
    config = importlib.import_module("traitlets.config").Config()
    config.HistoryManager.enabled = False
    sys.modules["sandbox_kernel"] = sys.modules["__main__"]
    shell = importlib.import_module("IPython.core.interactiveshell").InteractiveShell.instance(config=config)
    formatter = shell.display_formatter
    formatter.active_types = formatter.format_types
    format_object = formatter.format

    def format_with_figures(value: object, *args: object, **options: object) -> object:
        return (figure_bundle(value), {}) if is_figure(value) else format_object(value, *args, **options)

    def show_traceback(_kind: object, error: BaseException, lines: list[str]) -> None:
        events.error(error, ["\n".join(lines)])

    formatter.format = format_with_figures
    shell.displayhook.write_output_prompt = lambda: None
    shell.displayhook.write_format_data = lambda bundle, _metadata=None: events.result(bundle, main=True)
    shell.display_pub.publish = lambda data, *_args, **_options: events.result(data, main=False)
    shell._showtraceback = show_traceback
    shell.show_usage_error = lambda error: events.error(error, [f"UsageError: {error}"])
    shell.InteractiveTB.set_mode("Plain")
    shell.system = shell.system_raw
    shell.register_magic_function(lambda _line: None, "line", "matplotlib")  # figures are always shown

    def run(code: str, _count: int) -> None:
        shell.run_cell(code, store_history=True)

    return run


def choose_runner() -> Callable[[str, int], None]:
    if importlib.util.find_spec("IPython"):
        try:
            return ipython_runner()
        except Exception as error:
            print(f"IPython is not used, because it failed to start: {error!r}", file=sys.stderr)
    return plain_runner()


def report(error: BaseException) -> None:
    """Leaves the frames of this file out of the traceback."""
    described = traceback.TracebackException.from_exception(error)
    own = report.__code__.co_filename
    frames = [frame for frame in described.stack if frame.filename != own]
    described.stack = traceback.StackSummary.from_list(frames)
    events.error(error, list(described.format()))


def execute(run: Callable[[str, int], None], request: dict[str, Any], count: int) -> None:
    variables = request["env"] or {}
    before = {name: os.environ.get(name) for name in variables}
    try:
        try:
            events.interrupted, events.running = False, True
            events.emit(type="number_of_executions", execution_count=count)
            os.environ.update(variables)
            try:
                run(request["code"], count)
            finally:
                show_figures()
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


def main() -> None:
    requests = os.fdopen(3, "rb")
    for descriptor in (3, 4):
        os.set_inheritable(descriptor, False)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(encoding="utf-8", errors="backslashreplace", line_buffering=True, write_through=False)
    hook: Any = PyplotHook()
    sys.meta_path.insert(0, hook)
    run = choose_runner()
    sys.path.insert(0, "")
    for count, line in enumerate(requests, start=1):
        signal.signal(signal.SIGINT, events.interrupt)
        execute(run, json.loads(line), count)
        if os.getpid() != events.pid:
            os._exit(0)
        events.emit(type="done")


main()
