"""Requires each case of warmed_plans.py to give all the answers of MariaDB, or all those of MySQL 8. See README.md."""

import sys
from collections import Counter
from collections.abc import Callable
from itertools import zip_longest

from conversions import Case
from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import MYSQL8, MySql8, mariadb
from harness.sizes import repeat, seeds, sized
from scripts import Clients
from warmed_plans import case

Answers = list[list[str]]
# The copies are checked in about so many cases, before their table is dropped.
CHECKS = 2


def answer(clients: Clients, line: str) -> list[str]:
    """Adds the kinds of warnings, but not their number, which docs/mysql-reference.md allows to differ."""
    found = clients.answer(line)
    # MySQL warns that it will merge the parts of a strict mode.
    if clients.last_error or line.startswith("SET sql_mode"):
        return found
    if not clients.open["main"]._result.warning_count:  # type: ignore[attr-defined]
        return found
    return found + sorted({" ".join(it.split(" | ")[:2]) for it in clients.answer("SHOW WARNINGS")})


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
    if not MYSQL8.exists():
        print("MySQL 8.4 is not installed: run .ci/install")
        return 77
    chosen = seeds(1, sized(50, 100, 1000))
    print(repeat(chosen[0]))
    cases = [case(seed) for seed in chosen]
    with mariadb() as first:
        maria = answers(first.mysql_port, cases)
    with MySql8() as second:
        second.admit_app()
        mysql = answers(second.mysql_port, cases)
    counts: Counter[str] = Counter()
    with checked_pair() as copies:
        for node in copies:
            found = answers(node.mysql_port, cases, copies.check_nodes)
            for (name, lines), ours, *theirs in zip(cases, found, maria, mysql, strict=True):
                if ours in theirs:
                    counts["compared" if ours == theirs[0] else "excused"] += 1
                else:
                    counts.update(["compared", "wrong"])
                    print(f"AssertionError: [{name}] differs on the {node.name}")
                    print(f"  MariaDB: {difference(lines, ours, theirs[0])}")
                    print(f"  MySQL: {difference(lines, ours, theirs[1])}", flush=True)
    require_compared(counts, skipped_percent_max=0, excused_percent_max=4)
    return 1 if counts["wrong"] else 0


if __name__ == "__main__":
    sys.exit(main())
