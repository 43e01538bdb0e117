"""A Client in place of the environment. OTHER_NS and OTHER_KEY belong to a second namespace."""

import asyncio
import os
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest.mock import patch

from omnia_sandboxes import AsyncSandbox, Client, Forbidden, NotReady, Sandbox, SandboxError

GATEWAY = os.environ["OMNIA_SANDBOX_GATEWAY"]
OTHER_NS, OTHER_KEY = os.environ["OTHER_NS"], os.environ["OTHER_KEY"]


def without_settings():
    return patch.dict(os.environ, {name: "" for name in os.environ if name.startswith("OMNIA_SANDBOX_")})


def serve_tls(certificate):
    """Returns the port of a TLS server in front of the gateway."""

    async def copy(reader, writer):
        while data := await reader.read(1 << 16):
            writer.write(data)
        writer.close()

    async def forward(reader, writer):
        from_gateway, to_gateway = await asyncio.open_connection(*GATEWAY.removeprefix("http://").split(":"))
        await asyncio.gather(copy(reader, to_gateway), copy(from_gateway, writer), return_exceptions=True)

    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate)
    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(asyncio.start_server(forward, "127.0.0.1", ssl=context))
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return server.sockets[0].getsockname()[1]


class Clients(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def assert_misconfigured(self, words, action):
        with self.assertRaisesRegex(SandboxError, words) as raised:
            action()
        self.assertEqual(raised.exception.reason, "Configuration")

    def test_two_in_one_process(self):
        (self.folder / "key").write_text(OTHER_KEY + "\n")
        with Sandbox.create("my-agent", "two") as own:
            own.files.write("whose", "own")
            with without_settings():
                for credential in (
                    {"token": OTHER_KEY},
                    {"token": lambda: OTHER_KEY},
                    {"token_file": self.folder / "key"},
                ):
                    client = Client(GATEWAY, namespace=OTHER_NS, **credential)
                    other = Sandbox.create("my-agent", "two", client=client)
                    self.assertFalse(other.files.exists("whose"))
                    self.assertEqual(other.mcp_headers(), {"Authorization": f"Bearer {OTHER_KEY}"})
                listed = asyncio.run(AsyncSandbox.list("my-agent", client=client))
                self.assertEqual([info.session for info in listed], ["two"])
            self.assertEqual(own.files.read("whose"), "own")
        self.assertRaises(Forbidden, Sandbox.connect, "my-agent", "two", client=Client(namespace=OTHER_NS))

    def test_a_private_certificate_authority(self):
        pem = self.folder / "gateway.pem"
        request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
        pem.write_bytes(subprocess.check_output([*request.split(), "-keyout", "-"], stderr=subprocess.DEVNULL))
        url = f"https://127.0.0.1:{serve_tls(pem)}"
        with Sandbox.create("my-agent", client=Client(url, ca_file=pem)) as sandbox:
            self.assertEqual(sandbox.commands.run("echo trusted").stdout, "trusted\n")
        self.assert_misconfigured("certificate.*ca_file", lambda: Sandbox.list("my-agent", client=Client(url)))
        self.assert_misconfigured(
            "reading ca_file", lambda: Sandbox.list("my-agent", client=Client(url, ca_file="missing"))
        )
        with patch.dict(os.environ, SSL_CERT_FILE=str(pem)):
            self.assertTrue(Sandbox.list("my-agent", client=Client(url)))

    def test_wrong_options_are_named(self):
        self.assert_misconfigured("url is", lambda: Client("gateway:8080"))
        self.assert_misconfigured("either token or token_file", lambda: Client(token="a", token_file="b"))
        for option in ("token", "token_file"):
            self.assert_misconfigured(
                option, lambda option=option: Sandbox.list("my-agent", client=Client(**{option: "a b"}))
            )

    def test_from_kubeconfig_needs_no_variables(self):
        with without_settings():
            with Client.from_kubeconfig(namespace=os.environ["NS"]) as client:
                with Sandbox.create("my-agent", client=client) as sandbox:
                    sandbox.files.write("file", "by way of the plugin")
                    self.assertEqual(sandbox.commands.run("cat file -", stdin="!").stdout, "by way of the plugin!")
            self.assertRaisesRegex(NotReady, "not closed", sandbox.commands.run, "true")

    def test_from_kubeconfig_says_what_is_missing(self):
        self.assert_misconfigured("nowhere", lambda: Client.from_kubeconfig(context="nowhere"))
        with patch.dict(os.environ, PATH=str(self.folder)):
            self.assert_misconfigured("kubectl-sandbox .* on the PATH", Client.from_kubeconfig)

    def test_the_plugin_ends_with_its_program(self):
        """It inherits the file, so the pipe ends only when the plugin has."""
        (self.folder / "kubectl-sandbox").write_text(
            '#!/bin/sh\nPATH=${PATH#*:}; exec kubectl-sandbox "$@" 9>"$0.pipe"'
        )
        (self.folder / "kubectl-sandbox").chmod(0o755)
        os.mkfifo(self.folder / "kubectl-sandbox.pipe")
        code = "import os, omnia_sandboxes as o; client = o.Client.from_kubeconfig(); os.kill(os.getpid(), 9)"
        env = {**os.environ, "PATH": f"{self.folder}:{os.environ['PATH']}"}
        with subprocess.Popen([sys.executable, "-c", code], env=env) as program:
            self.assertEqual((self.folder / "kubectl-sandbox.pipe").read_text(), "")
        self.assertEqual(program.returncode, -9)
