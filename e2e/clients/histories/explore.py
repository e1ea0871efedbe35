"""Runs histories from TIDEGATE_SEED on, or repeats the given ones. The exit code is 1 if any of them fails."""

import argparse
import itertools
import sys
import time
from collections import Counter
from contextlib import ExitStack

from devices import Stage
from harness.sizes import first_seed, repeat, sized
from history import History, check_cases
from plans import Planner


def main() -> None:
    parser = argparse.ArgumentParser(prog="test explore", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, help="seeds to repeat")
    parser.add_argument("--minutes", type=float, default=0, help="run at least so long")
    parser.add_argument("--shrink", action="store_true", help="remove the steps that a failure does not need")
    options = parser.parse_args()
    first, deadline = first_seed(1000), time.monotonic() + 60 * options.minutes
    end = first + sized(2, 10, 40)
    new_seeds = itertools.takewhile(lambda seed: seed < end or time.monotonic() < deadline, itertools.count(first))
    ran, failed = [], []
    cases: Counter[str] = Counter()
    with ExitStack() as resources:
        stage = Stage(resources)
        for seed in options.seeds or new_seeds:
            ran.append(seed)
            history = History(stage, Planner(seed).plan())
            cases += history.cases
            if history.fault:
                failed.append(seed)
                print(f"{repeat(seed)}\n{history.shrunk() if options.shrink else history}\n", flush=True)
    print(f"{len(ran)} histories ran, from the seed {min(ran, default=first)}. {len(failed)} failed.", *failed)
    if failed:
        sys.exit(1)
    check_cases(cases)


if __name__ == "__main__":
    main()
