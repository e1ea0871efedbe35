#!/usr/bin/env python3
"""Measures replication, bulk changes and sysbench on one daemon, by turns with PostgreSQL, SQLite and MariaDB.

Stores each round in speed.json, and from that writes a section of RESULTS.md, one of PEERS.md, and a plot. A part that is
left out or fails keeps its earlier figures and build. Needs a quiet machine for about five minutes, PyMySQL, and Debian's
postgresql, mariadb-server, sysbench and valgrind. Data goes under TMPDIR, which should be on a disk.
"""

import argparse
import json
import shutil
import sys
import time
import traceback
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from pages import Part, rows, write_pages
from workloads import PARTS


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("daemon", nargs="?", help="the tidegate program; without it, only the pages are written again")
    parser.add_argument("--build", help="its commit and kind, such as 'a7a9280, release profile'")
    parser.add_argument("--generator", help="tidegate-bench; by default the one beside the daemon")
    parser.add_argument("--released", help="the daemon of fcfe799, for the part `select`")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2, help="of each load")
    parser.add_argument("--rows", type=int, default=1_000_000, help="of the largest table")
    parser.add_argument("--out", type=Path, default=Path(__file__).resolve().parents[1])
    options = parser.parse_args()
    if not options.daemon:
        return options
    options.generator = options.generator or str(Path(options.daemon).with_name("tidegate-bench"))
    if not options.build:
        parser.error("--build is required")
    if min(options.rounds, options.seconds) < 1 or options.rows < 1000:
        parser.error("--rounds and --seconds must be at least 1, and --rows at least 1000")
    for option, parts in ("generator", {"postgres", "replicas", "lag"}), ("released", {"select"}):
        if parts.intersection(options.only) and not shutil.which(getattr(options, option) or ""):
            parser.error(f"--{option} must name a program")
    return options


def measure(name: str, options: argparse.Namespace) -> Part:
    start = time.monotonic()
    samples: dict[str, list[float]] = {}
    for figure, value in PARTS[name](options):
        samples.setdefault(figure, []).append(round(value, 3))
    print(f"{name}, in {time.monotonic() - start:.0f} s", *rows(name, samples), sep="\n", flush=True)
    return Part(build=options.build, rounds=options.rounds, seconds=options.seconds, samples=samples)


def main() -> None:
    options = parse_options()
    options.out.mkdir(parents=True, exist_ok=True)
    stored = options.out / "speed.json"
    parts = json.loads(stored.read_text()) if stored.exists() else {}
    failed = []
    for name in options.only if options.daemon else ():
        try:
            parts[name] = measure(name, options)
        except (Exception, SystemExit):  # noqa: BLE001 - The other parts are still worth measuring.
            traceback.print_exc()
            failed.append(name)
        else:
            stored.write_text(json.dumps(parts, indent=1) + "\n")
    if parts:
        write_pages(parts, options.out)
    if failed or not parts:
        sys.exit(f"failed: {' '.join(failed)}" if failed else f"{stored} has no figures")


if __name__ == "__main__":
    main()
