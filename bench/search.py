#!/usr/bin/env python3
"""Measures loading and searching an FTS5 table beside C SQLite, and prints a Markdown table.

Both get the same generated documents and sync each commit. Tidegate is asked over HTTP, so its times include a round
trip, which the first row of searches gives. SQLite is Python's, in this process. The answers must be equal.
"""

import argparse
import http.client
import itertools
import json
import random
import sqlite3
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent / "activity"))

from daemon import started

Run = Callable[[str, Sequence[str]], list[tuple[object, ...]]]
WORDS, DOCUMENT_WORDS, STATEMENT_ROWS, SINGLE_COMMITS = 30_000, 60, 1_000, 200
BEST = "SELECT rowid FROM docs WHERE docs MATCH ? ORDER BY rank, rowid LIMIT 10"
SNIPPETS = "SELECT snippet(docs, 0, '[', ']', '…', 8) FROM docs WHERE docs MATCH ? ORDER BY rank LIMIT 10"


def over_http(port: int) -> Run:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=600)

    def run(sql: str, texts: Sequence[str]) -> list[tuple[object, ...]]:
        statement = {"sql": sql, "args": [{"type": "text", "value": text} for text in texts]}
        requests = [{"type": "execute", "stmt": statement}, {"type": "close"}]
        connection.request("POST", "/v2/pipeline", json.dumps({"requests": requests}))
        result = json.load(connection.getresponse())["results"][0]
        if result["type"] != "ok":
            sys.exit(f"{sql[:60]}: {result}")
        rows = result["response"]["result"]["rows"]
        return [tuple(int(v["value"]) if v["type"] == "integer" else v["value"] for v in row) for row in rows]

    return run


def in_process(path: Path) -> Run:
    connection = sqlite3.connect(path, isolation_level=None)
    connection.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL")
    return lambda sql, texts: connection.execute(sql, texts).fetchall()


def seconds(run: Run, sql: str, texts: Sequence[str]) -> float:
    began = time.perf_counter()
    run(sql, texts)
    return time.perf_counter() - began


def report(what: str, times: Sequence[float], unit: float) -> None:
    ours, theirs = times
    print(f"| {what} | {ours / unit:,.2f} | {theirs / unit:,.2f} | {ours / theirs:.1f} |", flush=True)


def measure(both: Sequence[Run], documents: int) -> None:
    generator = random.Random(1)
    words = [f"w{number}" for number in range(WORDS)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, WORDS + 1)))

    def document() -> str:
        return " ".join(generator.choices(words, cum_weights=weights, k=DOCUMENT_WORDS))

    def medians(sql: str, runs: Sequence[Sequence[str]]) -> list[float]:
        return [statistics.median(seconds(run, sql, texts) for texts in runs) for run in both]

    print(f"| {documents:,} documents | Tidegate | SQLite {sqlite3.sqlite_version} | ratio |\n|---|---|---|---|")
    for run in both:
        run("CREATE VIRTUAL TABLE docs USING fts5(body)", [])
    insert, load = "INSERT INTO docs VALUES " + ", ".join(["(?)"] * STATEMENT_ROWS), [0.0, 0.0]
    for _ in range(documents // STATEMENT_ROWS):
        texts = [document() for _ in range(STATEMENT_ROWS)]
        load = [total + seconds(run, insert, texts) for total, run in zip(load, both, strict=True)]
    report(f"load, {STATEMENT_ROWS:,} a commit, s", load, 1)
    singles = [[document()] for _ in range(SINGLE_COMMITS)]
    report("commit of one document, ms", medians("INSERT INTO docs VALUES (?)", singles), 1e-3)
    report("a statement that reads nothing, ms", medians("SELECT ?", [["x"]] * 21), 1e-3)
    for query in ("w6000", "w100", "w2", "w20 w30", '"w0 w1"', "w123*"):
        if both[0](BEST, [query]) != both[1](BEST, [query]):
            sys.exit(f"the answers to {query} differ")
        hits = both[0]("SELECT count(*) FROM docs WHERE docs MATCH ?", [query])[0][0]
        for what, sql in (("best ten", BEST), ("with snippets", SNIPPETS)):
            report(f"`{query}`, {hits:,} hits, {what}, ms", medians(sql, [[query]] * 5), 1e-3)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of tidegate")
    parser.add_argument("--documents", type=int, default=20_000)
    arguments = parser.parse_args()
    with started(arguments.program) as node, tempfile.TemporaryDirectory() as directory:
        measure([over_http(node.ports["client"]), in_process(Path(directory) / "docs.db")], arguments.documents)


if __name__ == "__main__":
    main()
