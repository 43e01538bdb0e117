"""Builds a template from a Dockerfile. The server parses it, and the build goes on without this client."""

import asyncio
import math
import tempfile
import time
import uuid
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from . import _build_context
from ._blocking import in_thread, notify
from ._errors import BuildFailed, Interrupted, NotReady, SandboxError
from ._output import OnText
from ._transport.front import Front

# It is longer than the server's default limit, whose error says more.
BUILD_SECONDS = 4500
POLL_SECONDS = 0.25
# How long a call is repeated while the gateway or the server is unavailable.
OUTAGE_SECONDS = 120
MAX_DOCKERFILE_BYTES = 48 << 10
PIECE_BYTES = 256 << 10
# How many lines of the log an error quotes.
QUOTED_LINES = 20


@dataclass(frozen=True)
class Template:
    """The result of a build. id is that of its snapshot, and cached is true if an equal build had already made it.

    entrypoint and cmd are those of the Dockerfile, each a program with its arguments.
    """

    id: str
    cached: bool
    entrypoint: tuple[str, ...]
    cmd: tuple[str, ...]


def _read_dockerfile(file: Path) -> str:
    try:
        with file.open("rb") as opened:
            data = opened.read(MAX_DOCKERFILE_BYTES + 1)
        if len(data) > MAX_DOCKERFILE_BYTES:
            raise BuildFailed(f"{file} is larger than 48 KiB: move its scripts into files", "Invalid")
        return data.decode("utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise BuildFailed(f"the Dockerfile cannot be read ({error}): give one in UTF-8", "Invalid") from None


class Build:
    """One caller's build. All its requests have one ID, so repeating one starts no second build."""

    def __init__(self, front: Front, timeout: float, on_log: OnText | None) -> None:
        self._front = front
        self._id = str(uuid.uuid4())
        self._deadline = time.monotonic() + timeout
        self._on_log = on_log
        self._is_starting = False

    async def parse(self, file: Path, dockerfile: Mapping[str, object], options: Mapping[str, object]) -> Any:
        """Has the server check a Dockerfile, and returns its DockerfileInfo. The arguments are those of run."""
        try:
            return (await self._start(file, dockerfile, {**options, "dryRun": True}))["dockerfile"]
        except SandboxError as error:
            if error.reason == "Invalid":
                raise BuildFailed(str(error), error.reason) from None
            raise

    async def run(
        self,
        folder: Path,
        file: Path,
        dockerfile: Mapping[str, object],
        options: Mapping[str, object],
    ) -> Template:
        """dockerfile has the fields of the request's dockerfile, except for its text and its files."""
        parsed = await self.parse(file, dockerfile, options)
        if sources := parsed.get("sources"):
            dockerfile = {**dockerfile, "files": await self._upload(folder, file, sources)}
        self._is_starting = True
        await self._start(file, dockerfile, options)
        self._is_starting = False
        answer = await self._follow()
        return Template(
            answer["snapshotID"],
            answer["reason"] == "Cached",
            tuple(parsed.get("entrypoint", ())),
            tuple(parsed.get("cmd", ())),
        )

    async def cancel(self) -> None:
        """Ends the build. An evictable one goes on while an equal build waits for it."""
        answer = await self._front.api("delete-snapshot", {"snapshot": self._id})
        if self._is_starting and not answer.get("deleted"):
            raise NotReady(f"the request for build {self._id} is still on its way", "NotReady")

    async def _start(self, file: Path, dockerfile: Mapping[str, object], options: Mapping[str, object]) -> Any:
        request = {**options, "id": self._id, "dockerfile": {**dockerfile, "text": _read_dockerfile(file)}}
        return await self._call("build", request)

    async def _upload(self, folder: Path, file: Path, sources: Sequence[str]) -> str:
        with tempfile.TemporaryFile() as archive:
            try:
                digest = await in_thread(lambda: _build_context.pack(folder, file, sources, archive))
            except OSError as error:
                message = f"the files to copy cannot be packed ({error}): correct that, or list them in .dockerignore"
                raise BuildFailed(message, "Invalid") from None
            size = archive.tell()

            async def send() -> None:
                found = await self._front.api("find-upload", {"hash": digest})
                if not found["present"]:
                    await self._front.upload(found["token"], _pieces(archive), size)

            await self._persist(send)
        return digest

    async def _follow(self) -> Any:
        offset = 0
        last_lines: deque[str] = deque(maxlen=QUOTED_LINES)
        while True:
            answer = await self._call("build-progress", {"id": self._id, "logOffset": offset})
            log = answer.get("log", {})
            lines = log.get("lines", [])
            offset = log.get("offset", 0) + len(lines)
            last_lines.extend(lines)
            for line in lines:
                await notify(self._on_log, line)
            if not lines and answer["phase"] == "Ready":
                return answer
            if not lines and answer["phase"] == "Failed":
                message = "\n".join([f"the build has failed: {answer['message']}", *last_lines])
                raise BuildFailed(message, answer.get("reason", "Unknown"))
            if time.monotonic() >= self._deadline:
                state = answer.get("message", "it is starting")
                raise NotReady(f"build {self._id} has not finished ({state}): call again to wait for it", "NotReady")
            if not lines:
                await asyncio.sleep(POLL_SECONDS)

    async def _call(self, action: str, body: Mapping[str, object]) -> Any:
        return await self._persist(lambda: self._front.api(action, body))

    async def _persist[T](self, action: Callable[[], Awaitable[T]]) -> T:
        give_up = math.inf
        while True:
            try:
                return await action()
            except SandboxError as error:
                give_up = min(give_up, self._deadline, time.monotonic() + OUTAGE_SECONDS)
                temporary = isinstance(error, (NotReady, Interrupted)) or error.reason == "TooManyRequests"
                if not temporary or time.monotonic() >= give_up:
                    raise
                await asyncio.sleep(1)


async def _pieces(archive: IO[bytes]) -> AsyncIterator[bytes]:
    archive.seek(0)
    while piece := await in_thread(lambda: archive.read(PIECE_BYTES)):
        yield piece
