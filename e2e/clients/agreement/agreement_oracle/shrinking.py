"""Reduces a failure to a short script that fails for the same reason."""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import islice

from .cases import Case, Cases
from .dice import Dice, Tape
from .judging import Twins, Verdict, view_creation
from .schemas import TWIN, Schema, Table
from .sides import Statement

FEATURES = re.compile(
    r"\b(?:(?:LEFT|RIGHT|FULL) JOIN|JOIN|USING|GROUP BY|HAVING|OVER|DISTINCT|UNION|EXCEPT|INTERSECT|EXISTS|ORDER BY"
    r"|LIMIT|COLLATE|FILTER|WITH|VIEW|DELETE|UPDATE|INSERT|RETURNING|ALL|ANY)\b|(?:IN )?\(SELECT"
)


@dataclass
class Failure:
    twins: Twins
    # The generator keeps seeing this schema, while `twins` has ever less of it.
    schema: Schema
    favourite: Table
    tape: Tape
    case: Case
    verdict: Verdict

    def shrink(self) -> None:
        """Leaves the twins with the reduced schema."""
        for _ in range(2):
            self.shrink_statement()
            self.shrink_schema()

    def fails(self, case: Case) -> bool:
        verdict = self.twins.judge(case)
        if is_same := (verdict.outcome, verdict.reason) == (self.verdict.outcome, self.verdict.reason):
            self.case, self.verdict = case, verdict
        return is_same

    def shrink_statement(self) -> None:
        tried, start = set(), 0
        while True:
            for at, tape in enumerate(islice(self.tape.simpler(), start, None), start):
                dice = Dice(None, tape)
                case = Cases(self.schema, dice, self.favourite).case()
                if size(case) < size(self.case) and (text := repr(case)) not in tried:
                    tried.add(text)
                    if self.fails(case):
                        self.tape, start = dice.tape, at
                        break
            else:
                if not start:
                    return
                start = 0

    def shrink_schema(self) -> None:
        schema, missing = self.twins.schema, self.twins.missing
        text = self.case.text()

        def attempt(smaller: Schema) -> bool:
            if self.twins.load(smaller):
                return False
            for table in smaller.tables:
                if missing and missing[1] in table.indexes:
                    self.twins.leave_out(table, missing[1])
            return self.fails(self.case)

        used = replace(schema, tables=tuple(it for it in schema.tables if f"{it}{TWIN}" in text))
        for smaller in used, replace(used, is_analyzed=False):
            if smaller != schema and attempt(smaller):
                schema = smaller
        for at in range(len(schema.tables)):
            start = 0
            with suppress(StopIteration):
                while True:
                    table = next(islice(smaller_tables(schema.tables[at], text), start, None))
                    smaller = replace(schema, tables=(*schema.tables[:at], table, *schema.tables[at + 1 :]))
                    if attempt(smaller):
                        schema = smaller
                    else:
                        start += 1
        attempt(schema)

    def kind(self) -> str:
        """Failures of one cause tend to have the same reason, and the same clauses once they are shrunk."""
        if not self.verdict.reason.startswith(("different", "partitions", "a condition")):
            return self.verdict.reason
        features = sorted(set(FEATURES.findall(" ".join([*view_creation(self.case), self.case.sql]))))
        return f"{self.verdict.reason} with {', '.join(features) or 'a plain query'}"

    def script(self) -> list[str]:
        sql, values = Statement(self.case.sql, is_bound=self.case.is_bound).with_values()
        statements = [*self.twins.schema.creation(), *view_creation(self.case), sql.replace("\n", " ")]
        notes = [f"parameters: {values}"] * bool(values) + self.verdict.details
        if self.twins.missing:
            notes.append(f"the one index is {self.twins.missing[1].name}")
        return [f"{it.replace(TWIN, '')};" for it in statements] + [f"-- {it}" for it in notes]


def size(case: Case) -> int:
    return len(case.sql) + sum(len(it) + 50 for it in case.views.values()) + case.is_bound


def smaller_tables(table: Table, statement: str) -> Iterator[Table]:
    """The rows keep their keys, so the statement's answer stays determined."""
    yield from (
        replace(table, indexes=table.indexes[:at] + table.indexes[at + 1 :]) for at in range(len(table.indexes))
    )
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
