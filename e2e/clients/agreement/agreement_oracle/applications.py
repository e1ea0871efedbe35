"""Reads the tables of an application from its schema in SQLite's dialect, for use over either protocol."""

import re
from dataclasses import replace
from functools import cache
from pathlib import Path
from random import Random

import apsw

from .inventions import declared
from .schemas import MOMENTS, ROW, Column, Expression, Index, Kind, Table, is_column

SHIPPED = sorted((Path(__file__).parent.parent / "applications").glob("*.sql"))
TABLES_MAX = 4
TYPES = {"JSON": Kind.JSON, "DATE|TIME": Kind.MOMENT, "INT|BOOL": Kind.INTEGER, "REAL|FLOA|DOUB|NUM|DEC": Kind.REAL}
SAMPLES = {Kind.INTEGER: 1, Kind.TEXT: "a", Kind.REAL: 0.5, Kind.MOMENT: MOMENTS[0], Kind.JSON: '{"n": 1, "s": "a"}'}
# MySQL's dialect has the same words for these terms.
PORTABLE = re.compile(r"(lower|coalesce|abs|length|substr)\([^()|]*\)")


def application_tables(path: Path, is_mysql: bool, random: Random) -> list[Table]:
    """Returns a few tables that refer to each other, if there are such."""
    tables = random.sample(read_tables(path), len(read_tables(path)))
    chosen = [tables.pop()]
    while tables and len(chosen) < TABLES_MAX:
        names, parents = {it.name for it in chosen}, {column.parent for it in chosen for column in it.columns}
        tables.sort(key=lambda it: it.name in parents or any(column.parent in names for column in it.columns))
        chosen.append(tables.pop())
    return [for_mysql(it, random) if is_mysql else it for it in chosen]


def for_mysql(table: Table, random: Random) -> Table:
    columns = tuple(replace(it, declared=declared(it.kind, True, random)) for it in table.columns)
    indexes = tuple(
        replace(index, suffixes=tuple(" DESC" * it.endswith("DESC") for it in index.suffixes), condition="")
        for index in table.indexes
        if all(is_column(it.sql) or PORTABLE.fullmatch(it.sql) for it in index.terms)
    )
    return replace(table, columns=columns, indexes=indexes, options="")


@cache
def read_tables(path: Path) -> list[Table]:
    database = apsw.Connection(":memory:")
    database.execute(path.read_text()).fetchall()
    listing = "SELECT name, wr FROM pragma_table_list WHERE type = 'table' AND name NOT LIKE 'sqlite%' ORDER BY name"
    return [read_table(database, str(name), bool(wr)) for name, wr in database.execute(listing).fetchall()]


def plain(name: object) -> str:
    """Returns a name that needs no quotes in either dialect."""
    word = re.sub(r"\W", "_", str(name).lower())
    return word + "_" * (word.upper() in apsw.keywords or word in ("rank", "read", "condition", "usage", "interval"))


def read_table(database: apsw.Connection, name: str, lacks_rowid: bool) -> Table:
    parents = dict(database.execute('SELECT "from", "table" FROM pragma_foreign_key_list(?)', [name]))
    described = list(database.execute('SELECT name, type, "notnull", pk FROM pragma_table_info(?)', [name]))
    columns = []
    for column, written, is_required, _ in described:
        kind = next((it for pattern, it in TYPES.items() if re.search(pattern, written.upper())), Kind.TEXT)
        collation = " COLLATE NOCASE" * (database.column_metadata(None, name, column)[1].upper() == "NOCASE")
        word = "INTEGER" if written.upper() == "INTEGER" else "TEXT" if kind == Kind.JSON else kind.value
        columns.append(Column(plain(column), kind, word + collation, not is_required, plain(parents.get(column, ""))))
    primary = tuple(plain(it[0]) for it in sorted(described, key=lambda it: it[3]) if it[3])
    constraints, keys, indexes = [primary] if primary else [], [], []
    listing = (
        "SELECT name, \"unique\", sql FROM pragma_index_list(?) JOIN sqlite_schema USING (name) WHERE origin != 'pk'"
    )
    for index, is_unique, sql in list(database.execute(listing, [name])):
        if sql is None:
            constraints.append(
                tuple(plain(it) for (it,) in database.execute("SELECT name FROM pragma_index_info(?)", [index]))
            )
            continue
        indexes.append(read_index(database, plain(index), sql, columns))
        found = [re.fullmatch(rf"(?:lower\()?{re.escape(ROW)}(\w+)\)?", it.sql) for it in indexes[-1].terms]
        if is_unique and all(found):
            keys.append(tuple(it[1] for it in found if it))
            indexes[-1] = replace(indexes[-1], is_unique=True)
    keyed = {it for key in constraints + keys for it in key}
    columns = [replace(it, is_nullable=it.is_nullable and it.name not in keyed) for it in columns]
    options = " WITHOUT ROWID" * lacks_rowid
    return Table(plain(name), tuple(columns), tuple(constraints + keys), tuple(constraints), tuple(indexes), options)


def read_index(database: apsw.Connection, name: str, sql: str, columns: list[Column]) -> Index:
    names = {it.name for it in columns}

    def marked(word: re.Match[str]) -> str:
        bare = plain(word[0].strip('"`[]'))
        return ROW + bare if bare in names and word[0][0] != "'" else word[0]

    head, *condition = re.split(r"(?i)\bWHERE\b", sql[sql.index("(") :], maxsplit=1)
    head, *condition = (
        re.sub(r"""'[^']*'|["`[]?\w+\b["`\]]?(?!\()""", marked, it).strip() for it in (head, *condition)
    )
    terms, suffixes, text = [], [], ""
    sample = ", ".join(f"{SAMPLES[it.kind]!r} AS {it.name}" for it in columns)
    kinds = {ROW + it.name: it.kind for it in columns}
    for piece in head[1:-1].split(","):
        text += piece
        if text.count("(") > text.count(")"):
            text += ","
            continue
        term = re.sub(r"(?i)(\s+COLLATE \w+)?(\s+(ASC|DESC))?$", "", text.strip())
        storage = database.execute(f"SELECT typeof({term.replace(ROW, '')}) FROM (SELECT {sample})").get
        kind = kinds.get(term) or {"integer": Kind.INTEGER, "real": Kind.REAL}.get(storage, Kind.TEXT)
        terms.append(Expression(term if re.fullmatch(r"[@.\w]+|\w*\([^()]*\)", term) else f"({term})", kind))
        suffixes.append(text.strip()[len(term) :].upper())
        text = ""
    return Index(name, tuple(terms), tuple(suffixes), condition="".join(condition))
