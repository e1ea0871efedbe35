"""Kills a trio's primary while each replica is ahead of the other in some database. Then kills, freezes and stops a
replica. Prints the pauses of writes, and exits with 1 if an acknowledged row is lost or a foreign one is found."""

import argparse
import itertools
import json
import random
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.ports import HOST
from harness.servers import Node
from harness.waiting import wait_for
from hosting import FAILURES, Hosting, hosting, insist, listed, names, run, spread
from stalling import Relays

DATABASES = names(0, 4)
PERIOD = 0.02
# A replica lists a position within this time.
SETTLING = 0.1
# After one lease, a stalled replica would leave the in-sync set.
STALL_MAX = 0.8


class Writers:
    """One for each database."""

    def __init__(self) -> None:
        self.keys = itertools.count(1)
        self.acknowledged: dict[str, set[int]] = {name: set() for name in DATABASES}
        # When each acknowledged write of this round was sent and answered.
        self.times: dict[str, list[tuple[float, float]]] = {}

    @contextmanager
    def through(self, node: Node) -> Iterator[None]:
        self.times, stop = {name: [] for name in DATABASES}, threading.Event()
        with ThreadPoolExecutor(len(DATABASES)) as pool:
            writers = pool.map(lambda name: self.write(node, name, stop), DATABASES)
            try:
                self.wait_for_each()
                yield
            finally:
                stop.set()
            list(writers)

    def write(self, node: Node, name: str, stop: threading.Event) -> None:
        while not stop.wait(PERIOD):
            key, sent = next(self.keys), time.monotonic()
            with suppress(*FAILURES):
                run(node, name, f"INSERT INTO items VALUES ({key}, '{name}')")
                self.acknowledged[name].add(key)
                self.times[name].append((sent, time.monotonic()))

    def wait_for_each(self) -> None:
        now = time.monotonic()
        wait_for("a write to each database", lambda: all(it and it[-1][0] > now for it in self.times.values()))

    def pause(self, since: float) -> float:
        """The longest time after that in which some database acknowledged nothing."""
        self.wait_for_each()
        pairs = (pair for times in self.times.values() for pair in itertools.pairwise(times))
        return max(after[1] - max(before[1], since) for before, after in pairs)

    def rows(self, primary: Node) -> dict[str, int]:
        found = {name: insist(run, primary, name, "SELECT id, v FROM items WHERE id > 0") for name in DATABASES}
        return {
            "acknowledged": sum(map(len, self.acknowledged.values())),
            "lost": sum(len(self.acknowledged[name] - {row[0] for row in found[name]}) for name in DATABASES),
            "foreign": sum(row[1] != name for name in DATABASES for row in found[name]),
        }


def fail_over(trio: Hosting, relays: Relays, writers: Writers) -> tuple[float, bool]:
    """The pause, and whether the primary left two in-sync replicas with crossed lags."""
    primary, *replicas = trio.wait_well()
    one, other = random.sample(DATABASES, 2)
    rows = listed(primary)

    def are_crossed() -> bool:
        first, second = ({name: row["position"] for name, row in listed(it).items()} for it in replicas)
        return bool(first[one] < second[one] and second[other] < first[other])

    with writers.through(random.choice(replicas)):
        for replica, name in zip(replicas, (one, other), strict=True):
            relays.stall(replica.name, rows[name]["id"])
        deadline = time.monotonic() + STALL_MAX
        time.sleep(SETTLING * random.uniform(1, 2))
        while not are_crossed() and time.monotonic() < deadline:
            time.sleep(PERIOD)
        were_in_sync = all(it["in_sync"] for it in primary.status()["control"]["members"])
        killed = time.monotonic()
        primary.kill()
        # What counts is what the election finds, once the replicas have applied all that they received.
        time.sleep(2 * SETTLING)
        is_crossed = were_in_sync and are_crossed()
        relays.stalled.clear()
        pause = writers.pause(killed)
    primary.start()
    return pause, is_crossed


def lose_replica(trio: Hosting, writers: Writers, how: str) -> float:
    primary, *replicas = trio.wait_well()
    replica = random.choice(replicas)
    with writers.through(primary):
        struck = time.monotonic()
        if how == "frozen":
            with replica.frozen():
                return writers.pause(struck)
        (replica.kill if how == "killed" else replica.stop)()
        pause = writers.pause(struck)
    replica.start()
    return pause


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--failovers", type=int, default=200)
    parser.add_argument("--replica-faults", type=int, default=5, help="of each kind")
    options = parser.parse_args()
    relays, writers, crossed = Relays(HOST), Writers(), 0
    pauses: dict[str, list[float]] = {}
    with hosting(options.program, route=lambda node: relays.to(node.peer_port)) as trio:
        trio.create(DATABASES)
        for number in range(1, options.failovers + 1):
            pause, is_crossed = fail_over(trio, relays, writers)
            pauses.setdefault("failover", []).append(pause)
            crossed += is_crossed
            print(f"{number}: {pause:.2f} s, {crossed} crossed, {writers.rows(trio.roles()[0])}", file=sys.stderr)
        for how in ("killed", "frozen", "stopped") * options.replica_faults:
            pauses.setdefault(f"replica_{how}", []).append(lose_replica(trio, writers, how))
        primary = trio.wait_well()[0]
        rows, spreads = writers.rows(primary), {kind: spread(values) for kind, values in pauses.items()}
        print(json.dumps({"failovers": options.failovers, "crossed": crossed, "rows": rows, "pause_seconds": spreads}))
        primary.converge()
    sys.exit(1 if rows["lost"] or rows["foreign"] else 0)


if __name__ == "__main__":
    main()
