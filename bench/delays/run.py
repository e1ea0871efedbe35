#!/usr/bin/env python3
"""Measures Tidegate by turns with PostgreSQL, with equal delays for syncs and round trips, and prints Markdown.

Needs a quiet machine for about four minutes, Linux 5.19, cc, and Debian's postgresql and sysbench.
"""

import argparse
import signal
import sys
from contextlib import ExitStack
from fnmatch import fnmatch
from pathlib import Path
from statistics import median

sys.path.append(str(Path(__file__).resolve().parents[1]))
sys.path.append(str(Path(__file__).resolve().parents[1] / "speed"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from delays import wait_counts
from delays.contenders import Figures, Load, Side, Tidegate, start_postgres

LOADS = {
    **{f"insert-slow-{clients}": Load("insert", clients) for clients in (1, 16, 64)},
    **{f"insert-fast-{clients}": Load("insert", clients, sync=2, trip=1) for clients in (1, 16, 64)},
    "transfer": Load("transfer", 16, distance=10, mode="concurrent"),
    **{f"transaction-{mode}": Load("transaction", 16, mode=mode) for mode in ("serial", "concurrent")},
}
TITLES = {"insert": "INSERT", "transaction": "`BEGIN; INSERT; COMMIT`, {mode}", "transfer": "Transfer, {mode}"}
COUNTS = {
    "batch-syncs": ("Syncs for each batch of 16 clients", wait_counts.batch_syncs),
    "batch-trips": ("Round trips of a batch through a replica", wait_counts.batch_trips),
    "read-write": ("Syncs that a read waits for beside a lone write", wait_counts.read_beside_write),
    "read-checkpoint": ("Syncs that a read waits for at a checkpoint", wait_counts.read_at_checkpoint),
    "pause": ("Further syncs of a write after a pause", wait_counts.syncs_after_pause),
}


def parse_options() -> argparse.Namespace:
    names = [*LOADS, *COUNTS]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tidegate", type=Path)
    parser.add_argument("--cases", default="*", help=f"names or patterns, with commas between: {', '.join(names)}")
    parser.add_argument("--seconds", type=int, default=2, help="of a turn, after its warm-up (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="of each case (default: %(default)s)")
    parser.add_argument("--no-overlap", action="store_true", help="run Tidegate without --overlap-syncs")
    options = parser.parse_args()
    if min(options.seconds, options.rounds) < 1:
        parser.error("--seconds and --rounds must be at least 1")
    patterns = options.cases.split(",")
    for pattern in patterns:
        if not any(fnmatch(name, pattern) for name in names):
            parser.error(f"no case matches {pattern}")
    options.cases = [name for name in names if any(fnmatch(name, pattern) for pattern in patterns)]
    return options


def print_row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def compare(sides: tuple[Side, Side], load: Load, seconds: int, rounds: int) -> None:
    turns: dict[Side, list[Figures]] = {side: [] for side in sides}
    for _ in range(rounds):
        for side in sides:
            turns[side].append(side.measure(load, seconds))
    pairs = list(zip(*turns.values(), strict=True))
    by_rate = median(ours.rate / theirs.rate for ours, theirs in pairs)
    by_latency = median(theirs.median_ms / ours.median_ms for ours, theirs in pairs)
    print_row(
        TITLES[load.shape].format(mode=load.mode),
        f"{load.clients}, {load.distance} ms away" if load.distance else load.clients,
        f"{load.sync} / {load.trip}",
        *(f"{median(t.rate for t in own):,.1f} ({median(t.median_ms for t in own):.1f})" for own in turns.values()),
        f"{min(by_rate, by_latency):.2f}",
    )


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with ExitStack() as stack:
        tidegate = Tidegate(stack, str(options.tidegate.resolve()), overlap=not options.no_overlap)
        print(f"The delays are injected. Tidegate runs {'without' if options.no_overlap else 'with'} `--overlap-syncs`.")
        if loads := [LOADS[name] for name in options.cases if name in LOADS]:
            sides = (tidegate, start_postgres(stack))
            print("\n| Commits a second (median ms) | Clients | Sync / trip, ms | Tidegate | PostgreSQL | Worse ratio |")
            print("|---|--:|--:|--:|--:|--:|")
            for load in loads:
                compare(sides, load, options.seconds, options.rounds)
        if counts := [COUNTS[name] for name in options.cases if name in COUNTS]:
            print("\n| Tidegate | Median | Most |\n|---|--:|--:|")
            for title, count in counts:
                found = [count(tidegate) for _ in range(options.rounds)]
                print_row(title, f"{median(found):.2f}", f"{max(found):.2f}")


if __name__ == "__main__":
    main()
