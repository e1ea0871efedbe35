"""Runs histories from new seeds, or repeats the given ones. The exit code is 1 if any of them fails."""

import argparse
import itertools
import sys
import time
from contextlib import ExitStack

from devices import Stage
from history import History
from plans import Planner


def main() -> None:
    parser = argparse.ArgumentParser(prog="test explore", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, help="seeds to repeat")
    parser.add_argument("--minutes", type=float, default=1, help="how long to run new seeds (default: 1)")
    parser.add_argument("--shrink", action="store_true", help="remove the steps that a failure does not need")
    options = parser.parse_args()
    first, deadline = int(time.time()) * 100, time.monotonic() + 60 * options.minutes
    new_seeds = itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.count(first))
    ran, failed = [], []
    with ExitStack() as resources:
        stage = Stage(resources)
        for seed in options.seeds or new_seeds:
            ran.append(seed)
            history = History(stage, Planner(seed).plan())
            if history.fault:
                failed.append(seed)
                print(f"Seed {seed}\n{history.shrunk() if options.shrink else history}\n", flush=True)
    print(f"{len(ran)} histories ran, from the seed {min(ran, default=first)}. {len(failed)} failed.", *failed)
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
