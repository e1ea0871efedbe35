"""Many HTTP clients in one thread, which parse no more of an answer than they must."""

import json
import random
import select
import socket
import time
from collections import defaultdict

from harness.hrana import CLOSE, execute
from harness.ports import HOST

INSERT = "INSERT INTO items (v) VALUES ('0123456789012345678901234567890123456789')"
BODY = json.dumps({"requests": [execute(INSERT), CLOSE]})
HEAD = "POST /db/{}/v3/pipeline HTTP/1.1\r\nhost: {}\r\ncontent-length: {}\r\n\r\n"


class Inserters:
    """Each has a database, and the ports among which it chooses anew for every request."""

    def __init__(self, clients: list[tuple[str, list[int]]]) -> None:
        self.poll = select.epoll()
        self.idle: dict[int, list[socket.socket]] = defaultdict(list)
        self.busy: dict[int, tuple[socket.socket, int, bytes, list[int], bytearray]] = {}
        for name, ports in clients:
            self.send((HEAD.format(name, HOST, len(BODY)) + BODY).encode(), ports)

    def send(self, request: bytes, ports: list[int]) -> None:
        port = random.choice(ports)
        if not self.idle[port]:
            self.idle[port].append(socket.create_connection((HOST, port)))
            self.poll.register(self.idle[port][0], select.EPOLLIN)
        connection = self.idle[port].pop(0)
        self.busy[connection.fileno()] = (connection, port, request, ports, bytearray())
        connection.sendall(request)

    def run(self, seconds: float) -> tuple[int, int]:
        """How many were acknowledged, and how many failed."""
        deadline, answered, acknowledged = time.monotonic() + seconds, 0, 0
        while time.monotonic() < deadline:
            for descriptor, _ in self.poll.poll(0.05):
                connection, port, request, ports, answer = self.busy[descriptor]
                if not (data := connection.recv(4096)):
                    raise ConnectionError(f"port {port} has closed a connection: {answer!r}")
                answer += data
                is_chunked = b"chunked" in answer
                if answer.endswith(b"\r\n0\r\n\r\n") if is_chunked else 0 < answer.count(b"{") == answer.count(b"}"):
                    answered += 1
                    acknowledged += b'"affected_row_count":1' in answer
                    self.idle[port].append(connection)
                    self.send(request, ports)
        return acknowledged, answered - acknowledged

    def close(self) -> None:
        self.poll.close()
        for connection, *_ in self.busy.values():
            connection.close()
