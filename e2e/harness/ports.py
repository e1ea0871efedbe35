#!/usr/bin/env python3
"""Loopback ports for servers that have yet to start. As a program it prints some: ports.py [COUNT]

A port that is only found free can go to any other socket before its server binds it. These stay taken for the kernel,
and only a server that names one and sets SO_REUSEADDR gets it.
"""

import socket
import sys
from contextlib import ExitStack

HOST = "127.0.0.1"


def bound_socket() -> socket.socket:
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((HOST, 0))
    return holder


def reserve_port(stack: ExitStack) -> int:
    """Reserved until the stack closes, also while its server restarts."""
    return int(stack.enter_context(bound_socket()).getsockname()[1])


def lingering_port() -> int:
    """Reserved for a minute, also after this process has ended, by a connection in TIME_WAIT."""
    with bound_socket() as listener:
        listener.listen()
        with socket.create_connection(listener.getsockname()):
            listener.accept()[0].close()
        return int(listener.getsockname()[1])


if __name__ == "__main__":
    print(*(lingering_port() for _ in range(int(sys.argv[1]) if sys.argv[1:] else 1)))
