"""One node for a measurement, on free ports and in a temporary directory."""

import http.client
import json
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

LISTENERS = ("client", "mysql", "peer", "health")


@dataclass
class Node:
    pid: int
    ports: dict[str, int]

    def call(self, path: str, body: object = None) -> Any:
        connection = http.client.HTTPConnection("127.0.0.1", self.ports["client"], timeout=60)
        try:
            connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body))
            return json.load(connection.getresponse())
        finally:
            connection.close()


@contextmanager
def started(program: str) -> Iterator[Node]:
    sockets = {kind: socket.create_server(("127.0.0.1", 0)) for kind in LISTENERS}
    ports = {kind: one.getsockname()[1] for kind, one in sockets.items()}
    for one in sockets.values():
        one.close()
    command = [program, "serve", "--node-id=bench", "--role=primary", "--log-level=error", "--until-stdin-closes"]
    command += [f"--{kind}-addr=127.0.0.1:{port}" for kind, port in ports.items()]
    with (
        tempfile.TemporaryDirectory() as directory,
        subprocess.Popen([*command, f"--data-dir={directory}/data"], stdin=subprocess.PIPE) as process,
    ):
        node = Node(process.pid, ports)
        while not is_ready(node):
            if process.poll() is not None:
                sys.exit("the node has ended")
            time.sleep(0.05)
        yield node


def is_ready(node: Node) -> bool:
    with suppress(OSError):
        return bool(node.call("/status")["ready"])
    return False
