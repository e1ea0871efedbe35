"""Plays generated scripts with stored expressions on a pair of TIDEGATE_BIN, and checks the replica and the archive."""

import argparse
import sys
import time
from collections import Counter

from harness.cases import require_compared
from harness.copies import DistantNode, checked_pair
from harness.hrana import Hrana
from harness.mysql import MySql
from harness.servers import Node
from harness.sessions import SqlError
from harness.sizes import first_seed, repeat, sized
from stored_scripts import MYSQL, SQLITE, Script

STATEMENTS = 30
SEEDS_OF_A_PAIR = 20
# Any other error of a statement is a refusal.
FAULTS = ("CORRUPT", "corrupt", "panic", "TIDEGATE_INTERNAL")


def play(node: Node, seed: int, accepted: list[str], cases: Counter[str]) -> None:
    """Every fourth seed speaks MySQL."""
    is_mysql = seed % 4 == 3
    script = Script(MYSQL if is_mysql else SQLITE, seed, f"t{seed}")
    with MySql(node.mysql_port) if is_mysql else Hrana(node.client_port) as session:
        for _ in range(STATEMENTS):
            accepted.append(script.statement() if accepted else script.creation())
            try:
                session.run(accepted[-1])
                cases["compared"] += 1
            except SqlError as error:
                if any(word in str(error) for word in FAULTS):
                    raise AssertionError(str(error)) from None
                cases["skipped"] += 1
                if "OR FAIL" not in accepted[-1]:
                    accepted.pop()


def play_on_one_pair(seeds: range, cases: Counter[str]) -> int:
    """Stops at the first failure, which it prints. Returns the next seed."""
    seed, accepted = seeds[0], list[str]()
    try:
        with checked_pair("--synchronous=normal", "--ack=0", replica_kind=DistantNode) as copies:
            for seed in seeds:
                play(copies.primary, seed, accepted, cases)
                copies.check_nodes()
                if copies.replica.status()["link"]["snapshots"]:
                    raise AssertionError("the replica has replaced its copy")
                accepted.clear()
    except (AssertionError, TimeoutError) as error:
        cases["failed"] += 1
        where = repeat(seed) if accepted else f"the restore after {len(seeds)} seeds from {repeat(seeds[0])}"
        print(f"FAILED in {where}: {error}", *(f"  {sql};" for sql in accepted), sep="\n", flush=True)
    return seed + 1


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=sized(4, 40, 400), help="run at least so many")
    parser.add_argument("--minutes", type=float, default=0, help="run at least so long")
    options = parser.parse_args()
    cases: Counter[str] = Counter()
    seed = first = first_seed(0)
    end = time.monotonic() + 60 * options.minutes
    while (left := SEEDS_OF_A_PAIR if time.monotonic() < end else first + options.seeds - seed) > 0:
        seed = play_on_one_pair(range(seed, seed + min(left, SEEDS_OF_A_PAIR)), cases)
    print(f"seeds {first} to {seed - 1}: {cases['failed']} failed")
    require_compared(cases, skipped_percent_max=50, excused_percent_max=0)
    return cases["failed"] > 0


if __name__ == "__main__":
    sys.exit(main())
