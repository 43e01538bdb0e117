"""Starts a server in a sandbox that sends the headers in its query, and prints the link to its preview."""

from omnia_sandboxes import Sandbox

SERVER = """
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

class Server(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        for name, value in parse_qsl(urlsplit(self.path).query):
            self.send_header(name, value)
        self.end_headers()
        if self.path == "/forwarded-host":
            self.wfile.write(self.headers.get("X-Forwarded-Host", "none").encode())
        else:
            self.wfile.write(b"from the sandbox")

with ThreadingHTTPServer(("127.0.0.1", 3000), Server) as server:
    print("listening", flush=True)
    server.serve_forever()
"""

sandbox = Sandbox.create("my-agent")
next(sandbox.commands.run(["python3", "-c", SERVER], background=True).output())
print(sandbox.get_url(3000))
