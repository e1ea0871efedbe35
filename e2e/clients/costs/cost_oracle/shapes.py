"""The searches that an index can serve, apart from the statements in which they stand.

A search binds the first columns of an index by equalities, and does something with the next one. Every search has a
result of bounded size. Its constants stand between « and », so that a case can turn them into parameters.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from .contents import OTHER_FLAG, Contents, Value, literal, of_rank
from .tables import Column, Index, Protocol, Spread, Type

# These rows of the middle block belong to both of its groups.
LISTED_OFFSETS = (1, 3, 7)


@dataclass(frozen=True)
class Search:
    shape: str
    index: Index
    # The shape concerns the last of these columns.
    columns: tuple[Column, ...]
    conditions: tuple[str, ...]
    # These are the conditions with values from the row `p` of `probe`. Some searches have no such form.
    correlated: tuple[str, ...] = ()
    order: tuple[Column, ...] = ()
    is_descending: bool = False
    aggregate: str = ""

    def has_total_order(self) -> bool:
        return any(it.spread.is_unique for it in self.order)


def constant(value: Value) -> str:
    return f"«{literal(value)}»"


def searches(contents: Contents) -> Iterator[Search]:
    """Yields the searches of each prefix of each index. A prefix that several indexes share comes once."""
    seen = set()
    for index in contents.table.indexes:
        for length in range(1, len(index.columns) + 1):
            if (names := index.columns[:length]) not in seen:
                seen.add(names)
                yield from Prefix(contents, index, tuple(map(contents.table.column, names))).searches()


class Prefix:
    def __init__(self, contents: Contents, index: Index, columns: tuple[Column, ...]) -> None:
        self.contents, self.index, self.columns = contents, index, columns
        *self.bound, self.column = columns
        self.name = f"t.{self.column.name}"
        self.row_value = _row(f"t.{it.name}" for it in columns)
        self.is_mysql = contents.table.protocol == Protocol.MYSQL

    def searches(self) -> Iterator[Search]:
        if any(it.spread.is_selective for it in self.columns):
            yield from self._equalities()
            yield from self._rivals()
            yield from self._row_values()
        elif self.column.spread == Spread.FLAG and self.column.type != Type.ENUM:
            yield Search("rare flag", self.index, self.columns, self._equal(self.columns, self.contents.rare))
        if self.column.spread.is_selective:
            yield from self._ranges()
            yield from self._orders()
            yield from self._extremes()

    def _equalities(self) -> Iterator[Search]:
        yield self._equality("equality")
        values = [self._value(it) for it in LISTED_OFFSETS]
        if not self.column.spread.is_selective:
            values[1:] = [constant(of_rank(self.column, OTHER_FLAG))]
        yield self._search("list", f"{self.name} IN {_row(values)}")
        listed = f"SELECT q.{self.column.name} FROM probe q WHERE q.probe_id < «4»"
        yield replace(self._search("list from a subquery", f"{self.name} IN ({listed})"), correlated=())

    def _rivals(self) -> Iterator[Search]:
        """Yields equalities beside a condition or an order that makes another index attractive."""
        table = self.contents.table
        for rival in map(table.column, dict.fromkeys(it.columns[0] for it in table.indexes)):
            if rival not in self.columns and not rival.spread.is_selective:
                common = constant(self.contents.value(rival, self.contents.middle))
                yield self._equality("equality beside a flag", f"t.{rival.name} = {common}")
                values = _row((common, constant(of_rank(rival, OTHER_FLAG))))
                yield self._equality("equality beside a list of flags", f"t.{rival.name} IN {values}")
            elif rival not in self.columns and rival.spread == Spread.SERIAL:
                yield self._equality("equality beside a wide range", f"t.{rival.name} > {constant(of_rank(rival, 20))}")
                yield replace(self._equality("equality in another order"), order=(rival,), is_descending=True)

    def _row_values(self) -> Iterator[Search]:
        rows = [self.contents.middle + it for it in LISTED_OFFSETS]
        alternatives = " OR ".join(f"({' AND '.join(self._equal(self.columns, it))})" for it in rows)
        yield Search("alternatives", self.index, self.columns, (f"({alternatives})",))
        if not self.bound:
            return
        arms = []
        for row in rows:
            values = _row(constant(self.contents.value(self.column, it)) for it in (row, row + 1))
            arms.append(" AND ".join((*self._equal(self.bound, row), f"{self.name} IN {values}")))
        yield Search("alternatives with lists", self.index, self.columns, (f"(({') OR ('.join(arms)}))",))
        keys = [_row(constant(self.contents.value(it, row)) for it in self.columns) for row in rows]
        outer = f"{self.row_value} = {_row(f'p.{it.name}' for it in self.columns)}"
        yield Search("row equality", self.index, self.columns, (f"{self.row_value} = {keys[0]}",), (outer,))
        listed = ", ".join(keys) if self.is_mysql else f"VALUES {', '.join(keys)}"
        yield Search("row list", self.index, self.columns, (f"{self.row_value} IN ({listed})",))
        yield Search("row page", self.index, self.columns, (f"{self.row_value} > {keys[0]}",), order=self.columns)

    def _ranges(self) -> Iterator[Search]:
        yield self._search("range", f"{self.name} BETWEEN {self._value(1)} AND {self._value(7)}")
        yield self._search("range", f"{self.name} > {self._value(1)} AND {self.name} <= {self._value(7)}")
        newest = constant(self.contents.value(self.column, self.contents.last))
        yield self._search("open range", f"{self.name} > {newest}")
        if self.column.type == Type.TEXT:
            start = str(self.contents.value(self.column, self.contents.middle))[:3]
            operator, rest = ("LIKE", "%") if self.is_mysql or self.column.ignores_case else ("GLOB", "*")
            yield self._search("prefix", f"{self.name} {operator} {constant(start + rest)}")

    def _orders(self) -> Iterator[Search]:
        for is_descending, operator in (False, ">"), (True, "<"):
            page = self._search("page", f"{self.name} {operator} {self._value(1)}")
            for search in self._search("first rows"), page:
                yield replace(search, order=(self.column,), is_descending=is_descending)

    def _extremes(self) -> Iterator[Search]:
        for function in "min", "max":
            yield replace(self._search("min or max"), aggregate=f"{function}({self.name})")
        if self.column.type == Type.NUMBER:
            yield replace(self._search("next number"), aggregate=f"coalesce(max({self.name}), 0) + 1")

    def _search(self, shape: str, *conditions: str) -> Search:
        """Puts the equalities of the bound columns before the conditions."""
        correlated = (*_joined(self.bound), *conditions) if self.bound else ()
        equalities = self._equal(self.bound, self.contents.middle)
        return Search(shape, self.index, self.columns, (*equalities, *conditions), correlated)

    def _equality(self, shape: str, *conditions: str) -> Search:
        equalities = self._equal(self.columns, self.contents.middle + 1)
        return Search(
            shape, self.index, self.columns, (*equalities, *conditions), (*_joined(self.columns), *conditions)
        )

    def _equal(self, columns: Iterable[Column], row: int) -> tuple[str, ...]:
        return tuple(f"t.{it.name} = {constant(self.contents.value(it, row))}" for it in columns)

    def _value(self, offset: int) -> str:
        return constant(self.contents.value(self.column, self.contents.middle + offset))


def _joined(columns: Iterable[Column]) -> tuple[str, ...]:
    return tuple(f"t.{it.name} = p.{it.name}" for it in columns)


def _row(parts: Iterable[str]) -> str:
    return f"({', '.join(parts)})"
