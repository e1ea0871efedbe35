"""Requires both nodes of a pair to give MySQL 8's answers in each case of a generator. See README.md."""

import sys
from collections import Counter
from random import Random

import grammar
import joined_tables
import orders
import searches
import strict_writes
from conversions import Case
from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import mysql8
from harness.sizes import repeat, seeds, sized
from scripts import Clients

Answers = list[list[str]]
FAMILIES = [joined_tables, orders, searches, strict_writes]


def cases_of(seed: int, generator: str) -> list[Case]:
    if generator == "grammar":
        return [grammar.case(seed)]
    return [(f"{family.__name__}, seed {seed}", family.case(Random(seed))) for family in FAMILIES]


def answers(port: int, cases: list[Case]) -> list[Answers]:
    clients = Clients(port)
    clients.answer("ALTER DATABASE COLLATE utf8mb4_0900_ai_ci")
    found = [[clients.answer(line) for line in lines] for _, lines in cases]
    clients.close()
    return found


def is_same(ours: list[str], theirs: list[str]) -> bool:
    """docs/mysql-reference.md allows other numbers for a write that violates a foreign key, or a key beside it."""
    return ours == theirs or (ours, theirs) in [(["error 1452"], ["error 1451"]), (["error 1062"], ["error 1761"])]


def main(generator: str) -> int:
    chosen = seeds(1, sized(60, 400, 3000) if generator == "grammar" else sized(10, 60, 600))
    print(repeat(chosen[0]))
    cases = [case for seed in chosen for case in cases_of(seed, generator)]
    # Both nodes get cases of each family.
    Random(chosen[0]).shuffle(cases)
    with mysql8() as server:
        expected = answers(server.mysql_port, cases)
    counts: Counter[str] = Counter()
    with checked_pair() as copies:
        for at, node in enumerate(["primary", "replica"]):
            found = answers(copies[at].mysql_port, cases[at::2])
            for (name, lines), ours, theirs in zip(cases[at::2], found, expected[at::2], strict=True):
                wrong = next((n for n in range(len(lines)) if not is_same(ours[n], theirs[n])), None)
                is_skipped = generator == "grammar" and ["error 1064"] in theirs
                counts["skipped" if is_skipped else "compared"] += 1
                if wrong is not None and not is_skipped:
                    counts["wrong"] += 1
                    print(f"AssertionError: [{name}] gives {ours[wrong]} on the {node}, and MySQL {theirs[wrong]}")
                    print(*(f"  {line}" for line in lines[: wrong + 1]), sep="\n", flush=True)
    require_compared(counts, skipped_percent_max=1, excused_percent_max=0)
    return 1 if counts["wrong"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
