"""Asks the reference which answers a read permits, and judges a node's answer by that."""

import re
from collections import Counter
from dataclasses import dataclass
from itertools import groupby

from clauses import QUOTED, Select
from harness.mysql import MySql
from harness.sessions import Rows, SqlError

# The answer to such a read depends on the moment, on chance or on the server.
UNREPEATABLE = re.compile(r"(?i)@@|\b(NOW|RAND|VERSION|FOUND_ROWS|LAST_INSERT_ID)\s*\(|\bCURRENT_(DATE|TIME)")


@dataclass
class Tie:
    """So many consecutive `places` of an answer hold any of the `rows`. Only a LIMIT leaves fewer places than rows."""

    places: int
    rows: Rows


@dataclass
class Expected:
    """The reference's answer to a read. If `doubt` says why the answer is not fully known, the read counts as skipped."""

    sql: str
    rows: Rows
    ties: list[Tie] | None
    found_rows: Rows | None = None
    doubt: str = ""

    def is_ordered(self) -> bool:
        return len(self.ties or []) > 1


def connect(port: int, settings: tuple[str, ...] = ()) -> MySql:
    """The session returns each value as the server's bytes, so that `1.0` differs from `1.00`."""
    session = MySql(port)
    session.connection.decoders = {}
    session.connection.use_unicode = False
    session.script(*settings)
    return session


def ask(session: MySql, sql: str) -> tuple[Rows, Rows | None]:
    return session.run(sql), session.run("SELECT FOUND_ROWS()") if "SQL_CALC_FOUND_ROWS" in sql else None


def expect(reference: MySql, sql: str) -> Expected:
    rows, found_rows = ask(reference, sql)
    if UNREPEATABLE.search(re.sub(rf"(?s){QUOTED}", "", sql)):
        return Expected(sql, rows, None, doubt="Its answer is not repeatable")
    select = Select(sql)
    candidates = rows if select.limit is None else reference.run(select.body)
    expected = Expected(sql, rows, [Tie(len(rows), candidates)], found_rows)
    if not select.keys or not rows or len(candidates) == 1:
        return expected
    try:
        ranked = sorted(reference.run(select.ranked()), key=lambda row: int(row[-1]))
    except SqlError as error:
        expected.doubt = f"The reference cannot rank its rows: {error.message}"
        return expected
    ties = ties_between(ranked, select.offset, select.offset + len(rows))
    # This happens if a row has several values of a key, as under DISTINCT with a key that is not selected.
    if Counter(row[:-1] for row in ranked) != Counter(candidates) or misplaced(rows, ties):
        expected.doubt = "The reference's own answer does not follow its ranks"
    else:
        expected.ties = ties
    return expected


def ties_between(ranked: Rows, start: int, end: int) -> list[Tie]:
    ties, first = [], 0
    for _, group in groupby(ranked, key=lambda row: row[-1]):
        rows = [row[:-1] for row in group]
        if (places := min(end, first + len(rows)) - max(start, first)) > 0:
            ties.append(Tie(places, rows))
        first += len(rows)
    return ties


def misplaced(rows: Rows, ties: list[Tie]) -> str:
    """Names the first row that may not stand where it does."""
    if len(rows) != (places := sum(tie.places for tie in ties)):
        return f"The answer has {len(rows)} rows instead of {places}."
    numbered = enumerate(rows, 1)
    for tie in ties:
        unused = Counter(tie.rows)
        for _ in range(tie.places):
            number, row = next(numbered)
            if not unused[row]:
                return f"Row {number} is {row!s:.400}, and not one of {list(+unused)!s:.400}."
            unused[row] -= 1
    return ""


def judge(node: MySql, expected: Expected) -> tuple[str, str]:
    """Returns `compared`, `skipped`, `excused` or `failed`, and the reason for a skip or a failure."""
    try:
        rows, found_rows = ask(node, expected.sql)
    except SqlError as error:
        return "failed", f"The node refuses the read with error {error.code}: {error.message}"
    if expected.ties is None:
        return "skipped", expected.doubt
    has_same_rows = Counter(rows) == Counter(expected.rows)
    if fault := misplaced(rows, expected.ties):
        return "failed", f"The {'order differs' if has_same_rows else 'rows differ'}. {fault}"
    if found_rows != expected.found_rows:
        return "failed", f"FOUND_ROWS() is {found_rows} instead of {expected.found_rows}."
    if expected.doubt:
        return "skipped", expected.doubt
    return "compared" if has_same_rows else "excused", ""
