"""Asks a case in every way, and compares the answers."""

import re
from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace

from .cases import Case
from .schemas import TWIN, Table
from .sides import Answer, Row, Side, Sqlite, Statement
from .ways import RefusedSchema, Way

# An error with these words is a failure, even if every way gives it.
BROKEN = re.compile(r"CORRUPT|[Cc]orrupt|panic|_INTERNAL|[Ii]nternal error|^20(06|13):")
NAMES = re.compile(
    r"\b\w+\.\w+|\b\w+\(\)|\b\d+(st|nd|rd|th)\b|(?<= )[a-z]?\d+\w*|(?<!\w)'[\w.]*'|(?<=column name: )\w+"
)
DEFAULT, SQLITE = "default", "SQLite"
BARE, LESS, UNREWRITTEN = "without indexes", "without one index", "without rewrites"
PARTITIONS = "partitions"
# The ways that cost least come first.
CHECKS = (SQLITE, BARE, UNREWRITTEN, LESS, PARTITIONS)


@dataclass
class Verdict:
    # This is `compared`, `skipped` or `failed`. It is `valid` if SQLite accepts a statement that was to be invalid.
    outcome: str
    reason: str = ""
    details: list[str] = field(default_factory=list)
    # This one of the checks is enough to show the failure.
    witness: str = SQLITE


class Judge:
    def __init__(self, tested: Side, unrewritten: Side, is_mysql: bool) -> None:
        self.is_mysql = is_mysql
        sides = {DEFAULT: tested, BARE: tested, LESS: tested, UNREWRITTEN: unrewritten, SQLITE: Sqlite(is_mysql)}
        suffixes = {BARE: "_bare", LESS: "_less"}
        self.ways = {name: Way(side, suffixes.get(name, ""), is_mysql) for name, side in sides.items()}

    def ask(self, way: str, tables: Iterable[Table], case: Case, *others: str) -> list[Answer]:
        used = case.used(tables)
        if way == LESS:
            used = [replace(it, indexes=tuple(one for one in it.indexes if one.name != case.index)) for it in used]
        return self.ways[way].ask([it.bare() for it in used] if way in (BARE, SQLITE) else used, case, *others)

    def is_telling(self, tables: Collection[Table], case: Case) -> bool:
        """Asks SQLite, which is cheap, whether the case changes a row or has several, or is as invalid as it claims."""
        [answer] = self.ask(SQLITE, tables, case)
        if case.fault or answer.error:
            return answer.error not in ("", "interrupted")
        return answer.changed > 0 or len(answer.rows) > (0 if case.query and case.query.limit else 1)

    def judge(self, tables: Collection[Table], case: Case, checks: Collection[str] = CHECKS) -> Verdict:
        try:
            [reference] = self.ask(SQLITE, tables, case)
            if reference.error == "interrupted":
                return Verdict("skipped", "too slow in SQLite")
            # SQLite can move a condition into a subquery as HAVING, and then refuse its own clause.
            if reference.error.startswith("HAVING clause") and "HAVING" not in case.text():
                return Verdict("skipped", "SQLite refuses its own rewrite")
            if case.fault:
                return self.judge_invalid(tables, case, checks, reference) if reference.error else Verdict("valid")
            return self.judge_valid(tables, case, checks, reference)
        except RefusedSchema as error:
            return Verdict("failed" if BROKEN.search(str(error)) else "skipped", f"schema: {error}")

    def judge_valid(self, tables: Collection[Table], case: Case, checks: Collection[str], reference: Answer) -> Verdict:
        if reference.error and not self.is_mysql:
            return Verdict("skipped", f"SQLite: {reference.error}")
        others = [*case.partitions, case.flagged] if case.partitions and PARTITIONS in checks else []
        # The query without its condition can be much larger than the query itself.
        if others and self.ask(SQLITE, tables, replace(case, sql=case.flagged))[0].error == "interrupted":
            others = []
        asked = list(dict.fromkeys([case.sql, *others]))
        answered = dict(zip(asked, self.ask(DEFAULT, tables, case, *asked[1:]), strict=True))
        answers = {DEFAULT: answered[case.sql]}
        has_index = any(it.name == case.index for table in case.used(tables) for it in table.indexes)
        for way in BARE, UNREWRITTEN, LESS:
            if way in checks and (way != LESS or has_index):
                [answers[way]] = self.ask(way, tables, case)
        for way, it in *answers.items(), *((PARTITIONS, it) for it in answered.values()):
            if BROKEN.search(it.error):
                return Verdict("failed", f"broken: {without_names(it.error)}", [*described(answers), it.error], way)
        if all(it.error for it in answers.values()):
            return Verdict("skipped", answers[DEFAULT].error)
        if not self.is_mysql:
            answers = {DEFAULT: answers[DEFAULT], SQLITE: reference} | answers
        return compared(case, answers) or partitioned(case, [answered[it] for it in others]) or Verdict("compared")

    def judge_invalid(self, tables: Collection[Table], case: Case, checks: Collection[str], refusal: Answer) -> Verdict:
        [answer] = self.ask(DEFAULT, tables, case)
        if answer.error and not BROKEN.search(answer.error):
            return Verdict("compared")
        others = {it: self.ask(it, tables, case)[0] for it in (BARE, UNREWRITTEN) if it in checks}
        details = [*described({DEFAULT: answer, SQLITE: refusal} | others), f"fault: {case.fault}"]
        reason = f"broken: {answer.error}" if answer.error else f"accepted: {refusal.error}"
        return Verdict("failed", without_names(reason), details)


def without_names(error: str) -> str:
    return NAMES.sub("…", error.partition(" in CREATE VIEW")[0])[:160]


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

    default = answers[DEFAULT]
    for way, answer in answers.items():
        # SQLite accepts some statements that a node always refuses.
        if way != SQLITE and bool(answer.error) != bool(default.error):
            reason = f"refused in some ways: {without_names(default.error or answer.error)}"
            return Verdict("failed", reason, described(answers), way)
    for name, aspect in ("rows" if query else "changes", rows), ("order", order):
        for way, answer in answers.items():
            if aspect(answer) != aspect(default):
                return Verdict("failed", f"different {name}", described(answers), way)
    return None


def partitioned(case: Case, parts: list[Answer]) -> Verdict | None:
    """Checks that the partitions make up the whole (TLP), and that the flagged rows are those selected (NoREC)."""
    if not parts or not case.query or any(it.error for it in parts):
        return None
    query = case.query
    whole, true, false, null, flagged = parts

    def bag(rows: Iterable[Row]) -> object:
        return set(texts(rows, query.is_folded)) if query.is_distinct else Counter(texts(rows))

    answers = zip([*case.partitions, case.flagged], parts, strict=True)
    details = [f"{Statement(sql.replace(TWIN, '')).with_values()[0]}: {it.rows!s:.400}" for sql, it in answers]
    if bag(whole.rows) != bag(true.rows + false.rows + null.rows):
        return Verdict("failed", "different partitions and whole", details, PARTITIONS)
    if bag(true.rows) != bag(row[:-1] for row in flagged.rows if row[-1]):
        return Verdict("failed", "different condition and result", details, PARTITIONS)
    return None
