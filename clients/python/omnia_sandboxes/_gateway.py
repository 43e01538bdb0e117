"""Settings from the environment, and the URL of a sandbox."""

from __future__ import annotations

import base64
import json
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote, urlencode

from ._errors import SandboxError

DEFAULT_GATEWAY = "http://sandbox-gateway.sandbox-system:8080"
NAMESPACE_FILE = Path("/var/run/secrets/kubernetes.io/serviceaccount/namespace")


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


def default_namespace(token: Callable[[], str]) -> str:
    if namespace := os.environ.get("OMNIA_SANDBOX_NAMESPACE"):
        return namespace
    with suppress(OSError):
        return NAMESPACE_FILE.read_text("utf-8").strip()
    with suppress(ValueError, LookupError, TypeError):
        subject = str(json.loads(base64.urlsafe_b64decode(token().split(".")[1] + "=="))["sub"])
        if subject.startswith("system:serviceaccount:"):
            return subject.split(":")[2]
    raise SandboxError("the namespace is not known: give namespace, or set OMNIA_SANDBOX_NAMESPACE", "Configuration")


def default_gateway() -> str:
    gateway = os.environ.get("OMNIA_SANDBOX_GATEWAY") or DEFAULT_GATEWAY
    if not gateway.startswith(("http://", "https://")):
        raise SandboxError(f"OMNIA_SANDBOX_GATEWAY is {gateway!r}: give a URL like {DEFAULT_GATEWAY}", "Configuration")
    return gateway


def sandbox_url(gateway: str, runtime: str, session: str, sandbox: str | None, namespace: str, **query: str | None) -> str:
    names = [namespace, runtime, session] + ([sandbox] if sandbox else [])
    if not all(name and name[0].isalnum() for name in names):
        raise SandboxError(f"namespace, runtime, session and sandbox must begin with a letter or digit: got {names}", "Configuration")
    url = gateway.rstrip("/") + "/mcp/" + "/".join(quote(name, safe="") for name in names)
    return (url + "?" + urlencode({name: value for name, value in query.items() if value})).rstrip("?")


def must_exist(url: str) -> str:
    return url + ("&" if "?" in url else "?") + "mustExist=true"
