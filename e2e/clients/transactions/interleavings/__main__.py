"""Runs generated interleavings on the daemon in TIDEGATE_BIN, and exits with 1 if any fails.

In e2e/clients/transactions: ../../harness/python -m interleavings --minutes 5
"""

import argparse
import re
import sys
import time
from collections import defaultdict
from itertools import count, islice

from harness.sizes import first_seed

from .grammar import generate
from .script import Mode
from .shrinking import transcript
from .trials import Trials


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="interleavings", description=__doc__)
    parser.add_argument("--mode", action="append", choices=[mode.value for mode in Mode], help="default: all")
    length = parser.add_mutually_exclusive_group()
    length.add_argument("--seeds", type=int, default=100, help="for each mode (default: 100)")
    length.add_argument("--minutes", type=float, help="for all modes together")
    parser.add_argument("--first-seed", type=int, default=first_seed(0))
    parser.add_argument("--reports", type=int, default=1, help="failures of each kind to shrink (default: 1)")
    parser.add_argument("--kind", default="", help="shrink only the kinds that match this regular expression")
    parser.add_argument("--verbose", action="store_true", help="print every history")
    return parser.parse_args()


def explore(mode: Mode, arguments: argparse.Namespace, seconds: float | None) -> bool:
    """Whether every seed passes."""
    failed: dict[str, list[int]] = defaultdict(list)
    first: dict[str, float] = {}
    with Trials() as trials:
        began = time.monotonic()
        for seed in islice(count(arguments.first_seed), arguments.seeds if seconds is None else None):
            trial = trials.run(generate(mode, seed))
            if arguments.verbose:
                print(f"-- {mode.value}, seed {seed}\n{transcript(trial.history)}\n")
            if trial.failure:
                failed[trial.failure.kind].append(seed)
                first.setdefault(trial.failure.kind, time.monotonic() - began)
                if len(failed[trial.failure.kind]) <= arguments.reports and re.search(
                    arguments.kind, trial.failure.kind
                ):
                    print(trials.report(trial, seed), flush=True)
            if seconds is not None and time.monotonic() - began > seconds:
                break
        print(f"{mode.value}, from seed {arguments.first_seed}, {time.monotonic() - began:.0f} s\n{trials.summary()}")
    for kind, seeds in failed.items():
        print(f"{len(seeds):8} FAILED: {kind}; first after {first[kind]:.0f} s; seeds {', '.join(map(str, seeds[:8]))}")
    print(flush=True)
    # A single seed is repeated for its history, and need not be compared to its end.
    if not failed and trials.counts["seeds"] > 1:
        trials.require_compared(mode)
    return not failed


def main() -> int:
    arguments = parse()
    modes = [Mode(name) for name in arguments.mode] if arguments.mode else list(Mode)
    seconds = None if arguments.minutes is None else arguments.minutes * 60 / len(modes)
    passed = [explore(mode, arguments, seconds) for mode in modes]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
