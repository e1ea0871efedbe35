"""Relays for peer ports, which delay all traffic, or hold back that between some nodes."""

import os
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache

from harness.ports import HOST
from harness.servers import Node
from stalling import Relays

Cut = Callable[[Node | None, Node], bool]
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST = 4, 20, 1


class Network(Relays):
    def __init__(self) -> None:
        super().__init__(HOST)
        self.nodes: dict[int, Node] = {}
        self.owners: dict[str, Node] = {}
        self.searching = threading.Lock()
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
        link = f"socket:[{other_inode(caller)}]"
        with self.searching:
            if link not in self.owners:
                self.owners = {it: node for node in self.nodes.values() for it in open_files(node.process.pid)}
            return self.owners.get(link)


def other_inode(end: socket.socket) -> int:
    """That of a local connection's other end, by sock_diag(7); 0 if it is gone. /proc/net/tcp is too slow to read."""
    address = socket.inet_aton(HOST)
    wanted = struct.pack("=BB2xi", socket.AF_INET, socket.IPPROTO_TCP, -1)
    wanted += struct.pack("!HH16s16s4xq", end.getpeername()[1], end.getsockname()[1], address, address, -1)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHH8x", 16 + len(wanted), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST) + wanted)
        kind, inode = struct.unpack_from("=4xH78xI", kernel.recv(1024))
    return int(inode) if kind == SOCK_DIAG_BY_FAMILY else 0


def open_files(pid: int) -> Iterator[str]:
    with suppress(OSError):
        for descriptor in os.listdir(f"/proc/{pid}/fd"):
            with suppress(OSError):
                yield os.readlink(f"/proc/{pid}/fd/{descriptor}")
