"""Relays for peer ports, which delay all traffic, or hold back that between some nodes."""

import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path

from harness.ports import HOST
from harness.servers import Node
from stalling import Relays

Cut = Callable[[Node | None, Node], bool]


class Network(Relays):
    def __init__(self) -> None:
        super().__init__(HOST)
        self.nodes: dict[int, Node] = {}
        self.delay = 0.0
        self.is_halted = False
        # Of a caller and the node that it calls.
        self.cut: Cut | None = None

    def route(self, node: Node) -> str:
        self.nodes[node.peer_port] = node
        return self.to(node.peer_port)

    def relay(self, caller: socket.socket, port: int) -> None:
        source = cache(lambda: self.node_behind(caller))

        def is_held() -> bool:
            return self.is_halted or ((cut := self.cut) is not None and cut(source(), self.nodes[port]))

        with suppress(OSError), caller, socket.create_connection((HOST, port)) as called:
            answers = threading.Thread(target=self.pass_on, args=(called, caller, is_held), daemon=True)
            answers.start()
            self.pass_on(caller, called, is_held)
            answers.join()

    def pass_on(self, source: socket.socket, target: socket.socket, is_held: Callable[[], bool]) -> None:
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 18):
                time.sleep(self.delay)
                while is_held():
                    time.sleep(0.02)
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def node_behind(self, caller: socket.socket) -> Node | None:
        """The one whose process has the other end."""
        ends = f":{caller.getpeername()[1]:04X} 0100007F:{caller.getsockname()[1]:04X} "
        lines = Path("/proc/net/tcp").read_text().splitlines()
        sockets = {f"socket:[{line.split()[9]}]" for line in lines if ends in line}
        for node in self.nodes.values():
            for descriptor in Path(f"/proc/{node.process.pid}/fd").glob("*"):
                with suppress(OSError):
                    if str(descriptor.readlink()) in sockets:
                        return node
        return None
