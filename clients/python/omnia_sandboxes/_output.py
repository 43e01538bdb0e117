"""What a process has written, and how it has ended."""

import base64
import codecs
from collections.abc import Callable, Mapping
from typing import Any

from ._blocking import notify
from ._errors import CommandStopped
from ._results import CommandResult

KEPT_BYTES = 64 << 20
# In UTF-8, these bytes never begin a character.
CONTINUATION_BYTES = bytes(range(0x80, 0xC0))

OnText = Callable[[str], object]
OnData = Callable[[bytes], object]


class Tail:
    """The end of a stream."""

    def __init__(self, size: int = KEPT_BYTES) -> None:
        self._size = size
        self._data = bytearray()
        self.truncated = False
        self.decoder = codecs.getincrementaldecoder("utf-8")("replace")

    def add(self, data: bytes) -> None:
        self._data += data
        if len(self._data) > self._size:
            del self._data[: -self._size]
            self.truncated = True

    def text(self, truncated: bool = False) -> str:
        """Leaves out the rest of a character whose beginning is missing."""
        data = self._data.lstrip(CONTINUATION_BYTES) if truncated or self.truncated else self._data
        return data.decode(errors="replace")


class Transcript:
    """Collects the messages of a process's streams."""

    def __init__(self, kept_bytes: int = KEPT_BYTES) -> None:
        # If it is set, take raises CommandStopped instead of dropping the beginning of the output.
        self.whole = False
        self.offset = 0
        self.missed_bytes = 0
        self.notice: str | None = None
        self.end: Mapping[str, Any] | None = None
        self._tails = {"stdout": Tail(kept_bytes), "stderr": Tail(kept_bytes)}

    def take(self, message: Mapping[str, Any]) -> tuple[str, bytes] | None:
        """Returns the message's output, if it has any. A terminal writes to stdout."""
        self.notice = message.get("notice", self.notice)
        event = message["event"]
        if "start" in event:
            self.offset = event["start"].get("offset", 0)
            self.missed_bytes += event["start"].get("missed", 0)
        elif "end" in event:
            self.end = event["end"]
        for source, encoded in event.get("data", {}).items():
            name = "stderr" if source == "stderr" else "stdout"
            data = base64.b64decode(encoded)
            self.offset += len(data)
            self._tails[name].add(data)
            if self.whole and self._tails[name].truncated:
                remedy = "redirect it to a file, or give max_output_bytes to keep only its end"
                raise self.stopped(f"its {name} exceeded {KEPT_BYTES >> 20} MiB: {remedy}", "OutputTooLarge")
            return name, data
        return None

    async def pass_on(self, name: str, data: bytes, on_stdout: OnText | None, on_stderr: OnText | None) -> None:
        """Passes a piece of output to its callback, in whole characters."""
        callback = on_stderr if name == "stderr" else on_stdout
        if callback and (text := self._tails[name].decoder.decode(data)):
            await notify(callback, text)

    def stopped(self, why: str, reason: str) -> CommandStopped:
        error = CommandStopped(f"the command was killed, because {why}", reason)
        error.stdout = self._tails["stdout"].text()
        error.stderr = self._tails["stderr"].text()
        return error

    def result(self) -> CommandResult:
        end = self.end or {}
        stdout, stderr = self._tails["stdout"], self._tails["stderr"]
        dropped = end.get("truncated", False) or self.missed_bytes > 0
        return CommandResult(
            stdout.text(dropped),
            stderr.text(dropped),
            end["exitCode"],
            end.get("timedOut", False),
            dropped or stdout.truncated or stderr.truncated,
            end.get("outOfMemory", False),
            " ".join(filter(None, [self.notice, end.get("notice")])) or None,
            end.get("outputMayBeMissing", False),
        )
