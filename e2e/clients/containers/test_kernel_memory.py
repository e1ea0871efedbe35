"""A node counts what the kernel charges to its cgroup, and follows that cgroup's limit. `with-cgroup-v2` runs these tests."""

import json
import re
import socket
import struct
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPResponse

from harness.cgroups import counters
from harness.hrana import CLOSE, Client, execute
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import Node
from harness.sessions import SqlError
from harness.waiting import DEADLINE_SECONDS, wait_for
from large_requests import MIB, UPGRADE

READERS = 450
RESULT_BYTES = 600_000
UNREAD = f"SELECT repeat('x', {RESULT_BYTES})"
# A socket keeps its unsent bytes, one more segment and the kernel's headers.
SOCKET_BYTES_MAX = 128 << 10
IN_FLIGHT_BYTES = 8 * MIB
# An idle node of 256 MiB serves this statement.
LARGE = "SELECT zeroblob(20000000)"
# The kernel remembers each name that it has not found, until it needs the memory.
LOOK_UP_NAMES = "import os, sys\nfor it in range(150_000): os.access(f'{sys.argv[1]}/{it:0250}', os.F_OK)"


class KernelMemory(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node("primary", "--role=primary")
        self.cgroup = self.node.contain(256)
        self.enterContext(self.node).wait_ready()

    def tearDown(self) -> None:
        self.assertEqual(self.cgroup.oom_kills(), 0, "the kernel has killed the node")
        self.assertTrue(self.node.is_ready(), self.node.log()[-2000:])

    def charged(self, line: str) -> int:
        return counters(self.cgroup.memory / "memory.stat")[line]

    def metric(self, name: str) -> float:
        found = re.search(rf"^tidegate_{name}\b\S* (\S+)", self.node.health("/metrics") or "", re.MULTILINE)
        assert found, f"the node does not report {name}"
        return float(found[1])

    def is_served(self, sql: str) -> bool:
        with Client(self.node.client_port) as client:
            try:
                client.send(execute(sql))
            except SqlError as error:
                self.assertIn(error.code, ("TIDEGATE_OVERLOADED", "TIDEGATE_TOO_LARGE"))
                return False
        return True

    def send(self, request: bytes) -> socket.socket:
        link = self.enterContext(socket.create_connection((HOST, self.node.client_port), DEADLINE_SECONDS))
        link.sendall(request)
        return link

    def ask_over_http(self) -> socket.socket:
        body = json.dumps({"requests": [execute(UNREAD), CLOSE]})
        return self.send(f"POST /v3/pipeline HTTP/1.1\r\nHost: {HOST}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    def ask_over_websocket(self) -> socket.socket:
        link = self.send(UPGRADE.encode())
        if not link.recv(4096, socket.MSG_PEEK).startswith(b"HTTP/1.1 101"):
            return link
        link.recv(4096)
        requests = ({"type": "open_stream"}, execute(UNREAD))
        messages = ({"type": "request", "request_id": 1, "request": it | {"stream_id": 1}} for it in requests)
        for message in {"type": "hello"}, *messages:
            payload = json.dumps(message).encode().ljust(126)
            link.sendall(struct.pack("!BBHI", 0x81, 0xFE, len(payload), 0) + payload)
            if b"execute" not in payload:
                link.recv(4096)
        return link

    def ask_over_mysql(self) -> socket.socket:
        session = self.enterContext(closing(MySql(self.node.mysql_port)))
        link = self.enterContext(session.connection._sock.dup())
        link.sendall(struct.pack("<IB", len(UNREAD) + 1, 3) + UNREAD.encode())
        return link

    def pause_readers(self, ask: Callable[[], socket.socket], readers: int) -> list[socket.socket]:
        """Each client waits for the first byte of its result or refusal, and reads nothing."""
        links = []
        for _ in range(readers):
            try:
                links.append(ask())
            except SqlError as error:
                self.assertIn("no memory for another connection", error.message)
                continue
            links[-1].recv(1, socket.MSG_PEEK)
            sockets_max = len(links) * SOCKET_BYTES_MAX + IN_FLIGHT_BYTES
            self.assertLess(self.charged("sock"), sockets_max, f"the sockets of {len(links)} readers")
        return links

    def check_slow_readers(self, ask: Callable[[], socket.socket]) -> None:
        self.assertTrue(self.is_served(LARGE))
        self.pause_readers(ask, READERS)
        print(f"sockets hold {self.charged('sock') / MIB:.0f} MiB", end=" ", flush=True)
        wait_for("room for a large result", lambda: self.is_served(LARGE))
        self.assertIn("stopped reading its result", self.node.log())

    def test_slow_readers_over_http(self) -> None:
        self.check_slow_readers(self.ask_over_http)

    def test_slow_readers_over_websocket(self) -> None:
        self.check_slow_readers(self.ask_over_websocket)

    def test_slow_readers_over_mysql(self) -> None:
        self.check_slow_readers(self.ask_over_mysql)

    def test_sockets_are_counted_and_their_readers_go_on_while_there_is_room(self) -> None:
        links = self.pause_readers(self.ask_over_http, 60)
        self.assertGreater(self.charged("sock"), MIB)
        wait_for("the sockets to be counted", lambda: self.metric("memory_kernel_bytes") > self.charged("sock"))
        before = self.metric("memory_kernel_bytes")
        for link in links:
            with HTTPResponse(link) as response:
                response.begin()
                self.assertIn(b"x" * RESULT_BYTES, response.read())
        wait_for("the sockets to be empty", lambda: self.metric("memory_kernel_bytes") < before - MIB)

    def test_files_in_a_tmpfs_are_counted(self) -> None:
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as file:
            subprocess.run(self.cgroup.around(["fallocate", "--length=200MiB", file.name]), check=True)
            wait_for("the file to be counted", lambda: self.metric("memory_kernel_bytes") > 199 * MIB)
            self.assertGreater(self.metric("memory_held_bytes"), 200 * MIB)
            self.assertFalse(self.is_served(LARGE))
            self.assertTrue(self.is_served("CREATE TABLE t (a)"))
        wait_for("room for a large result", lambda: self.is_served(LARGE))

    def test_caches_that_the_kernel_takes_back_are_not_counted(self) -> None:
        subprocess.run(self.cgroup.around([sys.executable, "-c", LOOK_UP_NAMES, str(self.node.directory)]), check=True)
        self.assertGreater(self.charged("slab_reclaimable"), 64 * MIB)
        self.assertLess(self.metric("memory_kernel_bytes"), 16 * MIB)
        self.assertTrue(self.is_served(LARGE))

    def test_a_changed_limit_is_followed(self) -> None:
        for mib, fits in (1024, True), (128, False), (1024, True):
            self.cgroup.limit_memory(mib * MIB)
            wait_for("the new limit", lambda mib=mib: self.metric("system_memory_bytes") == mib * MIB)
            self.assertEqual(self.is_served("SELECT length(zeroblob(100000000))"), fits, mib)
        self.assertIn("now allows 128 MiB", self.node.log())
