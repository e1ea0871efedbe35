"""Tables with their indexes and rows, and the statements that create them in either dialect."""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import Enum
from random import Random
from typing import NamedTuple

# The suffix of a twin takes the place of this mark in the names of tables, views and indexes.
TWIN = "§"
# An alias takes the place of this mark in the expressions of a table.
ROW = "@."
WORDS = ("de", "fr", "it", "a", "ab", "abc", "b", "ba", "new", "open", "z", "", "a_c", "3", "10")
MOMENTS = (
    "2024-01-05 10:00:00",
    "2023-12-31 23:59:59",
    "2024-01-05 00:00:00",
    "2024-02-29 12:30:00",
    "2025-06-01 08:15:00",
)

Value = int | float | str | None


class Kind(Enum):
    """Values of different kinds are never mixed in a column, because 1 and 1.0 would be equal and yet differ."""

    INTEGER = "INT"
    TEXT = "TEXT"
    # Every real is a multiple of a quarter, so that a sum is exact in any order.
    REAL = "REAL"
    MOMENT = "DATETIME"
    JSON = "JSON"


class Expression(NamedTuple):
    sql: str
    kind: Kind

    def __str__(self) -> str:
        return self.sql

    def of(self, alias: str) -> "Expression":
        return Expression(self.sql.replace(ROW, f"{alias}."), self.kind)


@dataclass(frozen=True)
class Column:
    name: str
    kind: Kind
    declared: str
    is_nullable: bool = True
    parent: str = ""
    generated: str = ""

    def readings(self, is_mysql: bool) -> list[Expression]:
        """A document is read only through its members."""
        column = ROW + self.name
        if self.kind != Kind.JSON:
            return [Expression(column, self.kind)]
        number = f"CAST({column} ->> '$.n' AS SIGNED)" if is_mysql else f"json_extract({column}, '$.n')"
        text = f"CAST({column} ->> '$.s' AS CHAR(20))" if is_mysql else f"({column} ->> '$.s')"
        return [Expression(number, Kind.INTEGER), Expression(text, Kind.TEXT)]


@dataclass(frozen=True)
class Index:
    name: str
    terms: tuple[Expression, ...]
    # Each term has a suffix, such as a collation or DESC.
    suffixes: tuple[str, ...]
    is_unique: bool = False
    condition: str = ""


@dataclass(frozen=True)
class Table:
    name: str
    columns: tuple[Column, ...]
    # The rows differ in each key, also without regard to case. No column of a key is NULL.
    keys: tuple[tuple[str, ...], ...]
    # These are the keys that the definition declares. The first one is the primary key.
    constraints: tuple[tuple[str, ...], ...]
    indexes: tuple[Index, ...] = ()
    options: str = ""
    rows: tuple[dict[str, Value], ...] = ()
    is_analyzed: bool = False

    def __str__(self) -> str:
        return self.name

    def stored(self) -> list[Column]:
        return [it for it in self.columns if not it.generated]

    def bare(self) -> "Table":
        return replace(self, constraints=(), indexes=(), options="", is_analyzed=False)

    def creation(self, is_mysql: bool) -> Iterator[str]:
        parts = [
            f"{it.name} {it.declared}"
            + (f" AS ({it.generated.replace(ROW, '')})" if it.generated else "" if it.is_nullable else " NOT NULL")
            for it in self.columns
        ]
        parts += [f"{'UNIQUE' if at else 'PRIMARY KEY'} ({', '.join(it)})" for at, it in enumerate(self.constraints)]
        yield f"CREATE TABLE {self.name}{TWIN} ({', '.join(parts)}){self.options}"
        yield from (self.index_creation(it, is_mysql) for it in self.indexes)
        if self.rows:
            names = [it.name for it in self.stored()]
            rows = ", ".join(f"({', '.join(literal(row[it]) for it in names)})" for row in self.rows)
            yield f"INSERT INTO {self.name}{TWIN} ({', '.join(names)}) VALUES {rows}"
        if self.is_analyzed:
            yield f"ANALYZE {'TABLE ' * is_mysql}{self.name}{TWIN}"

    def index_creation(self, index: Index, is_mysql: bool) -> str:
        terms = [f"({it})" if is_mysql and not is_column(it.sql) else it.sql for it in index.terms]
        listed = ", ".join(term + suffix for term, suffix in zip(terms, index.suffixes, strict=True))
        head = f"CREATE {'UNIQUE ' * index.is_unique}INDEX {index.name}{TWIN} ON {self.name}{TWIN}"
        return f"{head} ({listed}){f' WHERE {index.condition}' if index.condition else ''}".replace(ROW, "")


@dataclass(frozen=True)
class Schema:
    is_mysql: bool
    # Otherwise every text is in lower case, and no collation makes two different values equal.
    has_capitals: bool
    tables: tuple[Table, ...] = ()


def is_column(sql: str) -> bool:
    return re.fullmatch(r"[@\w]+\.\w+", sql) is not None


def literal(value: Value) -> str:
    return "NULL" if value is None else f"'{value}'" if isinstance(value, str) else str(value)


def filled(table: Table, random: Random, has_capitals: bool) -> Table:
    """Gives the table rows in no order. Their values are few, so that joins match and groups have several rows."""
    number = random.choices((0, 1, 4, 8, 14, 30, 90), (1, 1, 6, 12, 10, 4, 1))[0]
    keyed = {name for key in table.keys if len(key) == 1 for name in key}
    nulls = {it.name: random.choice((0, 0.15, 0.15, 0.5)) * it.is_nullable for it in table.columns}

    def value(kind: Kind, is_key: bool = False) -> Value:
        match kind:
            case Kind.INTEGER:
                return random.randint(1, number * 3 // 2 + 1) if is_key else random.randint(-1, random.choice((3, 9)))
            case Kind.REAL:
                return random.randint(-4, 16) / 4
            case Kind.MOMENT:
                return random.choice(MOMENTS)
            case Kind.JSON:
                members = {"n": Kind.INTEGER, "s": Kind.TEXT}
                return json.dumps({name: value(it) for name, it in members.items() if random.random() < 0.8})
        word = random.choice(WORDS) + (random.choice(WORDS) if is_key and number > 8 and random.random() < 0.6 else "")
        return random.choice((word, word, word.upper(), word.title())) if has_capitals else word

    rows: list[dict[str, Value]] = []
    taken: set[object] = set()
    for _ in range(number * 3):
        row = {
            it.name: None if random.random() < nulls[it.name] else value(it.kind, it.name in keyed)
            for it in table.stored()
        }
        keys = {(key, *(str(row[it]).lower() for it in key)) for key in table.keys}
        if len(rows) < number and not keys & taken:
            rows.append(row)
            taken |= keys
    return replace(table, rows=tuple(rows))
