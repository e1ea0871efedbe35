#!/usr/bin/env python3
"""Measures how soon killed statements stop: bench/activity/kills.py TIDEGATE [ROWS] prints a table in about a minute.

Each statement is killed at several moments of its run. The time is from sending the kill to the client's error, so it
includes undoing the changes. A statement that ends before the kill is left out. Needs the `mariadb` client.
"""

import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.servers import QUIET, Node, single_node

KILLED_AFTER_S = (0.005, 0.02, 0.05, 0.1, 0.2, 0.4)
MYSQL = "/* MySQL */ "
ENDLESS = "SELECT count(*) FROM t a, t b WHERE a.n + b.n < 0"
STATEMENTS = {
    "Join": ENDLESS,
    "Sort": "SELECT s FROM t ORDER BY s DESC, n LIMIT 1 OFFSET 100000000",
    "UPDATE of all rows": "UPDATE t SET n = n + 1, s = s || ''",
    "INSERT … SELECT": "INSERT INTO t (n, s) SELECT a.n, b.s FROM t a, t b",
    "REPLACE, with a foreign key scan": "REPLACE INTO parent VALUES (1)",
    "CREATE INDEX": "CREATE INDEX t_s ON t (s)",
    "DROP COLUMN": "ALTER TABLE t DROP COLUMN s",
    "DROP COLUMN with a foreign key": "ALTER TABLE t DROP COLUMN p",
    "DROP TABLE": "DROP TABLE t",
    "DROP TABLE of a parent": "DROP TABLE unused_parent",
    "MySQL SELECT": MYSQL + ENDLESS,
    "MySQL ADD INDEX": MYSQL + "ALTER TABLE m ADD INDEX m_s (s)",
    "MySQL DROP COLUMN": MYSQL + "ALTER TABLE m DROP COLUMN s",
}


def run(node: Node, sql: str) -> tuple[str, float]:
    """The error, if any, and when the answer came."""
    if sql.startswith(MYSQL):
        client = ["mariadb", "--no-defaults", "--host=127.0.0.1", f"--port={node.mysql_port}", "--execute", sql]
        done = subprocess.run(client, capture_output=True, text=True, check=False)
        return done.stderr if done.returncode else "", time.monotonic()
    return node.call("/v1/execute", {"stmt": {"sql": sql}}).body.get("message", ""), time.monotonic()


def fill(node: Node, rows: int, tables: set[str]) -> None:
    """Makes these tables anew."""
    series = f"FROM generate_series(1, {rows})"
    scripts = {
        "t": [
            "DROP TABLE IF EXISTS t",
            "CREATE TABLE IF NOT EXISTS parent (id INTEGER PRIMARY KEY)",
            "INSERT OR IGNORE INTO parent VALUES (1)",
            "CREATE TABLE IF NOT EXISTS unused_parent (id INTEGER PRIMARY KEY)",
            "INSERT OR IGNORE INTO unused_parent SELECT value FROM generate_series(1, 100)",
            "CREATE TABLE t (n, s, p REFERENCES parent, q REFERENCES unused_parent)",
            f"INSERT INTO t SELECT value, hex(randomblob(16)), 1, NULL {series}",
        ],
        "m": [
            MYSQL + "DROP TABLE IF EXISTS m; CREATE TABLE m (n INT, s VARCHAR(40))",
            f"INSERT INTO m (n, s) SELECT value, hex(randomblob(16)) {series}",
        ],
    }
    for sql in (sql for table in tables for sql in scripts[table]):
        if error := run(node, sql)[0]:
            sys.exit(f"{sql}: {error}")


def kill_ms(node: Node, sql: str, after_s: float) -> float | None:
    with ThreadPoolExecutor(1) as pool:
        answer = pool.submit(run, node, sql)
        running: list[dict[str, Any]] = []
        while not running and not answer.done():
            sessions = node.call("/admin/v1/activity").body["sessions"]
            running = [one for one in sessions if sql.removeprefix(MYSQL) in (one["text"] or "")]
        if running:
            time.sleep(max(0, after_s - running[0]["statement_ms"] / 1e3))
        sent = time.monotonic()
        if running:
            node.call("/admin/v1/kill", {"id": running[0]["id"]})
        error, answered = answer.result()
    if error and "killed" not in error:
        sys.exit(f"{sql}: {error}")
    return 1e3 * (answered - sent) if error else None


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    rows = int(sys.argv[2]) if len(sys.argv) == 3 else 200_000
    with single_node(QUIET, program=sys.argv[1]) as node:
        fill(node, rows, {"t", "m"})
        print(f"| Statement, {rows:,} rows | Kills | Median, ms | Longest, ms |\n|---|---|---|---|")
        for name, sql in STATEMENTS.items():
            times = []
            for after_s in KILLED_AFTER_S:
                if (took := kill_ms(node, sql, after_s)) is None:
                    fill(node, rows, {"m" if sql.startswith(MYSQL) else "t"})
                    break
                times.append(took)
            figures = f"{median(times):.0f} | {max(times):.0f}" if times else "ended first | "
            print(f"| {name} | {len(times)} | {figures} |", flush=True)
        if error := run(node, "SELECT (SELECT max(s) FROM t), (SELECT max(s) FROM m)")[0]:
            sys.exit(error)


if __name__ == "__main__":
    main()
