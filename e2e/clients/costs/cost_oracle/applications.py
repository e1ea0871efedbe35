"""The tables of applications come from their schema files.

The reference runs a file, and its catalogue then describes the tables. Only columns, keys, plain indexes and foreign
keys are kept. The spread of each column is guessed from its type, its name and its place in the keys.
"""

import re
import sqlite3
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from random import Random

from harness.mysql import MySql
from harness.ports import HOST

from .measuring import Servers
from .tables import Column, ForeignKey, Index, Key, Protocol, Spread, Table, Type

SUFFIXES = {Protocol.HRANA: ".sqlite.sql", Protocol.MYSQL: ".mysql.sql"}
FLAG_NAME = re.compile(
    r"(^|_)(is|has|status|state|type|visible|deleted|del|disabled|enabled|active|approved|flags?)(_|$)"
)
TENANT_NAME = re.compile(r"(^|_)(org|tenant|store|site|blog|instance|namespace|lang|language|realm|taxonomy)(_?id)?$")
MOMENT_NAME = re.compile(r"time|date|clock|created|changed|expir|_at$")
ACTION = "(CASCADE|SET NULL|NO ACTION|RESTRICT)"
MYSQL_FOREIGN_KEY = re.compile(
    rf"FOREIGN KEY \((.*?)\) REFERENCES .*?\)(?: ON DELETE {ACTION})?(?: ON UPDATE {ACTION})?"
)
MYSQL_TYPES = {"datetime": Type.MOMENT, "timestamp": Type.MOMENT, "date": Type.DATE, "enum": Type.ENUM}
MYSQL_TYPES |= dict.fromkeys(
    ("tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "double", "float"), Type.NUMBER
)


def schema_files(paths: list[Path], protocol: Protocol) -> list[Path]:
    """Returns the protocol's files among the paths, and within those that are directories."""
    files = [file for it in paths for file in (sorted(it.iterdir()) if it.is_dir() else [it.resolve(strict=True)])]
    return [it for it in files if it.name.endswith(SUFFIXES[protocol])]


def application_tables(servers: Servers, path: Path, protocol: Protocol, seed: int) -> Iterator[Table]:
    """Yields the tables whose indexes have two columns or more in all. Tables with equal indexes come once."""
    schema, seen = path.name.removesuffix(SUFFIXES[protocol]), set()
    for table in _mysql_tables(servers, path) if protocol == Protocol.MYSQL else _sqlite_tables(path):
        if sum(len(it.columns) for it in table.indexes) > 1 and (structure := _structure(table)) not in seen:
            seen.add(structure)
            if spread := _with_spreads(replace(table, schema=schema, name=f"{schema}.{table.name}, seed {seed}")):
                yield spread
            else:
                print(f"{schema}.{table.name} is left out, because a unique key has room for too few rows")


def _sqlite_tables(path: Path) -> list[Table]:
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(path.read_text())
        listing = (
            "SELECT name, wr FROM pragma_table_list WHERE type = 'table' AND name NOT LIKE 'sqlite%' ORDER BY name"
        )
        return [_sqlite_table(database, name, not wr) for name, wr in database.execute(listing).fetchall()]


def _sqlite_table(database: sqlite3.Connection, table: str, has_rowid: bool) -> Table:
    described = database.execute('SELECT name, type, "notnull", pk FROM pragma_table_info(?)', [table]).fetchall()
    primary = tuple(f'"{name}"' for name, *_, place in sorted(described, key=lambda it: it[3]) if place)
    indexes = [Index(Key.PRIMARY, primary)] if primary else []
    listing = """SELECT name, "unique", origin FROM pragma_index_list(?) WHERE origin != 'pk' AND NOT partial"""
    listed = database.execute(f"{listing} ORDER BY seq DESC", [table]).fetchall()
    # Only an index shows a column's collation.
    database.execute(
        f"""CREATE INDEX "{table} collations" ON "{table}" ({", ".join(f'"{it[0]}"' for it in described)})"""
    )
    parts = 'SELECT name, coll, "desc" FROM pragma_index_xinfo(?) WHERE key ORDER BY seqno'
    collations = {name: it.upper() for name, it, _ in database.execute(parts, [f"{table} collations"])}
    for index, is_unique, origin in listed:
        rows = database.execute(parts, [index]).fetchall()
        if all(name for name, _, _ in rows):
            key = Key.CONSTRAINT if origin == "u" else Key.UNIQUE if is_unique else Key.PLAIN
            suffixes = [f" COLLATE {it}" * (it.upper() != collations[name]) + " DESC" * desc for name, it, desc in rows]
            indexes.append(Index(key, tuple(f'"{name}"' for name, _, _ in rows), tuple(suffixes)))
    columns = [
        _sqlite_column(name, kind, collations[name], not (needed or place)) for name, kind, needed, place in described
    ]
    keys = _sqlite_foreign_keys(database, table)
    return replace(_table(Protocol.HRANA, table, columns, indexes, keys), has_rowid=has_rowid)


def _sqlite_column(name: str, declared: str, collation: str, is_nullable: bool) -> Column:
    kind = Type.NUMBER
    if re.search("DATE|TIME", declared.upper()):
        kind = Type.MOMENT
    elif re.search("CHAR|CLOB|TEXT|BLOB|^$", declared.upper()):
        kind = Type.TEXT
    spread = Spread.FLAG if re.search("BOOL|TINYINT", declared.upper()) else Spread.GROUPED
    declaration = declared if collation == "BINARY" else f"{declared} COLLATE {collation}"
    return Column(f'"{name}"', declaration, kind, spread, is_nullable, ignores_case=collation == "NOCASE")


def _sqlite_foreign_keys(database: sqlite3.Connection, table: str) -> list[ForeignKey]:
    columns = defaultdict(list)
    listing = 'SELECT "from", id, on_delete, on_update FROM pragma_foreign_key_list(?) ORDER BY id, seq'
    for name, *key in database.execute(listing, [table]):
        columns[tuple(key)].append(f'"{name}"')
    return [ForeignKey(f"parent{at + 1}", tuple(names), *actions) for (at, *actions), names in columns.items()]


def _mysql_tables(servers: Servers, path: Path) -> list[Table]:
    with MySql(servers.mariadb_port()) as session, path.open() as script:
        session.script("CREATE DATABASE application", "USE application")
        client = ["mariadb", "--no-defaults", f"--host={HOST}", f"--port={servers.mariadb_port()}", "--user=app"]
        client += ["--password=secret", "--init-command=SET sql_mode = ''", "application"]
        subprocess.run(client, stdin=script, stdout=subprocess.DEVNULL, check=True)
        names = sorted(name for name, _ in session.run("SHOW FULL TABLES WHERE Table_type = 'BASE TABLE'"))
        tables = [_mysql_table(session, name) for name in names]
        session.run("DROP DATABASE application")
        return tables


def _mysql_table(session: MySql, table: str) -> Table:
    parts = defaultdict(list)
    for _, is_plain, index, _, name, order, _, length, _, _, method, *_ in session.run(f"SHOW INDEX FROM `{table}`"):
        if method == "BTREE":
            key = Key.PRIMARY if index == "PRIMARY" else Key.PLAIN if is_plain else Key.UNIQUE
            parts[index, key].append((f"`{name}`", f"({length})" * bool(length) + " DESC" * (order == "D")))
    indexes = [Index(key, *zip(*it, strict=True)) for (_, key), it in parts.items()]
    described = session.run(f"SHOW FULL COLUMNS FROM `{table}`")
    columns = [_mysql_column(it[0], it[1], it[2] or "", it[3] == "YES", "auto_increment" in it[6]) for it in described]
    ((_, creation),) = session.run(f"SHOW CREATE TABLE `{table}`")
    keys = [
        ForeignKey(f"parent{at + 1}", tuple(names.split(", ")), on_delete or "RESTRICT", on_update or "RESTRICT")
        for at, (names, on_delete, on_update) in enumerate(MYSQL_FOREIGN_KEY.findall(creation))
    ]
    return _table(Protocol.MYSQL, table, columns, indexes, keys)


def _mysql_column(name: str, declared: str, collation: str, is_nullable: bool, is_automatic: bool) -> Column:
    base = re.split(r"\W", declared)[0]
    kind = MYSQL_TYPES.get(base, Type.TEXT)
    length = re.fullmatch(r"\w+\((\d+)\)", declared)
    width = int(length[1]) if length and kind == Type.TEXT else 255
    is_narrow = base in ("tinyint", "enum") or width < 4
    return Column(
        f"`{name}`",
        f"{declared} COLLATE {collation}" if collation else declared,
        kind,
        Spread.FLAG if is_narrow else Spread.GROUPED,
        is_nullable,
        ignores_case=kind == Type.TEXT and collation.endswith("_ci"),
        is_automatic=is_automatic,
        width=width,
        is_padded=base == "binary",
        choices=tuple(re.findall("'(.*?)'", declared)),
    )


def _table(protocol: Protocol, name: str, columns: list[Column], indexes: list[Index], keys: list[ForeignKey]) -> Table:
    used = {name for it in indexes for name in it.columns} | {name for it in keys for name in it.columns}
    kept = tuple(it for it in columns if it.name in used)
    return Table(protocol, "", name, kept, len(columns) - len(kept), tuple(indexes), tuple(keys))


def _structure(table: Table) -> object:
    places = {it.name: at for at, it in enumerate(table.columns)}
    indexes = tuple((it.key, tuple(places[name] for name in it.columns)) for it in table.indexes)
    return tuple(it.declaration for it in table.columns), indexes


def _with_spreads(table: Table) -> Table | None:
    """Returns None if a unique key cannot have enough values. A column of a narrow type is a flag already."""
    spreads = {it.name: _guessed_spread(table, it) for it in table.columns}
    for index in sorted((it for it in table.indexes if it.key != Key.PLAIN), key=lambda it: len(it.columns)):
        if any(spreads[it].is_unique for it in index.columns):
            continue
        roomy = [it for it in index.columns if table.column(it).spread != Spread.FLAG]
        if not roomy:
            return None
        name = ([it for it in roomy if spreads[it] == Spread.GROUPED] or roomy)[-1]
        is_counter = index.key == Key.PRIMARY and len(index.columns) == 1 and table.column(name).type == Type.NUMBER
        spreads[name] = Spread.SERIAL if is_counter else Spread.UNIQUE
    return replace(table, columns=tuple(replace(it, spread=spreads[it.name]) for it in table.columns))


def _guessed_spread(table: Table, column: Column) -> Spread:
    name = column.name[1:-1].lower()
    if column.spread == Spread.FLAG or FLAG_NAME.search(name):
        return Spread.FLAG
    if column.is_automatic or column.type in (Type.MOMENT, Type.DATE) or MOMENT_NAME.search(name):
        return Spread.SERIAL
    # The first column of a composite index often names an owner, and some owners have most of the rows.
    is_owner = any(it.columns[0] == column.name for it in table.indexes if len(it.columns) > 1)
    if TENANT_NAME.search(name) or (is_owner and Random(f"{table.name} {name}").random() < 0.5):
        return Spread.TENANT
    return Spread.GROUPED
