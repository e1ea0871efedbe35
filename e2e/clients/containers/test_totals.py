"""What clients keep in many small pieces has a total, so a node with 128 MiB evicts or refuses, and stays alive."""

import json
import resource
import socket
import struct
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from select import POLLIN, poll
from typing import Any

from harness.hrana import CLOSE, Client, Hrana, Request, execute
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import Node
from harness.sessions import SqlError
from harness.waiting import DEADLINE_SECONDS, wait_for
from large_requests import UPGRADE

OVERLOADED = "TIDEGATE_OVERLOADED"
# This is 7/8 of the limit, less an idle node. A refusal that has waited for memory names a measured figure instead.
NEVER_FITS = "this node has 104 MiB for one"


def store(number: int, size: int) -> Request:
    return {"type": "store_sql", "sql_id": number, "sql": f"SELECT 1 -- {'x' * size}"}


class WebSocket:
    def __init__(self, link: socket.socket) -> None:
        self.link, self.answers = link, link.makefile("rb")
        link.sendall(UPGRADE.encode())
        while self.answers.readline().strip():
            pass
        self.exchange({"type": "hello"})

    def exchange(self, message: object) -> bytes:
        payload = json.dumps(message).encode()
        self.link.sendall(struct.pack("!BBQI", 0x81, 0xFF, len(payload), 0) + payload)
        length = self.answers.read(2)[1]
        return self.answers.read(int.from_bytes(self.answers.read(2)) if length == 126 else length)

    def error_of(self, request: Request) -> str | None:
        answer = json.loads(self.exchange({"type": "request", "request_id": 1, "request": request}))
        return str(answer["error"]["code"]) if "error" in answer else None

    def close(self) -> None:
        self.answers.close()
        self.link.close()


class Totals(unittest.TestCase):
    def setUp(self) -> None:
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        self.node = Node("primary", "--role=primary")
        self.cgroup = self.node.contain(128)
        self.enterContext(self.node).wait_ready()
        self.addCleanup(lambda: self.assertEqual(self.cgroup.oom_kills(), 0, "the node was killed for memory"))
        self.client = self.enterContext(Client(self.node.client_port))
        self.client.run("CREATE TABLE t (v)")

    def connect(self) -> socket.socket:
        return self.enterContext(socket.create_connection((HOST, self.node.client_port), DEADLINE_SECONDS))

    def websocket(self) -> WebSocket:
        opened = WebSocket(self.connect())
        self.addCleanup(opened.close)
        return opened

    def pipeline(self, *requests: Request, baton: str | None = None, prefix: str = "") -> Any:
        return self.client.call(f"{prefix}/v3/pipeline", {"baton": baton, "requests": requests}).body

    def abandon_streams(self, count: int, prefix_of: Callable[[int], str]) -> list[str]:
        texts, batons = [store(it, 1000) for it in range(28)], []
        for number in range(count):
            reply = self.pipeline(*texts, prefix=prefix_of(number))
            self.assertEqual({it["type"] for it in reply["results"]}, {"ok"})
            batons.append(reply["baton"])
        return batons

    def run_stored(self, baton: str, prefix: str = "") -> str:
        reply = self.pipeline({"type": "execute", "stmt": {"sql_id": 1}}, baton=baton, prefix=prefix)
        return str(reply.get("code") or reply["results"][0]["type"])

    def test_streams_with_stored_sql_are_evicted_unless_they_have_a_transaction(self) -> None:
        with Hrana(self.node.client_port) as transaction:
            transaction.send(store(1, 1000))
            transaction.script("BEGIN", "INSERT INTO t VALUES (1)")
            batons = self.abandon_streams(5000, lambda _: "")
            transaction.run("COMMIT")
        self.assertEqual(self.client.run("SELECT v FROM t"), [(1,)])
        self.assertEqual([self.run_stored(it) for it in (batons[0], batons[-100])], ["STREAM_EXPIRED", "ok"])

    def test_databases_share_the_total_and_a_modest_one_keeps_its_streams(self) -> None:
        self.assertEqual(self.node.call("/admin/v1/databases/enable", {}).status, 200)
        for number in range(9):
            self.assertEqual(self.node.call("/admin/v1/databases/create", {"name": f"shop{number}"}).status, 200)
        modest = self.abandon_streams(3, lambda _: "/db/shop8")
        self.abandon_streams(5000, lambda number: f"/db/shop{number % 8}")
        self.assertEqual([self.run_stored(it, "/db/shop8") for it in modest], ["ok"] * 3)

    def fill_websockets(self, count: int, requests: list[Request]) -> None:
        opened = []
        for _ in range(count):
            opened.append(self.websocket())
            if error := next(filter(None, map(opened[-1].error_of, requests)), None):
                break
        self.assertEqual(error, OVERLOADED)
        self.assertEqual(self.client.run("INSERT INTO t VALUES (1) RETURNING v"), [(1,)])
        for it in opened[1:]:
            it.close()
        wait_for("the memory to return", lambda: opened[0].error_of(requests[0] | {"stream_id": 0}) is None, 0.2)

    def test_stored_sql_of_websockets_is_refused(self) -> None:
        self.fill_websockets(400, [store(it, 20_000) for it in range(20)])

    def test_streams_of_websockets_are_refused(self) -> None:
        self.fill_websockets(400, [{"type": "open_stream", "stream_id": it} for it in range(1, 128)])

    def test_cursors_with_small_results_are_refused(self) -> None:
        opened, streams = [self.websocket() for _ in range(30)], range(120)
        for link in opened:
            errors = {link.error_of({"type": "open_stream", "stream_id": it}) for it in streams}
            self.assertEqual(errors, {None})
        batch = {"steps": [{"stmt": {"sql": "SELECT randomblob(50000)"}}]}
        for link in opened:
            for it in streams:
                errors.add(link.error_of({"type": "open_cursor", "stream_id": it, "cursor_id": it, "batch": batch}))
                errors.add(link.error_of({"type": "fetch_cursor", "cursor_id": it, "max_count": 1}))
        self.assertIn(OVERLOADED, errors)

    def test_connections_are_refused(self) -> None:
        request = {"requests": [execute("SELECT length(?)", "x" * 200_000), CLOSE]}
        for _ in range(4000):
            client = self.enterContext(Client(self.node.client_port))
            with suppress(BrokenPipeError, ConnectionResetError):
                if "too many connections" in (message := client.call("/v3/pipeline", request).body.get("message", "")):
                    break
        self.assertIn("node.memory", message)
        self.assertEqual(self.client.run("SELECT 1"), [(1,)])

    def test_long_heads_on_open_connections_are_refused(self) -> None:
        links = [self.connect() for _ in range(2500)]
        self.assertEqual(self.client.run("SELECT 1"), [(1,)])
        for link in links:
            with suppress(BrokenPipeError, ConnectionResetError):
                link.sendall(f"GET /version HTTP/1.1\r\nHost: {HOST}\r\nCookie: {'x' * 60_000}".encode())
        self.assertEqual(self.client.run("SELECT 1"), [(1,)])
        last = poll()
        last.register(links[-1], POLLIN)
        wait_for("the last connection to be closed", lambda: last.poll(0))

    def test_long_packets_on_open_connections_are_refused(self) -> None:
        # A MySQL session outlasts the logins, which an idle HTTP connection need not.
        session, links = self.enterContext(MySql(self.node.mysql_port)), []
        with suppress(SqlError):
            while len(links) < 990:
                links.append(self.enterContext(MySql(self.node.mysql_port)).connection._sock)
        self.assertGreater(len(links), 900)
        for link in links:
            with suppress(BrokenPipeError, ConnectionResetError):
                link.sendall(struct.pack("<I", 65_000) + b"\x03SELECT 1 -- " + b"x" * 64_000)
        self.assertEqual(session.run("SELECT 1"), [(1,)])

    def test_large_writes_of_a_crowd_are_never_told_that_they_cannot_fit(self) -> None:
        def write(_: int) -> str:
            with MySql(self.node.mysql_port) as session:
                try:
                    session.run(f"INSERT INTO t VALUES ('{'x' * 8 * 10**6}')")
                except SqlError as error:
                    return error.message
                except OSError:
                    return "the connection was closed"
            return ""

        with ThreadPoolExecutor(8) as pool:
            messages = list(pool.map(write, range(32)))
        self.assertEqual([it for it in messages if "TOO_LARGE" in it or "for one" in it], [])
        self.assertEqual(self.client.run("SELECT count(*) FROM t"), [(messages.count(""),)])

    def test_a_document_or_text_that_cannot_be_read_is_refused(self) -> None:
        with MySql(self.node.mysql_port) as session:
            session.run("CREATE TABLE d (j JSON, s LONGTEXT) ENGINE = MyISAM")
            session.run("INSERT INTO d (s) VALUES (CONCAT('[', REPEAT('[1],', 1000000), '1]'))")
            nested = "a TEXT PATH '$[0]', NESTED PATH '$[1][*]' COLUMNS (b INT PATH '$')"
            for statement in (
                "SELECT JSON_VALID(s) FROM d",
                "SELECT a FROM d, JSON_TABLE(s, '$[*]' COLUMNS (a INT PATH '$[0]')) x",
                "UPDATE IGNORE d SET j = s",
                f"INSERT IGNORE INTO d (j) VALUES ('[{'[1],' * 10**6}1]')",
                "SELECT MATCH (s) AGAINST ('word' IN BOOLEAN MODE) FROM d",
                f"""SELECT COUNT(a) FROM JSON_TABLE('["{'x' * 10_000}", [{'1,' * 6000}1]]', '$' COLUMNS ({nested})) x""",
            ):
                with self.subTest(statement[:30]), self.assertRaises(SqlError) as refused:
                    session.run(statement)
                self.assertEqual(refused.exception.code, 1041)
            self.assertEqual(session.run("SELECT JSON_LENGTH(JSON_ARRAY(s)), j FROM d"), [(1, None)])

    def test_subscribers_that_do_not_read_share_a_total(self) -> None:
        self.client.run("INSERT INTO t SELECT hex(randomblob(500)) FROM generate_series(1, 10000)")
        links = [self.connect() for _ in range(1000)]
        for link in links:
            link.sendall(f"GET /v1/changes?since=start HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
        wait_for("a subscriber to be given up", lambda: "stopped reading" in self.node.log() or self.cgroup.oom_kills())
        self.assertEqual(self.client.run("SELECT count(*) FROM t"), [(10_000,)])

    def test_a_request_that_never_fits_does_not_wait(self) -> None:
        for megabytes in 22, 26, 47:
            with self.assertRaises(SqlError) as refused:
                self.client.run("INSERT INTO t VALUES (?)", "x" * megabytes * 10**6)
            self.assertEqual(refused.exception.code, "TIDEGATE_TOO_LARGE")
            self.assertIn(NEVER_FITS, refused.exception.message)
        with MySql(self.node.mysql_port) as session:
            for megabytes, words in (18, NEVER_FITS), (60, "send (fewer rows|less at a time)"):
                with self.assertRaises(SqlError) as refused:
                    session.run(f"SELECT length('{'x' * megabytes * 10**6}')")
                self.assertRegex(refused.exception.message, words)
        closing = self.websocket().exchange({"type": "hello", "jwt": "x" * 55 * 10**6})
        self.assertEqual(int.from_bytes(closing[:2]), 1009)


if __name__ == "__main__":
    unittest.main()
