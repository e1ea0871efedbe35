"""Compares the answers of a node of TIDEGATE_BIN with those of SQLite, and of a node that rewrites no query."""

import sys
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from functools import partial
from random import Random

from harness.cases import require_compared
from harness.hrana import Client
from harness.mysql import MySql
from harness.servers import Node, single_node
from harness.sessions import SqlError
from harness.sizes import count, repeat, seeds, sized
from harness.waiting import wait_for

from .sides import Answer, ask_hrana, ask_mysql, ask_sqlite, open_sqlite
from .statements import Case, Statement
from .tables import Table, generated_tables

HRANA_CASES, MYSQL_CASES = 300, 100
# The plan of every so many cases is examined.
EXPLAINED = 2
# These names in a plan show that a list was joined, that a pattern became a range, and that only the best rows were kept.
MARKS = ("~list", "~blobs", "~best")
# A slower case is skipped, because its cost is the subject of another oracle.
FLAGS = ("--statement-timeout=200ms", "--synchronous=normal")

Side = Callable[[Case], Answer]


def main() -> bool:
    counts: Counter[str] = Counter()
    with single_node(*FLAGS) as node, single_node(*FLAGS, "--query-rewrites=false") as plain:
        for seed in seeds(0, sized(1, 3, 24)):
            check_hrana(seed, node, plain, counts)
            check_mysql(seed, node, plain, counts)
    print(", ".join(f"{name} {number}" for name, number in sorted(counts.items())))
    require_compared(counts, skipped_percent_max=15, excused_percent_max=0)
    for name in ("Hrana ~list", "MySQL ~list", "Hrana ~best", "answers with rows"):
        count(name, counts[name])
        if not counts[name]:
            raise AssertionError(f"the run had no case of this kind: {name}")
    return not counts["wrong"]


def check_hrana(seed: int, node: Node, plain: Node, counts: Counter[str]) -> None:
    tables = generated_tables(Random(f"hrana {seed}"), is_mysql=False)
    with (
        Client(node.client_port) as ours,
        Client(plain.client_port) as other,
        closing(open_sqlite()) as reference,
    ):
        fill(tables, ours.run)
        fill(tables, reference.execute)
        for number in range(HRANA_CASES):
            case = Statement(Random(f"hrana {seed} {number}"), tables, is_mysql=False).case()
            expected = ask_sqlite(reference, case)
            if expected.error:
                counts["skipped"] += 1
            elif difference := compare("Hrana", partial(ask_hrana, ours), case, expected, number, counts):
                fill(tables, other.run)
                without = ask_hrana(other, case).difference(expected) or "the answer is right"
                report(seed, tables, case, f"Hrana differs from SQLite in {difference}\nWithout rewrites: {without}")


def check_mysql(seed: int, node: Node, plain: Node, counts: Counter[str]) -> None:
    tables = generated_tables(Random(f"mysql {seed}"), is_mysql=True)
    with MySql(node.mysql_port) as ours, MySql(plain.mysql_port) as other:
        for session in ours, other:
            # In a strict mode, a write fails if it happens to compare a number with a text that is none.
            session.run("SET sql_mode = ''")
            fill(tables, session.run)
        for number in range(MYSQL_CASES):
            case = Statement(Random(f"mysql {seed} {number}"), tables, is_mysql=True).case()
            expected = ask_mysql(other, case)
            if expected.error:
                counts["skipped"] += 1
            elif difference := compare("MySQL", partial(ask_mysql, ours), case, expected, number, counts):
                report(seed, tables, case, f"MySQL differs from a node without rewrites in {difference}")


def fill(tables: list[Table], run: Callable[[str], object]) -> None:
    """Replaces the tables of the last seed. On a busy machine, even these statements can exceed the time limit."""
    for table in tables:
        for sql in f"DROP TABLE IF EXISTS {table.name}", *table.script():
            wait_for("a table to be filled", partial(has_run, run, sql))


def has_run(run: Callable[[str], object], sql: str) -> bool:
    try:
        run(sql)
    except SqlError as error:
        if Answer.of_error(error).is_too_slow():
            return False
        raise
    return True


def compare(protocol: str, ask: Side, case: Case, expected: Answer, number: int, counts: Counter[str]) -> str:
    ours = ask(case)
    if ours.is_too_slow():
        counts.update(["skipped", "too slow"])
        return ""
    difference = ours.difference(expected)
    counts.update({"compared": 1, "wrong": bool(difference), "answers with rows": bool(expected.rows or expected.changed)})
    if number % EXPLAINED == 0:
        explain = "EXPLAIN QUERY PLAN" if protocol == "Hrana" else "EXPLAIN"
        plan = "".join(ask(replace(case, sql=f"{explain} {case.sql}", check="")).rows)
        counts.update(f"{protocol} {mark}" for mark in MARKS if mark in plan)
    return difference


def report(seed: int, tables: list[Table], case: Case, difference: str) -> None:
    print(f"FAILED: {repeat(seed)}")
    for table in tables:
        if table.name in case.sql:
            print(*(f"{it};" for it in table.definitions), sep="\n")
    print(f"{case.sql};\nParameters: {case.values}\n{difference}\n", flush=True)


if __name__ == "__main__":
    sys.exit(not main())
