"""Measures what one operation on a named database costs a managed trio: CPU time, and counts that no load changes.

Each figure is the sum of the three nodes, less that of an idle trio. Several programs take turns, and each is given
its median. The customers have 30 tables; one of them has 20 MB of rows.
"""

import argparse
import re
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.usage import cpu_seconds
from harness.waiting import wait_for
from hosting import FILL, TABLE, WRITE, Hosting, hosting, insist, names, order, run

COUNTED = ("openings", "connections", "compilations")
HEADINGS = ("CPU, ms", "Read, KB", "Engines", "Connections", "Compiled")
# A lone write comes so long after the last, and shares its commit with none.
PAUSE_SECONDS = 0.01
IDLE_SECONDS = 8
# After this time, every open database has made its checkpoint.
CHECKPOINT_SECONDS = 17
TABLES = [
    f"CREATE TABLE t{number} (id INTEGER PRIMARY KEY, owner INTEGER NOT NULL REFERENCES items, code TEXT UNIQUE,"
    " price NUMERIC DEFAULT 0, note TEXT, created TEXT DEFAULT CURRENT_TIMESTAMP)"
    for number in range(29)
]
LARGE = "INSERT INTO items SELECT value, hex(randomblob(500)) FROM generate_series(1, 20000)"
MIGRATION = [{"name": "0001_rank.sql", "sql": "ALTER TABLE items ADD COLUMN rank INTEGER;"}]

Figures = list[float]


def totals(trio: Hosting) -> Figures:
    """Releases up to 0.4.0 have no counts, and give NaN."""
    pids = [node.process.pid for node in trio.nodes]
    texts = [wait_for("the metrics", partial(node.health, "/metrics")) for node in trio.nodes]

    def total(pattern: str, sources: list[str]) -> float:
        return sum(float((re.findall(pattern, text, re.MULTILINE) or ["nan"])[0]) for text in sources)

    read = total(r"^rchar: (\d+)", [Path(f"/proc/{pid}/io").read_text() for pid in pids])
    counts = [total(rf"^tidegate_engine_{name}_total (\S+)", texts) for name in COUNTED]
    return [1000 * sum(map(cpu_seconds, pids)), read / 1000, *counts]


class Meter:
    """A meter first learns what the trio does in a second by itself."""

    def __init__(self, trio: Hosting) -> None:
        self.trio, self.idle = trio, [0.0] * len(HEADINGS)
        self.idle = self.cost(lambda: time.sleep(IDLE_SECONDS), IDLE_SECONDS)

    def cost(self, work: Callable[[], object], count: int) -> Figures:
        before, began = totals(self.trio), time.monotonic()
        work()
        after, took = totals(self.trio), time.monotonic() - began
        return [(end - start - took * rate) / count for start, end, rate in zip(before, after, self.idle, strict=True)]

    def each(self, work: Callable[[str], object], databases: list[str], closes: bool = True) -> Figures:
        def visit_all() -> None:
            for name in databases:
                work(name)
                time.sleep(PAUSE_SECONDS)
            if closes:
                self.trio.wait_closed()

        return self.cost(visit_all, len(databases))


def measure(program: str, count: int) -> Iterator[tuple[str, Figures]]:
    customers = names(0, count)
    with hosting(program, "--databases-idle=1s", "--lease=5s") as trio:
        primary = trio.roles()[0]

        def sign_up(name: str) -> None:
            insist(order, primary, "signup", {"name": name, "template": "template", "token": {"label": "app"}})

        def write(name: str) -> None:
            insist(run, primary, name, WRITE)

        def migrate(name: str) -> None:
            insist(order, primary, "migrate", {"name": name, "files": MIGRATION, "accept_history": True})

        order(primary, "create", {"name": "template"})
        for sql in (TABLE, FILL, *TABLES):
            run(primary, "template", sql)
        sign_up("large")
        run(primary, "large", LARGE)
        trio.wait_closed()
        meter = Meter(trio)
        yield "Sign-up", meter.each(sign_up, customers)
        yield "Closed write", meter.each(write, customers)
        yield "Closed write, 20 MB", meter.each(write, ["large"])
        yield "Migration", meter.each(migrate, customers)
        yield "Repeated migration", meter.each(migrate, customers)

        for node in trio.nodes:
            node.stop()
        for node in trio.nodes:
            node.command[node.command.index("--databases-idle=1s")] = "--databases-idle=1h"
            node.start()
        primary = trio.wait_well()[0]
        meter = Meter(trio)
        meter.each(write, customers, closes=False)
        time.sleep(CHECKPOINT_SECONDS)
        yield "Idle open database, each second", meter.cost(lambda: time.sleep(IDLE_SECONDS), IDLE_SECONDS * count)
        yield "Open write", meter.each(write, 5 * customers, closes=False)
        primary.converge()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", help="shares are those of the first")
    parser.add_argument("--databases", type=int, default=128)
    parser.add_argument("--turns", type=int, default=3)
    options = parser.parse_args()
    found: dict[str, dict[str, list[Figures]]] = defaultdict(lambda: defaultdict(list))
    for program in options.turns * options.programs:
        for operation, figures in measure(program, options.databases):
            found[operation][program].append(figures)
    print("| Operation | Program | Share of CPU |", " | ".join(HEADINGS), "|")
    print("|---|---|" + "--:|" * (1 + len(HEADINGS)))
    for operation, programs in found.items():
        medians = {program: list(map(statistics.median, zip(*turns, strict=True))) for program, turns in programs.items()}
        for program, figures in medians.items():
            share = figures[0] / medians[options.programs[0]][0]
            print(f"| {operation} | {Path(program).name} | {share:.2f} |", *(f"{it:.2f} |" for it in figures))


if __name__ == "__main__":
    main()
