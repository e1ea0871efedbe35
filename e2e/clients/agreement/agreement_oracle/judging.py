"""Keeps twins of a schema, asks a case in every way, and compares the answers."""

import re
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple

from .cases import Case
from .schemas import TWIN, Index, Schema, Table
from .sides import Answer, Row, Side, Sqlite, Statement

# An error with these words is a failure, even if every way gives it.
BROKEN = re.compile(r"CORRUPT|[Cc]orrupt|panic|TIDEGATE_INTERNAL|[Ii]nternal error|^20(06|13):")
DEFAULT = "default"


class Way(NamedTuple):
    name: str
    side: Side
    suffix: str

    def named(self, sql: str) -> str:
        return sql.replace(TWIN, self.suffix)

    def run(self, script: Iterable[str]) -> str:
        return self.side.run([self.named(it) for it in script])


@dataclass
class Verdict:
    # This is `compared`, `skipped` or `failed`. It is `valid` if SQLite accepts a statement that was to be invalid.
    outcome: str
    reason: str = ""
    details: list[str] = field(default_factory=list)


class Twins:
    """The same rows with all indexes, with all but one, with none, on a node without rewrites, and in SQLite."""

    def __init__(self, tested: Side, unrewritten: Side, is_mysql: bool) -> None:
        self.default = Way(DEFAULT, tested, "")
        self.bare = Way("without indexes", tested, "_bare")
        self.less = Way("without one index", tested, "_less")
        self.sqlite = Way("SQLite", Sqlite(is_mysql), "")
        self.unrewritten = Way("without rewrites", unrewritten, "")
        self.schema = Schema(is_mysql, has_capitals=False)
        self.missing: tuple[Table, Index] | None = None

    def load(self, schema: Schema) -> str:
        """Replaces the tables, and returns the first error."""
        old, self.schema, self.missing = self.schema, schema, None
        errors = []
        for way in self.default, self.bare, self.less, self.unrewritten, self.sqlite:
            creation = (schema.bare() if way in (self.bare, self.sqlite) else schema).creation()
            errors.append(way.run([*(f"DROP TABLE IF EXISTS {it}{TWIN}" for it in old.tables), *creation]))
        return next(filter(None, errors), "")

    def leave_out(self, table: Table, index: Index) -> None:
        """Drops the index from one twin, and gives that twin back the index that it lacked."""
        is_mysql = self.schema.is_mysql
        script = [self.missing[0].index_creation(self.missing[1], is_mysql)] if self.missing else []
        if error := self.less.run([*script, f"DROP INDEX {index.name}{TWIN}" + f" ON {table}{TWIN}" * is_mysql]):
            raise AssertionError(error)
        self.missing = table, index

    def ask(self, way: Way, case: Case, *others: str) -> list[Answer]:
        statements = [Statement(way.named(it), way.named(case.check), case.is_bound) for it in (case.sql, *others)]
        if not case.views:
            return way.side.ask(statements)
        error = way.run(view_creation(case))
        answers = [Answer(error) for _ in statements] if error else way.side.ask(statements)
        way.run(f"DROP VIEW IF EXISTS {it}" for it in reversed(case.views))
        return answers

    def is_telling(self, case: Case) -> bool:
        """Asks SQLite, which is cheap, whether the case changes a row or has several, or is as invalid as it claims."""
        [answer] = self.ask(self.sqlite, case)
        if case.fault or answer.error:
            return answer.error not in ("", "interrupted")
        return answer.changed > 0 or len(answer.rows) > (0 if case.query and case.query.limit else 1)

    def judge(self, case: Case) -> Verdict:
        [reference] = self.ask(self.sqlite, case)
        if reference.error == "interrupted":
            return Verdict("skipped", "too slow in SQLite")
        if case.fault:
            return self.judge_invalid(case, reference.error) if reference.error else Verdict("valid")
        if reference.error and not self.schema.is_mysql:
            return Verdict("skipped", f"SQLite: {reference.error}")
        # The query without its condition can be much larger than the query itself.
        others = [*case.partitions, case.flagged] if case.partitions else []
        if others and any(it.error == "interrupted" for it in self.ask(self.sqlite, case, case.flagged)):
            others = []
        asked = list(dict.fromkeys([case.sql, *others]))
        answered = dict(zip(asked, self.ask(self.default, case, *asked[1:]), strict=True))
        answer, parts = answered[case.sql], [answered[it] for it in others]
        answers = {DEFAULT: answer}
        for way in self.bare, self.less, self.unrewritten:
            if way != self.less or (self.missing and f"{self.missing[0]}{TWIN}" in case.text()):
                [answers[way.name]] = self.ask(way, case)
        for it in *answers.values(), *parts:
            if BROKEN.search(it.error):
                return Verdict("failed", f"broken: {without_names(it.error)}", [*described(answers), it.error])
        if all(it.error for it in answers.values()):
            return Verdict("skipped", answer.error)
        if not self.schema.is_mysql:
            answers[self.sqlite.name] = reference
        return compared(case, answers) or partitioned(case, parts) or Verdict("compared")

    def judge_invalid(self, case: Case, error: str) -> Verdict:
        answers = {DEFAULT: self.ask(self.default, case)[0]}
        if not answers[DEFAULT].error:
            answers |= {it.name: self.ask(it, case)[0] for it in (self.bare, self.unrewritten)}
        details = [*described(answers), f"SQLite: {error}", f"fault: {case.fault}"]
        if broken := [it.error for it in answers.values() if BROKEN.search(it.error)]:
            return Verdict("failed", f"broken: {without_names(broken[0])}", details)
        if all(it.error for it in answers.values()):
            return Verdict("compared")
        return Verdict("failed", f"accepted: {without_names(error)}", details)


def view_creation(case: Case) -> list[str]:
    return [f"CREATE VIEW {name} AS {sql}" for name, sql in case.views.items()]


def without_names(error: str) -> str:
    return re.sub(
        r"\b\w+\.\w+|\b\w+\(\)|(?<= )\d+\w*|'[^']*'|(?<=column name: )\w+", "…", error.partition(" in CREATE")[0]
    )[:110]


def described(answers: dict[str, Answer]) -> list[str]:
    """Lists each different answer with the ways that gave it."""
    ways: dict[str, list[str]] = {}
    for name, it in answers.items():
        written = f", {it.changed} changed, leaving {it.contents}" if it.changed or it.contents else ""
        ways.setdefault(it.error or f"{it.rows}{written}", []).append(name)
    return [f"{', '.join(names)}: {text:.600}" for text, names in ways.items()]


def texts(rows: Iterable[Row], is_folded: bool = False) -> list[str]:
    """Returns the rows as texts, which tell 1 from 1.0, but not 0.0 from -0.0."""
    written = [repr([it + 0 if isinstance(it, float) else it for it in row]) for row in rows]
    return [it.lower() for it in written] if is_folded else written


def compared(case: Case, answers: dict[str, Answer]) -> Verdict | None:
    query = case.query

    def rows(answer: Answer) -> object:
        if not query:
            return sorted(texts(answer.rows)), answer.changed, sorted(texts(answer.contents))
        return len(answer.rows) if query.is_cut else sorted(texts(answer.rows, query.is_folded))

    def order(answer: Answer) -> object:
        return query and texts((tuple(row[it] for it in query.ordered) for row in answer.rows), query.is_folded)

    given = {name: it for name, it in answers.items() if not it.error}
    for name, aspect in ("rows" if query else "changes", rows), ("order", order):
        first, *others = (aspect(it) for it in given.values())
        if any(it != first for it in others):
            return Verdict("failed", f"different {name}", described(answers))
    if errors := [it.error for it in answers.values() if it.error]:
        return Verdict("failed", f"refused in some ways: {without_names(errors[0])}", described(answers))
    return None


def partitioned(case: Case, parts: list[Answer]) -> Verdict | None:
    """Checks that the partitions make up the whole (TLP), and that the flagged rows are those selected (NoREC)."""
    if not parts or not case.query or any(it.error for it in parts):
        return None
    query = case.query
    whole, true, false, null, flagged = parts

    def bag(rows: Iterable[Row]) -> object:
        return set(texts(rows, query.is_folded)) if query.is_distinct else Counter(texts(rows))

    answers = dict(zip([*case.partitions, case.flagged], parts, strict=True))
    details = [f"{Statement(sql.replace(TWIN, '')).with_values()[0]}: {it.rows!s:.400}" for sql, it in answers.items()]
    if bag(whole.rows) != bag(true.rows + false.rows + null.rows):
        return Verdict("failed", "partitions differ from the whole", details)
    if bag(true.rows) != bag(row[:-1] for row in flagged.rows if row[-1]):
        return Verdict("failed", "a condition differs from its value", details)
    return None
