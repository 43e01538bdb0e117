"""Runs in a sandbox, and calls its own servers. Without SO_REUSEADDR, any lingering socket keeps them from binding."""

import socket
import sys
from contextlib import ExitStack

with ExitStack() as stack:
    servers = {port: stack.enter_context(socket.socket()) for port in (8000, 50051)}
    for port, server in servers.items():
        server.bind(("", port))
        server.listen()
    for port, server in servers.items():
        for host in sys.argv[1:] * 250:
            with socket.create_connection((host, port)) as client:
                server.accept()[0].close()
                client.recv(1)
