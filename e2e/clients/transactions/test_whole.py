"""A transaction that is sent in one request gives the same answers as its statements sent one by one."""

import re
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from harness.hrana import Client
from interleavings.connections import Connection, HranaConnection, MySqlConnection
from interleavings.history import CONSTRAINT, Answer
from scenario import shared_pair, tokens

CHILD = "CREATE TABLE w_child (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES w (id) ON DELETE CASCADE)"
HRANA_TABLES = [
    "PRAGMA foreign_keys = ON",
    "CREATE TABLE w (id INTEGER PRIMARY KEY, v TEXT)",
    CHILD,
    "CREATE TABLE w_log (v TEXT)",
    "CREATE VIRTUAL TABLE w_text USING fts5(v)",
    "CREATE TRIGGER w_logs AFTER UPDATE ON w BEGIN INSERT INTO w_log VALUES (new.v); END",
]
MYSQL_TABLES = ["CREATE TABLE w (id INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(4))", CHILD]
DROPS = [f"DROP TABLE IF EXISTS {name}" for name in ("w_child", "w", "w_log", "w_other", "w_text")]
INSERT, ROWS = "INSERT INTO w (v) VALUES ('a')", "SELECT id, v FROM w ORDER BY id"
# Each body comes with the number of `whole` events that it causes, or with None if either path may run it.
BODIES = [
    (1, [INSERT, f"{INSERT}, ('b')", "UPDATE w SET v = 'b' WHERE id > 1", ROWS]),
    (1, ["INSERT INTO w_child VALUES (1, 1)", "DELETE FROM w WHERE id = 1", "SELECT * FROM w_child"]),
    (0, ["UPDATE w SET v = 'c'", "INSERT INTO w VALUES (2, 'd')", INSERT]),
    (0, ["UPDATE w SET v = 'c'", "INSERT INTO w_child VALUES (2, 99)"]),
]
HRANA_BODIES = [
    (1, [f"{INSERT} RETURNING id", "INSERT INTO w_child VALUES (7, last_insert_rowid()) RETURNING p"]),
    (1, ["UPDATE w SET v = 'e'", "SELECT * FROM w_log"]),
    (None, ["INSERT INTO w_text VALUES ('high tide')", "SELECT rowid FROM w_text WHERE w_text MATCH 'tide'"]),
]
MYSQL_BODIES = [
    (None, ["INSERT IGNORE INTO w VALUES (2, 'x'), (8, 'too long')", f"{ROWS} LIMIT 1, 1"]),
    (None, ["INSERT INTO w VALUES (2, 'x') ON DUPLICATE KEY UPDATE v = 'y'", "SELECT concat( v,'!') FROM w"]),
    (0, [INSERT, "INSERT INTO w_child VALUES (7, LAST_INSERT_ID())", "SELECT * FROM w_child"]),
    (0, ["DELETE FROM w", "SELECT 9223372036854775807 + 1"]),
]


class Detailed(MySqlConnection):
    """Its answers include the status flags, the warnings, the info and the columns."""

    def answer(self) -> Answer:
        plain, result = super().answer(), vars(self.cursor)["_result"]
        more_results = 8
        details = (result.server_status or 0) & ~more_results, result.warning_count, result.message, result.description
        return Answer(plain.rows, plain.changed, plain.generated_id, message=repr(details))


def one_by_one(connection: Connection, statements: list[str]) -> list[Answer]:
    answers = []
    for sql in statements:
        answers.append(connection.ask(sql))
        if answers[-1].error:
            connection.ask("ROLLBACK")
            break
    return answers


class HranaOnPrimary(unittest.TestCase):
    is_mysql, node = False, 0

    def connect(self, mode: str) -> Connection:
        node = shared_pair(mode)[self.node]
        connection = Detailed(node.mysql_port) if self.is_mysql else HranaConnection(node.client_port)
        self.addCleanup(connection.close)
        self.addCleanup(connection.finish, [])
        return connection

    def with_tables(self, mode: str) -> Connection:
        connection = self.connect(mode)
        self.addCleanup(connection.must, *DROPS)
        connection.must(*DROPS, *(MYSQL_TABLES if self.is_mysql else HRANA_TABLES))
        return connection

    def framed(self, *body: str) -> list[str]:
        return ["BEGIN" if self.is_mysql else "BEGIN IMMEDIATE", *body, "COMMIT"]

    def events(self, mode: str) -> int:
        with Client(shared_pair(mode)[0].health_port) as client:
            client.connection.request("GET", "/metrics")
            text = client.connection.getresponse().read().decode()
        return sum(map(int, re.findall(r'tidegate_transaction_events_total\{.*"whole".*\} (\d+)', text)))

    def test_a_batch_answers_as_its_statements_do(self) -> None:
        bodies = [*BODIES, *(MYSQL_BODIES if self.is_mysql else HRANA_BODIES)]
        state = "SELECT LAST_INSERT_ID(), ROW_COUNT(), FOUND_ROWS()" if self.is_mysql else "SELECT last_insert_rowid()"
        for mode in "serial", "concurrent":
            one = self.with_tables(mode)
            expected = [(one_by_one(one, self.framed(*body)), one.ask(state), one.ask(ROWS)) for _, body in bodies]
            one = self.with_tables(mode)
            # A replica has the new tables once it has answered this read.
            one.must(ROWS)
            for (events, body), answers in zip(bodies, expected, strict=True):
                with self.subTest(mode=mode, body=body):
                    before = self.events(mode)
                    self.assertEqual((one.ask_batch(self.framed(*body)), one.ask(state), one.ask(ROWS)), answers)
                    if events is not None:
                        self.assertEqual(self.events(mode) - before, events, "whole events")

    def test_a_batch_does_not_commit_an_open_transaction(self) -> None:
        one, other = self.with_tables("concurrent"), self.connect("concurrent")
        other.must("CREATE TABLE w_other (id INT PRIMARY KEY)")
        self.addCleanup(other.ask, "ROLLBACK")
        other.must(self.framed()[0], "INSERT INTO w_other VALUES (1)")
        self.assertIsNone(one.ask_batch(self.framed("INSERT INTO w VALUES (2, 'b')"))[-1].error)
        other.must("ROLLBACK")
        self.assertEqual(one.ask(ROWS).rows, [(2, "b")])
        self.assertEqual(one.ask("SELECT count(*) FROM w_other").rows, [(0,)])

    def test_failing_batches_leave_those_of_other_clients_intact(self) -> None:
        one, before = self.with_tables("serial"), self.events("serial")

        def send(connection: Connection, first: int) -> None:
            for key in range(first, first + 6):
                insert = f"INSERT INTO w VALUES ({key}, 'a')"
                second = f"UPDATE w SET v = 'b' WHERE id = {key}" if key % 3 else insert
                answers = connection.ask_batch(self.framed(insert, second))
                self.assertEqual(answers[-1].error, None if key % 3 else CONSTRAINT)

        with ThreadPoolExecutor(6) as threads:
            list(threads.map(send, [self.connect("serial") for _ in range(6)], range(1, 37, 6)))
        self.assertEqual(one_by_one(one, self.framed(ROWS))[1].rows, [(key, "b") for key in range(1, 37) if key % 3])
        self.assertGreater(self.events("serial"), before, "whole events")

    def test_a_read_only_token_cannot_write_in_a_batch(self) -> None:
        node = shared_pair("concurrent", tokens()[0])[self.node]
        admin = self.enterContext(closing(HranaConnection(node.client_port, tokens()[1]["admin"])))
        self.addCleanup(admin.finish, ["w"])
        admin.must(HRANA_TABLES[1], ROWS)
        token = tokens()[1]["reader"]
        reader = (
            Detailed(node.mysql_port, user="reader", password=token)
            if self.is_mysql
            else HranaConnection(node.client_port, token)
        )
        self.addCleanup(reader.close)
        answers = reader.ask_batch(self.framed(INSERT))
        self.assertTrue(answers[-1].error)
        self.assertEqual(answers, one_by_one(reader, self.framed(INSERT)))
        self.assertEqual(admin.ask(ROWS).rows, [])


class HranaThroughReplica(HranaOnPrimary):
    node = 1


class MySqlOnPrimary(HranaOnPrimary):
    is_mysql = True


class MySqlThroughReplica(MySqlOnPrimary):
    node = 1
