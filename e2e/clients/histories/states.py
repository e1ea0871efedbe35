"""The rows of a database as values that can be compared, and the changes that lead from one state to another."""

from collections import Counter
from typing import Any, NamedTuple, Protocol

from harness.sessions import Rows
from versions import Schema

Key = int | str
Row = dict[str, Any]
State = dict[tuple[str, Key], Row]
OBJECTS = """SELECT type, name, tbl_name FROM sqlite_schema WHERE name NOT LIKE 'sqlite%'
    AND name NOT IN ('__drizzle_migrations', 'turso_sync_last_change_id', 'tidegate_dropped_changes') ORDER BY name"""


class Fault(AssertionError):
    """A broken rule. The first argument names the rule, and the others are the evidence."""

    def __str__(self) -> str:
        return "\n  ".join(map(str, self.args))


class Readable(Protocol):
    def read(self, *queries: str) -> list[Rows]: ...


class Change(NamedTuple):
    """An insert, upsert, replace, update or delete of one row."""

    verb: str
    table: str
    key: Key
    values: Row

    @property
    def row(self) -> tuple[str, Key]:
        return self.table, self.key

    def within(self, schema: Schema) -> "Change":
        """Omits the columns that this version lacks."""
        return self._replace(
            values={it: value for it, value in self.values.items() if it in schema[self.table].columns}
        )

    def sql(self, schema: Schema) -> str:
        table, key = schema[self.table], literal(self.key)
        cells = {table.columns[column]: literal(value) for column, value in self.within(schema).values.items()}
        if self.verb == "delete":
            return f"DELETE FROM {table.name} WHERE id = {key}"
        if self.verb == "update":
            assigned = ", ".join(f"{column} = {value}" for column, value in cells.items())
            if not cells:  # This version has none of its columns, so it changes nothing.
                return f"DELETE FROM {table.name} WHERE id = -1"
            return f"UPDATE {table.name} SET {assigned} WHERE id = {key}"
        into = f"INTO {table.name} ({', '.join(['id', *cells])}) VALUES ({', '.join([key, *cells.values()])})"
        if self.verb == "upsert":
            assigned = ", ".join(f"{column} = excluded.{column}" for column in cells)
            return f"INSERT {into} ON CONFLICT (id) DO UPDATE SET {assigned}"
        return f"{self.verb.upper()} {into}"


def literal(value: object) -> str:
    return "NULL" if value is None else repr(value)


def state_of(source: Readable, schema: Schema) -> State:
    """The state counts the rows of `audit`, which triggers write, without regard to their order."""
    queries = [f"SELECT {', '.join(table.columns.values())} FROM {table.name}" for table in schema.values()]
    *results, audit = source.read(*queries, "SELECT event FROM audit")
    state: State = {("audit", event): {"times": times} for (event,), times in Counter(audit).items()}
    for (name, table), rows in zip(schema.items(), results, strict=True):
        for key, *values in rows:
            require((name, key) not in state, "a primary key is stored twice", name, key)
            state[name, key] = dict(zip(list(table.columns)[1:], values, strict=True))
    return state


def shape_of(source: Readable) -> set[tuple[Any, ...]]:
    """Returns the objects of a schema, and the columns and foreign keys of its tables."""
    [objects] = source.read(OBJECTS)
    lists = {"table_info": 'cid, name, "notnull", dflt_value, pk', "foreign_key_list": '"from", "table", on_delete'}
    queries = [
        f"SELECT '{name}', {columns} FROM pragma_{pragma}('{name}')"
        for kind, name, _ in objects
        if kind == "table"
        for pragma, columns in lists.items()
    ]
    return set(objects).union(*source.read(*queries))


def require(condition: object, rule: str, *evidence: object) -> None:
    if not condition:
        raise Fault(rule, *evidence)


def require_equal(found: State, expected: State, where: str) -> None:
    rows = sorted((row for row in found | expected if found.get(row) != expected.get(row)), key=str)
    rule = f"{where} lacks rows" if any(row not in found for row in rows) else f"{where} has wrong rows"
    require(not rows, rule, *(f"{row} is {found.get(row)}, and should be {expected.get(row)}" for row in rows))
