"""The rows of a table at two sizes.

Rows come in blocks of ten, and the small table has every tenth block of the large one, with the same values. The values
of a selective column in one block are neighbors in that column's order. A condition that stays within a block therefore
matches the same rows at both sizes, while the rows before and after it become ten times as many.

Cases take their values from three blocks that both sizes have. These lie at the same place in the order of every
column, so a scan from either end has to pass a share of the table before it reaches the first two.
"""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from random import Random
from string import ascii_lowercase

from .tables import Column, ForeignKey, Spread, Table, Type

Value = int | str
BLOCK_ROWS = 10
SIZE_RATIO = 10
ROWS_IN_A_STATEMENT = 500
EPOCH = datetime(2020, 1, 1, tzinfo=UTC)
# These are ranks. A flag is rare in one block only, and no row has the rank that is called absent.
OTHER_FLAG, COMMON_FLAG, RARE_FLAG, COMMON_TENANT, ABSENT = 0, 1, 2, 4, 9
# A search for a minimum has to pass over the NULLs of a grouped column, so there are enough of them to be noticed.
NULL_SHARES = {Spread.GROUPED: 0.3, Spread.TENANT: 0.03, Spread.FLAG: 0.03}


class Contents:
    """The values of a column depend on its name, and not on the table's other columns or its indexes."""

    def __init__(self, table: Table, rows: int) -> None:
        self.table, self.rows = table, rows
        kept = range(SIZE_RATIO - 1, rows // BLOCK_ROWS, SIZE_RATIO)
        self._small_rows = [block * BLOCK_ROWS + offset for block in kept for offset in range(BLOCK_ROWS)]
        # Each of these is the first row of a block.
        self.middle, self.rare, self.last = (kept[at] * BLOCK_ROWS for at in (len(kept) // 2, len(kept) // 3, -1))
        self._values = {it.name: self._column_values(it) for it in table.columns}

    def value(self, column: Column, row: int) -> Value:
        """Returns a value of one of the three blocks, in the spelling with which an application searches for it."""
        value = self._values[column.name][row]
        assert value is not None
        return value.lower() if isinstance(value, str) and column.ignores_case else value

    def filling(self, is_large: bool) -> Iterator[str]:
        """Yields the statements that insert the rows of the parents, the table and `probe`."""
        numbers = range(self.rows) if is_large else self._small_rows
        names = tuple(it.name for it in self.table.columns)
        for key in self.table.foreign_keys:
            parents = dict.fromkeys([*(self._row(key.columns, it) for it in numbers), self.childless(key)])
            yield from _insertions(key.parent, key.columns, [it for it in parents if None not in it])
        yield from _insertions("t", names, [self._row(names, it) for it in numbers])
        probes = [(at + 1, *self._row(names, self.middle + at)) for at in range(BLOCK_ROWS)]
        yield from _insertions("probe", ("probe_id", *names), probes)

    def childless(self, key: ForeignKey) -> tuple[Value, ...]:
        """Returns the key of a parent without children. It differs from that of the middle block in its last column."""
        *first, last = map(self.table.column, key.columns)
        return (*(self.value(it, self.middle) for it in first), of_rank(last, ABSENT))

    def _row(self, names: tuple[str, ...], number: int) -> tuple[Value | None, ...]:
        return tuple(self._values[name][number] for name in names)

    def _column_values(self, column: Column) -> list[Value | None]:
        random = Random(f"{self.table.name} {column.name}")
        fixed = [row // BLOCK_ROWS for row in (self.rare, self.middle, self.last)]
        places = [it for it in range(self.rows // BLOCK_ROWS) if it not in fixed]
        if column.spread != Spread.SERIAL:
            random.shuffle(places)
        for block in fixed:
            places.insert(block, block)
        values: list[Value | None] = []
        for row in range(self.rows):
            block, offset = divmod(row, BLOCK_ROWS)
            if column.spread.is_selective:
                rank = (places[block] + 1) * BLOCK_ROWS + (offset if column.spread.is_unique else offset // 5)
            else:
                rank = self._skewed_rank(column, block, random)
            is_null = column.is_nullable and block not in fixed and random.random() < NULL_SHARES.get(column.spread, 0)
            values.append(None if is_null else _stored(column, rank))
        return values

    def _skewed_rank(self, column: Column, block: int, random: Random) -> int:
        is_searched = block * BLOCK_ROWS in (self.rare, self.middle, self.last)
        if column.spread == Spread.TENANT:
            return COMMON_TENANT if is_searched or random.random() < 0.55 else random.randint(1, 8)
        if block * BLOCK_ROWS == self.rare:
            return RARE_FLAG
        return COMMON_FLAG if is_searched or random.random() < 0.9 else OTHER_FLAG


def of_rank(column: Column, rank: int) -> Value:
    """Values ascend with their ranks. The texts of one block differ only in their fourth character."""
    match column.type:
        case Type.NUMBER:
            return rank
        case Type.MOMENT:
            return f"{EPOCH + timedelta(minutes=rank):%Y-%m-%d %H:%M:%S}"
        case Type.DATE:
            return f"{EPOCH + timedelta(days=rank):%Y-%m-%d}"
        case Type.ENUM:
            return column.choices[rank % len(column.choices)]
    block, offset = divmod(rank, BLOCK_ROWS)
    text = "".join(ascii_lowercase[block // 26**place % 26] for place in (2, 1, 0)) + str(offset)
    return text[-column.width :].ljust(column.width if column.is_padded else 0, "x")


def literal(value: Value | None) -> str:
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    return "NULL" if value is None else str(value)


def _stored(column: Column, rank: int) -> Value:
    """Half of the texts are capitalized if their collation ignores that, so that a search by bytes misses rows."""
    value = of_rank(column, rank)
    return value.capitalize() if isinstance(value, str) and column.ignores_case and rank % 2 else value


def _insertions(table: str, names: tuple[str, ...], rows: list[tuple[Value | None, ...]]) -> Iterator[str]:
    for first in range(0, len(rows), ROWS_IN_A_STATEMENT):
        values = ", ".join(f"({', '.join(map(literal, row))})" for row in rows[first : first + ROWS_IN_A_STATEMENT])
        yield f"INSERT INTO {table} ({', '.join(names)}) VALUES {values}"
