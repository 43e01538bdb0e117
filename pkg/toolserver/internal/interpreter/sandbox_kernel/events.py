"""Writes the events that the tool server reads."""

from __future__ import annotations

import json
import os
import re
import signal
import sys
import threading
from contextlib import suppress

# The limit of a result, and of an exception's value. Both limits apply to the size in JSON.
MAX_RESULT_BYTES = 8 << 20
MAX_TRACEBACK_BYTES = 256 << 10


def shorten(text: str, limit: int) -> str:
    """Replaces the middle of a text by a note, if the text takes more than limit bytes in JSON."""
    kept = min(len(text), limit)
    while True:
        short = text
        if kept < len(text):
            note = f"\n[... {len(text) - kept} characters are left out, because the limit is {limit} bytes ...]\n"
            short = text[: kept - kept // 2] + note + text[len(text) - kept // 2 :]
        size = len(json.dumps(short)) - len('""')
        if size <= limit:
            return short
        kept = kept * limit // size * 99 // 100


class Events:
    """Holds an interrupt back while it writes, so that no line is torn, and drops one between executions."""

    def __init__(self) -> None:
        self.file = os.fdopen(4, "w", encoding="ascii")
        self.pid = os.getpid()
        self.lock = threading.Lock()
        self.running = False
        # Between executions nobody reads events. They would fill the pipe, and count as those of the next code.
        self.discarding = False
        self.writing = False
        self.interrupted = False

    def interrupt(self, _signal: int, _frame: object) -> None:
        if self.writing:
            self.interrupted = True
        elif self.running:
            raise KeyboardInterrupt

    def emit(self, **event: object) -> None:
        self.write(json.dumps(event, allow_nan=False))

    def write(self, line: str) -> None:
        if self.discarding or os.getpid() != self.pid:  # the code may have forked
            return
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

    def left_out(self, what: str) -> None:
        self.emit(type="stderr", text=f"{what} was left out, because the limit is 8 MiB. Write it to a file.\n")

    def error(self, error: BaseException, lines: list[str]) -> None:
        try:
            value = str(error)
        except Exception:
            value = "<the exception cannot be printed>"
        text = re.sub(r"\x1b\[[0-9;]*m", "", "".join(lines))
        self.emit(
            type="error",
            name=type(error).__name__,
            value=shorten(value, MAX_RESULT_BYTES),
            traceback=shorten(text, MAX_TRACEBACK_BYTES),
        )


events = Events()
