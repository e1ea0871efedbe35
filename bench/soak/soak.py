"""A soak test: a secured trio under a light, checked load, with failovers, compactions and backups.

    e2e/harness/python bench/soak/soak.py PROGRAM RESULTS [--minutes 45]
    python3 bench/soak/report.py RESULTS bench/plots/soak.svg

Only n1 is ever killed, so a leak in n2 or n3 has the whole run to show. Exit code 1 after any wrong answer or failed
command.
"""

import argparse
import itertools
import json
import signal
import sqlite3
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from clients import Client, Hrana, MySql
from trio import Trio, disk_bytes, secured_trio, usage

SAMPLE_SECONDS = 5
# Commands and the index of their node. One round takes about three minutes.
EVENTS = (
    ("switchover", 1),
    ("compact", 1),
    ("compact", 2),
    ("switchover", 2),
    ("compact", 0),
    ("switchover", 0),
    ("failover", 0),
    ("compact", 2),
    ("converge", 1),
)
EVENT_SECONDS = 20.0


class Soak:
    def __init__(self, trio: Trio, results: Path) -> None:
        self.trio, self.results = trio, results
        self.clients: list[Client] = [Hrana(trio), MySql(trio)]
        self.over = threading.Event()
        self.events: Counter[str] = Counter()
        self.failures: list[str] = []
        self.begun = time.monotonic()

    def run(self, seconds: float) -> None:
        for client in self.clients:
            client.create()
        with ThreadPoolExecutor() as pool, (self.results / "samples.jsonl").open("w") as samples:
            jobs = [pool.submit(client.run, self.over) for client in self.clients]
            jobs.append(pool.submit(self.operate, min(EVENT_SECONDS, seconds / 2 / len(EVENTS))))
            try:
                while self.elapsed() < seconds and not any(job.done() for job in jobs):
                    sample = {node.name: usage(node) for node in self.trio.nodes}
                    sample["archive"] = {"disk": disk_bytes(self.trio.directory / "backups") / 2**20}
                    print(json.dumps({"seconds": self.elapsed(), "usage": sample}), file=samples, flush=True)
                    self.summarize(is_complete=False)
                    time.sleep(SAMPLE_SECONDS)
            finally:
                self.over.set()
            self.failures += [repr(job.exception()) for job in jobs if job.exception()]
        self.check_copies()
        self.summarize(is_complete=True)

    def operate(self, pause: float) -> None:
        for event, index in itertools.cycle(EVENTS):
            if self.over.wait(pause):
                return
            node = self.trio.nodes[index]
            if event == "failover":
                self.events["failover" if node.is_primary() else "replica killed"] += 1
                node.kill()
                time.sleep(5)
                self.trio.wait_for_primary()
                node.start()
            elif event == "switchover":
                if not node.is_primary():
                    self.command(event, f"--to={node.name}", node=index)
            elif event == "compact":
                # The pause is not what this measures, and the machine may be busy.
                self.command(event, "--max-pause=20s", node=index)
            else:
                self.command(event, node=index)
            for each in self.trio.nodes:
                each.wait_ready()

    def command(self, *arguments: str, node: int | None = None, codes: tuple[int, ...] = (0,)) -> bool:
        ran = self.trio.run(*arguments, node=None if node is None else self.trio.nodes[node])
        if ran.returncode in codes:
            self.events[arguments[0]] += 1
        else:
            self.failures.append(f"{self.elapsed():.0f} s: {' '.join(arguments)}: {ran.stdout}{ran.stderr}")
        return ran.returncode in codes

    def check_copies(self) -> None:
        """The replicas and a restored backup must hold what the clients wrote."""
        primary = next((index for index, node in enumerate(self.trio.nodes) if node.is_primary()), 0)
        self.command("converge", node=primary)
        # The archive is up to two of its periods behind.
        time.sleep(10)
        self.command("backup", "verify", "backups")
        # 2: the archive has no digests for its last changes. The comparison below covers them.
        if self.command("restore", "backups", "--file=restored.db", codes=(0, 2)):
            with closing(sqlite3.connect(self.trio.directory / "restored.db")) as restored:
                for client in self.clients:
                    sql, rows = client.all_accounts()
                    # A write that the client gave up on may or may not have happened.
                    if restored.execute(sql).fetchall() not in (rows, client.all_accounts(with_pending=False)[1]):
                        client.wrong.append(f"the restored backup differs: {sql}")

    def summarize(self, is_complete: bool) -> None:
        clients = {
            client.name: {
                "counts": dict(client.counts),
                "errors": dict(client.errors),
                "wrong": list(client.wrong),
                "longest_write_seconds": client.longest_write,
            }
            for client in self.clients
        }
        summary = {
            "is_complete": is_complete,
            "events": dict(self.events),
            "failures": self.failures,
            "clients": clients,
        }
        (self.results / "summary.new").write_text(json.dumps(summary, indent=1))
        (self.results / "summary.new").replace(self.results / "summary.json")

    def elapsed(self) -> float:
        return round(time.monotonic() - self.begun, 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("results", type=Path)
    parser.add_argument("--minutes", type=float, default=45)
    arguments = parser.parse_args()
    # Unwinding stops the nodes.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    results = arguments.results.resolve()
    results.mkdir(parents=True, exist_ok=True)
    with (
        tempfile.TemporaryDirectory() as directory,
        secured_trio(str(arguments.program.resolve()), Path(directory), results) as trio,
    ):
        soak = Soak(trio, results)
        soak.run(arguments.minutes * 60)
    return int(bool(soak.failures) or any(client.wrong for client in soak.clients))


if __name__ == "__main__":
    sys.exit(main())
