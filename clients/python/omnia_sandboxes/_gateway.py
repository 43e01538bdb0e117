"""Settings and MCP over HTTP. Unlike urllib, http.client neither follows redirects nor uses a proxy, so only the gateway sees the token."""

from __future__ import annotations

import base64
import json
import math
import os
import socket
import ssl
import time
from collections.abc import Callable, Generator, Mapping
from contextlib import closing, suppress
from contextvars import ContextVar
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from . import _proxies
from ._errors import NotReady, SandboxError, error_for, interrupted

DEFAULT_GATEWAY = "http://sandbox-gateway.sandbox-system:8080"
NAMESPACE_FILE = Path("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
PROTOCOL_VERSION = "2026-07-28"
CONNECT_SECONDS = 10
# The gateway sends a comment every 30 seconds, so a connection that is silent for this long is dead.
SILENCE_SECONDS = 120
# In a call of AsyncSandbox, this is told of each new connection, so that a cancellation can close it.
CANCELLATION: ContextVar[Callable[[socket.socket], None]] = ContextVar("cancellation")
STATUS_REASONS = {
    400: "BadRequest", 401: "Unauthorized", 403: "Forbidden", 404: "NotFound", 413: "RequestEntityTooLarge",
    429: "TooManyRequests", 503: "NotReady",
}


def token() -> str:
    """Reads the token anew, because projected tokens rotate."""
    file = os.environ.get("OMNIA_SANDBOX_TOKEN_FILE")
    try:
        words = (Path(file).read_text("utf-8") if file else os.environ.get("OMNIA_SANDBOX_TOKEN", "")).split()
    except OSError as error:
        raise SandboxError(f"reading OMNIA_SANDBOX_TOKEN_FILE: {error}", "Configuration") from error
    if len(words) != 1:
        raise SandboxError("give a token for the audience sandbox-gateway: set OMNIA_SANDBOX_TOKEN_FILE or OMNIA_SANDBOX_TOKEN", "Configuration")
    return words[0]


def auth_headers() -> dict[str, str]:
    return {"Authorization": f"Bearer {token()}"}


def default_namespace() -> str:
    if namespace := os.environ.get("OMNIA_SANDBOX_NAMESPACE"):
        return namespace
    with suppress(OSError):
        return NAMESPACE_FILE.read_text("utf-8").strip()
    with suppress(ValueError, LookupError, TypeError):
        subject = str(json.loads(base64.urlsafe_b64decode(token().split(".")[1] + "=="))["sub"])
        if subject.startswith("system:serviceaccount:"):
            return subject.split(":")[2]
    raise SandboxError("the namespace is not known: give namespace, or set OMNIA_SANDBOX_NAMESPACE", "Configuration")


def sandbox_url(runtime: str, session: str, sandbox: str | None, namespace: str | None, **query: str | None) -> str:
    gateway = os.environ.get("OMNIA_SANDBOX_GATEWAY") or DEFAULT_GATEWAY
    if not gateway.startswith(("http://", "https://")):
        raise SandboxError(f"OMNIA_SANDBOX_GATEWAY is {gateway!r}: give a URL like {DEFAULT_GATEWAY}", "Configuration")
    names = [namespace or default_namespace(), runtime, session] + ([sandbox] if sandbox else [])
    if not all(name and name[0].isalnum() for name in names):
        raise SandboxError(f"namespace, runtime, session and sandbox must begin with a letter or digit: got {names}", "Configuration")
    url = gateway.rstrip("/") + "/mcp/" + "/".join(quote(name, safe="") for name in names)
    return (url + "?" + urlencode({name: value for name, value in query.items() if value})).rstrip("?")


def must_exist(url: str) -> str:
    return url + ("&" if "?" in url else "?") + "mustExist=true"


def request(
    url: str, method: str, params: Mapping[str, Any], *, headers: Mapping[str, str] | None = None,
    on_progress: Callable[[str | None, str], None] | None = None, deadline: float = math.inf,
) -> dict[str, Any]:
    """Sends one MCP request, once, and returns its result. on_progress gets the name of the output stream, if any, and the text."""
    meta: dict[str, Any] = {"io.modelcontextprotocol/protocolVersion": PROTOCOL_VERSION, "io.modelcontextprotocol/clientCapabilities": {}}
    if method == "tools/call":
        meta["sandbox.omnia/fullOutput"] = True  # A class's limit of output is meant for models.
    if on_progress:
        meta["progressToken"] = "progress"
    all_headers = {
        "Content-Type": "application/json", "Accept": "application/json, text/event-stream",
        "MCP-Protocol-Version": PROTOCOL_VERSION, "Mcp-Method": method, **(headers or {}),
    }
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": {**params, "_meta": meta}}).encode()
    with closing(_exchange("POST", url, all_headers, body, deadline)) as messages:
        for message in messages:
            if "error" in message:
                raise _rpc_error(message["error"])
            if "result" in message:
                return dict(message["result"])
            if on_progress and message.get("method") == "notifications/progress":
                on_progress(message["params"].get("_meta", {}).get("stream"), message["params"].get("message", ""))
    raise interrupted("the response ended early")


def release(url: str) -> None:
    """Always names the instance, because a URL with neither sandbox nor instance would release the whole session."""
    base, _, query = url.partition("?")
    query = urlencode({"instance": "default", **dict(parse_qsl(query))})
    list(_exchange("DELETE", f"{base}?{query}", {}, None, time.monotonic() + 30))


def _exchange(verb: str, url: str, headers: Mapping[str, str], body: bytes | None, deadline: float) -> Generator[Any, None, None]:
    """Yields the messages of the response. Each request has a new connection: a stale one would leave open whether the request arrived."""
    headers, parts = {**headers, **auth_headers()}, urlsplit(url)

    def timeout(seconds: float) -> float:
        if (remaining := deadline - time.monotonic()) <= 0:  # A response that never pauses would meet no timeout of its socket.
            raise interrupted("timed out")
        return min(seconds, remaining)

    kind = HTTPSConnection if parts.scheme == "https" else HTTPConnection
    with closing(kind(parts.netloc, timeout=timeout(CONNECT_SECONDS))) as connection:
        _connect(connection)
        sock = connection.sock
        try:
            sock.settimeout(timeout(SILENCE_SECONDS))
            # The gateway may refuse a large request before it has read all of it.
            with suppress(ConnectionError, ssl.SSLEOFError):
                connection.request(verb, f"{parts.path}?{parts.query}".rstrip("?"), body, headers)
            with connection.getresponse() as response:
                if response.status >= 300:
                    raise _http_error(response)
                if response.headers.get_content_type() == "application/json" and response.status != 204:
                    yield dict(json.load(response))
                    return
                data = b""
                for line in response:
                    if line.startswith(b"data:"):
                        data += line.removeprefix(b"data:")
                    elif not line.strip() and data.strip():
                        yield dict(json.loads(data))
                        data = b""
                    if not response.isclosed():
                        sock.settimeout(timeout(SILENCE_SECONDS))
        except (OSError, HTTPException, json.JSONDecodeError, UnicodeDecodeError) as error:
            raise interrupted(error) from error


def _connect(connection: HTTPConnection) -> None:
    try:
        connection.connect()
    except OSError as error:
        message = f"connecting to the gateway at {connection.host}:{connection.port}: {error}; check OMNIA_SANDBOX_GATEWAY"
        if isinstance(error, ssl.SSLCertVerificationError) or (isinstance(error, socket.gaierror) and error.errno != socket.EAI_AGAIN):
            raise SandboxError(message, "Configuration") from error
        raise NotReady(message, "Unreachable") from error
    if register := CANCELLATION.get(None):
        register(connection.sock)


def _rpc_error(error: Mapping[str, Any]) -> SandboxError:
    message, data = error["message"], error.get("data")
    return error_for(data.get("reason", "ProtocolError") if isinstance(data, dict) else "ProtocolError", message)


def _http_error(response: HTTPResponse) -> SandboxError:
    text = response.read(64 << 10).decode(errors="replace").strip()
    with suppress(ValueError, LookupError, TypeError):
        if (body := json.loads(text))["jsonrpc"]:
            return _rpc_error(body["error"])
    return status_error(response, text)


def status_error(response: HTTPResponse, text: str) -> SandboxError:
    """Returns the error for a response that names no reason."""
    message = _proxies.describe(response, text)
    delay = response.headers.get("Retry-After", "")
    # These are not the gateway's. A proxy may have passed the request on.
    if response.status in (408, 499) or (response.status >= 500 and not (response.status == 503 and delay)):
        return interrupted(message)
    return error_for(STATUS_REASONS.get(response.status, "ProtocolError"), message, int(delay) if delay.isdecimal() else None)
