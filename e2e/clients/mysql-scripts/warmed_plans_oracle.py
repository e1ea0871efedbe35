"""Requires each case of warmed_plans.py to give the answers of MySQL 8.4. See README.md."""

import sys
from collections import Counter
from collections.abc import Callable
from itertools import zip_longest

from conversions import Case
from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import mysql8
from harness.sizes import repeat, seeds, sized
from scripts import Clients
from warmed_plans import case

Answers = list[list[str]]
# The copies are checked in about so many cases, before their table is dropped.
CHECKS = 2
# These warnings say that MySQL deprecates a form, or that its BETWEEN does not compare documents. They tell nothing of rows.
ADVICE = {"'Warning' '1287'", "'Warning' '1681'", "'Warning' '1235'"}


def answer(clients: Clients, line: str) -> list[str]:
    """Adds the kinds of warnings, but not their number, which docs/mysql-reference.md allows to differ."""
    found = clients.answer(line)
    # MySQL warns that it will merge the parts of a strict mode.
    if clients.last_error or line.startswith("SET sql_mode"):
        return found
    if not clients.open["main"]._result.warning_count:  # type: ignore[attr-defined]
        return found
    return found + sorted({" ".join(it.split(" | ")[:2]) for it in clients.answer("SHOW WARNINGS")} - ADVICE)


def answers(port: int, cases: list[Case], check: Callable[[], object] = lambda: None) -> list[Answers]:
    found = []
    for at, (_, (*lines, last)) in enumerate(cases):
        clients = Clients(port)
        found.append([answer(clients, line) for line in lines])
        if at % (len(cases) // CHECKS + 1) == 0:
            check()
        found[-1].append(answer(clients, last))
        clients.close()
    return found


def difference(lines: list[str], ours: Answers, theirs: Answers) -> str:
    at = next(at for at in range(len(lines)) if ours[at] != theirs[at])
    got, expected = next(pair for pair in zip_longest(ours[at], theirs[at]) if pair[0] != pair[1])
    return f"statement {at + 1} gives [{got}], not [{expected}]: {lines[at][:200]}"


def main() -> int:
    chosen = seeds(1, sized(50, 100, 1000))
    print(repeat(chosen[0]))
    cases = [case(seed) for seed in chosen]
    with mysql8() as reference:
        expected = answers(reference.mysql_port, cases)
    counts: Counter[str] = Counter()
    with checked_pair() as copies:
        for node in copies:
            found = answers(node.mysql_port, cases, copies.check_nodes)
            for (name, lines), ours, theirs in zip(cases, found, expected, strict=True):
                counts["compared"] += 1
                if ours != theirs:
                    counts["wrong"] += 1
                    print(f"AssertionError: [{name}] differs on the {node.name}: {difference(lines, ours, theirs)}")
    require_compared(counts, skipped_percent_max=0, excused_percent_max=0)
    return 1 if counts["wrong"] else 0


if __name__ == "__main__":
    sys.exit(main())
