#!/usr/bin/env python3
"""Counts the instructions of statements, of their batches and of a replica's apply, and compares them with a record.

It exits with 1 if a count is more than a tenth above that in instructions.json, or if the record is of another compiler.
It exits with 77 if the daemon is of another profile or architecture, because it then compares nothing.
It needs valgrind, readelf and PyMySQL. See "Instruction counts" in docs/testing.md.
"""

import argparse
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from counting import application, record
from counting.callgrind import ON_A_READER, PATIENT, CountedNode, Load, run_load
from harness import sizes
from harness.hrana import Client
from harness.mysql import MySql
from harness.sessions import LOCK_WAIT_TIMEOUT, SqlError
from harness.waiting import wait_for

__all__ = ["PATIENT", "measure"]

BODY = "0123456789abcdef" * 7
LINK_ERRORS = ("TIDEGATE_NOT_ENOUGH_REPLICAS", "TIDEGATE_INDETERMINATE", LOCK_WAIT_TIMEOUT)
READS = 50
READ_WINDOWS = 8
SKIPPED = 77

Loads = Callable[[MySql, Client], list[Load]]


class Cost(NamedTuple):
    """`runtime` is what replication adds in the threads that serve sockets. It includes timers, so it is not checked."""

    workers: int
    runtime: int


class Pair(NamedTuple):
    primary: CountedNode
    replica: CountedNode
    keep: Path | None

    def count_replicated(self, loads: Loads) -> Iterator[tuple[str, Counter[str], Counter[str]]]:
        """Starts both nodes under callgrind, and yields each load's counts on the primary and on the replica."""
        self.stop()
        self.primary.start_counted("--ack=1")
        self.replica.start_counted()
        self.primary.wait_ready()
        self.replica.wait_ready()
        with sessions(self.primary) as (mysql, hrana):
            for load in loads(mysql, hrana):
                hrana.close()  # The node may have closed it while it was idle.
                on_primary, on_replica = run_load(retried(load), [self.primary, self.replica], self.keep)
                yield load.name, on_primary, on_replica

    def count_alone(self, loads: Loads) -> Iterator[tuple[str, int]]:
        """Starts only the primary, because the timers of a replica's link run on the threads that run statements."""
        self.stop()
        self.primary.start_counted()
        self.primary.wait_ready()
        with sessions(self.primary) as (mysql, hrana):
            for load in loads(mysql, hrana):
                hrana.close()
                yield load.name, run_load(load, [self.primary], self.keep)[0]["statement"]

    def stop(self) -> None:
        self.replica.stop()
        self.primary.stop()


@contextmanager
def sessions(node: CountedNode) -> Iterator[tuple[MySql, Client]]:
    with MySql(node.mysql_port) as mysql, Client(node.client_port) as hrana:
        yield mysql, hrana


@contextmanager
def pair_of(daemon: str, keep: Path | None) -> Iterator[Pair]:
    with (
        CountedNode(daemon, "primary") as primary,
        CountedNode(daemon, "replica", f"--primary={primary.peer_url}") as replica,
    ):
        primary.wait_ready()
        replica.wait_ready()
        yield Pair(primary, replica, keep)


def retried(load: Load) -> Load:
    """While valgrind translates code, a node can be silent for so long that its link is dropped."""

    def is_stored(number: int) -> bool:
        try:
            load.request(number)
        except SqlError as error:
            if error.code not in LINK_ERRORS and "indeterminate" not in error.message:
                raise
            return False
        return True

    return load._replace(request=lambda it: wait_for("the replica to attach", lambda: is_stored(it), pause=1))


def plain_write(_: MySql, hrana: Client) -> list[Load]:
    insert = "INSERT INTO events (name, body) VALUES (?, ?)"
    return [Load("write", lambda it: hrana.run(insert, f"item-{it}", BODY), requests=5, warming=20)]


def plain_loads(mysql: MySql, hrana: Client) -> list[Load]:
    read = f"SELECT body FROM events WHERE id = {{}} {ON_A_READER}"
    return [
        *plain_write(mysql, hrana),
        Load("point read, Hrana", lambda it: hrana.run(read.format("?"), it % 20 + 1), requests=10),
        Load("point read, MySQL", lambda it: mysql.value(read.format(it % 20 + 1)), requests=10),
    ]


def measure(daemon: str, keep: Path | None = None) -> dict[str, Cost]:
    """Counts a database that has one plain table. bench/speed publishes the batch and the apply."""
    with pair_of(daemon, keep) as pair:
        with Client(pair.primary.client_port) as hrana:
            hrana.run("CREATE TABLE events (id INTEGER PRIMARY KEY, name TEXT NOT NULL, body TEXT NOT NULL)")
        ((_, shipped, applied),) = pair.count_replicated(plain_write)
        costs = {name: Cost(spent, 0) for name, spent in pair.count_alone(plain_loads)}
    batch = Cost(shipped["source"], shipped["statement"] - costs["write"].workers)
    return costs | {"batch": batch, "apply": Cost(applied["apply"], applied["statement"])}


def handed_over(node: CountedNode, load: Load) -> int:
    """Returns how many of the reads went to a reader thread in the best window. One slow run sends the next few there."""

    def inline_reads() -> int:
        (total,) = re.findall(r"^tidegate_short_reads_total (\d+)", node.health("/metrics") or "", re.MULTILINE)
        return int(total)

    numbers, most = count(), 0
    for _ in range(READ_WINDOWS):
        before = inline_reads()
        for _ in range(READS):
            load.request(next(numbers))
        most = max(most, inline_reads() - before)
    return max(0, READS - most)


def all_counts(daemon: str, keep: Path | None) -> dict[str, int]:
    counts = {f"plain table: {name}": cost.workers for name, cost in measure(daemon, keep).items()}
    with pair_of(daemon, keep) as pair:
        with sessions(pair.primary) as (mysql, hrana):
            application.install(mysql)
            pair.primary.converge()
            reads = application.light_reads(mysql, hrana)
            handed = {f"handed over, of {READS}: {it.name}": handed_over(pair.primary, it) for it in reads}
        for name, shipped, applied in pair.count_replicated(application.replicated):
            counts |= {f"source: {name}": shipped["source"], f"apply: {name}": applied["apply"]}
        counts |= {f"statement: {name}": spent for name, spent in pair.count_alone(application.alone)}
    if idle := [name for name, spent in counts.items() if not spent]:
        sys.exit(f"nothing was counted for {idle[0]}; compare the threads' names with GROUPS in counting/callgrind.py")
    return counts | handed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("daemon", help=f"the tidegate program, from `cargo build --profile {record.PROFILE}`")
    parser.add_argument("--record", action="store_true", help=f"rewrite {record.FILE.name} instead of comparing")
    parser.add_argument("--keep", type=Path, help="a directory for each thread's profile of each load")
    options = parser.parse_args()
    build, recorded = record.build_of(options.daemon), record.read()
    if options.record and build.profile != record.PROFILE:
        parser.error(f"--record needs a daemon from `cargo build --profile {record.PROFILE}`")
    counts = all_counts(options.daemon, options.keep)
    print(record.table(counts, recorded.counts), flush=True)
    if options.record:
        record.write(record.Record(build, counts))
        print(f"wrote {record.FILE}")
    elif build != recorded.build:
        print(f"nothing was compared: the daemon has {build}, and the record {recorded.build}")
        is_outdated = build._replace(compiler=recorded.build.compiler) == recorded.build
        sys.exit("use the record's compiler, or rewrite the record with --record" if is_outdated else SKIPPED)
    else:
        sizes.count("compared", len(counts))
        sys.exit("\n".join(record.problems(counts, recorded.counts)) or None)


if __name__ == "__main__":
    main()
