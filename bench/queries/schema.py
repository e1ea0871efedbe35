#!/usr/bin/env python3
"""Times schema statements and catalogue queries on one node, the bare engine and SQLite, by turns; prints Markdown.

Times are CPU time in milliseconds: the sum for a migration, and else the median. Each statement commits by itself. The
bare engine is that of the package pyturso. Needs TIDEGATE_BIN and pyturso.
"""

import argparse
import sqlite3
import statistics
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import cast

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

import turso
from harness.hrana import Client
from harness.servers import Node
from run import on_node, on_sqlite

MIGRATION_STATEMENTS = 487
REPEATS = 9
PROBES = {
    "CREATE TABLE": "CREATE TABLE probe(id INTEGER PRIMARY KEY, name TEXT NOT NULL)",
    "CREATE INDEX": "CREATE INDEX probe_name ON probe(name)",
    "ADD COLUMN": "ALTER TABLE probe ADD COLUMN note TEXT",
    "`sqlite_master` by name": "SELECT sql FROM sqlite_master WHERE type = 'table' AND name = 'probe'",
    "`PRAGMA table_info`": "PRAGMA table_info(probe)",
    "DROP TABLE": "DROP TABLE probe",
}


def table(name: str, number: int) -> str:
    return (
        f"CREATE TABLE {name}(id INTEGER PRIMARY KEY, title VARCHAR(200) NOT NULL, body TEXT, created DATETIME, "
        f"rank INT DEFAULT 0 CHECK (rank >= 0), parent_id INT REFERENCES t{number // 2}(id))"
    )


def creation(number: int) -> list[str]:
    return [table(f"t{number}", number), f"CREATE INDEX t{number}_parent ON t{number}(parent_id)"]


def migration() -> Iterator[str]:
    """Tables are created and extended, and every third is rebuilt, as frameworks do to change a column."""
    for number in range(MIGRATION_STATEMENTS):
        yield from creation(number)
        if number % 3 == 2:
            yield table("rebuilt", number)
            yield f"INSERT INTO rebuilt SELECT * FROM t{number}"
            yield f"DROP TABLE t{number}"
            yield f"ALTER TABLE rebuilt RENAME TO t{number}"
            yield creation(number)[1]
        yield f"ALTER TABLE t{number} ADD COLUMN slug TEXT"


def timed(before: Iterable[str], statements: list[str]) -> list[tuple[float, float, float]]:
    """SQLite, the bare engine and the node, for each statement."""
    with Node("primary", "--role=primary") as node:
        sqlite = sqlite3.connect(node.directory / "sqlite.db", isolation_level=None)
        sqlite.execute("PRAGMA journal_mode = WAL")
        # It has the same interface.
        bare = cast(sqlite3.Connection, turso.connect(str(node.directory / "bare.db"), isolation_level=None))
        node.wait_ready()
        link = Client(node.client_port, timeout=None)

        def run(sql: str) -> tuple[float, float, float]:
            return on_sqlite(sqlite, sql)[0], on_sqlite(bare, sql)[0], on_node(node, link, sql)[0]

        for sql in before:
            run(sql)
        return [run(sql) for sql in statements]


def row(name: str, times: list[float]) -> str:
    sqlite, bare, node = times
    return f"| {name} | {sqlite:.2f} | {bare:.2f} | {node:.2f} | {node / bare:.1f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tables", type=int, nargs="+", default=[100, 1000])
    given = parser.parse_args()
    print("| CPU time, ms | SQLite | Bare engine | Tidegate | Tidegate / bare |\n|---|--:|--:|--:|--:|")
    times = timed([], list(migration())[:MIGRATION_STATEMENTS])
    print(row(f"Migration of {MIGRATION_STATEMENTS} statements", [sum(side) for side in zip(*times, strict=True)]))
    for count in given.tables:
        times = timed((sql for number in range(count) for sql in creation(number)), list(PROBES.values()) * REPEATS)
        for at, name in enumerate(PROBES):
            sides = zip(*times[at :: len(PROBES)], strict=True)
            print(row(f"{name}, {count:,} tables", [statistics.median(side) for side in sides]), flush=True)


if __name__ == "__main__":
    main()
