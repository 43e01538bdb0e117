"""Reads the configuration of an image from its registry, with the caller's Docker credentials."""

import json
import os
import re
import ssl
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

import platformdirs

from .._errors import SandboxError
from .container import Health, Image

MIRRORS_VARIABLE = "OMNIA_SANDBOX_REGISTRY_MIRRORS"
TIMEOUT_SECONDS = 10
RETRY_DELAYS = (0.5, 2)
# How long a failure is repeated without another attempt.
FAILURE_SECONDS = 300
# The user name that goes with an identity token.
TOKEN_USER = "00000000-0000-0000-0000-000000000000"
_DIGEST = re.compile(r"sha256:[0-9a-f]{64}")


class Unreadable(Exception):
    """The configuration of an image could not be read."""


class Registries:
    """The registries of one run. Its methods block."""

    def __init__(self) -> None:
        entries = os.environ.get(MIRRORS_VARIABLE, "").replace(",", " ").split()
        self._mirrors = dict(entry.partition("=")[::2] for entry in entries)
        if not all(self._mirrors.values()):
            message = f"{MIRRORS_VARIABLE} is not valid: give pairs such as docker.io=mirror.example.com/hub"
            raise SandboxError(message, "Configuration")
        # The last failure of each image, and of each host that has never answered, with its time. Otherwise every
        # sample would wait for a registry that only the nodes can reach.
        self._failures: dict[str, tuple[float, str]] = {}
        self._answered: set[str] = set()

    def read(self, image: str, architecture: str | None) -> Image:
        """architecture is what uname -m prints."""
        self._repeat_failure(image)
        try:
            return _settings(self._config(image, "arm64" if architecture == "aarch64" else "amd64"))
        except Exception as error:  # The libraries, the credential helpers and the registry each have their own.
            cause = " ".join(str(error).split())[:300] or type(error).__name__
            self._failures[image] = (time.monotonic(), cause)
            raise Unreadable(cause) from error

    def _repeat_failure(self, key: str) -> None:
        failed_at, cause = self._failures.get(key, (0, ""))
        if cause and time.monotonic() < failed_at + FAILURE_SECONDS:
            raise Unreadable(cause)

    def _config(self, image: str, architecture: str) -> Any:
        # Only the extras install these, and a harness must still run without them.
        import requests
        from docker import auth
        from docker.utils.utils import parse_repository_tag

        name, _, digest = image.partition("@")
        name, tag = parse_repository_tag(name)
        registry, repository = auth.resolve_repository_name(name)
        if registry == auth.INDEX_NAME and "/" not in repository:
            repository = "library/" + repository
        scheme, _, location = self._mirrors.get(registry, registry).rstrip("/").rpartition("://")
        host, _, repository = f"{location}/{repository}".partition("/")
        self._repeat_failure(host)
        for delay in (*RETRY_DELAYS, None):
            try:
                with _connect(host, repository, insecure=scheme == "http") as client:
                    config = _fetch(client, digest or tag or "latest", architecture)
                self._answered.add(host)
                return config
            except requests.RequestException as error:
                if delay is None and error.response is None and host not in self._answered:
                    self._failures[host] = (time.monotonic(), f"{host} cannot be reached")
                if delay is None or error.response is not None and error.response.status_code < 429:
                    raise
                time.sleep(delay)


def _connect(host: str, repository: str, insecure: bool) -> Any:
    from docker import auth
    from dxf import DXF

    def log_in(client: Any, challenge: Any) -> None:
        login = {key.lower(): value for key, value in (auth.load_config().resolve_authconfig(host) or {}).items()}
        password = login.get("password") or login.get("identitytoken")
        client.authenticate(login.get("username") or TOKEN_USER, password, response=challenge)

    authority = next(Path("/etc/docker/certs.d", host).glob("*.crt"), None)
    trusted = authority or os.environ.get("REQUESTS_CA_BUNDLE") or ssl.get_default_verify_paths().cafile
    return DXF(
        "registry-1.docker.io" if host == auth.INDEX_NAME else host,
        repository,
        log_in,
        insecure,
        tlsverify=str(trusted) if trusted else True,
        timeout=TIMEOUT_SECONDS,
    )


def _fetch(client: Any, reference: str, architecture: str) -> Any:
    """Only asks for the digest if that is in the cache, which does not count against Docker Hub's limit on pulls."""
    digest = reference if _DIGEST.fullmatch(reference) else client.head_manifest_and_response(reference)[0]
    if not _DIGEST.fullmatch(digest or ""):
        return _download(client, reference, architecture)
    file = platformdirs.user_cache_path("omnia-sandboxes") / f"{digest.replace(':', '-')}-{architecture}.json"
    with suppress(OSError, ValueError):  # Another process may be writing it.
        return json.loads(file.read_bytes())
    config = _download(client, digest, architecture)
    with suppress(OSError):
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        file.write_text(json.dumps(config))
    return config


def _download(client: Any, reference: str, architecture: str) -> Any:
    manifest = json.loads(client.get_manifest_and_response(reference)[0])
    if "manifests" not in manifest:
        return json.loads(b"".join(client.pull_blob(manifest["config"]["digest"]))).get("config") or {}
    entries = [entry for entry in manifest["manifests"] if entry.get("platform", {}).get("os", "linux") == "linux"]
    if not entries:
        raise Unreadable("it is not an image for Linux")
    best = max(entries, key=lambda entry: entry.get("platform", {}).get("architecture") == architecture)
    return _download(client, best["digest"], architecture)


def _settings(config: Any) -> Image:
    check = config.get("Healthcheck") or {}
    interval, timeout, start_period = (check.get(key, 0) / 1e9 for key in ("Interval", "Timeout", "StartPeriod"))
    variables = dict(variable.partition("=")[::2] for variable in config.get("Env") or ())
    return Image(
        user=config.get("User") or None,
        entrypoint=tuple(config.get("Entrypoint") or ()),
        cmd=tuple(config.get("Cmd") or ()),
        health=Health(tuple(check.get("Test") or ()), interval, timeout, start_period, check.get("Retries", 0)),
        working_dir=config.get("WorkingDir") or "/",
        home=variables.get("HOME"),
        shell=tuple(config.get("Shell") or ()),
        onbuild=tuple(config.get("OnBuild") or ()),
    )
