"""A load balancer that gives each connection to the next node that listens, and can break connections."""

import itertools
import select
import socket
import threading
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from typing import Any

from harness.ports import HOST
from harness.servers import Node


class Balancer(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, *nodes: Node) -> None:
        super().__init__((HOST, 0), BaseRequestHandler)
        self.nodes, self.turns = nodes, itertools.count()
        self.url = f"http://{HOST}:{self.server_address[1]}"
        self.requested = threading.Event()
        self.requests = bytearray()
        # Bytes that clients have received.
        self.delivered = 0
        # Each response ends after so many bytes of its body.
        self.cut: int | None = None
        # A request with these bytes is served, but its response is lost.
        self.unanswered: bytes | None = None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()

    def finish_request(self, request: Any, client_address: Any) -> None:
        first = next(self.turns) % len(self.nodes)
        for node in self.nodes[first:] + self.nodes[:first]:
            with socket.socket() as server, suppress(OSError):
                if server.connect_ex((HOST, node.client_port)):
                    continue
                self.relay(request, server)
            return

    def relay(self, client: socket.socket, server: socket.socket) -> None:
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        is_lost, offset = False, None
        while data := (source := select.select([client, server], [], [])[0][0]).recv(1 << 18):
            if source is client:
                is_lost |= self.unanswered is not None and self.unanswered in data
                offset = None
                self.requests += data
                server.sendall(data)
                self.requested.set()
                continue
            if is_lost:
                return
            if offset is None:
                offset = -data.find(b"\r\n\r\n") - 4
            if self.cut is not None and offset + len(data) > self.cut:
                client.sendall(data[: self.cut - offset])
                return
            offset += len(data)
            self.delivered += len(data)
            client.sendall(data)
