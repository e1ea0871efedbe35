"""Relays for peer ports, which can withhold one database's stream from one replica.

Each stream has a connection of its own, whose first bytes hold the replica's name and the database's id.
"""

import socket
import threading
from contextlib import suppress

HEAD_BYTES = 2048


class Relays:
    def __init__(self, host: str) -> None:
        self.host = host
        self.stalled: list[bytes] = []

    def stall(self, replica: str, database_id: str) -> None:
        """Until `stalled` is cleared. What was withheld is lost, so end the primary first."""
        # Fields 2 and 3 of Hello. The name alone would also match the history, which lists every former primary.
        self.stalled.append(b"\x12\x20%b\x1a%c%b" % (database_id.encode(), len(replica), replica.encode()))

    def to(self, port: int) -> str:
        """The URL of a new relay."""
        listener = socket.create_server((self.host, 0))
        threading.Thread(target=self.accept, args=(listener, port), daemon=True).start()
        return f"http://{self.host}:{listener.getsockname()[1]}"

    def accept(self, listener: socket.socket, port: int) -> None:
        while True:
            threading.Thread(target=self.relay, args=(listener.accept()[0], port), daemon=True).start()

    def relay(self, caller: socket.socket, port: int) -> None:
        with suppress(OSError), caller, socket.create_connection((self.host, port)) as called:
            head = bytearray()
            answers = threading.Thread(target=self.copy, args=(called, caller, head, True), daemon=True)
            answers.start()
            self.copy(caller, called, head, False)
            answers.join()

    def copy(self, source: socket.socket, target: socket.socket, head: bytearray, is_answer: bool) -> None:
        is_stalled = False
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if is_answer:
                    is_stalled |= any(hello in head for hello in self.stalled)
                else:
                    head += data[: HEAD_BYTES - len(head)]
                if not is_stalled:
                    target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
