#!/usr/bin/env python3
"""Builds an index and drops a column of a large table on a pair of nodes with little memory; prints Markdown.

Exits with an error unless the replica has applied both without a snapshot, and equals the primary afterwards. Needs
TIDEGATE_BIN and about 1 GB of disk space for each million rows.
"""

import argparse
import sqlite3
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness import usage
from harness.hrana import Client
from harness.servers import Node
from run import on_node, on_sqlite

TABLE = """
    CREATE TABLE event(id INTEGER PRIMARY KEY, token TEXT, kind INT, note TEXT);
    WITH RECURSIVE s(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM s WHERE i < {rows})
    INSERT INTO event SELECT i, hex(randomblob(18)), i % 9, 'note ' || i FROM s;
"""
CHANGES = ("CREATE INDEX event_token ON event(token)", "ALTER TABLE event DROP COLUMN note")
SCHEMA = "SELECT sql FROM sqlite_schema"


def peak_mib(node: Node) -> int:
    """Since the last call."""
    peak = usage.peak_mib(node.process.pid)
    usage.reset_peak(node.process.pid)
    return int(peak)


def ask(node: Node, sql: str) -> tuple[float, list[tuple[object, ...]]]:
    return on_node(node, Client(node.client_port, timeout=None), sql)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=3_000_000)
    rows = parser.parse_args().rows
    primary = Node("primary", "--role=primary", "--memory=512MiB")
    replica = Node("replica", "--role=replica", f"--primary={primary.peer_url}", "--memory=512MiB")
    file = primary.directory / "source.db"
    sqlite = sqlite3.connect(file)
    sqlite.executescript(TABLE.format(rows=rows))
    subprocess.run([primary.command[0], "import", file, f"--data-dir={primary.directory}/data"], check=True, stdout=2)
    with primary, replica:
        replica.wait_ready()
        print(f"| {rows:,} rows | SQLite, CPU s | Primary, CPU s | Peak MiB | Replica's peak MiB |\n|---|--:|--:|--:|--:|")
        for sql in CHANGES:
            peak_mib(primary), peak_mib(replica)
            theirs, ours = on_sqlite(sqlite, sql)[0], ask(primary, sql)[0]
            while ask(replica, SCHEMA)[1] != ask(primary, SCHEMA)[1]:
                time.sleep(1)
            print(f"| `{sql}` | {theirs / 1e3:.1f} | {ours / 1e3:.1f} | {peak_mib(primary)} | {peak_mib(replica)} |")
        if "a batch changes" in replica.log():
            sys.exit("the replica took a snapshot")
        primary.converge()


if __name__ == "__main__":
    main()
