"""Writes and reads files of several sizes, and follows a command's output. It prints the outcome of each step."""

import io
import os
from collections.abc import Callable
from contextlib import closing

from omnia_sandboxes import Sandbox, SandboxError


def report(step: str, action: Callable[[], object]) -> None:
    try:
        print(f"{step}: {action()}")
    except SandboxError as error:
        print(f"{step}: {type(error).__name__} {error.reason} {error}")


def round_trip(size: int, streamed: bool = False) -> bool:
    content = os.urandom(size)
    sandbox.files.write("file", io.BytesIO(content) if streamed else content)
    return sandbox.files.read("file", format="bytes") == content


def first_output() -> str:
    """The command never ends, so a proxy that buffers the response would deliver nothing."""
    with closing(sandbox.commands.run("printf early; sleep infinity", background=True).output()) as output:
        return next(output)[1].decode()


with Sandbox.create("my-agent") as sandbox:
    report("900 kB", lambda: round_trip(900_000))
    report("2 MB", lambda: round_trip(2_000_000))
    report("20 MB streamed", lambda: round_trip(20_000_000, streamed=True))
    report("2 MB in a tool call", lambda: sandbox.commands.run("wc -c", stdin="a" * 2_000_000).stdout.strip())
    report("folder", lambda: sandbox.files.upload(os.path.dirname(__file__), "folder") or "uploaded")
    report("output", first_output)
