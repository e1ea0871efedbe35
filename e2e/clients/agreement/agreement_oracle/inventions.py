"""Invents tables, and adds indexes to any table."""

from dataclasses import replace
from random import Random

from .dice import Dice
from .expressions import PARAMETER
from .queries import Queries
from .schemas import ROW, Column, Expression, Index, Kind, Schema, Table, is_column
from .scopes import Scope, Source

SQLITE_TYPES = {
    Kind.INTEGER: ("INT", "INTEGER"),
    Kind.TEXT: ("TEXT", "TEXT", "TEXT COLLATE NOCASE"),
    Kind.JSON: ("TEXT",),
}
MYSQL_TYPES = {
    Kind.INTEGER: ("INT", "BIGINT"),
    Kind.TEXT: ("VARCHAR(40)", "VARCHAR(40)", "VARCHAR(40)", "CHAR(40)", "VARCHAR(40) COLLATE utf8mb4_bin"),
    Kind.REAL: ("DOUBLE", "DECIMAL(12, 2)"),
}
NAMES = {
    "n": Kind.INTEGER,
    "m": Kind.INTEGER,
    "s": Kind.TEXT,
    "u": Kind.TEXT,
    "r": Kind.REAL,
    "d": Kind.MOMENT,
    "j": Kind.JSON,
}
SHARES = {"n": 1, "m": 0.5, "s": 1, "u": 0.4, "r": 0.4, "d": 0.2, "j": 0.2}


def declared(kind: Kind, is_mysql: bool, random: Random) -> str:
    return random.choice((MYSQL_TYPES if is_mysql else SQLITE_TYPES).get(kind, (kind.value,)))


def invented_tables(schema: Schema, random: Random) -> list[Table]:
    tables = []
    for number in range(random.randint(2, 4)):
        keys = random.choices(
            ([("id",)], [("id",), ("code",)], [("code",)], [("id", "code")], [("code",), ("id",)], []),
            (5, 4, 2, 1.5, 1, 0.7),
        )[0]
        keyed = {it: Kind.INTEGER if it == "id" else Kind.TEXT for key in keys for it in key}
        kinds = keyed | {name: kind for name, kind in NAMES.items() if random.random() < SHARES[name]}
        columns = tuple(
            Column(name, kind, declared(kind, schema.is_mysql, random), name not in keyed and random.random() < 0.75)
            for name, kind in kinds.items()
        )
        options = " WITHOUT ROWID" * (bool(keys) and not schema.is_mysql and random.random() < 0.12)
        table = Table(f"t{number}", columns, tuple(keys), tuple(keys), options=options)
        if random.random() < 0.15:
            value = invented_term(table, schema, random)
            generated = Column("g", value.kind, declared(value.kind, schema.is_mysql, random), generated=value.sql)
            table = replace(table, columns=(*columns, generated))
        tables.append(table)
    return tables


def row_scope(table: Table, schema: Schema) -> Scope:
    source = Source.of(table.bare(), ROW[0], "", schema.is_mysql)
    return Scope("index", source.columns, has_subqueries=False)


def invented_term(table: Table, schema: Schema, random: Random) -> Expression:
    scope, generator = row_scope(table, schema), Queries(schema, Dice(random), table)
    column = random.choice(scope.values)
    if column.kind == Kind.TEXT and random.random() < 0.45:
        return Expression(f"lower({column})", column.kind)
    if random.random() < 0.2:
        sql = f"coalesce({column}, {generator.constant(column.kind)})"
    else:
        sql = (
            generator.function(scope, column.kind, 0) if random.random() < 0.8 else generator.value(scope, column.kind)
        )
    return Expression(PARAMETER.sub(r"\1", sql), column.kind) if ROW in sql else column


def with_invented_indexes(table: Table, schema: Schema, random: Random, number: int) -> Table:
    scope, generator = row_scope(table, schema), Queries(schema, Dice(random), table)
    indexes = list(table.indexes)
    for _ in range(number):
        computed = 0.25 if schema.is_mysql else 0.55
        terms = tuple(
            dict.fromkeys(
                invented_term(table, schema, random) if random.random() < computed else random.choice(scope.values)
                for _ in range(random.choice((1, 1, 1, 2, 2, 3)))
            )
        )
        suffixes = tuple(
            " COLLATE NOCASE" * (it.kind == Kind.TEXT and not schema.is_mysql and random.random() < 0.15)
            + " DESC" * (random.random() < 0.2)
            for it in terms
        )
        condition = ""
        if not schema.is_mysql and random.random() < 0.22:
            condition = f"{terms[0]} IS NOT NULL" if random.random() < 0.3 else generator.condition(scope, 1)
        names = {it.sql.removeprefix(ROW) for it in terms if is_column(it.sql)}
        names |= {it.name for it in table.columns if Expression(f"lower({ROW}{it.name})", it.kind) in terms}
        is_unique = any(names >= set(it) for it in table.keys) and random.random() < 0.5
        condition = PARAMETER.sub(r"\1", condition) if ROW in condition else ""
        indexes.append(Index(f"{table}_{len(indexes)}", terms, suffixes, is_unique, condition))
    return replace(table, indexes=tuple(indexes))
