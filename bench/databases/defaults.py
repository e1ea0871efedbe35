"""What the safe defaults cost, by turns with an earlier release. Needs wrk and cc; prints a Markdown table.

The earlier release gets `--ack=1` in managed clusters, and keeps its own default in a static pair."""

import argparse
import itertools
import statistics
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from delays.delaying import Delays
from freshness import ROUTE, measure
from harness.servers import Node
from harness.waiting import wait_for
from hosting import (
    FAILURES,
    FILL,
    READ,
    TABLE,
    WRITE,
    Hosting,
    insist,
    order,
    run,
    seconds,
)

INSERT = "INSERT INTO items (v) VALUES ('a row')"
SYNC_MS = 50
# The writer whose pauses are measured waits so long between its writes.
PERIOD = 0.01
# After this time a replica that has returned holds a read lease again, and a new primary no longer expects one.
SETTLING = 2.5
Figures = Iterator[tuple[str, float]]


@dataclass(frozen=True)
class Side:
    program: str
    flags: tuple[str, ...]


class Pair(Hosting):
    def is_well(self) -> bool:
        return all(map(Node.is_ready, self.nodes))


@contextmanager
def started(side: Side, shape: str, delays: Delays | None = None) -> Iterator[Hosting]:
    """The shape is `pair`, `witness` or `trio`. The table exists when this returns."""
    if shape == "pair":
        first = Node("a", "--role=primary", program=side.program)
        cluster: Hosting = Pair([first, Node("b", "--role=replica", f"--primary={first.peer_url}", program=side.program)])
    else:
        flags = ["--mode=managed", *side.flags]
        if shape == "witness" and side.flags:
            flags.append("--ack-when-alone=go_on")
        cluster = Hosting([Node(name, *flags, program=side.program) for name in "abc"])
        for node in cluster.nodes:
            node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in cluster.nodes]
        if shape == "witness":
            cluster.nodes[2].command.append("--role=witness")
    with ExitStack() as stack:
        for node in cluster.nodes:
            node.command[:0] = delays.disk("any") if delays else []
            stack.enter_context(node)
        for sql in (TABLE, FILL):
            insist(run, cluster.wait_well()[0], "default", sql)
        yield cluster


@contextmanager
def writing(node: Node, database: str, period: float) -> Iterator[list[float]]:
    """Gives the moments at which writes were acknowledged."""
    moments: list[float] = []
    done = threading.Event()

    def write() -> None:
        while not done.wait(period):
            with suppress(*FAILURES):
                run(node, database, WRITE)
                moments.append(time.monotonic())

    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            wait_for("a write", lambda: bool(moments))
            yield moments
        finally:
            done.set()
        writer.result()


def pause(through: Node, victim: Node, how: str, database: str = "default") -> float:
    """Returns the longest time without an acknowledged write after the victim was struck."""
    time.sleep(SETTLING)
    with writing(through, database, PERIOD) as moments, ExitStack() as fault:
        since = len(moments) - 1
        if how == "frozen":
            fault.enter_context(victim.frozen())
        else:
            (victim.kill if how == "killed" else victim.stop)()
        # A pause can also begin later, when the primary gives the replica up.
        watched = time.monotonic() + 3
        wait_for("writes to go on", lambda: moments[-1] > watched)
    if how != "frozen":
        victim.start()
    return max(after - before for before, after in itertools.pairwise(moments[since:]))


def rate(node: Node, sql: str, clients: int, duration: int) -> float:
    return measure(f"{node.url}/{ROUTE}", clients, duration, sql)[1]


def reads(side: Side, duration: int) -> Figures:
    with started(side, "trio") as trio:
        primary, voter, _ = trio.roles()
        with writing(primary, "default", 0.02):
            time.sleep(SETTLING)
            yield "Trio: a voter's point reads a second, 16 clients", rate(voter, READ, 16, duration)


def slow_inserts(side: Side, duration: int) -> Figures:
    for shape in ("trio", "pair"):
        with ExitStack() as stack:
            delays = Delays(stack)
            primary = stack.enter_context(started(side, shape, delays)).roles()[0]
            delays.set(sync=SYNC_MS)
            times = [seconds(run, primary, "default", INSERT) for _ in range(10 * duration)]
            label = f"{shape.title()}: a lone INSERT in sync times of {SYNC_MS} ms"
            yield label, statistics.median(times) * 1000 / SYNC_MS


def inserts(side: Side, duration: int) -> Figures:
    for shape in ("trio", "pair"):
        with started(side, shape) as cluster:
            for clients in (1, 16):
                yield f"{shape.title()}: INSERTs a second, {clients} at a time", rate(cluster.roles()[0], INSERT, clients, duration)


def failover(side: Side, _: int) -> Figures:
    with started(side, "trio") as trio:
        primary, replica, _other = trio.roles()
        yield "Trio: pause in s, the primary killed", pause(replica, primary, "killed")


def pauses(shape: str, database: str, side: Side, _: int) -> Figures:
    with started(side, shape) as cluster:
        if database != "default":
            insist(order, cluster.roles()[0], "enable", {})
            cluster.create([database])
        for how in ("stopped", "killed", "frozen"):
            primary, replica, *_others = cluster.wait_well()
            label = shape.title() if database == "default" else "Trio, a named database"
            yield f"{label}: pause in s, a replica {how}", pause(primary, replica, how, database)


PARTS: dict[str, Callable[[Side, int], Figures]] = {
    "reads": reads,
    "slow-inserts": slow_inserts,
    "inserts": inserts,
    "failover": failover,
    "trio": partial(pauses, "trio", "default"),
    "named": partial(pauses, "trio", "shop"),
    "witness": partial(pauses, "witness", "default"),
    "pair": partial(pauses, "pair", "default"),
}


def cell(values: list[float]) -> str:
    form = ",.0f" if min(values) >= 100 else ".2f"
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("earlier")
    parser.add_argument("later")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3)
    options = parser.parse_args()
    sides = [Side(options.earlier, ("--ack=1",)), Side(options.later, ())]
    print("| Figure | Earlier | Later | Ratio |\n|---|--:|--:|--:|")
    for part in options.only:
        figures: dict[str, tuple[list[float], list[float]]] = {}
        for _, (at, side) in itertools.product(range(options.rounds), enumerate(sides)):
            for label, value in PARTS[part](side, options.seconds):
                figures.setdefault(label, ([], []))[at].append(value)
        for label, (earlier, later) in figures.items():
            ratio = statistics.median(later) / statistics.median(earlier)
            print(f"| {label} | {cell(earlier)} | {cell(later)} | {ratio:.2f} |", flush=True)


if __name__ == "__main__":
    main()
