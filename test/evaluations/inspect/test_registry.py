"""Reads images from a mock registry with tokens and indexes, as Docker Hub has. These tests need no cluster."""

import base64
import hashlib
import json
import os
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from omnia_sandboxes._evaluations.registry import Registries, Unreadable

REPOSITORY = "/v2/hub/library/app/"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        credential = self.headers["Authorization"]
        if self.path.startswith("/token?") and credential == "Basic " + base64.b64encode(b"me:secret").decode():
            status, body = 200, b'{"token": "pull"}'
        elif credential != "Bearer pull":
            status, body = 401, b""
        else:
            self.server.methods.append(self.command)
            body = self.server.content.get(self.path, b"")
            status = 200 if body else 404
        self.send_response(status)
        host = self.headers["Host"]
        self.send_header("WWW-Authenticate", f'Bearer realm="https://{host}/token",service="s",scope="p"')
        self.send_header("Docker-Content-Digest", digest_of(body))
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body if self.command == "GET" else b"")

    do_HEAD = do_GET


def digest_of(body):
    return "sha256:" + hashlib.sha256(body).hexdigest()


def push(registry, **users):
    """Tags an index as latest, with a user for each architecture. It returns the digest."""

    def store(kind, document):
        body = json.dumps(document).encode()
        for name in (digest_of(body), "latest"):
            registry.content[f"{REPOSITORY}{kind}/{name}"] = body
        return {"digest": digest_of(body)}

    entries = [{"platform": {"os": "unknown"}}]  # an attestation
    for architecture, user in users.items():
        manifest = store("manifests", {"config": store("blobs", {"config": {"User": user}})})
        entries.append({**manifest, "platform": {"os": "linux", "architecture": architecture}})
    return store("manifests", {"manifests": entries})["digest"]


@pytest.fixture
def registry(tmp_path, monkeypatch):
    subprocess.run(
        "openssl req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=a "
        "-addext subjectAltName=IP:127.0.0.1",
        shell=True,
        check=True,
    )
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("cert", "key")
    Path("config.json").write_text('{"credsStore": "test"}')
    Path("docker-credential-test").write_text("""#!/bin/sh\necho '{"Username": "me", "Secret": "secret"}'""")
    Path("docker-credential-test").chmod(0o755)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.content, server.methods = {}, []
        for name, value in {
            "OMNIA_SANDBOX_REGISTRY_MIRRORS": f"docker.io=127.0.0.1:{server.server_port}/hub",
            "no_proxy": "*",
            "DOCKER_CONFIG": tmp_path,
            "XDG_CACHE_HOME": tmp_path,
            "REQUESTS_CA_BUNDLE": tmp_path / "cert",
            "PATH": f"{tmp_path}:{os.environ['PATH']}",
        }.items():
            monkeypatch.setenv(name, str(value))
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


def test_an_index_gives_the_tasks_architecture(registry):
    push(registry, arm64="arm", amd64="intel")
    assert [Registries().read("app", architecture).user for architecture in (None, "aarch64")] == ["intel", "arm"]


def test_the_cache_goes_by_digest(registry):
    digest = push(registry, amd64="first")
    Registries().read("app", None)
    registry.methods.clear()
    for name in ("docker.io/library/app:latest", f"app:other@{digest}"):
        assert Registries().read(name, None).user == "first"
    assert registry.methods == ["HEAD"]
    push(registry, amd64="second")
    assert Registries().read("app", None).user == "second"


def test_a_missing_image_does_not_affect_others(registry):
    push(registry, amd64="app")
    registries = Registries()
    with pytest.raises(Unreadable, match="404"):
        registries.read("app:missing", None)
    assert registries.read("app", None).user == "app"
