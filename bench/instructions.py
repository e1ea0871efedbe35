#!/usr/bin/env python3
"""Counts the instructions of a write, its batch, its apply and a point read, on a pair of nodes under callgrind.

Exits with 1 if a count is more than a tenth above that in instructions.json, which is of `cargo build --release`.
Counts are taken by thread, so they need no symbols. A write and a read can run on the thread that serves the socket, so they
are counted in all threads. For the batch and the apply, what replication adds in the other threads is shown apart and not
checked. Timers inflate the counts on an overloaded machine, so record them on a quiet one. Needs valgrind and PyMySQL.
"""

import argparse
import itertools
import json
import re
import shutil
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from harness.hrana import Client
from harness.mysql import MySql
from harness.servers import QUIET, Node
from harness.sessions import SqlError
from harness.waiting import DEADLINE_SECONDS, wait_for

RECORDED = Path(__file__).with_suffix(".json")
GROWTH_MAX = 1.1
WINDOWS = 6
REQUESTS = 20
WORKER_THREADS = ("source-", "apply")
PATIENT = [f"--{limit}=100s" for limit in ("ack-timeout", "permit-wait", "write-timeout", "statement-timeout")]
BODY = "0123456789abcdef" * 7


class Cost(NamedTuple):
    workers: int
    runtime: int


class CountedNode(Node):
    def __init__(self, daemon: str, role: str, *arguments: str) -> None:
        super().__init__(role, f"--role={role}", "--cpus=2", QUIET, *PATIENT, *arguments, program=daemon)
        self.pipes = f"--vgdb-prefix={self.directory}/vgdb"
        options = ["--instr-atstart=no", "--separate-threads=yes", f"--callgrind-out-file={self.directory}/profile"]
        # A node executes itself again, to configure its allocator.
        self.command = ["valgrind", "--tool=callgrind", "--trace-children=yes", self.pipes, *options, *self.command]

    def is_ready(self) -> bool:
        time.sleep(0.5)  # Frequent requests would take most of its time.
        return super().is_ready()

    def wait_ready(self) -> None:
        # Under valgrind on a busy machine, the start can outlast one deadline.
        with suppress(TimeoutError):
            super().wait_ready()
        super().wait_ready()

    def monitor(self, *words: str) -> str:
        command = ["vgdb", self.pipes, f"--pid={self.process.pid}", "--max-invoke-ms=10", *words]
        ran = subprocess.run(command, check=False, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        if ran.returncode != 0:
            raise RuntimeError(f"vgdb failed:\n{ran.stderr}{self.log()[-2000:]}")
        return ran.stdout

    def threads(self) -> dict[int, str]:
        names = {}
        for number, task in re.findall(r"Thread (\d+):.*lwpid (\d+)", self.monitor("v.info", "scheduler")):
            with suppress(OSError):  # It has just ended.
                names[int(number)] = Path(f"/proc/{self.process.pid}/task/{task}/comm").read_text().strip()
        return names

    def counters(self) -> Counter[int]:
        found = re.findall(r"events-(\d+): (\d+)", self.monitor("status", "internal"))
        if not found:
            raise RuntimeError("callgrind has counted nothing")
        return Counter({int(thread): int(count) for thread, count in found})

    def cost(self, readings: Iterable[Counter[int]]) -> Cost:
        """Of one request in the cheapest window, because timers and checkpoints add to the others."""
        workers = [thread for thread, name in self.threads().items() if name.startswith(WORKER_THREADS)]
        costs = []
        for before, after in itertools.pairwise(readings):
            spent = after - before
            of_workers = sum(spent[thread] for thread in workers)
            costs.append(Cost(of_workers, spent.total() - of_workers))
        return Cost(*(min(counts) // REQUESTS for counts in zip(*costs, strict=True)))

    def keep_profiles(self, directory: Path, step: str) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.monitor("dump")
        names = self.threads()
        for file in self.directory.glob("profile.*-*"):
            thread = int(file.name.rpartition("-")[2])
            shutil.move(file, directory / f"{step}.{self.name}.{names.get(thread, 'ended')}.{thread}")


def writer(client: Client) -> Callable[[int], object]:
    def is_stored(sql: str, *values: str) -> bool:
        try:
            client.run(sql, *values)
        except SqlError as error:
            # While valgrind translates code, a node can be silent for so long that the link is dropped.
            if error.code not in ("TIDEGATE_NOT_ENOUGH_REPLICAS", "TIDEGATE_INDETERMINATE"):
                raise
            return False
        return True

    def write(sql: str, *values: str) -> None:
        wait_for("the replica to attach", lambda: is_stored(sql, *values), pause=1)

    write("CREATE TABLE IF NOT EXISTS events (id INTEGER PRIMARY KEY, name TEXT NOT NULL, body TEXT NOT NULL)")
    return lambda number: write("INSERT INTO events (name, body) VALUES (?, ?)", f"item-{number}", BODY)


def reader(run: Callable[[str, int], object]) -> Callable[[int], object]:
    """`run` takes a column and a key.

    A statement that was slow goes to a reader thread for its next runs. So another statement bears valgrind's
    translation of the code, and the counted one runs until its own preparation is forgiven.
    """
    for column, runs in ("id", 15), ("body", 100):
        for number in range(runs):
            run(column, number % REQUESTS + 1)
    return lambda number: run("body", number + 1)


def measure(daemon: str, keep: Path | None = None) -> dict[str, Cost]:
    def count(step: str, request: Callable[[int], object], *nodes: CountedNode) -> list[Cost]:
        for node in nodes:
            node.monitor("instrumentation", "on")
        for number in range(5):
            request(number)
        for node in nodes:
            node.monitor("zero")
        readings = {node: [Counter[int]()] for node in nodes}
        for _ in range(WINDOWS):
            for number in range(REQUESTS):
                request(number)
            for node in nodes:
                readings[node].append(node.counters())
        if keep:
            for node in nodes:
                node.keep_profiles(keep, step)
        return [node.cost(readings[node]) for node in nodes]

    def replicated() -> list[Cost]:
        with (
            CountedNode(daemon, "primary", "--ack=1") as primary,
            CountedNode(daemon, "replica", f"--primary={primary.peer_url}") as replica,
            Client(primary.client_port) as client,
        ):
            primary.wait_ready()
            replica.wait_ready()
            return count("replicated", writer(client), primary, replica)

    with ThreadPoolExecutor(1) as thread, CountedNode(daemon, "primary") as single:
        pair = thread.submit(replicated)
        single.wait_ready()
        with Client(single.client_port) as hrana, MySql(single.mysql_port) as mysql:
            (alone,) = count("write", writer(hrana), single)
            request = reader(lambda column, key: hrana.run(f"SELECT {column} FROM events WHERE id = ?", key)[0])
            (read,) = count("hrana", request, single)
            request = reader(lambda column, key: mysql.value(f"SELECT {column} FROM events WHERE id = {key}"))
            (select,) = count("mysql", request, single)
    shipped, applied = pair.result()
    return {
        "write": Cost(sum(alone), 0),
        "batch": Cost(shipped.workers, shipped.runtime - alone.runtime),
        "apply": applied,
        "point read, Hrana": Cost(sum(read), 0),
        "point read, MySQL": Cost(sum(select), 0),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("daemon", help="the tidegate program")
    parser.add_argument("--record", action="store_true", help=f"rewrite {RECORDED.name}")
    parser.add_argument("--keep", type=Path, help=f"a directory for each thread's profile of {WINDOWS * REQUESTS} requests")
    options = parser.parse_args()
    counts = measure(options.daemon, options.keep)
    if options.record:
        RECORDED.write_text(json.dumps({step: cost.workers for step, cost in counts.items()}, indent=2) + "\n")
        print(f"wrote {RECORDED}", file=sys.stderr)
    recorded = json.loads(RECORDED.read_text())
    print("| Instructions | Now | Recorded | Change | Sockets and timers |\n|---|--:|--:|--:|--:|")
    for step, (now, runtime) in counts.items():
        apart = f"{runtime:,}" if runtime else "included"
        print(f"| {step} | {now:,} | {recorded[step]:,} | {now / recorded[step] - 1:+.0%} | {apart} |")
    if grown := [step for step, cost in counts.items() if cost.workers > recorded[step] * GROWTH_MAX]:
        sys.exit(f"grown by more than a tenth: {'; '.join(grown)}")


if __name__ == "__main__":
    main()
