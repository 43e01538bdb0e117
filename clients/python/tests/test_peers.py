"""A server that is not the gateway, or that misbehaves, causes an error and no hang."""

import asyncio
import io
import json
import struct
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest.mock import Mock, patch

from omnia_sandboxes import AsyncSandbox, Client, Interrupted, Sandbox, SandboxError


def frame(message, flags=0):
    data = json.dumps(message).encode()
    return struct.pack(">BI", flags, len(data)) + data


class Peer(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        self.server.paths.append(self.path)
        if self.path.startswith("/files"):
            self.server.released.wait()
            return
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.command == "DELETE":
            return
        body = b'{"token": "t"}'
        if self.path.endswith("/Run"):
            body = frame({"event": {"start": {"pid": 2}}}) + frame({"event": {"data": {"stdout": "YQ=="}}})
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(body)

    do_DELETE = do_POST


class Peers(unittest.TestCase):
    def setUp(self):
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Peer)
        self.server.paths = []
        self.server.released = threading.Event()
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        for cleanup in (self.server.server_close, self.server.shutdown, self.server.released.set):
            self.addCleanup(cleanup)
        url = f"http://127.0.0.1:{self.server.server_port}"
        self.sandbox = Sandbox(url + "/mcp/team/agent/s", "s", "")
        self.sandbox._front.client = Client(url, token="secret")

    def test_calls_at_once_share_a_token(self):
        async def main():
            await asyncio.gather(*(AsyncSandbox(self.sandbox).code_contexts.restart() for _ in range(4)))

        asyncio.run(main())
        self.assertEqual(sum(path.startswith("/api/acquire/") for path in self.server.paths), 1)

    def test_json_that_is_no_result(self):
        self.assertRaises(Interrupted, self.sandbox.call, "any")

    def test_an_upload_that_nobody_reads(self):
        with patch("omnia_sandboxes._transport.http.SILENCE_SECONDS", 1), self.assertRaises(Interrupted):
            self.sandbox.files.write("file", io.BytesIO(bytes(64 << 20)))

    def test_a_delete_without_an_answer_is_sent_once(self):
        self.assertRaises(Interrupted, self.sandbox.code_contexts.remove, "a")
        self.assertEqual(self.server.paths.count("/contexts/a"), 1)

    def test_the_error_of_a_callback_never_runs_the_command_again(self):
        error = SandboxError("from another call", "Unsupported")
        with self.assertRaises(SandboxError) as raised:
            self.sandbox.commands.run("true", on_stdout=Mock(side_effect=error))
        self.assertEqual((raised.exception, self.server.paths[-1]), (error, "/process.Process/Run"))
