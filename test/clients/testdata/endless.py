"""A web server whose responses never end. It accepts every upgrade."""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        upgrade = self.headers["Upgrade"]
        self.send_response(101 if upgrade else 200)
        if upgrade:
            self.send_header("Connection", "Upgrade")
            self.send_header("Upgrade", upgrade)
        self.end_headers()
        self.wfile.write(b"begun")
        self.rfile.read()


ThreadingHTTPServer.request_queue_size = 100
server = ThreadingHTTPServer(("127.0.0.1", 3000), Handler)
print("listening", flush=True)
server.serve_forever()
