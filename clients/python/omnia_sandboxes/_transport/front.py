"""The gateway's routes beside MCP: its API for one sandbox, and the streams that the sandbox's own token opens."""

import asyncio
import copy
import json
import math
import struct
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from .. import _gateway, _settings
from .._client import Client
from .._errors import Ended, Interrupted, Limit, Lost, NotReady, SandboxError, ToolError, interrupted, wrong_option
from . import http, mcp
from .files import FILES_HEADER, KnownFiles
from .http import Response
from .refusals import ReadError, checked, tool_error
from .wait import Wait, together

RETRY_DELAYS = (0.2, 1.0)
# How long a call that has broken off waits to learn whether its sandbox has restarted.
LOSS_CHECK_SECONDS = 30
# The gateway reads such a body before it refuses it. The refusal of a larger one can be lost with its connection.
SMALL_BODY_BYTES = 128 << 10
# The gateway gives these reasons before it has passed a request on. A new token may cure them.
STALE_TOKEN = ("Unauthorized", "Suspended", "SandboxEnded")
# The routes of these actions end with the runtime.
RUNTIME_ACTIONS = ("search", "snapshots", "delete-snapshot", "build", "build-progress", "find-upload", "outcome")


async def retry[T](action: Callable[[], Awaitable[T]], deadline: float = math.inf) -> T:
    """Repeats an action after a temporary error, until the deadline. The action must be safe to run twice."""
    for delay in RETRY_DELAYS:
        try:
            return await action()
        except SandboxError as error:
            temporary = isinstance(error, (NotReady, Interrupted)) or error.reason == "TooManyRequests"
            if not temporary or time.monotonic() >= deadline:
                raise
            await asyncio.sleep(min(error.retry_after or delay, 10))
    return await action()


class Stream:
    """The messages of a stream of Connect RPC."""

    def __init__(self, front: Front, response: Response) -> None:
        self._front = front
        self._response = response
        self.close = response.close
        self.read_ahead = response.read_ahead

    async def next(self, read_error: ReadError = tool_error) -> Any:
        """Returns None at the end."""
        try:
            message = await self._next(read_error)
        except (Interrupted, ToolError) as error:
            await self._front.raise_if_lost(error)
            raise
        if self._front.others and message and "end" in message.get("event", ()):
            await self._front.check_group_afterwards()
        return message

    async def _next(self, read_error: ReadError) -> Any:
        is_end, size = struct.unpack(">BI", await self._response.read_exactly(5))
        data = await self._response.read_exactly(size)
        with http.reading():
            message = json.loads(data)
        if not is_end:
            return message
        await self._response.finish()
        if "error" in message:
            raise read_error(message["error"])
        return None


@dataclass(frozen=True)
class Grant:
    """A sandbox's token, and what its acquire has said about its users."""

    token: str
    full_root: bool
    user: str | None


class Grants:
    """The current grant of a sandbox, and the requests for a new one. All copies of a Front share them."""

    def __init__(self) -> None:
        self.current: Grant | None = None
        self.renewals: dict[asyncio.AbstractEventLoop, asyncio.Future[Grant | None]] = {}


class Front:
    """One sandbox at the gateway, given its URL for MCP. Threads and event loops may share it."""

    def __init__(self, url: str, client: Client | None = None) -> None:
        self.url = url
        self.client = client or Client()
        self._gateway, _, self._route = url.partition("/mcp/")
        # The image, size, network and snapshot that the caller chose. A sandbox without them is not this one.
        self.settings: Mapping[str, object] = {}
        self.hosts: _settings.KnownHosts | None = None
        # If it is set, only this start of the tool server serves requests.
        self.boot_id: str | None = None
        self.fail_on_loss = False
        self.killed = False
        self.files = KnownFiles()
        # With fail_on_loss, the other members of its group by name.
        self.others: Mapping[str, Front] = {}
        self._user: str | None = None
        self._grants = Grants()

    def as_user(self, user: str | None) -> Front:
        """Returns a front whose requests run as a user. None leaves the choice to the class."""
        if user is None:
            return self
        if not isinstance(user, str) or not user:
            raise wrong_option("user", user, 'the name of a user of the image, such as "root"')
        front = copy.copy(self)
        front._user = user
        return front

    def alone(self) -> Front:
        """Returns a front that does not check the other members of its group."""
        front = copy.copy(self)
        front.others = {}
        return front

    def in_session(self, session: str) -> Front:
        """Returns a new front for the sandbox of the same name in another session."""
        path, mark, query = self._route.partition("?")
        namespace, runtime, _, *sandbox = path.split("/")
        route = "/".join([namespace, runtime, session, *sandbox])
        return Front(f"{self._gateway}/mcp/{route}{mark}{query}", self.client)

    async def until_restart(self) -> Front:
        """Returns a front that reaches only the tool server that runs now."""
        front = copy.copy(self)
        front.boot_id = self.boot_id or await self.current_boot_id()
        return front

    async def api(
        self,
        action: str,
        body: Mapping[str, object],
        headers: Mapping[str, str] | None = None,
        deadline: float = math.inf,
        must_exist: bool = False,
    ) -> Any:
        """Calls the gateway's API with the caller's own token."""
        route = "/".join(self._route.split("/")[:2]) if action in RUNTIME_ACTIONS else self._route
        url = f"{self._gateway}/api/{action}/{_gateway.must_exist(route) if must_exist else route}"
        data = json.dumps({name: value for name, value in body.items() if value is not None}).encode()
        headers = {"Content-Type": "application/json", **(headers or {}), **await self.client._authorize()}
        with await checked(await self._request("POST", url, headers, data, deadline)) as response:
            return await response.json()

    async def upload(self, token: str, archive: AsyncIterator[bytes], size: int) -> None:
        """Sends the files of a build, with the token that the action find-upload has returned."""
        url = f"{self._gateway}/api/upload?{urlencode({'token': token})}"
        response = await http.send(self.client, "PUT", url, {"Content-Length": str(size)}, archive, math.inf)
        with await checked(response):
            await response.finish()

    async def pages(self, action: str, query: Mapping[str, object]) -> list[Any]:
        """Returns the items of all pages of a search."""
        items: list[Any] = []
        while True:
            page = await self.api(action, query)
            items += page.get("items") or []
            if not page.get("continue"):
                return items
            query = {**query, "continue": page["continue"]}

    def forget_token(self) -> None:
        self._grants.current = None

    async def call_tool(self, tool: str, arguments: Mapping[str, Any], deadline: float) -> dict[str, Any]:
        """Calls a tool over MCP, which knows neither settings nor boot IDs."""
        await self.check_unchanged(deadline)
        try:
            result = await mcp.call(self.client, self.url, tool, arguments, deadline, self.files)
        except (Interrupted, ToolError) as error:
            await self.raise_if_lost(error)
            raise
        if self.fail_on_loss:
            await self.check_group_afterwards()
            await self.current_boot_id(deadline)
        return result

    async def check_unchanged(self, deadline: float, resume: bool = True) -> None:
        """Raises Ended if the sandbox no longer has its settings, and with fail_on_loss Lost if it has restarted."""
        if (self.settings or self.hosts) and resume:
            await self._acquire({}, deadline)
        elif self.settings or self.hosts:
            self._confirm(await self.api("info", {}, deadline=deadline))
        if self.fail_on_loss:
            await self.current_boot_id(deadline)

    async def current_boot_id(self, deadline: float = math.inf) -> str:
        with await self.open("GET", "/health", deadline=deadline) as response:
            if boot_id := response.headers.get("Omnia-Boot-Id"):
                return boot_id
        raise SandboxError("the response lacks the header Omnia-Boot-Id: have your proxy pass it on", "ProtocolError")

    async def check_group(self) -> None:
        """Raises Lost if another member has restarted. It asks each, because the server learns of that later."""

        async def check(name: str, other: Front) -> None:
            wait = Wait(f"group's member {name}", LOSS_CHECK_SECONDS, None)
            try:
                await wait.repeat(lambda: other.alone().current_boot_id(wait.deadline))
            except Lost:
                raise Lost(f"member {name} has restarted or got a new pod: create a new group", "Lost") from None

        if self.others:
            await together(check(name, other) for name, other in self.others.items())

    async def check_group_afterwards(self) -> None:
        """It raises no error that would let the caller believe that a call has not run."""
        try:
            await self.check_group()
        except (NotReady, Limit) as error:
            raise interrupted(error) from error

    async def raise_if_lost(self, error: SandboxError) -> None:
        """With fail_on_loss, it returns only if no loss has caused the error. It resumes no sandbox."""
        grant = self._grants.current
        if not self.fail_on_loss or not grant:
            return
        try:
            (await self._send(grant, "GET", "/health", deadline=http.after(LOSS_CHECK_SECONDS))).close()
        except Lost, Ended:
            raise
        except SandboxError as unanswered:
            if unanswered.reason == "Suspended":
                raise self._lost() from error
            raise Interrupted(str(error), "Interrupted") from unanswered
        await self.check_group_afterwards()

    async def open(
        self,
        method: str,
        path: str,
        query: Mapping[str, object] | None = None,
        body: bytes | AsyncIterator[bytes] | None = None,
        content_type: str = "application/json",
        *,
        deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Response:
        """Sends a request to the sandbox, once. A body that is streamed or large gets a new token first."""

        async def send(grant: Grant) -> Response:
            if self._user and not grant.full_root and self._user != grant.user:
                problem = f"this sandbox cannot run anything as {self._user!r}"
                remedy = "leave user out, or use a class with fullRoot (kubectl sandbox init --full-root writes one)"
                raise SandboxError(f"{problem}: {remedy}", "UserUnsupported")
            try:
                return await self._send(grant, method, path, query, body, content_type, deadline, read_error)
            except Interrupted as error:
                await self.raise_if_lost(error)
                raise

        await self.check_group()
        grant = self._grants.current
        if grant and (body is None or isinstance(body, bytes) and len(body) <= SMALL_BODY_BYTES):
            try:
                return await send(grant)
            except SandboxError as error:
                if error.reason not in STALE_TOKEN:
                    raise
        return await send(await self._renew(deadline))

    async def _send(
        self,
        grant: Grant,
        method: str,
        path: str,
        query: Mapping[str, object] | None = None,
        body: bytes | AsyncIterator[bytes] | None = None,
        content_type: str = "application/json",
        deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Response:
        query = {**(query or {}), "bootID": self.boot_id, "username": None if path == "/health" else self._user}
        given = {name: value for name, value in query.items() if value is not None}
        url = f"{self._gateway}{path}?{urlencode(given, errors='surrogateescape')}".rstrip("?")
        headers = {"Content-Type": content_type, "X-Access-Token": grant.token, "Omnia-Accept-Notice": "true"}
        response = await self._request(method, url, headers, body, deadline)
        if response.status == 410 and self.boot_id and "Omnia-Reason" not in response.headers:
            response.close()
            raise self._lost()
        return await checked(response, read_error)

    async def _request(
        self,
        method: str,
        url: str,
        headers: dict[str, str],
        body: bytes | AsyncIterator[bytes] | None,
        deadline: float,
    ) -> Response:
        """Sends a request that assumes the known files."""
        response = await http.send(self.client, method, url, {**headers, **self.files.headers}, body, deadline)
        if current := response.headers.get(FILES_HEADER):
            self.files.id = current
            if self.fail_on_loss:
                response.close()
                raise self._lost()
        return response

    def _lost(self) -> SandboxError:
        message = "the sandbox has restarted or got a new pod, so its processes"
        if self.fail_on_loss:
            return Lost(message + " and its files outside of volumes are gone: create a new sandbox", "Lost")
        return ToolError(message + " are gone", "NotFound")

    async def _renew(self, deadline: float) -> Grant:
        """Calls at once share a token, but not a failure."""
        loop = asyncio.get_running_loop()
        renewals = self._grants.renewals
        if running := renewals.get(loop):
            await asyncio.wait([running], timeout=None if deadline == math.inf else deadline - time.monotonic())
            if running.done() and (shared := running.result()):
                return shared
        own = renewals[loop] = loop.create_future()
        grant = None
        try:
            answer = await self._acquire({"issueToken": True}, deadline)
            info = answer.get("info") or {}
            grant = Grant(str(answer["token"]), info.get("fullRoot", False), info.get("user"))
            self._grants.current = grant
            return grant
        finally:
            renewals.pop(loop, None)
            own.set_result(grant)

    async def _acquire(self, body: Mapping[str, object], deadline: float) -> Any:
        """Resumes a suspended sandbox, and never creates one. Somebody else may have, with the same session."""
        return self._confirm(await self.api("acquire", body, deadline=deadline, must_exist=True))

    def _confirm(self, answer: Mapping[str, Any]) -> Any:
        if option := _settings.unconfirmed(self.settings, answer):
            message = f"the session's sandbox no longer has the {option} setting that this one was created with"
            raise Ended(message + ": create a new sandbox", "SandboxEnded")
        if self.hosts and not self.hosts.accepts(answer):
            raise Ended("the session has a new sandbox with other hosts: create a new sandbox", "SandboxEnded")
        return answer

    async def call(
        self,
        procedure: str,
        message: Mapping[str, object],
        *,
        deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Any:
        """Makes a unary call of Connect RPC."""
        body = json.dumps(message).encode()
        with await self.open("POST", procedure, body=body, deadline=deadline, read_error=read_error) as response:
            return await response.json()

    async def stream(
        self,
        procedure: str,
        message: Mapping[str, object],
        suffix: bytes = b"",
        *,
        deadline: float = math.inf,
        read_error: ReadError = tool_error,
    ) -> Stream:
        """Opens a stream of Connect RPC. The suffix follows the request's message as it is."""
        data = json.dumps(message).encode()
        body = struct.pack(">BI", 0, len(data)) + data + suffix
        kind = "application/connect+json"
        response = await self.open("POST", procedure, None, body, kind, deadline=deadline, read_error=read_error)
        return Stream(self, response)
