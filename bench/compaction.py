#!/usr/bin/env python3
"""Measures `tidegate compact` under 16 writers: bench/compaction.py TIDEGATE [MEGABYTES...] (default: 100 1000).

C SQLite makes a database of that size and deletes 90 % of its rows, in runs of 90. Half of the writers insert, and
half update random rows. Exits with 1 if a write fails or is lost. Needs free space of twice the size in TMPDIR.
"""

import json
import random
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from harness.hrana import Client
from harness.servers import QUIET, single_node
from harness.sessions import SqlError
from harness.usage import memory_mib, peak_mib, reset_peak

WRITERS = 16
ROWS_PER_MEGABYTE = 960
AROUND_S = 2


@dataclass
class Writer:
    inserts: bool
    failed: int = 0
    # When each acknowledged write began, and how long it took.
    done: list[tuple[float, float]] = field(default_factory=list)

    def run(self, port: int, rows: int, stop: threading.Event) -> None:
        with Client(port) as client:
            while not stop.is_set():
                if self.inserts:
                    sql, value = "INSERT INTO t (k, n, v) VALUES (?, 1, zeroblob(200))", random.randrange(rows)
                else:
                    sql, value = (
                        "UPDATE t SET n = n + 1 WHERE id = ?",
                        random.randrange(1, rows // 100) * 100 + random.randrange(10),
                    )
                begun = time.monotonic()
                try:
                    client.run(sql, value)
                    self.done.append((begun, time.monotonic() - begun))
                except SqlError:
                    self.failed += 1


def make(file: Path, rows: int) -> None:
    with closing(sqlite3.connect(file)) as sqlite:
        sqlite.executescript(f"""
            PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA secure_delete = OFF;
            CREATE TABLE t (id INTEGER PRIMARY KEY, k INTEGER, n INTEGER, v BLOB);
            WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {rows})
            INSERT INTO t SELECT i, i * 7919 % {rows}, 0, randomblob(990) FROM s;
            DELETE FROM t WHERE id % 100 >= 10;
            CREATE INDEX t_k ON t (k);""")


def measure(program: str, megabytes: int, directory: Path) -> bool:
    """Prints a row of the table. True if no write failed or was lost."""
    rows, source, data = megabytes * ROWS_PER_MEGABYTE, directory / "source.db", directory / "data"
    make(source, rows)
    subprocess.run([program, "import", source, f"--data-dir={data}"], check=True, capture_output=True)
    source.unlink()
    with single_node(QUIET, program=program, data=data) as node:
        pid, port = node.process.pid, node.client_port
        idle = memory_mib(pid)
        reset_peak(pid)
        writers, stop = [Writer(inserts=number % 2 == 0) for number in range(WRITERS)], threading.Event()
        threads = [threading.Thread(target=writer.run, args=(port, rows, stop)) for writer in writers]
        for thread in threads:
            thread.start()
        try:
            time.sleep(AROUND_S)
            begun = time.monotonic()
            command = [program, "compact", node.url, "--output=json"]
            report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)
            ended = time.monotonic()
            time.sleep(AROUND_S)
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        if report["step"] != "done":
            sys.exit(report["message"])
        memory = (peak_mib(pid) - idle) * 2**20 / 1e6
        with Client(port) as client:
            [(stored,)] = client.run("SELECT sum(n) FROM t")
    done = [write for writer in writers for write in writer.done]
    before = [took for at, took in done if at + took < begun]
    during = [took for at, took in done if at + took >= begun and at <= ended]
    failed, lost = sum(writer.failed for writer in writers), len(done) - stored
    print(
        f"| {report['bytes_before'] / 1e6:.0f} MB | {report['bytes_after'] / 1e6:.0f} MB | {ended - begun:.1f} s "
        f"| {report['passes']} | {report['longest_pause_ms']} ms | {max(during) * 1e3:.0f} ms "
        f"| {len(before) / AROUND_S:.0f}, {len(during) / (ended - begun):.0f} | {memory:.0f} MB | {failed} | {lost} |"
    )
    return failed == 0 and lost == 0


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    print(
        "| Before | After | Time | Passes | Longest pause | Slowest write | Writes/s before, during "
        "| Memory over idle | Failed | Lost |"
    )
    print("|---" * 10 + "|")
    outcomes = []
    for megabytes in sys.argv[2:] or ["100", "1000"]:
        with tempfile.TemporaryDirectory() as directory:
            outcomes.append(measure(sys.argv[1], int(megabytes), Path(directory)))
    sys.exit(not all(outcomes))


if __name__ == "__main__":
    main()
