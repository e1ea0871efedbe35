#!/usr/bin/env python3
"""Measures the installation of a MySQL schema beside MariaDB, and look-ups of one table before and after it.

The generated schema has 173 tables, 234 CREATE INDEX and 226 ALTER TABLE … ADD FOREIGN KEY. Each server syncs its
commits, and keeps its data under TMPDIR. Needs TIDEGATE_BIN, PyMySQL and Debian's mariadb-server.
"""

import argparse
import random
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from harness.mysql import MySql, mariadb
from harness.servers import Server, single_node
from harness.usage import cpu_seconds

TABLES, INDEXES, FOREIGN_KEYS, ROUNDS = 173, 234, 226, 200
TYPES = (
    "INT NOT NULL DEFAULT 0",
    "VARCHAR(255) NOT NULL DEFAULT ''",
    "INT NOT NULL DEFAULT 1",
    "TEXT",
)
NAMED = "WHERE table_schema = DATABASE() AND table_name = 'looked_up'"
LOOKUPS = {
    "information_schema.COLUMNS": f"SELECT * FROM information_schema.columns {NAMED}",
    "information_schema.TABLES": f"SELECT * FROM information_schema.tables {NAMED}",
    "SHOW TABLE STATUS": "SHOW TABLE STATUS LIKE 'looked_up'",
    "SHOW CREATE TABLE": "SHOW CREATE TABLE looked_up",
}
Times = tuple[float, float]  # Elapsed and CPU time, in milliseconds.


def generated() -> Iterator[str]:
    chance = random.Random(1)
    owners = sorted(chance.choices(range(TABLES), k=INDEXES))
    for table in range(TABLES):
        links = [number for number, owner in enumerate(owners) if owner == table]
        columns = [f"link{number} BIGINT UNSIGNED" for number in links]
        columns += [
            f"c{at} {chance.choice(TYPES)}" for at in range(chance.randrange(9))
        ]
        yield f"CREATE TABLE t{table} ({', '.join(['id BIGINT UNSIGNED PRIMARY KEY', 'name VARCHAR(64)', *columns])})"
        for number in links:
            kind, more = ("INDEX", "") if number % 4 else ("UNIQUE INDEX", ", name")
            yield f"CREATE {kind} i{number} ON t{table} (link{number}{more})"
    for number, table in enumerate(owners[:FOREIGN_KEYS]):
        parent = chance.randrange(TABLES)
        yield f"ALTER TABLE t{table} ADD FOREIGN KEY (link{number}) REFERENCES t{parent} (id) ON DELETE CASCADE"


def measured(server: Server, schema: Sequence[str]) -> dict[str, Times]:
    with MySql(server.mysql_port) as session:

        def timed(statements: Sequence[str], rounds: int = 1) -> Times:
            began = time.perf_counter(), cpu_seconds(server.process.pid)
            for sql in [*statements] * rounds:
                session.run(sql)
            elapsed, used = (
                time.perf_counter() - began[0],
                cpu_seconds(server.process.pid) - began[1],
            )
            return 1000 * elapsed / rounds, 1000 * used / rounds

        session.run(
            "CREATE TABLE looked_up (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(64) UNIQUE)"
        )
        times = {
            f"{name}, alone": timed([sql], ROUNDS) for name, sql in LOOKUPS.items()
        }
        times[f"Install {len(schema)} statements"] = timed(schema)
        return times | {
            f"{name}, beside the schema": timed([sql], ROUNDS)
            for name, sql in LOOKUPS.items()
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "file",
        nargs="?",
        type=Path,
        help="a schema in which a `;` at a line's end ends a statement",
    )
    file = parser.parse_args().file
    schema = [
        sql
        for sql in (file.read_text().split(";\n") if file else generated())
        if sql.strip()
    ]
    with single_node() as node:
        ours = measured(node, schema)
    with mariadb() as server:
        theirs = measured(server, schema)
    print(
        "| ms | Tidegate | its CPU | MariaDB | its CPU | ratio of elapsed times |\n|---|--:|--:|--:|--:|--:|"
    )
    for name, times in ours.items():
        cells = " | ".join(
            f"{value:,.1f}"
            for value in (*times, *theirs[name], times[0] / theirs[name][0])
        )
        print(f"| {name} | {cells} |")


if __name__ == "__main__":
    main()
