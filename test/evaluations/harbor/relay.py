"""Stands between a client and the gateway, and breaks their connections as the end of a replica does."""

import socket
import socketserver
import threading
from contextlib import suppress
from urllib.parse import urlsplit


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, gateway: str) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self._gateway = urlsplit(gateway)
        self._clients: set[socket.socket] = set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, client: socket.socket, address: object) -> None:
        self._clients.add(client)
        with socket.create_connection((self._gateway.hostname, self._gateway.port)) as gateway:
            threading.Thread(target=_copy, args=(gateway, client), daemon=True).start()
            _copy(client, gateway)
        self._clients.discard(client)

    def cut(self) -> int:
        """Breaks the open connections, and returns how many there were."""
        clients = list(self._clients)
        for client in clients:
            _hang_up(client)
        return len(clients)

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()


def _copy(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    _hang_up(target)


def _hang_up(connection: socket.socket) -> None:
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
