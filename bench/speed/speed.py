#!/usr/bin/env python3
"""Measures replication, bulk changes, sysbench and TPC-C on one daemon, by turns with PostgreSQL, SQLite and MariaDB.

Prints a table for each part, with the median of the rounds and their range. Needs a quiet machine for about seven
minutes, PyMySQL, and Debian's postgresql, mariadb-server, sysbench and valgrind. Data goes under TMPDIR, which should
be on a disk.
"""

import argparse
import shutil
import sys
import traceback
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
sys.path.append(str(Path(__file__).resolve().parents[1] / "move"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from pages import plot, table
from workloads import MODES, PARTS


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("daemon", help="the tidegate program")
    parser.add_argument("--generator", help="tidegate-bench; by default the one beside the daemon")
    parser.add_argument("--released", help="the daemon of fcfe799, for the part `select`")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2, help="of each load")
    parser.add_argument("--rows", type=int, default=1_000_000, help="of the largest table")
    parser.add_argument("--plot", type=Path, help="write an SVG file of the part `postgres`")
    tpcc = parser.add_argument_group("the part `tpcc`")
    tpcc.add_argument("--transactions", nargs="+", choices=MODES, default=MODES, help="a node runs in each of these modes")
    tpcc.add_argument("--clients", type=int, default=8, help="default: %(default)s")
    tpcc.add_argument("--warehouses", type=int, default=4, help="default: %(default)s")
    tpcc.add_argument("--shrink", type=int, default=20, help="divides items, customers and orders (default: %(default)s)")
    tpcc.add_argument("--statements", action="store_true", help="also print the time of each shape of statement")
    options = parser.parse_args()
    options.generator = options.generator or str(Path(options.daemon).with_name("tidegate-bench"))
    if min(options.rounds, options.seconds) < 1 or options.rows < 1000:
        parser.error("--rounds and --seconds must be at least 1, and --rows at least 1000")
    if min(options.clients, options.warehouses) < 1 or not 1 <= options.shrink <= 100:
        parser.error("--clients and --warehouses must be at least 1, and --shrink between 1 and 100")
    for option, parts in ("generator", {"postgres", "replicas", "lag"}), ("released", {"select"}):
        if parts.intersection(options.only) and not shutil.which(getattr(options, option) or ""):
            parser.error(f"--{option} must name a program")
    return options


def measure(name: str, options: argparse.Namespace) -> None:
    samples: dict[str, list[float]] = {}
    for figure, value in PARTS[name](options):
        samples.setdefault(figure, []).append(round(value, 3))
    print(table(name, samples), flush=True)
    if name == "postgres" and options.plot:
        options.plot.write_text(plot(samples))


def main() -> None:
    options = parse_options()
    failed = []
    for name in options.only:
        try:
            measure(name, options)
        except (Exception, SystemExit):  # noqa: BLE001 - The other parts are still worth measuring.
            traceback.print_exc()
            failed.append(name)
    if failed:
        sys.exit(f"failed: {' '.join(failed)}")


if __name__ == "__main__":
    main()
