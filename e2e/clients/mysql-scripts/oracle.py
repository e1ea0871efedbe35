"""Runs generated queries on MySQL 8.4 and on TIDEGATE_BIN, and compares rows, column names and tables. See README.md."""

import argparse
import json
import sys
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from random import Random

from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import mysql8
from harness.sizes import first_seed, repeat, sized
from random_queries import Query, query, tables
from scripts import Clients
from spellings import positions, quoted, spellings

PASSES = {"same", "skipped", "excused"}
# MySQL's own answers can depend on these rewrites.
REWRITES = ["semijoin", "materialization", "derived_condition_pushdown"]
MYSQL = ["--optimizer-switch=" + ",".join(f"{rewrite}=off" for rewrite in REWRITES)]


def is_error(answer: list[str]) -> bool:
    return answer[0].startswith("error")


def are_same_or_invented(ours: list[str], theirs: list[str]) -> bool:
    """A view's column whose name is taken, or has over 64 characters, can get another invented name than in MySQL."""

    def is_invented(own: str, other: str) -> bool:
        return other.startswith("Name_exp_") and (len(own) > 64 or own.startswith("Name_exp_"))

    pairs = zip(ours, theirs, strict=True)
    return len(ours) == len(theirs) and all(own == other or is_invented(own, other) for own, other in pairs)


def verdict(ours: Sequence[list[str]], theirs: Sequence[list[str]], is_ordered: bool = False) -> str:
    if any(map(is_error, ours)):
        return "refused"
    passed = "same"
    for own, other in zip(ours, theirs, strict=True):
        has_names = other[0].startswith("[")
        if sorted(own[has_names:]) != sorted(other[has_names:]):
            return "rows"
        if has_names and own[0] != other[0]:
            if not are_same_or_invented(json.loads(own[0]), json.loads(other[0])):
                return "names"
            passed = "excused"
        if is_ordered and own[1:] != other[1:]:
            return "order"
    return passed


class Oracle:
    def __init__(self, port: int, mysql_port: int) -> None:
        self.ours, self.theirs = Clients(port), Clients(mysql_port)
        for clients in self.ours, self.theirs:
            clients.connect("main", ["names"])
        self.counts: Counter[str] = Counter()
        self.seed = 0

    def run(self, seed: int) -> None:
        self.seed, draw = seed, Random(seed)
        for statement in "DROP TABLE IF EXISTS t, u, r, w, sink", *tables(draw):
            for clients in self.ours, self.theirs:
                if is_error(clients.answer(statement)):
                    sys.exit(f"{statement}: {clients.last_error}")
        made = query(draw)
        for text in spellings(draw, made.text):
            spelled = replace(made, text=text)
            self.compare([text], spelled)
            if names := self.names(text):
                for statements in positions(draw, text, made.kinds, names[0]):
                    self.compare(statements, spelled)

    def compare(self, statements: list[str], made: Query) -> None:
        """Statements of which MySQL rejects one are skipped."""
        theirs = self.expected(statements)
        if any(map(is_error, theirs)):
            self.counts["skipped"] += 1
            return
        ours, errors = zip(*((self.ours.answer(it), self.ours.last_error) for it in statements), strict=True)
        is_alone = statements == [made.text]
        found = verdict(ours, theirs, is_alone and made.is_ordered)
        if found == "rows" and not is_alone and verdict(ours, self.with_stored_rows(statements, made)) == "same":
            found = "excused"
        self.counts[found] += 1
        if found not in PASSES:
            print(f"{found} in {repeat(self.seed)}: {'; '.join(statements)!r}")
            print(f"  MySQL   {theirs}\n  here    {list(ours)}", *filter(None, errors), flush=True)

    def expected(self, statements: list[str]) -> list[list[str]]:
        answers = [self.theirs.answer(statement) for statement in statements]
        if not self.theirs.open["main"].open:
            sys.exit(f"MySQL closed the connection in seed {self.seed}: {statements}")
        return answers

    def names(self, text: str) -> list[str]:
        [answer] = self.expected([text])
        return [] if is_error(answer) else list(json.loads(answer[0]))

    def with_stored_rows(self, statements: list[str], made: Query) -> list[list[str]]:
        """Asks MySQL again, with a table of the query's rows in its place.

        MySQL can answer a subquery otherwise than the same rows in a table.
        """
        columns = [f"{kind}{at}" for at, kind in enumerate(made.kinds)]
        items = (f"{column} AS {quoted(name)}" for column, name in zip(columns, self.names(made.text), strict=True))
        stored = f"SELECT {', '.join(items)} FROM m"
        self.expected(["DROP TABLE IF EXISTS m", "CREATE TABLE m LIKE sink"])
        self.expected([f"INSERT INTO m ({', '.join(columns)}) {made.text}"])
        return self.expected([statement.replace(made.text, stored) for statement in statements])


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=first_seed(39), help="the first; by default TIDEGATE_SEED")
    parser.add_argument("--seeds", type=int, default=sized(3, 3, 100), help="run at least so many")
    parser.add_argument("--minutes", type=float, default=0, help="run at least so long")
    options = parser.parse_args()
    with mysql8(*MYSQL) as theirs, checked_pair() as ours:
        oracle = Oracle(ours.primary.mysql_port, theirs.mysql_port)
        seed, end = options.seed, time.monotonic() + 60 * options.minutes
        while seed < options.seed + options.seeds or time.monotonic() < end:
            oracle.run(seed)
            ours.check_nodes()
            seed += 1
    print(f"seeds {options.seed} to {seed - 1}:", ", ".join(f"{n} {kind}" for kind, n in oracle.counts.most_common()))
    if not oracle.counts.keys() <= PASSES:
        return True
    # MySQL can reject most statements of one seed, which weighs more among few seeds.
    cases = {**oracle.counts, "compared": oracle.counts["same"]}
    require_compared(cases, skipped_percent_max=sized(35, 35, 10), excused_percent_max=5)
    return False


if __name__ == "__main__":
    sys.exit(main())
