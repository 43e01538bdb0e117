"""Runs code in the image's IPython."""

from __future__ import annotations

import importlib

from . import e2b, results, shell
from .eventloop import event_loop
from .events import events


class Runner:
    def __init__(self) -> None:
        config = importlib.import_module("traitlets.config").Config()
        config.HistoryManager.enabled = False
        ipython = importlib.import_module("IPython.core.interactiveshell").InteractiveShell.instance(config=config)
        formatter = ipython.display_formatter
        formatter.active_types = formatter.format_types
        format_object = formatter.format

        def format_value(value: object, *args: object, **options: object) -> object:
            if results.is_figure(value):
                return results.figure_bundle(value), {}
            bundle, metadata = format_object(value, *args, **options)
            if bundle:  # otherwise the object has displayed itself
                e2b.extend(bundle, value)
            return bundle, metadata

        def show_traceback(_kind: object, error: BaseException, lines: list[str]) -> None:
            if not event_loop.in_abandoned_task():
                events.error(error, ["\n".join(lines)])

        def system(cmd: str) -> None:
            """IPython's own would catch an interrupt, and go on with the next line."""
            ended = shell.run(ipython.var_expand(cmd, depth=1))
            ipython.user_ns["_exit_code"] = ended.returncode
            if getattr(ipython, "system_raise_on_error", False):
                ended.check_returncode()

        formatter.format = format_value
        ipython.displayhook.write_output_prompt = lambda: None
        ipython.displayhook.write_format_data = lambda bundle, _metadata=None: results.publish(bundle, main=True)
        ipython.display_pub.publish = lambda data, *_args, **_options: results.publish(data, main=False)
        ipython._showtraceback = show_traceback
        ipython.show_usage_error = lambda error: events.error(error, [f"UsageError: {error}"])
        ipython.InteractiveTB.set_mode("Plain")
        ipython.system = system
        ipython.loop_runner = event_loop.wait_for
        ipython.loop_runner_map["asyncio"] = (event_loop.wait_for, True)  # for %autoawait
        ipython.register_magic_function(lambda _line: None, "line", "matplotlib")  # figures are always shown
        self.ipython = ipython

    def run(self, code: str, _count: int) -> None:
        self.ipython.run_cell(code, store_history=True)
