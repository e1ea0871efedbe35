"""This script measures a managed trio that has a database for each customer.

The parts run in the order of their sizes, and share the databases. CPU is the sum over the nodes and commands. Peak
memory is that of the largest node, or in a restore that of the command.
"""

import argparse
import json
import os
import random
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TypeVar

sys.path += [str(Path(__file__).resolve().parents[2] / it) for it in ("e2e", "bench/databases")]

from harness.hrana import CLOSE, Client, execute
from harness.servers import Node, single_node
from harness.usage import cpu_seconds, peak_mib, reset_peak
from hosting import (
    FILL,
    READ,
    TABLE,
    WRITE,
    Hosting,
    footprint,
    hosting,
    insist,
    listed,
    names,
    open_count,
    order,
    run,
    seconds,
    spread,
)
from slow_store import slow_store

# Each part runs with these numbers of databases, unless its option gives others.
PARTS = {
    "writes": [100, 1000],
    "capped": [500],
    "create": [500],
    "restore": [1000],
    "closed": [10000],
    "failover": [10000],
    "rejoin": [10000],
    "replica": [10000],
    "migrate": [10000],
}
ONCE = ("create", "restore", "migrate")
OPENINGS = 300
CLIENTS = 8
LATENCY = "median {median:.1f} ms, p99 {p99:.0f} ms"
# A second application would succeed, and add a second row.
MIGRATION = "CREATE INDEX IF NOT EXISTS by_v ON items (v);\nINSERT INTO items (v) VALUES ('migrated');\n"
APPLIED = "SELECT count(*) FROM items WHERE v = 'migrated'"

T = TypeVar("T")
U = TypeVar("U")


def each(work: Callable[[T], U], items: list[T]) -> list[U]:
    with ThreadPoolExecutor(CLIENTS) as pool:
        return list(pool.map(work, items))


def write(node: Node, count: int, until: float) -> list[float]:
    """Returns the latencies in milliseconds. The connection is kept, and the JSON is not parsed."""
    body = json.dumps({"requests": [execute(WRITE), CLOSE]}).encode()
    latencies = []
    with Client(node.client_port) as client:
        while (began := time.monotonic()) < until:
            client.connection.request("POST", f"/db/d{random.randrange(count)}/v3/pipeline", body)
            answer = client.connection.getresponse().read()
            if b'"affected_row_count":1' in answer:
                latencies.append((time.monotonic() - began) * 1000)
            else:
                print("A write has failed:", answer, file=sys.stderr)
    return latencies


class Meter:
    """A meter measures from its creation until `report`."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes, self.peak = nodes, 0.0
        for node in nodes:
            reset_peak(node.process.pid)
        self.began, self.cpu_before, self.own_before = time.monotonic(), self.cpu(), time.process_time()

    def cpu(self) -> float:
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return ended.ru_utime + ended.ru_stime + sum(cpu_seconds(node.process.pid) for node in self.nodes)

    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def note_peak(self) -> None:
        self.peak = max([self.peak, *(peak_mib(node.process.pid) for node in self.nodes)])

    def report(self, part: str, count: int, done: int, note: str = "") -> None:
        self.note_peak()
        took = self.elapsed()
        figures = (done / took, took, self.cpu() - self.cpu_before, time.process_time() - self.own_before, self.peak)
        print(f"| {part} | {count:,} |", *(f"{it:.1f} |" for it in figures), f"{note} |", flush=True)


class Bench:
    def __init__(self, trio: Hosting, options: argparse.Namespace, directory: Path) -> None:
        self.trio, self.options, self.directory, self.count = trio, options, directory, 0

    @contextmanager
    def command(self, *arguments: str) -> Iterator[subprocess.Popen[bytes]]:
        with subprocess.Popen([self.options.program, *arguments], stdout=subprocess.DEVNULL) as process:
            try:
                yield process
            finally:
                process.kill()

    def create(self, count: int) -> None:
        """Only the first creations are timed alone. The others get their rows at once, which saves an opening."""
        if not (new := names(self.count, count)):
            return
        primary, meter = self.trio.wait_well()[0], Meter(self.trio.nodes)

        def fill(name: str) -> None:
            for sql in (TABLE, FILL):
                insist(run, primary, name, sql)

        def sign_up(name: str) -> None:
            insist(order, primary, "create", {"name": name})
            fill(name)

        alone = max(0, self.options.create[0] - self.count) if "create" in self.options.parts else 0
        timed, rest = new[:alone], new[alone:]
        if timed:
            each(lambda name: insist(order, primary, "create", {"name": name}), timed)
            meter.report("Creations", self.count + len(timed), len(timed), f"from {self.count:,}")
        each(fill, timed)
        if rest:
            meter = Meter(self.trio.nodes)
            each(sign_up, rest)
            meter.report("Creations with a table and rows", count, len(rest))
        self.count = count

    def writes(self, count: int, part: str = "Random writes") -> None:
        primary, meter = self.trio.wait_well()[0], Meter(self.trio.nodes)
        each(lambda name: insist(run, primary, name, WRITE), names(0, count))
        warm = each(partial(write, primary, count), [time.monotonic() + self.options.warm_up] * CLIENTS)
        meter.report("Warm-up", count, count + sum(map(len, warm)), "one write to each, then random ones")
        meter = Meter(self.trio.nodes)
        clients = each(partial(write, primary, count), [meter.began + self.options.seconds] * CLIENTS)
        latencies = [it for client in clients for it in client]
        meter.report(part, count, len(latencies), LATENCY.format(**spread(latencies)))

    def restart(self) -> None:
        each(Node.stop, self.trio.nodes)
        for node in self.trio.nodes:
            node.start()

    @contextmanager
    def setting(self, flag: str) -> Iterator[None]:
        for node in self.trio.nodes:
            node.command.append(flag)
        self.restart()
        yield
        for node in self.trio.nodes:
            node.command.pop()
        self.restart()

    def capped(self, count: int) -> None:
        with self.setting(f"--databases-open-max={self.options.open_max}"):
            self.writes(count, f"Random writes, `open_max = {self.options.open_max}`")

    def closed(self, count: int) -> None:
        """Measures what closed databases cost at rest, at their first request, and in a failover."""
        with self.setting("--databases-idle=2s"):
            primary = self.trio.wait_well()[0]
            # After this check, no replica is still verifying a database.
            primary.converge()
            self.trio.wait_closed()
            meter = Meter(self.trio.nodes)
            time.sleep(self.options.seconds)
            held = "the primary has {memory_mib} MiB, {threads} threads and {descriptors} descriptors"
            meter.report("Idle", count, 0, held.format(**footprint(primary)))
            for kind, sql in ("read", READ), ("write", WRITE):
                sample, meter = random.sample(names(0, count), min(count, OPENINGS)), Meter(self.trio.nodes)
                times = spread(1000 * seconds(insist, run, primary, name, sql) for name in sample)
                meter.report(f"Openings to {kind}", count, len(sample), LATENCY.format(**times))
                self.trio.wait_closed()
            self.kill_primary(count, [])

    def failover(self, count: int) -> None:
        self.kill_primary(count, names(0, min(count, self.options.open_max)))

    def kill_primary(self, count: int, busy: list[str]) -> None:
        """The time ends when each of the busy databases has taken a write again."""
        primary, *others = self.trio.wait_well()
        each(lambda name: insist(run, primary, name, WRITE), busy)
        opened = open_count(primary)
        primary.kill()
        meter = Meter(others)
        first = seconds(insist, run, others[0], "d0", WRITE)
        each(lambda name: insist(run, others[0], name, WRITE), busy)
        meter.report(f"Failover with {opened} open", count, len(busy) + 1, f"the first write after {first:.1f} s")
        primary.start()

    def rejoin(self, count: int) -> None:
        node = self.trio.wait_well()[-1]
        node.kill()
        size = sum(it.stat().st_size for it in node.data.rglob("*") if it.is_file())
        node.start()
        meter = Meter(self.trio.nodes)
        self.trio.wait_well()
        meter.report("Restart of a killed replica", count, count, f"{size / 1e6:,.0f} MB of files")

    def replica(self, count: int) -> None:
        node = self.trio.wait_well()[-1]
        node.kill()
        shutil.rmtree(node.data)
        node.start()
        meter = Meter(self.trio.nodes)
        self.trio.wait_well()
        meter.report("New replica", count, count, f"{peak_mib(node.process.pid):.0f} MiB on the replica")

    def migrate(self, count: int) -> None:
        folder = self.directory / "migrations"
        folder.mkdir()
        (folder / "0001_mark.sql").write_text(MIGRATION)
        primary, entry, _ = self.trio.wait_well()
        arguments = ("db", "migrate", str(folder), "--accept-history", "--database=d*", f"--url={entry.url}")
        sample = random.sample(names(0, count), min(count, 30))

        def reach(share: float, process: subprocess.Popen[bytes]) -> None:
            def applied() -> int:
                return sum(insist(run, primary, name, APPLIED)[0][0] for name in sample)

            while process.poll() is None and applied() < share * len(sample):
                time.sleep(count / 2000)
            assert process.poll() is None, f"the command ended before the kill, with code {process.returncode}"

        meter = Meter(self.trio.nodes)
        with self.command(*arguments) as process:
            reach(0.25, process)
        with self.command(*arguments) as process:
            reach(0.5, process)
            meter.note_peak()
            primary = self.trio.roles()[0]
            primary.kill()
            primary.start()
            code, runs = process.wait(), 2
        while code:
            assert runs < 6, "the migration keeps failing"
            self.trio.roles()
            with self.command(*arguments) as process:
                code, runs = process.wait(), runs + 1
        meter.report("Migration, killed twice", count, count, f"{runs} runs")
        primary, meter = self.trio.roles()[0], Meter(self.trio.nodes)
        found = each(lambda name: (name, insist(run, primary, name, APPLIED)), names(0, count))
        assert not (wrong := [it for it in found if it[1] != [(1,)]]), wrong[:20]
        meter.report("Check of the migration", count, count, "applied once in each")

    def restore(self, count: int) -> None:
        bucket, data, keys = (self.directory / it for it in ("bucket", "restored", "keys"))
        (bucket / "all").mkdir(parents=True)
        keys.touch(0o600)
        keys.write_text("[default]\naws_access_key_id = bench\naws_secret_access_key = bench\n")
        with self.command("backup", f"--to={bucket}/all", f"--url={self.trio.wait_well()[0].url}") as process:
            assert process.wait() == 0, "the backup has failed"
        with slow_store(bucket, self.options.store_ms / 1000) as store:
            flags = (f"--data-dir={data}", f"--backup-endpoint={store.url}", f"--backup-credentials-file={keys}")
            meter = Meter([])
            with self.command("restore", "s3://bucket/all", *flags) as process:
                while process.poll() is None:
                    with suppress(KeyError):
                        meter.peak = peak_mib(process.pid)
                    time.sleep(0.05)
            assert process.returncode == 0, "the restore has failed"
            meter.report("Restore", count, count, f"{len(store.requests):,} requests of {self.options.store_ms} ms")
        with single_node(program=self.options.program, data=data) as node:
            assert listed(node).keys() >= set(names(0, count))
            for name in random.sample(names(0, count), min(count, 50)):
                assert run(node, name, "SELECT count(*) FROM items WHERE id < 0") == [(100,)], name
        shutil.rmtree(data)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="what to measure")
    for part, sizes in PARTS.items():
        parser.add_argument(f"--{part}", type=int, nargs=1 if part in ONCE else "+", default=sizes, help="databases")
    parser.add_argument("--open-max", type=int, default=128, help="the limit in `capped`, and the busy ones in `failover`")
    parser.add_argument("--seconds", type=float, default=15, help="the duration of random writes, and of idling")
    parser.add_argument("--warm-up", type=float, default=15, help="the seconds of random writes before those")
    parser.add_argument("--store-ms", type=int, default=30, help="the delay of each request to the store")
    parser.add_argument("--limit-mib", type=int, default=0, help="the memory of each node's cgroup, which needs root; 0 for none")
    options = parser.parse_args()
    steps = [(count, part) for part in options.parts for count in getattr(options, part)]
    print("| Part | Databases | Per second | Time, s | CPU, s | Script's CPU, s | Peak, MiB | Notes |")
    print("|---" * 8 + "|", flush=True)
    with tempfile.TemporaryDirectory() as directory, hosting(options.program, limit_mib=options.limit_mib) as trio:
        bench = Bench(trio, options, Path(directory))
        for count, part in sorted(steps, key=lambda step: step[0]):
            bench.create(count)
            getattr(bench, part)(count)


if __name__ == "__main__":
    main()
