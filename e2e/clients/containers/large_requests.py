"""A lone node with 256 MiB serves large requests or refuses them clearly, through every door, and stays alive."""

import json
import socket
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial

from harness.hrana import CLOSE, Client
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import Node
from harness.sessions import SqlError
from harness.waiting import DEADLINE_SECONDS

MIB = 1 << 20
DOORS = ("/v1/execute", "/v1/batch", "/v2/pipeline", "/v3/pipeline", "/v3/cursor", "websocket")
UPGRADE = (
    f"GET / HTTP/1.1\r\nHost: {HOST}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: hrana3\r\n\r\n"
)
IN_LIST = "SELECT count(*) FROM m WHERE a IN ({})"
Statement = dict[str, object]


def blob(mib: int) -> Statement:
    return {"sql": "INSERT INTO h VALUES (?)", "args": [{"type": "blob", "base64": "AAAA" * (mib * MIB // 3)}]}


def text(mib: int) -> str:
    return f"INSERT INTO m (c) VALUES ('{'x' * mib * MIB}')"


def pairs(rows: int) -> str:
    return "INSERT INTO m (a, b) VALUES " + ",".join(f"({it},{it})" for it in range(rows))


def in_list(items: int) -> str:
    return IN_LIST.format(",".join("1" * items))


class LargeRequests(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node("primary", "--role=primary")
        self.cgroup = self.node.contain(256)
        self.enterContext(self.node).wait_ready()
        self.assertTrue(self.mysql("CREATE TABLE m (a INT, b INT, c LONGTEXT)"))
        self.assertTrue(self.hrana(DOORS[0], {"sql": "CREATE TABLE h (c)"}))

    def tearDown(self) -> None:
        self.assertEqual(self.cgroup.oom_kills(), 0)
        self.assertTrue(self.node.is_ready())

    def is_served(self, answer: str) -> bool:
        if "affected_row_count" in answer:
            return True
        self.assertRegex(answer, "TIDEGATE_(OVERLOADED|TOO_LARGE)")
        self.assertIn("memory", answer)
        return False

    def post(self, path: str, body: object) -> bool:
        with Client(self.node.client_port) as client:
            # A refusal may arrive before the body has been sent.
            with suppress(BrokenPipeError, ConnectionResetError):
                client.connection.request("POST", path, json.dumps(body), client.headers)
            return self.is_served(client.connection.getresponse().read().decode())

    def websocket(self, *requests: Statement) -> list[str]:
        """The connection stays open, so that memory which it keeps is missed later."""
        link = self.enterContext(socket.create_connection((HOST, self.node.client_port), DEADLINE_SECONDS))
        answers = self.enterContext(link.makefile("rb"))
        link.sendall(UPGRADE.encode())
        while answers.readline().strip():
            pass

        def ask(**message: object) -> str:
            payload = json.dumps(message).encode()
            link.sendall(struct.pack("!BBQI", 0x81, 0xFF, len(payload), 0) + payload)
            length = answers.read(2)[1]
            return answers.read(int.from_bytes(answers.read(2)) if length == 126 else length).decode(errors="replace")

        ask(type="hello")
        ask(type="request", request_id=1, request={"type": "open_stream", "stream_id": 1})
        return [ask(type="request", request_id=2, request=it | {"stream_id": 1}) for it in requests]

    def hrana(self, door: str, statement: Statement) -> bool:
        request: Statement = {"type": "execute", "stmt": statement}
        if door == "websocket":
            return self.is_served(self.websocket(request)[0])
        if door.endswith("pipeline"):
            return self.post(door, {"requests": [request, CLOSE]})
        return self.post(door, request if door.endswith("execute") else {"batch": {"steps": [{"stmt": statement}]}})

    def stored(self, sql: str) -> bool:
        store = {"type": "store_sql", "sql_id": 1, "sql": sql}
        return self.post("/v3/pipeline", {"requests": [store, {"type": "execute", "stmt": {"sql_id": 1}}, CLOSE]})

    def mysql(self, sql: str) -> bool:
        with closing(MySql(self.node.mysql_port)) as session:
            try:
                session.run(sql)
            except SqlError as error:
                self.assertIn("memory", error.message)
                self.assertEqual(session.run("SELECT 1"), [(1,)])
                return False
            return True

    def count(self, rows: str) -> object:
        with Client(self.node.client_port) as client:
            return client.run(f"SELECT count(*) FROM {rows}")[0][0]

    def test_large_values_are_served(self) -> None:
        self.assertTrue(self.hrana("/v3/pipeline", blob(24)))
        for door in (*DOORS, *["websocket"] * 8):
            self.assertTrue(self.hrana(door, blob(10)), door)
        self.assertTrue(self.mysql(text(17)))

    def test_long_statements_are_served(self) -> None:
        self.assertTrue(self.mysql(in_list(100_000)))
        self.assertTrue(self.stored(in_list(100_000)))
        self.assertTrue(self.mysql(pairs(80_000)))

    def test_what_never_fits_is_refused(self) -> None:
        self.assertFalse(self.hrana("/v3/pipeline", blob(60)))
        for door in DOORS:
            self.assertFalse(self.hrana(door, {"sql": in_list(450_000)}), door)
        self.assertFalse(self.stored(in_list(450_000)))
        self.assertFalse(self.post("/v1/batch", {"batch": {"steps": [{"stmt": {}}] * 2_000_000}}))
        self.assertFalse(self.mysql(text(50)))
        self.assertEqual((self.count("h"), self.count("m")), (0, 0))

    def test_an_idle_node_never_asks_for_a_retry(self) -> None:
        codes = set()
        for mib in range(36, 56, 4):
            with Client(self.node.client_port) as client:
                statement = {"sql": "SELECT length(?)", "args": [{"type": "text", "value": "x" * mib * MIB}]}
                client.connection.request("POST", DOORS[0], json.dumps({"stmt": statement}), client.headers)
                codes.add(json.load(client.connection.getresponse()).get("code"))
        self.assertEqual(codes - {None}, {"TIDEGATE_TOO_LARGE"})

    def test_a_budget_beyond_the_limit_is_warned_of(self) -> None:
        warning = "node.memory exceeds the 256 MiB"
        self.assertNotIn(warning, self.node.log())
        self.node = Node("lavish", "--role=primary", "--memory=1GiB")
        self.cgroup = self.node.contain(256)
        self.enterContext(self.node).wait_ready()
        self.assertIn(warning, self.node.log())

    def run_sql(self, sql: str, *texts: str) -> bool:
        return self.hrana(DOORS[0], {"sql": sql, "args": [{"type": "text", "value": it} for it in texts]})

    def test_a_sort_larger_than_memory_is_stopped_only_if_its_rows_are_large(self) -> None:
        fill = "INSERT INTO h SELECT randomblob({}) FROM generate_series(1, {})"
        sorts = ("SELECT count(*) FROM (SELECT c FROM h GROUP BY c)", "CREATE INDEX i ON h (c)")
        for size, fits in (500_000, False), (3_000, True):
            self.assertTrue(self.run_sql("DELETE FROM h"))
            for _ in range(3):
                self.assertTrue(self.run_sql(fill.format(size, 90_000_000 // size)))
            self.assertEqual([self.run_sql(it) for it in sorts], [fits] * 2, size)

    def test_a_document_is_refused_only_if_its_distinct_terms_do_not_fit(self) -> None:
        self.assertTrue(self.run_sql("CREATE VIRTUAL TABLE f USING fts5 (c)"))
        for terms, fits in (1_200_000, False), (200_000, True):
            document = " ".join(f"w{it % terms:06x}" for it in range(1_200_000))
            self.assertEqual(self.run_sql("INSERT INTO f VALUES (?)", document), fits, terms)
        self.assertEqual((self.count("f"), self.count("f('w000007')")), (1, 1))

    def test_nothing_runs_behind_a_refused_begin(self) -> None:
        write: Statement = {"type": "execute", "stmt": {"sql": "INSERT INTO h VALUES (1)"}}
        # The first batch is refused before it runs, and the second before it is decoded.
        for steps in ([{"stmt": {"sql": in_list(450_000)}}], [{"stmt": {"sql": ""}}] * 700_000):
            batch: Statement = {"type": "batch", "batch": {"steps": [{"stmt": {"sql": "BEGIN"}}, *steps]}}
            refused, behind = self.websocket(batch, write)
            self.assertFalse(self.is_served(refused))
            self.assertIn("STREAM_LOST", behind)
            with Client(self.node.client_port) as client:
                client.connection.request("POST", "/v3/pipeline", json.dumps({"requests": [batch]}), client.headers)
                self.assertEqual(client.connection.getresponse().status, 413)
        self.assertEqual(self.count("h"), 0)

    def test_small_writers_pass_a_full_budget(self) -> None:
        self.node = Node("full", "--role=primary", "--request-memory=4MiB", "--request-bytes-max=1MiB")
        self.enterContext(self.node).wait_ready()
        head = f"POST /v3/pipeline HTTP/1.1\r\nHost: {HOST}\r\nContent-Length: {MIB}\r\n\r\n".encode()
        for _ in range(4):
            link = self.enterContext(socket.create_connection((HOST, self.node.client_port), DEADLINE_SECONDS))
            link.sendall(head + b" " * (MIB - 1))
        # A request that is counted could displace a body that is still arriving, so MySQL goes first.
        with closing(MySql(self.node.mysql_port)) as session:
            session.run("CREATE TABLE m (a INT)")
            for sql in ("BEGIN", "INSERT INTO m VALUES (1)", "ROLLBACK", "INSERT INTO m VALUES (2)") * 20:
                session.run(sql)
        self.assertFalse(self.mysql(f"SELECT '{'x' * 100_000}'"))
        self.assertTrue(self.hrana(DOORS[0], {"sql": "CREATE TABLE h (c)"}))
        for door in DOORS:
            self.assertTrue(self.hrana(door, {"sql": "INSERT INTO h VALUES (1)"}), door)
        self.assertEqual((self.count("h"), self.count("m")), (len(DOORS), 20))

    def test_many_at_once_are_stored_or_refused(self) -> None:
        kinds = [
            [partial(self.hrana, door, blob(10)) for door in DOORS] * 3,
            [partial(self.mysql, text(10))] * 8,
            [partial(self.mysql, pairs(10_000))] * 24,
            [partial(self.stored, in_list(60_000)), partial(self.mysql, in_list(60_000))] * 2,
        ]
        with ThreadPoolExecutor(sum(map(len, kinds))) as pool:
            started = [[pool.submit(it) for it in kind] for kind in kinds]
        blobs, texts, inserts, _ = (sum(it.result() for it in kind) for kind in started)
        self.assertGreater(blobs + texts + inserts, 0)
        self.assertEqual((self.count("h"), self.count("m")), (blobs, texts + 10_000 * inserts))


if __name__ == "__main__":
    unittest.main()
