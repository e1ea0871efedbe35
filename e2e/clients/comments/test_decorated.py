"""Runs random statements twice, the second time with comments among their words, and expects the same answers."""

import random

import pairs
from harness import sizes
from harness.cases import require_compared
from harness.hrana import Hrana, execute
from harness.mysql import MySql
from harness.sessions import SqlError

# The comments in which release 0.5.0 sent options, by the place where it looked for them.
LEADING = [
    f"/*tidegate:{lock}{wait}*/{extent}"
    for lock in ("update", "share")
    for wait in ("", " nowait", " skip")
    for extent in ("", "/*tidegate:tables*/", "/*tidegate:outer*/", "/*tidegate:ids*/")
] + ["/*tidegate:stream*/"] * 12
TRAILING = [
    *(f"/*tidegate: {word}*/" for word in ("warn", "strict", "lost", "foreign keys on", "foreign keys off")),
    "/*tidegate: warn*/ /*tidegate: foreign keys off*/",
    "/*tidegate:lasting*/",
    "/*tidegate:untimed*/",
    "/*tidegate*/",
    "/*tidegate:declared CREATE TABLE x (y)*/",
    *(f"/*{role}*/" for role in ("assigned", "last insert id", "explained", "named lock", "matched")),
]
# The hints name the table `c` and its column `n`.
ANYWHERE = [*LEADING, *TRAILING, "/*tidegate:next*/", *["/*tidegate: index ignore 63 6e*/"] * 20]

SCHEMA = [
    "DROP TABLE IF EXISTS c",
    "DROP TABLE IF EXISTS p",
    "CREATE TABLE p ( id INTEGER PRIMARY KEY , name VARCHAR(3) )",
    "CREATE TABLE c ( id INTEGER PRIMARY KEY , p INTEGER , n INTEGER , FOREIGN KEY ( p ) REFERENCES p ( id ) )",
    "CREATE INDEX c_n ON c ( n )",
    "INSERT INTO p VALUES ( 1 , 'a' ) , ( 2 , 'B' ) , ( 3 , 'c' )",
]
# A comment can stand at each space. Each `#` becomes a small number.
COMMON = [
    "INSERT INTO c VALUES ( ## , # , # )",
    "INSERT INTO c VALUES ( ## , # , # )",
    "REPLACE INTO c VALUES ( # , 1 , # )",
    "INSERT INTO p VALUES ( # , 'long' )",
    "UPDATE c SET p = # WHERE n > #",
    "DELETE FROM p WHERE id = #",
    "DELETE FROM c WHERE n = #",
    "SELECT id , p , n FROM c ORDER BY id",
    "SELECT count(*) AS k FROM c WHERE n = #",
    "SELECT name FROM p WHERE name LIKE 'b' ORDER BY id",
    "SELECT 1",
    "BEGIN",
    "COMMIT",
    "ROLLBACK",
]
OF_HRANA = [
    "BEGIN IMMEDIATE",
    "BEGIN READONLY",
    "PRAGMA foreign_keys = OFF",
    "PRAGMA foreign_keys = ON",
    "PRAGMA case_sensitive_like = ON",
    "PRAGMA case_sensitive_like ( 0 )",
    "PRAGMA case_sensitive_like",
    "PRAGMA tidegate_transactions = concurrent",
    "PRAGMA tidegate_transactions = serial",
    "EXPLAIN QUERY PLAN SELECT p FROM c WHERE n = # AND p > 0",
    "UPDATE p SET name = name WHERE name LIKE 'b' RETURNING id",
]
OF_MYSQL = [
    "SET foreign_key_checks = 0",
    "SET foreign_key_checks = 1",
    "SET sql_mode = ''",
    "SET sql_mode = DEFAULT",
    "SHOW WARNINGS",
    "SELECT name + 0 AS k FROM p ORDER BY id",
    "SELECT id FROM c WHERE n = # ORDER BY id FOR UPDATE",
    "SELECT @v:=count(*) AS k FROM c",
]


def program(rng, forms):
    chosen = ["".join(str(rng.randint(1, 5)) if it == "#" else it for it in rng.choice(forms)) for _ in range(40)]
    return [*SCHEMA, *chosen, "ROLLBACK", "SELECT * FROM c ORDER BY id", "SELECT * FROM p ORDER BY id"]


def decorated(rng, sql):
    first, *words = sql.split(" ")
    text = rng.choice(["", rng.choice(LEADING), rng.choice(ANYWHERE)]) + first
    for word in words:
        text += f" {rng.choice(ANYWHERE)} {word}" if rng.random() < 0.15 else f" {word}"
    return text + rng.choice([" ", " ", " -- note: ", "\n ", "; "]) + rng.choice(TRAILING)


def hrana_answers(node, statements):
    with Hrana(node.client_port) as session:
        for sql in statements:
            try:
                result = session.send(execute(sql))["result"]
                yield result["cols"], result["rows"], result["affected_row_count"]
            except SqlError as error:
                yield error.code


def mysql_answers(node, statements):
    with MySql(node.mysql_port) as session:
        for sql in statements:
            try:
                rows, cursor = session.run(sql), session.cursor
                yield [column[1] for column in cursor.description or ()], rows, cursor.rowcount, cursor.warning_count
            except SqlError as error:
                yield error.code


class Decorated(pairs.OnPair):
    def compare(self, answers, forms):
        compared = 0
        for seed in sizes.seeds(1, sizes.sized(6, 20, 400)):
            for node in self.nodes():
                rng = random.Random(seed)
                plain = program(rng, forms)
                commented = [decorated(rng, sql) for sql in plain]
                expected, got = list(answers(node, plain)), list(answers(node, commented))
                for sql, answer, expected_answer in zip(commented, got, expected, strict=True):
                    self.assertEqual(answer, expected_answer, f"{sql!r} on the {node.name}, {sizes.repeat(seed)}")
                self.assertTrue(all(isinstance(answer, tuple) for answer in expected[: len(SCHEMA)]), expected)
                compared += len(plain)
        require_compared({"compared": compared}, skipped_percent_max=0, excused_percent_max=0)

    def test_hrana(self):
        self.compare(hrana_answers, COMMON + OF_HRANA)

    def test_mysql(self):
        self.compare(mysql_answers, COMMON + OF_MYSQL)
