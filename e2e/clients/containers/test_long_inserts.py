"""A replica sends the pieces of a long MySQL INSERT together, because each round trip holds the write lock."""

import socket
import socketserver
import threading
import unittest
from contextlib import suppress
from select import select
from typing import Any

from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import Node, single_node
from harness.sessions import SqlError

ROWS = 45_000
PIECES = ROWS // 128
TABLE = "CREATE TABLE {}(id INT AUTO_INCREMENT PRIMARY KEY, k INT UNIQUE, v VARCHAR(9))"


class Relay(socketserver.ThreadingTCPServer):
    """It counts how often a replica speaks after its primary has."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__((HOST, 0), socketserver.BaseRequestHandler)
        self.port, self.round_trips = port, 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: socket.socket, _: object) -> None:
        with suppress(OSError), socket.create_connection((HOST, self.port)) as primary:
            for it in request, primary:
                it.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            last = primary
            while data := (speaker := select([request, primary], [], [])[0][0]).recv(1 << 20):
                self.round_trips += speaker is request and last is primary
                (primary if speaker is request else request).sendall(data)
                last = speaker


def rows(count: int, odd: str = "") -> str:
    """The odd row is the 5,000th."""
    return ",".join(odd if odd and it == 4999 else f"({it},'row-{it:05}')" for it in range(count))


class LongInserts(unittest.TestCase):
    def setUp(self) -> None:
        self.primary = self.enterContext(single_node())
        self.relay = self.enterContext(Relay(self.primary.peer_port))
        self.addCleanup(self.relay.shutdown)
        address = f"--primary=http://{HOST}:{self.relay.server_address[1]}"
        self.replica = self.enterContext(Node("replica", "--role=replica", address))
        self.replica.wait_ready()

    def test_the_pieces_share_round_trips(self) -> None:
        with MySql(self.replica.mysql_port) as session:
            for table, columns in ("plain", "k INT, v VARCHAR(9)"), ("counted", TABLE.partition("(")[2][:-1]):
                session.run(f"CREATE TABLE {table}({columns})")
                before = self.relay.round_trips
                session.run(f"INSERT INTO {table}(k, v) VALUES {rows(ROWS)}")
                self.assertIn(self.relay.round_trips - before, range(1, PIECES // 2), table)
                self.assertEqual(session.value(f"SELECT count(*) FROM {table}"), ROWS)

    def answers(self, node: Node, mode: str) -> list[Any]:
        table, answers = f"{node.name}_{mode}", list[Any]()
        insert, repeated, long = f"INTO {table}(k, v) VALUES ", "(7,'again')", "(4999,'longer than nine')"
        with MySql(node.mysql_port) as session:
            session.script(TABLE.format(table), f"SET tidegate_transactions = '{mode}'")
            for sql in (
                f"INSERT {insert}{rows(9000, repeated)}",
                f"INSERT {insert}{rows(9000, long)}",
                "BEGIN",
                f"INSERT {insert}(-1,'kept')",
                f"INSERT {insert}{rows(9000, repeated)}",
                f"INSERT IGNORE {insert}{rows(9000, long)}",
                "COMMIT",
                f"INSERT {insert}{rows(10_000, repeated)} ON DUPLICATE KEY UPDATE v = 'updated'",
                f"REPLACE {insert}{rows(11_000)}",
            ):
                try:
                    session.run(sql)
                    answers.append((session.cursor.rowcount, session.cursor.lastrowid, session.run("SHOW WARNINGS")))
                except SqlError as error:
                    answers.append((error.code, error.message.replace(table, "t")))
                answers.append(session.run(f"SELECT count(*), sum(id), sum(k), max(v) FROM {table}"))
        return answers

    def test_a_replica_answers_as_its_primary_does(self) -> None:
        for mode in "serial", "concurrent":
            expected = self.answers(self.primary, mode)
            self.assertEqual([expected[0][0], expected[1][0][0], expected[-1][0][0]], [1062, 0, 11_001])
            self.assertEqual(self.answers(self.replica, mode), expected)


if __name__ == "__main__":
    unittest.main()
