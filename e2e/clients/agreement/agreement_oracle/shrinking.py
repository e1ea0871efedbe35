"""Reduces a failure to a short script that fails for the same reason."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import islice

from .cases import Case, Cases
from .dice import Dice, Tape
from .judging import LESS, Judge, Verdict
from .schemas import TWIN, Schema, Table
from .sides import Statement

FEATURES = re.compile(
    r"\b(?:(?:LEFT|RIGHT|FULL) JOIN|JOIN|USING|GROUP BY|HAVING|OVER|DISTINCT|UNION|EXCEPT|INTERSECT|EXISTS|ORDER BY"
    r"|LIMIT|COLLATE|FILTER|WITH|VIEW|DELETE|UPDATE|INSERT|RETURNING|ALL|ANY)\b|(?:IN )?\(SELECT"
)


@dataclass
class Failure:
    judge: Judge
    # The generator keeps seeing this schema, while `tables` has ever less of it.
    schema: Schema
    favourite: Table
    tape: Tape
    tables: list[Table]
    case: Case
    verdict: Verdict

    def fails(self, tables: list[Table], case: Case) -> bool:
        """Keeps the tables and the case if they fail for the same reason."""
        verdict = self.judge.judge(tables, case, [self.verdict.witness])
        if is_same := (verdict.outcome, verdict.reason) == (self.verdict.outcome, self.verdict.reason):
            self.tables, self.case, self.verdict = tables, case, verdict
        return is_same

    def shrink_statement(self) -> None:
        tried, start = set(), 0
        while True:
            for at, tape in enumerate(islice(self.tape.simpler(), start, None), start):
                dice = Dice(None, tape)
                case = replace(Cases(self.schema, dice, self.favourite).case(), index=self.case.index)
                if size(case) < size(self.case) and (text := repr(case)) not in tried:
                    tried.add(text)
                    if self.is_complete(case) and self.fails(self.tables, case):
                        self.tape, start = dice.tape, at
                        break
            else:
                if not start:
                    return
                start = 0

    def is_complete(self, case: Case) -> bool:
        """Says whether the tables still have all columns that the case names."""
        kept = {(table.name, it.name) for table in self.tables for it in table.columns}
        lost = [
            it for table in case.used(self.schema.tables) for it in table.columns if (table.name, it.name) not in kept
        ]
        return not any(re.search(rf"\b{it.name}\b", case.text()) for it in lost)

    def shrink_tables(self) -> None:
        for at, table in enumerate(self.tables):
            start = 0
            while self.case.used([table]) and (
                smaller := next(islice(smaller_tables(self.tables[at], self.case.text()), start, None), None)
            ):
                start += not self.fails([*self.tables[:at], smaller, *self.tables[at + 1 :]], self.case)

    def kind(self) -> str:
        """Failures of one cause tend to have the same reason, and the same clauses once they are shrunk."""
        if self.case.fault:
            return f"{self.verdict.reason} ({self.case.fault.rpartition(' in ')[2]})"
        if not self.verdict.reason.startswith("different"):
            return self.verdict.reason
        features = sorted(set(FEATURES.findall(" ".join([*self.case.view_creation(), self.case.sql]))))
        return f"{self.verdict.reason} with {', '.join(features) or 'a plain query'}"

    def script(self) -> list[str]:
        """Returns the statements, and as comments the answers of all ways."""
        sql, values = Statement(self.case.sql, is_bound=self.case.is_bound).with_values()
        statements = [it for table in self.case.used(self.tables) for it in table.creation(self.schema.is_mysql)]
        statements += [*self.case.view_creation(), sql.replace("\n", " ")]
        notes = [f"parameters: {values}"] * bool(values)
        notes += self.judge.judge(self.tables, self.case).details or self.verdict.details
        if any(LESS in it for it in notes):
            notes.append(f"the one index is {self.case.index}")
        return [f"{it.replace(TWIN, '')};" for it in statements] + [f"-- {it}" for it in notes]


def size(case: Case) -> int:
    return len(case.sql) + sum(len(it) + 50 for it in case.views.values()) + case.is_bound


def smaller_tables(table: Table, statement: str) -> Iterator[Table]:
    """The rows keep their keys, so the statement's answer stays determined."""
    yield from (
        replace(table, indexes=table.indexes[:at] + table.indexes[at + 1 :]) for at in range(len(table.indexes))
    )
    if table.is_analyzed:
        yield replace(table, is_analyzed=False)
    if table.options:
        yield replace(table, options="")
    elif table.constraints:
        yield replace(table, constraints=table.constraints[:-1])
    needed = f"{statement} {table.constraints} {table.indexes} {[it.generated for it in table.columns]}"
    columns = tuple(it for it in table.columns if re.search(rf"\b{it.name}\b", needed)) or table.columns[:1]
    if columns != table.columns:
        yield replace(table, columns=columns)
    length = len(table.rows)
    for step in (it for it in (64, 16, 4, 1) if it <= length):
        yield from (replace(table, rows=table.rows[:at] + table.rows[at + step :]) for at in range(0, length, step))
