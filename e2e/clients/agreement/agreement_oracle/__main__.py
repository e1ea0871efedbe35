"""Asks generated statements of TIDEGATE_BIN in ways that must agree, and checks that invalid ones fail."""

import argparse
import sys
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from random import Random

from harness.cases import require_compared
from harness.mysql import MySql
from harness.servers import single_node
from harness.sizes import count, first_seed, repeat, sized

from .applications import SHIPPED, application_tables
from .cases import SINK, Cases
from .dice import Dice
from .inventions import invented_tables, with_invented_indexes
from .judging import Judge, without_names
from .schemas import Schema, filled
from .shrinking import Failure
from .sides import OverHrana, OverMySql

CASES_OF_A_SEED = 120
# A case without rows shows little, so the generator tries again, but a few such cases remain.
ATTEMPTS = 3
INVALID_SHARE = 0.4
PROTOCOLS = ("hrana", "mysql")


@contextmanager
def started(is_mysql: bool) -> Iterator[Judge]:
    with ExitStack() as stack:
        nodes = [
            stack.enter_context(single_node(*it)) for it in ((), ("--query-rewrites=false", "--synchronous=normal"))
        ]
        tested, unrewritten = (
            OverMySql(stack.enter_context(MySql(it.mysql_port))) if is_mysql else OverHrana(it) for it in nodes
        )
        yield Judge(tested, unrewritten, is_mysql)


def generated_schema(is_mysql: bool, random: Random, paths: list[Path]) -> Schema:
    """A third of the schemas are those of applications, or all if the user has named some."""
    schema = Schema(is_mysql, has_capitals=random.random() < 0.5)
    if paths or random.random() < 1 / 3:
        tables, numbers = application_tables(random.choice(paths or SHIPPED), is_mysql, random), (0, 0, 1)
    else:
        tables, numbers = invented_tables(schema, random), (1, 2, 3)
    tables = [with_invented_indexes(it, schema, random, random.choice(numbers)) for it in tables]
    is_analyzed = random.random() < 0.2
    tables = [replace(filled(it, random, schema.has_capitals), is_analyzed=is_analyzed) for it in tables]
    return replace(schema, tables=tuple(tables))


class Run:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.cases: Counter[str] = Counter()
        self.passed: Counter[str] = Counter()
        self.skips: Counter[str] = Counter()
        self.kinds: Counter[str] = Counter()

    def must_stop(self) -> bool:
        return bool(self.kinds) and not self.options.keep_going

    def play(self, judge: Judge, protocol: str, seed: int) -> None:
        random = Random(f"{protocol} {seed}")
        schema = generated_schema(judge.is_mysql, random, self.options.schema)
        tables = [*schema.tables, SINK]
        indexes = [(table, it.name) for table in schema.tables for it in table.indexes] or [(schema.tables[0], "")]
        for number in range(CASES_OF_A_SEED):
            # Each index in turn is left out of a twin, and the cases favour its table.
            favourite, index = indexes[number * len(indexes) // CASES_OF_A_SEED]
            is_invalid = random.random() < self.options.invalid
            for _ in range(ATTEMPTS):
                dice = Dice(random)
                case = Cases(schema, dice, favourite).case()
                if is_invalid:
                    dice = dice.with_fault(random)
                    case = Cases(schema, dice, favourite).case()
                if judge.is_telling(tables, case):
                    break
            case.index = index
            verdict = judge.judge(tables, case)
            self.cases[verdict.outcome] += 1
            if verdict.outcome == "compared":
                self.passed[
                    f"{protocol} {'invalid statements' if case.fault else 'writes' if case.check else 'queries'}"
                ] += 1
            elif verdict.outcome == "skipped":
                self.skips[f"{protocol}: {without_names(verdict.reason)}"] += 1
            elif verdict.outcome == "failed":
                self.report(Failure(judge, schema, favourite, dice.tape, tables, case, verdict), protocol, seed)
                if self.must_stop():
                    return

    def report(self, failure: Failure, protocol: str, seed: int) -> None:
        """Shrinks and prints the first failures of each kind."""
        for step in failure.shrink_statement, failure.shrink_tables, failure.shrink_statement, failure.shrink_tables:
            if self.kinds[f"{protocol}: {failure.kind()}"] < self.options.examples:
                step()
        kind = f"{protocol}: {failure.kind()}"
        self.kinds[kind] += 1
        if self.kinds[kind] <= self.options.examples:
            print(f"FAILED in {repeat(seed)}: {kind}", *failure.script(), sep="\n  ", flush=True)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=sized(2, 30, 200), help="run so many, unless --minutes is given")
    parser.add_argument("--minutes", type=float, help="run so long")
    parser.add_argument("--protocol", choices=PROTOCOLS, help="use only this one")
    parser.add_argument(
        "--schema", type=Path, action="append", default=[], help="use the tables of this script for SQLite"
    )
    parser.add_argument("--invalid", type=float, default=INVALID_SHARE, help="the share of invalid statements")
    parser.add_argument("--keep-going", action="store_true", help="go on after a failure, and count failures by kind")
    parser.add_argument("--examples", type=int, default=1, help="print so many failures of each kind")
    options = parser.parse_args()
    run, start = Run(options), time.monotonic()
    seed = first = first_seed(0)

    def has_more() -> bool:
        return bool(
            time.monotonic() < start + 60 * options.minutes if options.minutes else seed < first + options.seeds
        )

    with ExitStack() as stack:
        judges = {it: stack.enter_context(started(it == "mysql")) for it in PROTOCOLS if options.protocol in (None, it)}
        while has_more() and not run.must_stop():
            for protocol, it in judges.items():
                if not run.must_stop():
                    run.play(it, protocol, seed)
            seed += 1
    for title, counts in ("skipped", run.skips.most_common(20)), ("failed", sorted(run.kinds.items())):
        for name, number in counts:
            print(f"{number:6} {title}: {name}")
    for name, number in run.passed.items():
        count(name, number)
    print(f"seeds {first} to {seed - 1} in {time.monotonic() - start:.0f} s: {run.cases['failed']} failed")
    print("passed:", dict(sorted(run.passed.items())))
    if not run.kinds:
        require_compared(run.cases, skipped_percent_max=10, excused_percent_max=0)
    return bool(run.kinds)


if __name__ == "__main__":
    sys.exit(main())
