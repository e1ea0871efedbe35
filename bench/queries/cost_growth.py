#!/usr/bin/env python3
"""Lists the statements whose cost grows with ten times the rows on a node, and not in SQLite; prints Markdown.

The node's cost is its CPU time, the least of three runs. SQLite's is its count of instructions, because its lookups are
too short to time. Exits with 1 if an answer differs. Needs TIDEGATE_BIN.
"""

import argparse
import ast
import re
import sqlite3
import sys
from collections.abc import Iterator
from dataclasses import dataclass

from mappers import BLOG
from run import Rows, loaded, on_node
from shapes import SCHEMAS, Schema

BOUND = re.compile(r"\{(.*?)\}")
# A cost that is multiplied by this much has grown.
GROWTH = 2.5
# A smaller difference is noise.
NOISE_MS = 0.7


@dataclass
class Cost:
    name: str
    sqlite_steps: int
    node_ms: float
    is_equal: bool


def counted(database: sqlite3.Connection, sql: str, values: list[int | str]) -> tuple[int, Rows]:
    """SQLite's instructions in hundreds, rounded up, and its answer."""
    steps = 1

    def step() -> None:
        nonlocal steps
        steps += 1

    database.set_progress_handler(step, 100)
    rows = database.execute(sql, values).fetchall()
    return steps, rows


def measure(schema: Schema, rows: int, arguments: list[str]) -> Iterator[Cost]:
    with loaded(schema, rows, arguments) as (database, node, link):
        for name, form in schema.shapes.items():
            sql, values = BOUND.sub("?", form), [ast.literal_eval(value) for value in BOUND.findall(form)]
            steps, theirs = counted(database, sql, values)
            turns = [on_node(node, link, sql, values) for _ in range(3)]
            is_equal = sorted(map(repr, theirs)) == sorted(map(repr, turns[0][1]))
            yield Cost(name, steps, min(spent for spent, _ in turns), is_equal)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other arguments go to `tidegate serve`.")
    parser.add_argument("--rows", type=int, default=10_000, help="of the smaller database; at least 5000")
    parser.add_argument("--all", action="store_true", help="list every statement")
    given, arguments = parser.parse_known_args()
    if given.rows < 5000:
        parser.error("--rows must be at least 5000")
    sizes, are_equal = (given.rows, 10 * given.rows), True
    print(f"| | {sizes[0]:,} rows, ms | {sizes[1]:,} rows, ms | growth | in SQLite |\n|---|--:|--:|--:|--:|")
    for schema in (*SCHEMAS, BLOG):
        for small, large in zip(*(list(measure(schema, rows, arguments)) for rows in sizes), strict=True):
            ours, theirs = large.node_ms / small.node_ms, large.sqlite_steps / small.sqlite_steps
            is_equal = small.is_equal and large.is_equal
            are_equal &= is_equal
            if given.all or not is_equal or (theirs < GROWTH <= ours and large.node_ms - small.node_ms > NOISE_MS):
                name = f"{schema.name}: {small.name}{'' if is_equal else ', ANSWERS DIFFER'}"
                print(f"| {name} | {small.node_ms:.1f} | {large.node_ms:.1f} | {ours:.1f} | {theirs:.1f} |")
    return int(not are_equal)


if __name__ == "__main__":
    sys.exit(main())
