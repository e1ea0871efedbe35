#!/usr/bin/env python3
"""Measures writes with an audit trigger beside MariaDB, and tables without triggers beside a second daemon.

The servers take turns. Each syncs every commit, and keeps its data under TMPDIR. Needs TIDEGATE_BIN, PyMySQL and
Debian's mariadb-server.
"""

import argparse
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.mysql import MySql, mariadb
from harness.servers import QUIET, Server, single_node

ROWS = 1000
# Each shape has a statement, and the number of rows that it changes.
SHAPES = {
    "UPDATE of one row": ("UPDATE {table} SET v = v + 1 WHERE id = {id}", 1),
    f"UPDATE of {ROWS} rows": ("UPDATE {table} SET v = v + 1", ROWS),
    "INSERT of one row": ("INSERT INTO {table} (v) VALUES ({id})", 1),
    "SELECT of one row": ("SELECT v FROM {table} WHERE id = {id}", 0),
}


def create(session: MySql, table: str) -> None:
    session.run(f"CREATE TABLE {table} (id INT AUTO_INCREMENT PRIMARY KEY, v INT NOT NULL)")
    session.run(f"INSERT INTO {table} (v) VALUES {', '.join(['(0)'] * ROWS)}")


def measure(sessions: list[MySql], table: str, other: str, seconds: float) -> int:
    """Prints the median times, and returns how many rows each server has changed."""
    print(f"\n| {table} table | Tidegate, ms (middle half) | {other}, ms | ratio |\n|---|--:|--:|--:|")
    changed = 0
    for shape, (sql, rows) in SHAPES.items():
        times: dict[MySql, list[float]] = {session: [] for session in sessions}
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for session, taken in times.items():
                for _ in range(1 if rows > 1 else 20):
                    began = time.perf_counter()
                    session.run(sql.format(table=table, id=len(taken) % ROWS + 1))
                    taken.append(time.perf_counter() - began)
        changed += rows * len(times[sessions[0]])
        ours, theirs = times.values()
        print(f"| {shape} | {spread_ms(ours)} | {spread_ms(theirs)} | {median(ours) / median(theirs):.2f} |", flush=True)
    return changed


def spread_ms(seconds: list[float]) -> str:
    """The median, followed by the range of the middle half."""
    ordered, quarter = sorted(1000 * taken for taken in seconds), len(seconds) // 4
    return f"{median(ordered):.3f} ({ordered[quarter]:.3f} to {ordered[-1 - quarter]:.3f})"


def create_audited(session: MySql) -> None:
    create(session, "audited")
    session.run("CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, item INT, v INT, at DATETIME)")
    for event in "INSERT", "UPDATE":
        body = "INSERT INTO audit (item, v, at) VALUES (NEW.id, NEW.v, NOW())"
        session.run(f"CREATE TRIGGER on_{event} AFTER {event} ON audited FOR EACH ROW {body}")


def check_audit(session: MySql, changed: int) -> None:
    if session.value("SELECT COUNT(*) FROM audit") != changed:
        sys.exit("a trigger has not fired once for each row")


def audited(sessions: list[MySql], seconds: float) -> None:
    for session in sessions:
        create_audited(session)
    changed = measure(sessions, "audited", "MariaDB", seconds)
    for session in sessions:
        check_audit(session, changed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", metavar="DAEMON", help="the daemon with which tables without triggers are compared")
    parser.add_argument("--seconds", type=float, default=4, help="for each line (default: 4)")
    options = parser.parse_args()
    with ExitStack() as stack:

        def connect(server: Server) -> MySql:
            return stack.enter_context(MySql(server.mysql_port))

        ours = connect(stack.enter_context(single_node(QUIET)))
        if options.before:
            sessions = [ours, connect(stack.enter_context(single_node(QUIET, program=options.before)))]
            for session in sessions:
                create(session, "plain")
            measure(sessions, "plain", "before", options.seconds)
        audited([ours, connect(stack.enter_context(mariadb()))], options.seconds)


if __name__ == "__main__":
    main()
