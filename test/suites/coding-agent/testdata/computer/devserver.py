"""A development server on loopback.

It serves a page, and sends the file "version" over a WebSocket whenever that changes.
"""

import base64
import hashlib
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PAGE = b"""<!doctype html><body>connecting<script>
const socket = new WebSocket(location.origin.replace("http", "ws"));
socket.onmessage = ({ data }) => {
  document.body.innerText = data;
  fetch("/saw?" + encodeURIComponent(data + document.cookie + location.search));
};
</script>"""


class Server(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if "sbx" in str(self.headers) or "preview=" in str(self.headers) + self.path:
            print("a token has arrived", flush=True)
        if self.headers["Host"] != "localhost:3000":  # as real ones do, against DNS rebinding
            return self.send_error(403)
        if self.headers["Upgrade"] == "websocket":
            return self.push()
        if self.path.startswith("/saw?"):
            print("the page saw", self.path[5:], flush=True)
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.send_header("Content-Length", str(len(PAGE)))
        self.end_headers()
        self.wfile.write(PAGE)

    def push(self):
        key = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", "websocket")
        self.send_header("Sec-WebSocket-Accept", base64.b64encode(hashlib.sha1(key.encode()).digest()).decode())
        self.end_headers()
        sent = None
        while True:
            if (version := Path("version").read_bytes()) != sent:
                self.wfile.write(bytes([0x81, len(version)]) + version)
                sent = version
            time.sleep(0.02)


with ThreadingHTTPServer(("127.0.0.1", 3000), Server) as server:
    print("listening", flush=True)
    server.serve_forever()
