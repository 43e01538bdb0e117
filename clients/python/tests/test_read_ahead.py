"""The stream that has started a process keeps its sandbox in use, so it must not stay open for nobody."""

import asyncio
import gc
import threading
from unittest import mock

from omnia_sandboxes import AsyncSandbox

from .test_create import START
from .test_peers import frame
from .test_snapshots import ByAction, Case


class Endless(ByAction):
    def do_POST(self):
        if "/Start" not in self.path:
            return super().do_POST()
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(frame({"event": START}))
        try:
            self.rfile.read(1)
        finally:
            self.server.closed.set()


class ReadAhead(Case):
    def setUp(self):
        super().setUp()
        self.server.RequestHandlerClass = Endless
        self.server.closed = threading.Event()

    def test_it_ends_with_the_handle(self):
        self.source.commands.run("server", background=True, on_stdout=print)
        for _ in range(1200):  # The event loop may still be finishing the call.
            gc.collect()
            if self.server.closed.wait(0.1):
                return
        self.fail("the stream is still open")

    def test_it_ends_with_the_event_loop(self):
        self.job = asyncio.run(AsyncSandbox(self.source).commands.run("server", background=True, on_stdout=print))
        self.assertTrue(self.server.closed.wait(120))

    @mock.patch("omnia_sandboxes._process.READ_AHEAD_SECONDS", 0)
    def test_it_ends_by_itself_without_a_callback(self):
        self.job = self.source.commands.run("server", background=True)
        self.assertTrue(self.server.closed.wait(120))
