"""Moves a bank between two shards under transfers: undisturbed, and with a fault of either primary at each step.
Prints the pauses and the steps that were hit, and exits with 1 after a violation."""

import argparse
import itertools
import json
import random
import sys
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

sys.path += [str(Path(__file__).resolve().parents[2] / it) for it in ("e2e", "bench/databases")]

from bank import NAME, SETUP, Bank
from harness.servers import Node
from harness.waiting import wait_for
from hosting import FAILURES, Hosting, insist, order, run, spread
from parting import Network
from sharding import create, nodes_of, sharding

STEPS = ("copying", "fenced", "committed", "incoming", "done")
AIMS = list(itertools.product(("kill", "partition"), ("source", "target"), STEPS[:-1]))
# Of each message, so that every step lasts long enough to be seen.
DELAY = 0.015
PARTED_SECONDS_MAX = 3
# For a step or a failover. On a busy machine an unplanned failover may prevent either.
PATIENCE = 15
MEGABYTE = "INSERT INTO ballast SELECT randomblob(1000) FROM generate_series(1, 1000)"


def hope_for(condition: Callable[[], bool], pause: float) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition() and time.monotonic() < deadline:
        time.sleep(pause)


def row_on(node: Node) -> dict[str, Any]:
    """Empty unless the node has one, and knows it to be current."""
    with suppress(*FAILURES):
        body = node.call(f"/admin/v1/databases?name={NAME}&local", timeout=1).body
        if body.get("current") and body["databases"]:
            return dict(body["databases"][0])
    return {}


def step_of(source: Node, target: Node) -> str:
    # The target first: once that has the database, the source must never have it again.
    there, here = row_on(target).get("state"), row_on(source)
    if there in ("incoming", "live"):
        if here.get("state") == "live" and source.is_primary():
            raise AssertionError(f"two owners: {source.name} has {here}, and on {target.name} it is {there}")
        return "incoming" if there == "incoming" else "done"
    if here.get("state") == "moved":
        return "committed"
    if "progress" not in here:
        return "unknown"
    return "fenced" if here["progress"]["step"] == "handing over" else "copying"


class Moves:
    def __init__(self, shards: list[Hosting]) -> None:
        create(shards, 0, NAME, *SETUP)
        self.shards, self.owner = shards, 0
        self.bank = Bank(nodes_of(shards))

    def primaries(self) -> tuple[Node, Node]:
        """The source's and the target's."""
        return self.shards[self.owner].roles()[0], self.shards[1 - self.owner].roles()[0]

    def begin(self) -> float:
        for shard in self.shards:
            shard.wait_well()
        began = time.monotonic()
        insist(order, self.primaries()[0], "move", {"name": NAME, "to": f"s{2 - self.owner}"})
        return began

    def finish(self, began: float) -> tuple[float, float]:
        """How long it took, and the pause."""
        wait_for("the move to end", lambda: step_of(*self.primaries()) == "done", pause=0.05)
        self.owner = 1 - self.owner
        return time.monotonic() - began, self.bank.pause(began)

    def strike(self, network: Network, fault: str, side: str, step: str) -> str:
        """Gives the step in which the move stood at that moment."""
        source, target = self.primaries()
        hope_for(lambda: step_of(source, target) in STEPS[STEPS.index(step) :], pause=0.01)
        time.sleep(random.uniform(0, {"copying": 20, "fenced": 4, "incoming": 4}.get(step, 0) * DELAY))
        network.is_halted = True
        time.sleep(DELAY)
        hit, victim = step_of(source, target), source if side == "source" else target
        own = next(it.nodes for it in self.shards if victim in it.nodes)
        fails_over = random.random() < 0.5
        if fault == "kill":
            victim.kill()
        else:
            island = [victim] if fails_over else own
            network.cut = lambda caller, called: (caller in island) != (called in island)
        network.is_halted, network.delay = False, 0
        if fails_over:
            hope_for(lambda: any(it.is_primary() for it in own if it is not victim), pause=0.1)
        elif fault == "partition":
            time.sleep(random.uniform(0, PARTED_SECONDS_MAX))
        step_of(source, target)
        network.cut = None
        if fault == "kill":
            victim.start()
        return hit

    def report(self, figures: dict[str, Any]) -> bool:
        """True if nothing was violated."""
        owner, bank = self.shards[self.owner].wait_well()[0], self.bank
        violations = bank.violations(owner)
        clients = {"acknowledged": len(bank.receipts), "errors": bank.errors, "subscriptions": bank.subscriptions}
        print(json.dumps(figures | clients | {"resets": Counter(bank.resets), "violations": violations}), flush=True)
        self.shards[1 - self.owner].wait_well()
        owner.converge()
        return not any(violations.values())


def summary(times: list[tuple[float, float]]) -> dict[str, Any]:
    return {"moves": len(times), "seconds": spread(it[0] for it in times), "pause": spread(it[1] for it in times)}


def undisturbed(program: str, count: int, megabytes: int) -> bool:
    with sharding(program, 2) as shards:
        moves = Moves(shards)
        with moves.bank.busy():
            small = [moves.finish(moves.begin()) for _ in range(count)]
            for sql in ["CREATE TABLE IF NOT EXISTS ballast (v)"] + [MEGABYTE] * megabytes:
                insist(run, moves.primaries()[0], NAME, sql)
            large = [moves.finish(moves.begin()) for _ in range(max(1, count // 5))]
        return moves.report({"undisturbed": summary(small), f"undisturbed_{megabytes}_mb": summary(large)})


def disturbed(program: str, count: int, lease: str | None) -> bool:
    network, times = Network(), []
    hits: Counter[str] = Counter()
    with sharding(program, 2, *([f"--lease={lease}"] if lease else []), route=network.route) as shards:
        moves = Moves(shards)
        with moves.bank.busy():
            for number in range(1, count + 1):
                fault, side, step = min(AIMS, key=lambda aim: (hits[" ".join(aim)], random.random()))
                began = moves.begin()
                network.delay = DELAY
                hit = moves.strike(network, fault, side, step)
                hits[f"{fault} {side} {hit}"] += 1
                times.append(moves.finish(began))
                print(f"{number}: {fault} of the {side} at {step}, hit {hit}, {times[-1][0]:.1f} s", file=sys.stderr)
        return moves.report({"disturbed": summary(times), "hits": dict(sorted(hits.items()))})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--moves", type=int, default=200, help="with a fault")
    parser.add_argument("--undisturbed", type=int, default=20, help="and a fifth as many of the large database")
    parser.add_argument("--megabytes", type=int, default=100, help="of the large database")
    parser.add_argument("--lease", help="for the moves with a fault; a busy machine needs a longer one")
    options = parser.parse_args()
    is_well = not options.undisturbed or undisturbed(options.program, options.undisturbed, options.megabytes)
    is_well &= not options.moves or disturbed(options.program, options.moves, options.lease)
    sys.exit(0 if is_well else 1)


if __name__ == "__main__":
    main()
