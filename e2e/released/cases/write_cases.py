"""Has earlier releases store what only they could, and packs their files as data.tar.xz beside this script.

Usage: e2e/harness/python e2e/released/cases/write_cases.py DIRECTORY. `e2e/released/build DIRECTORY COMMIT…` makes the daemons.
Each case is a folder with the data directory `n1`, and perhaps with answers of the release in `recorded.json`.
"""

import json
import lzma
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import chdir, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from harness.hrana import Hrana
from harness.mysql import MySql
from harness.servers import Node
from harness.waiting import wait_for

COMMITS = {"0.1.0": "fcfe799", "0.2.0": "7e62d81", "0.3.0": "9c83ae1", "0.4.0": "8d0c20c", "0.5.0": "5aa5f91"}
PROGRAMS: dict[str, str] = {}
Recorded = dict[str, Any] | None

# Release 0.2.0 drops the appended NULL, and its arrow gives NULL.
DOCUMENTS = [
    """CREATE TABLE "Doc" (id INTEGER PRIMARY KEY, body, longer AS (json_insert(body, '$[#]', NULL)) UNIQUE)""",
    """CREATE UNIQUE INDEX "Second" ON doc (body ->> '[1]')""",
    "CREATE INDEX eights ON doc (id) WHERE body ->> '[1]' = 8",
    "CREATE INDEX unchanged ON doc (json_extract(body, '$[0]'))",
]
THREE_DOCUMENTS = "INSERT INTO doc VALUES (1, '[1,8]'), (2, '[2,8]'), (3, '[3,9]')"
WORDS = (
    "CREATE TABLE t (id INT PRIMARY KEY, a TEXT, FULLTEXT (a))",
    "INSERT INTO t VALUES (1, 'Café'), (2, 'Café noir')",
)


@contextmanager
def running(release: str, name: str = "n1", *flags: str) -> Iterator[Node]:
    with Node(name, *flags, program=PROGRAMS[release], data=Path(name).resolve()) as node:
        node.wait_ready()
        yield node
        node.stop()


def sqlite(node: Node, *statements: str) -> None:
    with Hrana(node.client_port) as session:
        session.script(*statements)


def mysql(node: Node, *statements: str) -> Any:
    with MySql(node.mysql_port) as session:
        return [session.run(sql) for sql in statements][-1]


def command(node: Node, *words: str) -> str:
    return subprocess.check_output([node.command[0], *words], text=True)


def first_tables(*statements: str) -> Recorded:
    with running("0.1.0") as node:
        mysql(node, *statements)
    return None


def wrong_functions(key: str) -> Recorded:
    with running("0.2.0") as node:
        sqlite(node, DOCUMENTS[0].replace("INTEGER", key), *DOCUMENTS[1:], THREE_DOCUMENTS)
        sqlite(node, "CREATE INDEX later ON doc (json_set(body, '$[#]', ''))")
        sqlite(node, "INSERT INTO doc VALUES (4, '[4,8]'), (5, '[5,5]')")
        command(node, "backup", node.url, "--to", "copy")
    return None


def wrong_constraint() -> Recorded:
    tail = "tail AS ((json_insert(body, '$[#]', NULL) || '') ->> '$[#-2]') UNIQUE"
    with running("0.2.0") as node:
        sqlite(node, f"CREATE TABLE doc (id INTEGER PRIMARY KEY, body, {tail})", THREE_DOCUMENTS)
    return None


def downgraded_functions() -> Recorded:
    with running("0.5.0") as node:
        sqlite(node, *DOCUMENTS)
    with running("0.2.0") as node:
        sqlite(node, "INSERT INTO doc VALUES (1, '[1,8]')")
    return None


def downgraded_feed() -> Recorded:
    with running("0.5.0") as node:
        sqlite(node, "CREATE TABLE t (k TEXT PRIMARY KEY)", "INSERT INTO t VALUES ('a'), ('b'), ('c')")
        sqlite(node, "PRAGMA change_feed_keys = ON")
        events = command(node, "changes", node.url, "--keys", "--once", "--since", "start")
    with running("0.2.0") as node:
        sqlite(node, "DELETE FROM t WHERE k = 'b'")
    return {"position": json.loads(events.splitlines()[-1])["position"]}


def unfolded_words() -> Recorded:
    with running("0.2.0") as node:
        mysql(node, *WORDS)
    return None


def downgraded_words() -> Recorded:
    with running("0.5.0") as node:
        mysql(node, *WORDS)
    with running("0.2.0") as node:
        mysql(node, "INSERT INTO t VALUES (4, 'café crème brûlée')", "DELETE FROM t WHERE id = 1")
    return None


def loose_constraints() -> Recorded:
    columns = """(id INT PRIMARY KEY, s VARCHAR(9), u INT UNSIGNED DEFAULT 9, twice INT AS (id * 2), UNIQUE KEY k (s(3)),
        CONSTRAINT letter CHECK (s <> 'é'), CONSTRAINT rest CHECK (u - 5 < 100))"""
    broken = "(id, s, u) VALUES (1, 'abc1', 9), (2, 'abc2', 9), (3, 'É', 9), (4, 'x', 1)"
    with running("0.2.0") as node:
        for table in "old", "mixed":
            mysql(node, f"CREATE TABLE {table} {columns}", f"INSERT INTO {table} {broken}")
        sqlite(node, "INSERT INTO old VALUES (5, 'z', 9, 0)")
        mysql(
            node,
            "CREATE TABLE spaced (s VARCHAR(9) UNIQUE) COLLATE utf8mb4_bin",
            "INSERT INTO spaced VALUES ('b'), ('b ')",
            "CREATE TABLE waiting (s VARCHAR(9), t VARCHAR(9) COLLATE utf8mb4_turkish_ci UNIQUE, added TEXT) "
            "COLLATE utf8mb4_bin",
            "INSERT INTO waiting VALUES ('a ', 'i', 'a ')",
        )
        dumped = {table: mysql(node, f"SHOW CREATE TABLE {table}")[0][1] for table in ("old", "spaced")}
    return {"broken": broken, "dumped": dumped}


def early_tables() -> Recorded:
    """Returns the rows of each table, as text."""
    kinds = "big BIGINT UNSIGNED, amount DECIMAL(30,10), padded CHAR(4), y YEAR, made DATETIME"
    with running("0.1.0") as node:
        mysql(
            node,
            f"CREATE TABLE people (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) UNIQUE, {kinds})",
            "INSERT INTO people VALUES (1, 'Émile', 9223372036854775807, 19.99, 'a', 2024, '2024-06-01 12:00:00')",
            "INSERT INTO people (id, name) VALUES (2, 'Zoë '), (3, ''), (9, 'gone')",
            "CREATE TABLE coded (name VARCHAR(9), code VARBINARY(8))",
            "INSERT INTO coded VALUES ('Émile', 'ab'), ('', x'FF00')",
            "DELETE FROM people WHERE id = 9",
            "CREATE TABLE `pets of` (name VARCHAR(9) CHARACTER SET latin1, owner INT, "
            "FOREIGN KEY (owner) REFERENCES people (id) ON DELETE CASCADE)",
            "INSERT INTO `pets of` VALUES ('Müsli', 1), ('猫', 2), ('猫', 2)",
            "CREATE TABLE bulk (id INT AUTO_INCREMENT PRIMARY KEY, word VARCHAR(9), KEY (word))",
            "INSERT INTO bulk (word) VALUES ('Ärger')",
            *["INSERT INTO bulk (word) SELECT word FROM bulk"] * 13,
            "CREATE TABLE clash (name VARCHAR(9) UNIQUE)",
            "INSERT INTO clash VALUES ('Émile'), ('émile')",
            "CREATE TABLE stamped (name VARCHAR(9), at TIMESTAMP NULL)",
            "INSERT INTO stamped VALUES ('Émile', '2024-06-01 12:00:00')",
            "CREATE TABLE shared (name VARCHAR(9))",
            "INSERT INTO shared VALUES ('Émile')",
        )
        sqlite(node, "ALTER TABLE shared ADD note TEXT", "CREATE TABLE other (name VARCHAR(9))")
        sqlite(node, "INSERT INTO other VALUES ('Émile')")
    with running("0.2.0") as node:
        for table, second in ("prefixed", "abd"), ("twice", "abc2"):
            mysql(node, f"CREATE TABLE {table} (s VARCHAR(9), UNIQUE (s(3)))")
            mysql(node, f"INSERT INTO {table} VALUES ('abc1'), ('{second}')")
        tables = [row[0] for row in mysql(node, "SHOW TABLES") if row[0] != "bulk"]
        return {table: sorted(map(repr, mysql(node, f"SELECT * FROM `{table}`"))) for table in tables}


def column_names() -> Recorded:
    queries = [
        "SELECT DISTINCT(a), a*id, 'x', (1), '' FROM t",
        "SELECT 'a', t.*, a*id, (a) FROM t",
        "SELECT * FROM (SELECT DISTINCT(a), a+1, 'x', a is null FROM t) d",
        "SELECT `(a)`, `a + 1` FROM (SELECT DISTINCT(a), a+1 FROM t) d",
        "SELECT a FROM t, (SELECT (a) FROM t) d",
        "SELECT * FROM view0",
    ]
    objects = {f"view{at}": query for at, query in enumerate(queries)} | {"table0": queries[0]}
    with running("0.3.0") as node:
        mysql(node, "CREATE TABLE t (id INT PRIMARY KEY, a INT)", "INSERT INTO t VALUES (2, 5)")
        mysql(node, *(f"CREATE {name[:-1]} {name} AS {query}" for name, query in objects.items()))
        contents = {}
        for name in objects:
            columns = [row[0] for row in mysql(node, f"DESCRIBE {name}")]
            contents[name] = [columns, mysql(node, f"SELECT `{'`, `'.join(columns)}` FROM {name}")]
        dumped = {name: mysql(node, f"SHOW CREATE VIEW {name}")[0][1] for name in objects if name.startswith("view")}
    return {"contents": contents, "dumped": dumped}


def column_types() -> Recorded:
    types = "SELECT GROUP_CONCAT(DATA_TYPE ORDER BY ORDINAL_POSITION) FROM information_schema.COLUMNS WHERE TABLE_NAME = "
    with running("0.4.0") as node:
        mysql(
            node,
            "CREATE TABLE t (b VARCHAR(3) CHARACTER SET binary PRIMARY KEY, x TEXT(9), u CHAR(1), at TIME(1), "
            "UNIQUE KEY ((TIME_TO_SEC(at)))) CHARSET utf8",
            "INSERT INTO t VALUES ('a', '', 'é', '00:00:01.5')",
            "CREATE TABLE pa (id INT PRIMARY KEY)",
            "CREATE TABLE ch (pa INT, FOREIGN KEY (pa) REFERENCES pa (id))",
            "INSERT INTO pa VALUES (1), (2), (3)",
            "INSERT INTO ch VALUES (2)",
        )
        sqlite(node, "CREATE TABLE other (n FIXED, c NCHAR(1))")
        return {sql: mysql(node, sql)[0][0] for sql in (f"{types}'t'", f"{types}'other'")}


def stalling_indexes() -> Recorded:
    """This case also has the data directory `n2` of the replica that has stalled."""
    with running("0.4.0") as primary, running("0.4.0", "n2", f"--primary={primary.peer_url}") as replica:
        sqlite(
            primary,
            # A replica cannot change a UNIQUE column in place, so it deletes the row and needs the index.
            "CREATE TABLE t (a, b UNIQUE)",
            "INSERT INTO t VALUES (1, 1), (2, 2)",
            "CREATE TABLE u (a, b)",
            "CREATE INDEX by_day ON u (julianday(a))",
            "INSERT INTO u VALUES ('now', 1)",
            "CREATE TABLE v (a)",
            "CREATE INDEX quoted ON v (json_quote(a))",
            "INSERT INTO v VALUES (json_array(1))",
            "CREATE INDEX by_id ON t (a) WHERE rowid > 1",
        )
        wait_for("the index", lambda: replica.status()["applied_seq"] == primary.status()["applied_seq"])
        sqlite(primary, "UPDATE t SET b = b + 4")
        wait_for("the replica to stall", lambda: replica.status()["stalled"])
    return None


CASES: dict[str, Callable[[], Recorded]] = {
    "first-collation": partial(
        first_tables,
        r"""CREATE TABLE t (a VARCHAR(5) COLLATE latin1_general_cs PRIMARY KEY, d DATETIME DEFAULT '2020-01-01',
        b BINARY(2) DEFAULT '\0\0')""",
        "INSERT INTO t (a) VALUES ('a'), ('b'), ('c')",
    ),
    "first-defaults": partial(
        first_tables,
        "CREATE TABLE t (id INT PRIMARY KEY)",
        "INSERT INTO t VALUES (1)",
        "ALTER TABLE t ADD a DATETIME NOT NULL DEFAULT 0",
        "ALTER TABLE t ADD b TIMESTAMP DEFAULT 0",
        "ALTER TABLE t ADD c DATETIME DEFAULT '0000-00-00'",
        "ALTER TABLE t ADD d DATETIME(3) DEFAULT '0000-00-00 00:00:00'",
        "ALTER TABLE t ADD e DATETIME(6) NOT NULL",
        "ALTER TABLE t ADD f DATETIME NOT NULL DEFAULT '2000-01-01'",
        "ALTER TABLE t ADD g DATE DEFAULT '2000-1-1'",
        "ALTER TABLE t ADD h DATE NOT NULL DEFAULT ''",
    ),
    "first-fractions": partial(
        first_tables,
        "CREATE TABLE t (id INT PRIMARY KEY, s DATETIME, m DATETIME(3), u DATETIME(6), KEY (u))",
        "INSERT INTO t VALUES (1, '2024-06-02', '2024-06-01', '2024-06-01')",
        "UPDATE t SET m = m + INTERVAL 1 DAY, u = u + INTERVAL 1 DAY",
    ),
    "first-forms": partial(
        first_tables,
        "CREATE TABLE early (id INT PRIMARY KEY, name VARCHAR(20) UNIQUE, big BIGINT UNSIGNED, at TIMESTAMP NULL, KEY (at))",
        "INSERT INTO early (id, name, at) VALUES (1, 'é', '2024-06-01 12:00:00')",
    ),
    "wrong-functions": partial(wrong_functions, "INTEGER"),
    "wrong-functions-text-key": partial(wrong_functions, "TEXT"),
    "wrong-constraint": wrong_constraint,
    "downgraded-functions": downgraded_functions,
    "downgraded-feed": downgraded_feed,
    "unfolded-words": unfolded_words,
    "downgraded-words": downgraded_words,
    "loose-constraints": loose_constraints,
    "early-tables": early_tables,
    "column-names": column_names,
    "column-types": column_types,
    "stalling-indexes": stalling_indexes,
}


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: write_cases.py DIRECTORY")
    archive = Path(__file__).resolve().with_name("data.tar.xz")
    with tempfile.TemporaryDirectory() as programs, tempfile.TemporaryDirectory() as cases:
        for release, commit in COMMITS.items():
            program = Path(programs, commit)
            with lzma.open(Path(sys.argv[1], commit, "tidegate.xz")) as packed, program.open("wb") as unpacked:
                shutil.copyfileobj(packed, unpacked)
            program.chmod(0o700)
            PROGRAMS[release] = str(program)
        for name, write in CASES.items():
            Path(cases, name).mkdir()
            with chdir(Path(cases, name)):
                if recorded := write():
                    Path("recorded.json").write_text(json.dumps(recorded))
        left_out = [f"--exclude={pattern}" for pattern in ("*.sock", "*.reserve", "LOCK")]
        packing = ["tar", "--create", "--xz", "--numeric-owner", "--sort=name", *left_out, "--file", str(archive)]
        subprocess.run([*packing, *CASES], cwd=cases, check=True)


if __name__ == "__main__":
    main()
