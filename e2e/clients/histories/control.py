"""The control: a local libSQL file that holds what the server should hold. C SQLite would lack ALTER COLUMN."""

import importlib
from collections.abc import Iterable
from contextlib import suppress

from harness.sessions import Rows
from states import Change, State, require, state_of
from versions import VERSIONS, Schema, migration

AUDIT = (
    "CREATE TABLE audit (id INTEGER PRIMARY KEY, event TEXT)",
    *(
        f"CREATE TRIGGER {table}_{verb} AFTER {verb} ON {table}"
        f" BEGIN INSERT INTO audit (event) VALUES ('{verb} ' || {row}.id); END"
        for table in ("author", "book")
        for verb, row in (("insert", "new"), ("delete", "old"))
    ),
)


def without_keys(statements: Iterable[str]) -> list[str]:
    """Frames a migration as SQLite's manual prescribes."""
    return ["PRAGMA foreign_keys = OFF", "BEGIN", *statements, "COMMIT", "PRAGMA foreign_keys = ON"]


class Control:
    def __init__(self, path: str, dialect: str, version: int) -> None:
        self.db = importlib.import_module("libsql").connect(path, isolation_level=None)
        self.dialect, self.version = dialect, -1
        self.read("PRAGMA synchronous = OFF", "PRAGMA journal_mode = MEMORY")
        while self.version < version:
            self.migrate()
        self.read(*AUDIT)

    @property
    def schema(self) -> Schema:
        return VERSIONS[self.version]

    def read(self, *statements: str) -> list[Rows]:
        return [self.db.execute(sql).fetchall() for sql in statements]

    def attempt(self, *statements: str) -> str:
        """Returns the first error, after a rollback, or an empty string."""
        try:
            self.read(*statements)
        except ValueError as error:
            with suppress(ValueError):
                self.read("ROLLBACK")
            return str(error)
        return ""

    def migrate(self) -> None:
        self.version += 1
        self.read(*without_keys(migration(self.dialect, self.version)))

    def migration_needs_keys_off(self) -> bool:
        """Tells whether the next migration drops a table to which rows refer."""
        statements = migration(self.dialect, self.version + 1)
        dropped = [name for name, table in self.schema.items() if f"DROP TABLE `{table.name}`;" in statements]
        return any(row.get(parent) for row in state_of(self, self.schema).values() for parent in dropped)

    def adopt(self, state: State) -> None:
        """Takes the rows that a push has left, which must satisfy the control's constraints."""
        statements = [f"DELETE FROM {table.name}" for table in self.schema.values()]
        events = ["DELETE FROM audit"]
        for (table, key), row in state.items():
            if table == "audit":
                events += [f"INSERT INTO audit (event) VALUES ('{key}')"] * row["times"]
            else:
                statements.append(Change("insert", table, key, row).sql(self.schema))
        violation = self.attempt(*without_keys(statements + events)) or self.read("PRAGMA foreign_key_check")[0]
        require(not violation, "the server's rows violate a constraint", violation)

    def audited(self) -> set[str]:
        """Returns the tables that still have their triggers, which a rebuild drops."""
        return {table for (table,) in self.read("SELECT tbl_name FROM sqlite_schema WHERE type = 'trigger'")[0]}
