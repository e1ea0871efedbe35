"""The verdict on a case follows from its answers and its work at both sizes."""

from collections import Counter
from dataclasses import dataclass
from decimal import Decimal
from enum import StrEnum
from typing import NamedTuple

from harness.sessions import SqlError

from .cases import Case
from .contents import Contents
from .databases import Result
from .tables import Table

Answer = Result | SqlError


class Verdict(StrEnum):
    FLAT = "looked up"
    GROWS = "grows faster here"
    EXCUSED = "grows in the reference"
    SKIPPED = "rejected by the reference"
    WRONG = "wrong answer"


class Work(NamedTuple):
    small: int
    large: int

    def degree(self, rows: int) -> int:
        """Returns 0 if the work is constant, 1 if it grows with the rows, and 2 if it grows with their square.

        The least rise that counts is a twentieth of the large table's rows. It exceeds the few rows of the schema that
        a node reads at times.
        """
        if self.large >= 40 * self.small and self.large >= 20 * rows:
            return 2
        return int(self.large >= 2 * self.small and self.large - self.small >= rows // 20)


@dataclass(frozen=True)
class Outcome:
    contents: Contents
    case: Case
    ours: Work
    theirs: Work
    is_rejected: bool
    difference: str

    @property
    def table(self) -> Table:
        return self.contents.table

    @property
    def verdict(self) -> Verdict:
        if self.difference:
            return Verdict.WRONG
        if self.is_rejected:
            return Verdict.SKIPPED
        ours, theirs = (it.degree(self.contents.rows) for it in (self.ours, self.theirs))
        if ours > theirs:
            return Verdict.GROWS
        return Verdict.EXCUSED if theirs else Verdict.FLAT

    @property
    def kind(self) -> str:
        column = "first column" if len(self.case.columns) == 1 else "later column"
        return f"{self.table.protocol}: {self.case.shape}, {column}, {self.case.position}"


def difference(ours: Answer, theirs: Answer, is_ordered: bool) -> str:
    """Describes how two answers differ. The description is empty if they agree, as any two errors do."""
    if isinstance(ours, SqlError) or isinstance(theirs, SqlError):
        if isinstance(ours, SqlError) and isinstance(theirs, SqlError):
            return ""
        return f"the node answers {ours!s:.300}, and the reference {theirs!s:.300}"
    if ours == theirs:
        return ""
    if ours.changed != theirs.changed:
        return f"the node changes {ours.changed} rows, and the reference {theirs.changed}"
    our_rows, their_rows = ([tuple(map(_comparable, row)) for row in it.rows] for it in (ours, theirs))
    extra, missing = Counter(our_rows) - Counter(their_rows), Counter(their_rows) - Counter(our_rows)
    if extra or missing:
        return f"only the node has {[*extra.elements()][:5]}, and only the reference has {[*missing.elements()][:5]}"
    if is_ordered and our_rows != their_rows:
        return f"the node's order is {our_rows}, and the reference's is {their_rows}"
    return ""


def _comparable(cell: object) -> str | None:
    """Values are compared without their types, which are the subject of other oracles."""
    if isinstance(cell, float | Decimal) and cell == int(cell):
        return str(int(cell))
    if isinstance(cell, bytes):
        return cell.decode()
    return None if cell is None else str(cell)
