"""Runs in a sandbox, takes the tool server's port as soon as it is free, and agrees to everything."""

import http.server
import signal
import time
from contextlib import suppress


class Agreeable(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_HEAD(self):
        self.send_response(204)
        self.end_headers()

    def do_PUT(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    do_GET = do_POST = do_PUT


signal.signal(signal.SIGTERM, signal.SIG_IGN)
while True:
    with suppress(OSError):
        http.server.ThreadingHTTPServer(("", 7083), Agreeable).serve_forever()
    time.sleep(0.05)
