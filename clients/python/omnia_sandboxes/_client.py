"""Which gateway a program calls, and as whom."""

import functools
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import weakref
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from yarl import URL

from . import _gateway
from ._blocking import in_thread
from ._errors import SandboxError


class Client:
    """A gateway and a credential, for Sandbox and AsyncSandbox. What is left out comes from the environment.

    token is a token for the gateway or a key, or a function that returns one. That function is called, or token_file
    is read, whenever the credential is sent. ca_file has the certificates to trust in place of the system's. proxy
    is the URL of an HTTP proxy through which the gateway is reached, and "" means none.
    """

    def __init__(
        self,
        url: str | None = None,
        *,
        token: str | Callable[[], str] | None = None,
        token_file: str | os.PathLike[str] | None = None,
        namespace: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        proxy: str | None = None,
    ) -> None:
        if url is not None and not url.startswith(("http://", "https://")):
            raise _misconfigured(f"url is {url!r}: give a URL like {_gateway.DEFAULT_GATEWAY}")
        if token is not None and token_file is not None:
            raise _misconfigured("give either token or token_file")
        self._url = url
        self._source = "OMNIA_SANDBOX_GATEWAY" if url is None else "the Client's url and ca_file"
        self._credential = token
        self._token_file = token_file
        self._namespace = namespace
        self._ca_file = None if ca_file is None else os.fspath(ca_file)
        self._given_proxy = proxy
        self._proxy_source = "OMNIA_SANDBOX_PROXY" if proxy is None else "the Client's proxy"
        self._stop_plugin: Callable[[], object] | None = None

    @classmethod
    def from_kubeconfig(
        cls,
        kubeconfig: str | os.PathLike[str] | None = None,
        *,
        context: str | None = None,
        namespace: str | None = None,
    ) -> Client:
        """Uses sandboxes with your own rights, through the plugin kubectl sandbox. The defaults are kubectl's.

        The plugin runs until the client is closed or the program ends.
        """
        flags = {"kubeconfig": kubeconfig, "context": context, "namespace": namespace}
        plugin, settings = _start_plugin([f"--{name}={os.fspath(value)}" for name, value in flags.items() if value])
        client = cls(settings["url"], token=settings["token"], namespace=settings["namespace"], proxy="")
        client._source = "that the Client is not closed"
        finalizer: Any = weakref.finalize(client, _stop_plugin, plugin)
        finalizer.atexit = False  # Other exit handlers may still release sandboxes. It ends when its input closes.
        client._stop_plugin = finalizer
        return client

    def close(self) -> None:
        """Stops the plugin, if the client has one. It releases no sandbox."""
        if self._stop_plugin:
            self._stop_plugin()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()

    def _sandbox_url(
        self,
        runtime: str,
        session: str,
        sandbox: str | None,
        namespace: str | None,
        **query: str | None,
    ) -> str:
        gateway = self._url or _gateway.default_gateway()
        namespace = namespace or self._namespace or _gateway.default_namespace(self._token)
        return _gateway.sandbox_url(gateway, runtime, session, sandbox, namespace, **query)

    def _token(self) -> str:
        if self._token_file is not None:
            try:
                return _one_word(Path(self._token_file).read_text("utf-8"), "token_file")
            except OSError as error:
                raise _misconfigured(f"reading token_file: {error}") from error
        if self._credential is None:
            return _gateway.token()
        return _one_word(self._credential() if callable(self._credential) else self._credential, "token")

    def _headers(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self._token()}"}

    async def _authorize(self) -> dict[str, str]:
        """Like _headers, but a function that fetches the token does not block the event loop."""
        return await in_thread(self._headers) if callable(self._credential) else self._headers()

    def _proxy(self) -> URL | None:
        text = os.environ.get("OMNIA_SANDBOX_PROXY") if self._given_proxy is None else self._given_proxy
        if not text:
            return None
        with suppress(ValueError):
            proxy = URL(text.strip())
            if proxy.scheme in ("http", "https") and proxy.host and proxy.port and str(proxy.relative()) in ("", "/"):
                return proxy
        # The message leaves the text out, because that may have a password.
        raise _misconfigured(f"{self._proxy_source} is not valid: give a URL like http://proxy.example.com:3128")

    def _tls(self, url: str) -> ssl.SSLContext | bool:
        if not url.startswith("https://") and not self._proxy():
            return True
        try:
            return _trusting(self._ca_file, ssl.get_default_verify_paths())
        except OSError as error:
            raise _misconfigured(f"reading ca_file {self._ca_file}: {error}: give a file in PEM format") from error


@functools.lru_cache(maxsize=32)
def _trusting(ca_file: str | None, _defaults: object) -> ssl.SSLContext:
    """Loading certificates is slow, and only requests with the same context share connections."""
    return ssl.create_default_context(cafile=ca_file)


def _misconfigured(message: str) -> SandboxError:
    return SandboxError(message, "Configuration")


def _one_word(text: str, option: str) -> str:
    words = text.split()
    if len(words) != 1:
        raise _misconfigured(f"{option} has {len(words)} words: give one token for the gateway, or one key")
    return words[0]


def _start_plugin(flags: list[str]) -> tuple[subprocess.Popen[bytes], dict[str, str]]:
    program = ["kubectl-sandbox"] if shutil.which("kubectl-sandbox") else ["kubectl", "sandbox"]
    remedy = "from_kubeconfig needs a kubeconfig, and the plugin kubectl-sandbox of this release on the PATH"
    with tempfile.TemporaryFile() as log:
        try:
            # In its own session, Ctrl-C does not end it before the program has released its sandboxes.
            plugin = subprocess.Popen(
                [*program, "mcp", "--listen=127.0.0.1:0", "--attached", *flags],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                start_new_session=True,
                creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
            )
        except OSError as error:
            raise _misconfigured(f"{remedy}: {error}") from error
        assert plugin.stdout
        try:
            return plugin, dict(json.loads(plugin.stdout.readline()))
        except BaseException as error:
            _stop_plugin(plugin)
            if not isinstance(error, ValueError):
                raise
            log.seek(0)
            raise _misconfigured(f"{remedy}: {log.read(4096).decode(errors='replace').strip()}") from None


def _stop_plugin(plugin: subprocess.Popen[bytes]) -> None:
    with plugin:
        plugin.terminate()  # A forked process may keep its input open.
