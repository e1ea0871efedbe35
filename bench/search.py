#!/usr/bin/env python3
"""Measures loading and searching an FTS5 table beside C SQLite, and prints a Markdown table.

Both get the same generated documents and sync each commit. Tidegate is asked over HTTP, so its times include a round
trip, which the first row of searches gives. SQLite is Python's, in this process. The answers must be equal.

`--vectors` measures `vector_top_k` instead. `--other-tables OLD` measures the CPU time of statements on an ordinary
table: on an older program, on this one, and on this one beside an FTS5 table.
"""

import argparse
import itertools
import json
import os
import random
import sqlite3
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from harness.hrana import Client
from harness.servers import QUIET, single_node
from harness.usage import cpu_seconds, peak_mib

Run = Callable[[str, Sequence[str]], list[tuple[object, ...]]]
Times = tuple[float, float]  # Elapsed and CPU time, in seconds.
Summary = Callable[[list[float]], float]
WORDS, DOCUMENT_WORDS, STATEMENT_ROWS, SINGLE_COMMITS = 30_000, 60, 1_000, 200
BEST = "SELECT rowid FROM docs WHERE docs MATCH ? ORDER BY rank, rowid LIMIT 10"
SNIPPETS = "SELECT snippet(docs, 0, '[', ']', '…', 8) FROM docs WHERE docs MATCH ? ORDER BY rank LIMIT 10"
VECTOR_TABLES = {384: (10_000, 100_000, 300_000), 1_536: (10_000, 25_000)}
ROUNDS, ROUND_STATEMENTS = 9, 100
OTHER_STATEMENTS = {
    "INSERT": "INSERT INTO t (v) VALUES (?)",
    "UPDATE by key": "UPDATE t SET v = random() WHERE id = ?",
    "SELECT by key": "SELECT v FROM t WHERE id = ?",
}


class Side(NamedTuple):
    run: Run
    pid: int


def over_http(port: int) -> Run:
    client = Client(port, timeout=600)
    return lambda sql, texts: client.run(sql, *texts)


def in_process(path: Path) -> Run:
    connection = sqlite3.connect(path, isolation_level=None)
    connection.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL")
    return lambda sql, texts: connection.execute(sql, texts).fetchall()


def timed(side: Side, sql: str, texts: Sequence[str]) -> Times:
    began = time.perf_counter(), cpu_seconds(side.pid)
    side.run(sql, texts)
    return time.perf_counter() - began[0], cpu_seconds(side.pid) - began[1]


def by_turns(sides: Sequence[Side], sql: str, runs: Iterable[Sequence[str]], summary: Summary) -> list[Times]:
    turns = [[timed(side, sql, texts) for side in sides] for texts in runs]
    return [(summary([t[0] for t in one]), summary([t[1] for t in one])) for one in zip(*turns, strict=True)]


def report(what: str, times: Sequence[Times], unit: float) -> None:
    pairs = zip(*times, strict=True)
    cells = (f"{ours / unit:,.2f} | {theirs / unit:,.2f} | {ours / theirs:.1f}" for ours, theirs in pairs)
    print(f"| {what} | {' | '.join(cells)} |", flush=True)


def measure(both: Sequence[Side], documents: int) -> None:
    generator = random.Random(1)
    words = [f"w{number}" for number in range(WORDS)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, WORDS + 1)))

    def document() -> str:
        return " ".join(generator.choices(words, cum_weights=weights, k=DOCUMENT_WORDS))

    def medians(sql: str, runs: Sequence[Sequence[str]]) -> list[Times]:
        return by_turns(both, sql, runs, statistics.median)

    print(f"| {documents:,} documents | Tidegate | SQLite {sqlite3.sqlite_version} | ratio | CPU | SQLite's | ratio |")
    print("|---|" + "--:|" * 6)
    for side in both:
        side.run("CREATE VIRTUAL TABLE docs USING fts5(body)", [])
    insert = "INSERT INTO docs VALUES " + ", ".join(["(?)"] * STATEMENT_ROWS)
    parts = ([document() for _ in range(STATEMENT_ROWS)] for _ in range(documents // STATEMENT_ROWS))
    load = by_turns(both, insert, parts, sum)
    report(f"load, {STATEMENT_ROWS:,} a commit, s", load, 1)
    singles = [[document()] for _ in range(SINGLE_COMMITS)]
    report("commit of one document, ms", medians("INSERT INTO docs VALUES (?)", singles), 1e-3)
    report("a statement that reads nothing, ms", medians("SELECT ?", [["x"]] * 21), 1e-3)
    for query in ("w6000", "w100", "w2", "w20 w30", '"w0 w1"', "w123*"):
        if both[0].run(BEST, [query]) != both[1].run(BEST, [query]):
            sys.exit(f"the answers to {query} differ")
        hits = both[0].run("SELECT count(*) FROM docs WHERE docs MATCH ?", [query])[0][0]
        for what, sql in (("best ten", BEST), ("with snippets", SNIPPETS)):
            report(f"`{query}`, {hits:,} hits, {what}, ms", medians(sql, [[query]] * 9), 1e-3)


def measure_vectors(side: Side, rows_max: int) -> None:
    run, generator = side.run, random.Random(1)
    print("| rows | dimensions | nearest ten, ms | CPU, ms |\n|--:|--:|--:|--:|")
    for dimensions, sizes in VECTOR_TABLES.items():
        table, rows = f"v{dimensions}", 0
        run(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY, v F32_BLOB({dimensions}))", [])
        run(f"CREATE INDEX {table}_near ON {table} (libsql_vector_idx(v))", [])
        vectors = [json.dumps([generator.random() for _ in range(dimensions)]) for _ in range(STATEMENT_ROWS)]
        for vector in vectors:
            run(f"INSERT INTO {table} (v) VALUES (vector(?))", [vector])
        for size in (it for it in sizes if it <= rows_max):
            # The time of a scan does not depend on the values, so the first rows are repeated.
            while (rows := rows + STATEMENT_ROWS) < size:
                run(f"INSERT INTO {table} (v) SELECT v FROM {table} WHERE id <= {STATEMENT_ROWS}", [])
            rows -= STATEMENT_ROWS
            search = f"SELECT id FROM vector_top_k('{table}_near', ?, 10)"
            [(elapsed, cpu)] = by_turns([side], search, ([vector] for vector in vectors[:5]), statistics.median)
            print(f"| {size:,} | {dimensions:,} | {elapsed * 1e3:,.0f} | {cpu * 1e3:,.0f} |", flush=True)


def measure_other_tables(old: str, program: str) -> None:
    with ExitStack() as stack:
        nodes = [stack.enter_context(single_node(QUIET, program=one)) for one in (old, program, program)]
        runs = [over_http(node.client_port) for node in nodes]
        for run in runs:
            run("CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)", [])
        runs[2]("CREATE VIRTUAL TABLE docs USING fts5(body)", [])
        runs[2]("INSERT INTO docs SELECT 'w' || value FROM generate_series(1, 20000)", [])
        print("| CPU time of a statement, µs | older | this | beside an FTS5 table |\n|---|--:|--:|--:|")
        for what, sql in OTHER_STATEMENTS.items():
            rounds: list[list[float]] = [[] for _ in nodes]
            for _, (node, run, times) in itertools.product(range(ROUNDS), zip(nodes, runs, rounds, strict=True)):
                before = cpu_seconds(node.process.pid)
                for number in range(ROUND_STATEMENTS):
                    run(sql, [str(number + 1)])
                times.append((cpu_seconds(node.process.pid) - before) / ROUND_STATEMENTS)
            print(f"| {what} | " + " | ".join(f"{statistics.median(times) * 1e6:.0f}" for times in rounds) + " |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of tidegate")
    parser.add_argument("--documents", type=int, default=20_000)
    parser.add_argument("--vectors", action="store_true")
    parser.add_argument("--vectors-max", type=int, default=300_000, help="leave out tables of more rows")
    parser.add_argument("--other-tables", metavar="OLD", help="the path of an older tidegate")
    arguments = parser.parse_args()
    if arguments.other_tables:
        measure_other_tables(arguments.other_tables, arguments.program)
        return
    with single_node(QUIET, program=arguments.program) as node, tempfile.TemporaryDirectory() as directory:
        ours = Side(over_http(node.client_port), node.process.pid)
        if arguments.vectors:
            measure_vectors(ours, arguments.vectors_max)
        else:
            measure([ours, Side(in_process(Path(directory) / "docs.db"), os.getpid())], arguments.documents)
        print(f"\nThe node's peak memory: {int(peak_mib(node.process.pid))} MiB")


if __name__ == "__main__":
    main()
