"""Code in contexts that keep their state."""

import base64
import builtins
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from ._blocking import notify
from ._commands import milliseconds
from ._errors import SandboxError, interrupted
from ._output import OnText, Tail
from ._transport.front import Front
from ._transport.http import reading

# How many bytes the results of one execution may have together.
MAX_RESULT_BYTES = 64 << 20


@dataclass(frozen=True)
class Result:
    """Something that code has displayed, in each form that it offers.

    is_main_result marks the value of the last expression.
    """

    text: str | None = None
    html: str | None = None
    markdown: str | None = None
    svg: str | None = None
    latex: str | None = None
    json: Any = None
    png: bytes | None = field(default=None, repr=False)
    jpeg: bytes | None = field(default=None, repr=False)
    pdf: bytes | None = field(default=None, repr=False)
    is_main_result: bool = False


@dataclass(frozen=True)
class ExecutionError:
    """An exception of the code.

    The name TimeoutError means that it was interrupted, and ContextDied that its variables are gone.
    """

    name: str
    value: str
    traceback: str


@dataclass(frozen=True)
class Execution:
    """stdout, stderr and results hold at most 64 MiB each. truncated says that something is missing.

    notice says which files or processes the sandbox has lost since the last call, or which hosts it was refused.
    """

    results: list[Result]
    stdout: str
    stderr: str
    error: ExecutionError | None
    truncated: bool
    notice: str | None = None

    @property
    def text(self) -> str | None:
        """The value of the last expression."""
        return next((result.text for result in self.results if result.is_main_result), None)


def _result(event: Mapping[str, Any]) -> Result:
    forms: dict[str, Any] = {
        name: event.get(name) for name in ("text", "html", "markdown", "svg", "latex", "json", "is_main_result")
    }
    forms.update({name: base64.b64decode(event[name]) for name in ("png", "jpeg", "pdf") if name in event})
    return Result(**forms)


async def run(
    front: Front,
    code: str,
    context: str | None,
    language: str | None,
    envs: Mapping[str, str] | None,
    timeout: float,
    on_stdout: OnText | None,
    on_stderr: OnText | None,
    on_result: Callable[[Result], object] | None,
) -> Execution:
    # Without timeout_ms, the sandbox would give results in the form that E2B's SDKs expect.
    request = {
        "code": code,
        "context_id": context,
        "language": language,
        "env_vars": dict(envs or {}),
        "timeout_ms": milliseconds(timeout),
    }
    tails, callbacks = {"stdout": Tail(), "stderr": Tail()}, {"stdout": on_stdout, "stderr": on_stderr}
    results: list[Result] = []
    error, size = None, 0
    notice: str | None = None
    with await front.open("POST", "/execute", body=json.dumps(request).encode()) as response:
        while line := await response.read_line():
            with reading():
                event = json.loads(line)
            kind = event["type"]
            if "notice" in event:
                notice = " ".join(filter(None, [notice, event["notice"]]))
            elif kind in tails:
                tails[kind].add(event["text"].encode())
                await notify(callbacks[kind], event["text"])
            elif kind == "result":
                result = _result(event)
                size += sum(len(str(value)) for value in event.values()) + 512
                if size <= MAX_RESULT_BYTES:
                    results.append(result)
                await notify(on_result, result)
            elif kind == "error" and event["name"] in ("UnsupportedLanguage", "InterpreterUnavailable"):
                raise SandboxError(event["value"], event["name"])
            elif kind == "error":
                error = ExecutionError(event["name"], event["value"], event["traceback"])
            elif kind == "end_of_execution":
                await response.finish()
                await front.check_group_afterwards()
                truncated = size > MAX_RESULT_BYTES or any(tail.truncated for tail in tails.values())
                return Execution(results, tails["stdout"].text(), tails["stderr"].text(), error, truncated, notice)
    raise interrupted("the response ended early")


class AsyncCodeContexts:
    """CodeContexts for asyncio."""

    def __init__(self, front: Front) -> None:
        self._front = front

    async def create(self, cwd: str | None = None, *, language: str | None = None) -> str:
        body = json.dumps({"cwd": cwd, "language": language}).encode()
        return str((await self._request("POST", "/contexts", body))["id"])

    async def list(self) -> builtins.list[str]:
        return [context["id"] for context in await self._request("GET", "/contexts")]

    async def restart(self, context: str = "default") -> None:
        """Drops a context's variables, and ends the code that runs in it."""
        await self._request("POST", f"/contexts/{quote(context, safe='')}/restart")

    async def remove(self, context: str) -> None:
        await self._request("DELETE", f"/contexts/{quote(context, safe='')}")

    async def _request(self, method: str, path: str, body: bytes | None = None) -> Any:
        with await self._front.open(method, path, body=body) as response:
            return await response.json()
