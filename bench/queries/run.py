#!/usr/bin/env python3
"""Runs queries on one node and on Python's SQLite, by turns on the same rows, and prints a Markdown table.

Times are CPU time, the least of three runs: that of the node's process, with HTTP and JSON, and that of SQLite's thread.
For the ratio a time under 2 ms counts as 2 ms. Exits with 1 if an answer differs. Needs TIDEGATE_BIN.
"""

import argparse
import sqlite3
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from html import escape
from math import log10
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.hrana import Client, rows_of
from harness.servers import Node
from harness.usage import cpu_seconds
from shapes import SCHEMAS, Schema

FLOOR_MS = 2.0
Rows = list[tuple[object, ...]]


@dataclass
class Result:
    name: str
    sqlite_ms: float
    node_ms: float
    is_equal: bool

    @property
    def ratio(self) -> float:
        return max(self.node_ms, FLOOR_MS) / max(self.sqlite_ms, FLOOR_MS)


def on_sqlite(database: sqlite3.Connection, sql: str) -> tuple[float, Rows]:
    start = time.thread_time()
    rows = database.execute(sql).fetchall()
    return (time.thread_time() - start) * 1000, rows


def on_node(node: Node, link: Client, sql: str, values: Sequence[int | str] = ()) -> tuple[float, Rows]:
    args = [{"type": "integer" if isinstance(value, int) else "text", "value": str(value)} for value in values]
    start = cpu_seconds(node.process.pid)
    answer = link.call("/v1/execute", {"stmt": {"sql": sql, "args": args}}).body
    spent = (cpu_seconds(node.process.pid) - start) * 1000
    if "result" not in answer:
        sys.exit(f"{sql}\n{answer}")
    return spent, rows_of(answer["result"])


@contextmanager
def loaded(schema: Schema, rows: int, arguments: list[str]) -> Iterator[tuple[sqlite3.Connection, Node, Client]]:
    """SQLite and a running node with the same rows."""
    node = Node("primary", "--role=primary", *arguments)
    file = node.directory / "source.db"
    database = sqlite3.connect(file)
    database.executescript("PRAGMA cache_size = -8192;" + schema.script.replace("{n}", str(rows)))
    command = [node.command[0], "import", str(file), f"--data-dir={node.directory}/data"]
    subprocess.run(command, check=True, capture_output=True)
    with node:
        node.wait_ready()
        yield database, node, Client(node.client_port, timeout=None)


def measure(schema: Schema, rows: int, arguments: list[str]) -> Iterator[Result]:
    with loaded(schema, rows, arguments) as (database, node, link):
        for name, sql in schema.shapes.items():
            turns = [(on_sqlite(database, sql), on_node(node, link, sql)) for _ in range(3)]
            (_, theirs), (_, ours) = turns[0]
            is_equal = sorted(map(repr, theirs)) == sorted(map(repr, ours))
            yield Result(name, min(turn[0][0] for turn in turns), min(turn[1][0] for turn in turns), is_equal)


def plot(results: dict[str, list[Result]]) -> str:
    """The ratios as dots on a logarithmic axis."""
    lines: list[str] = []
    top = y = 56

    def x(ratio: float) -> float:
        return round(300 + 140 * log10(min(max(ratio, 0.3), 100)), 1)

    for schema, its in results.items():
        lines.append(f'<text x="12" y="{y + 16}" font-weight="bold">{schema}</text>')
        y += 22
        for result in its:
            y += 18
            lines.append(
                f'<text x="200" y="{y}" text-anchor="end">{escape(result.name)}</text>'
                f'<path d="M{x(1)} {y - 4}H{x(result.ratio)}" stroke="#1f77b4"/>'
                f'<circle cx="{x(result.ratio)}" cy="{y - 4}" r="4" fill="#1f77b4"/>'
                f'<text x="{x(max(result.ratio, 1)) + 9}" y="{y}" fill="#555">{result.ratio:.1f}</text>'
            )
        y += 8
    grid = "".join(
        f'<path d="M{x(mark)} {top}V{y}" stroke="{"#555" if mark == 1 else "#ddd"}"/>'
        f'<text x="{x(mark)}" y="{top - 6}" text-anchor="middle">{mark}</text>'
        for mark in (0.3, 1, 3, 10, 30, 100)
    )
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 630 {y + 10}" font-family="sans-serif" font-size="12">'
        '<rect width="100%" height="100%" fill="white"/>'
        '<text x="12" y="22" font-size="15" font-weight="bold">CPU time as a multiple of SQLite\'s</text>\n'
        f"{grid}\n" + "\n".join(lines) + "</svg>\n"
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other arguments go to `tidegate serve`.")
    parser.add_argument("--rows", type=int, default=500_000, help="of the largest tables; at least 10000")
    parser.add_argument("--plot", type=Path, help="write an SVG file")
    given, arguments = parser.parse_known_args()
    if given.rows < 10_000:
        parser.error("--rows must be at least 10000")
    results = {schema.name: list(measure(schema, given.rows, arguments)) for schema in SCHEMAS}
    print(f"| {given.rows:,} rows | SQLite {sqlite3.sqlite_version}, ms | Tidegate, ms | ratio |\n|---|--:|--:|--:|")
    for schema, its in results.items():
        for result in its:
            ratio = f"{result.ratio:.1f}" if result.is_equal else "ANSWERS DIFFER"
            print(f"| {result.name} | {result.sqlite_ms:.1f} | {result.node_ms:.1f} | {ratio} |")
        print(f"| **{schema}: geometric mean** | | | **{statistics.geometric_mean(r.ratio for r in its):.1f}** |")
    if given.plot:
        given.plot.write_text(plot(results))
    return int(not all(result.is_equal for its in results.values() for result in its))


if __name__ == "__main__":
    sys.exit(main())
