#!/usr/bin/env python3
"""Measures what page checksums cost: bench/checksums.py TIDEGATE EARLIER [MEGABYTES] (default: 1000).

Both daemons scan the same rows from the disk, write single rows and read cached ones, in turns. Then one client reads
single rows from the first daemon, with and without a scrub beside it. It needs three times the size free in TMPDIR.
If EARLIER is `-`, only the scrub is measured.
"""

import os
import random
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from harness.hrana import Client
from harness.servers import QUIET, Node, single_node
from harness.usage import cpu_seconds, peak_mib

ROWS_PER_MEGABYTE = 1950
TURNS = 7
SECONDS = 8


def write_rows(path: Path, rows: int) -> None:
    with closing(sqlite3.connect(path)) as sqlite:
        sqlite.executescript(f"""
            CREATE TABLE account (id INTEGER PRIMARY KEY, login UNIQUE, seen, memo);
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {rows})
            INSERT INTO account SELECT i, printf('user%09d', i), 1, randomblob(460) FROM n""")


def cold_scan(node: Node) -> tuple[float, float]:
    """Returns the seconds and the CPU seconds of a scan of which the kernel has no page."""
    with (node.data / "tidegate.db").open("rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    began, used = time.monotonic(), cpu_seconds(node.process.pid)
    with Client(node.client_port) as client:
        client.run("SELECT sum(seen) FROM account")
    return time.monotonic() - began, cpu_seconds(node.process.pid) - used


def statements(node: Node, sql: str) -> tuple[float, float]:
    """Returns the seconds and the CPU seconds that one client's statements take."""
    began, used = time.monotonic(), cpu_seconds(node.process.pid)
    with Client(node.client_port) as client:
        for key in range(1000):
            client.run(sql, key)
    return time.monotonic() - began, cpu_seconds(node.process.pid) - used


def compare(node: Node, old: Node, sql: str) -> None:
    turns = [(statements(node, sql), statements(old, sql)) for _ in range(3 * TURNS)]
    wall, cpu = (statistics.median(own[at] / other[at] for own, other in turns) for at in (0, 1))
    print(f"{sql.split(maxsplit=1)[0]}: {wall:.3f} times the time, {cpu:.3f} times the CPU time")


def p99_ms(node: Node, rows: int, goes_on: Callable[[], bool]) -> float:
    waits, end = [], time.monotonic() + SECONDS
    with Client(node.client_port) as client:
        while (began := time.monotonic()) < end and goes_on():
            client.run("SELECT login FROM account WHERE id = ?", random.randint(1, rows))
            waits.append(time.monotonic() - began)
    return statistics.quantiles(waits, n=100)[98] * 1e3


def beside_scrub(node: Node, rows: int, *flags: str) -> float:
    with subprocess.Popen([node.command[0], "scrub", node.url, *flags]) as scrub:
        p99 = p99_ms(node, rows, lambda: scrub.poll() is None)
        if flags:
            scrub.terminate()
    return p99


def main(program: str, earlier: str, megabytes: str = "1000") -> None:
    rows = int(megabytes) * ROWS_PER_MEGABYTE
    with tempfile.TemporaryDirectory() as scratch, ExitStack() as stack:
        write_rows(source := Path(scratch, "rows.db"), rows)

        def start(daemon: str, data: Path) -> Node:
            subprocess.run([daemon, "import", source, "--data-dir", data], check=True, capture_output=True)
            return stack.enter_context(single_node(QUIET, program=daemon, data=data))

        node = start(program, Path(scratch, "own"))
        old = None if earlier == "-" else start(earlier, Path(scratch, "other"))
        source.unlink()
        if old:
            turns = [(*cold_scan(node), *cold_scan(old)) for _ in range(TURNS)]
            medians = (statistics.median(column) for column in zip(*turns, strict=True))
            print("cold scan: {:.2f} s ({:.2f} s of CPU), earlier {:.2f} s ({:.2f} s)".format(*medians))
            compare(node, old, "INSERT INTO account (seen, memo) VALUES (?, zeroblob(460))")
            compare(node, old, "SELECT login FROM account WHERE id = ?")
        print(f"p99 of point reads: {p99_ms(node, rows, lambda: True):.2f} ms")
        print(f"beside a scrub at full speed: {beside_scrub(node, rows):.2f} ms")
        print(f"beside a scrub at the scheduled rate: {beside_scrub(node, rows, '--rate=16MiB'):.2f} ms")
        if old:
            print(f"peak memory: {peak_mib(node.process.pid):.0f} MiB, earlier {peak_mib(old.process.pid):.0f} MiB")


if __name__ == "__main__":
    main(*sys.argv[1:])
