"""usage: fake_gateway.py SANDBOX_TOOLS COMMAND...

Runs a command with a scripted gateway in front of the real tool server. PUT sets the steps for the next requests, and GET lists the
requests since then. A request without a step is forwarded. A step is one of:

    {"status": 429, "body": "...", "headers": {}}   answer this
    {"reason": "NotReady"}                          refuse in MCP
    {"result": {}}                                  answer this in MCP
    {"fault": "close" | "end" | "cut"}              forward, and then send nothing, a stream without a result, or half of the stream
    {"fault": "hang"}                               report progress until the client leaves
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

WAITING = b': ping\n\ndata: {"jsonrpc": "2.0", "method": "notifications/progress",\r\ndata: "params": {"message": "Pending: pulling"}}\r\n\r\n'
JSON = {"Content-Type": "application/json"}
steps, requests = [], []


class Gateway(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def handle(self):
        with suppress(ConnectionError):
            self.handle_one_request()

    def do_PUT(self):
        steps[:], requests[:] = json.loads(self.body()), []
        self.answer(204)

    def do_GET(self):
        self.answer(200, json.dumps(requests))

    def do_DELETE(self):
        self.answer(**(self.next_step() or {"status": 204}))

    def do_POST(self):
        if self.path.startswith("/api/"):  # It plays a release without streams, so that the packages must do without them.
            self.body()
            return self.answer(404, "write the URL as /mcp/NAMESPACE/RUNTIME/SESSION/SANDBOX")
        body, step = self.body(), self.next_step()
        if "status" in step:
            self.answer(**step)
        elif "result" in step:
            self.answer(200, json.dumps({"jsonrpc": "2.0", "id": 1, "result": step["result"]}), JSON)
        elif "reason" in step:
            self.refuse(step["reason"])
        else:
            self.forward(body, step.get("fault"))

    def body(self):
        return self.rfile.read(int(self.headers["Content-Length"]))

    def next_step(self):
        requests.append({"verb": self.command, "url": self.path, **self.headers})
        return steps.pop(0) if steps else {}

    def begin(self, status, headers):
        self.send_response(status)
        for name, value in {"Connection": "close", **headers}.items():
            self.send_header(name, value)
        self.end_headers()

    def answer(self, status, body="", headers=None):
        self.begin(status, {"Content-Length": len(body), **(headers or {})})
        self.wfile.write(body.encode())

    def refuse(self, reason):
        if self.headers["Mcp-Method"] == "tools/list":
            error = {"code": -32000, "message": "refused", "data": {"reason": reason}}
            self.answer(400, json.dumps({"jsonrpc": "2.0", "id": 1, "error": error}), JSON)
        else:
            result = {"isError": True, "content": [{"type": "text", "text": "refused"}], "_meta": {"sandbox.omnia/reason": reason}}
            self.answer(200, json.dumps({"jsonrpc": "2.0", "id": 1, "result": result}), JSON)

    def chunk(self, data):
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))

    def forward(self, body, fault):
        with closing(HTTPConnection(self.server.tool_server)) as upstream:
            upstream.request("POST", "/mcp", body, dict(self.headers))
            response = upstream.getresponse()
            withheld = response.read() if fault else b""
            if fault == "close":
                return
            self.begin(response.status, {"Content-Type": response.headers["Content-Type"], "Transfer-Encoding": "chunked"})
            if response.headers.get_content_type() == "text/event-stream":
                self.chunk(WAITING)
            while fault == "hang":
                self.chunk(WAITING)
                time.sleep(0.05)
            if fault == "cut":
                self.chunk(withheld[: len(withheld) // 2])
                return
            while data := response.read1(65521):
                self.chunk(data)
            self.chunk(b"")


def main(binary, *command):
    with tempfile.TemporaryDirectory() as workdir, ThreadingHTTPServer(("127.0.0.1", 0), Gateway) as server:
        # The limit is for models, and must change nothing for the packages.
        serve = [binary, "serve", "--addr=127.0.0.1:0", f"--workdir={workdir}", "--max-output-bytes=1024"]
        with subprocess.Popen(serve, stderr=subprocess.PIPE, text=True) as tools:
            try:
                server.tool_server = re.search("http://(.*?)/mcp", tools.stderr.readline())[1]
                threading.Thread(target=server.serve_forever, daemon=True).start()
                settings = {"GATEWAY": f"http://127.0.0.1:{server.server_port}", "TOKEN": "secret", "TOKEN_FILE": "", "NAMESPACE": "team"}
                os.environ.update({f"OMNIA_SANDBOX_{name}": value for name, value in settings.items()})
                return subprocess.call(command, timeout=300)
            finally:
                tools.terminate()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
