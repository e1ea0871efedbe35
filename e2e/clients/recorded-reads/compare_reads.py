"""Replays the recorded reads of an application on a node, and compares the answers with those of MySQL 8.4."""

import argparse
import pickle
import subprocess
import sys
from collections import Counter
from pathlib import Path

from answers import connect, judge
from harness.cases import require_compared
from harness.mysql import MYSQL8
from harness.servers import single_node
from harness.sizes import count, first_seed, repeat
from recording import Recording, client, record

# Fewer reads with a fixed order mean that the application's lists are empty, or were not reached.
ORDERED_MIN = 200


def recorded(application: str, keep: Path | None) -> Recording:
    seed = first_seed(1)
    kept = keep / f"{application}-{seed}.pickle" if keep else None
    if kept and kept.exists():
        recording: Recording = pickle.loads(kept.read_bytes())
        return recording
    recording = record(application, seed)
    if kept:
        kept.parent.mkdir(parents=True, exist_ok=True)
        kept.write_bytes(pickle.dumps(recording))
    return recording


def replay(recording: Recording) -> Counter[str]:
    cases: Counter[str] = Counter()
    with single_node() as node:
        subprocess.run(client("mysql", node.mysql_port), input=recording.dump, check=True)
        for settings, reads in recording.reads.items():
            with connect(node.mysql_port, settings) as session:
                for expected in reads:
                    verdict, reason = judge(session, expected)
                    cases[verdict] += 1
                    cases["ordered"] += expected.is_ordered()
                    cases["empty"] += not expected.rows
                    if reason:
                        print(f"{verdict}: {reason}\n    {expected.sql}\n", flush=True)
    return cases


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("application", choices=["redmine", "trac", "wordpress"])
    parser.add_argument("--keep", type=Path, help="a directory that keeps the recording, so that later runs only replay it")
    options = parser.parse_args()
    if not MYSQL8.exists():
        print("MySQL 8.4 is not installed: run .ci/install")
        return 77
    recording = recorded(options.application, options.keep)
    cases = replay(recording)
    count("ordered", cases["ordered"])
    print(f"{options.application}: {cases['failed']} reads fail, {cases['ordered']} have an order, {cases['empty']} are empty")
    require_compared(cases, skipped_percent_max=1, excused_percent_max=10)
    if cases["ordered"] < ORDERED_MIN:
        print(f"Error: fewer than {ORDERED_MIN} reads have an order")
        return 1
    if cases["failed"]:
        print(f"Error: {cases['failed']} reads of {options.application} fail with {repeat(recording.seed)}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
