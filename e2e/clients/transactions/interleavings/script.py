"""What the sessions are to run."""

import re
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from typing import NamedTuple


class Mode(Enum):
    HRANA_SERIAL = "hrana-serial"
    HRANA_CONCURRENT = "hrana-concurrent"
    MYSQL_SERIAL = "mysql-serial"
    MYSQL_CONCURRENT = "mysql-concurrent"

    @property
    def is_mysql(self) -> bool:
        return self.value.startswith("mysql")

    @property
    def is_concurrent(self) -> bool:
        return self.value.endswith("concurrent")


class Role(Enum):
    READ = auto()
    LOCK = auto()
    WRITE = auto()
    SCHEMA = auto()
    SAVEPOINT = auto()
    BEGIN = auto()
    END = auto()


class Key(NamedTuple):
    """A row that a statement names by a primary or unique key."""

    table: str
    condition: str
    is_exclusive: bool
    # Otherwise the statement has to wait for the row, but need not lock it unless it changes it.
    is_kept: bool = True

    def conflicts_with(self, other: "Key") -> bool:
        return self.table == other.table and (self.is_exclusive or other.is_exclusive)


@dataclass(frozen=True)
class Statement:
    feature: str
    role: Role
    sql: str
    keys: tuple[Key, ...] = ()
    # The locks on each row of the result. Their conditions have the row's values as {0}, {1} and so on.
    grants: tuple[Key, ...] = ()
    # What an oracle runs where the node is free to choose. {id} is the generated id, {ids} the first column returned.
    mirror: str | None = None
    # Its count of changed rows is the same on the node and on the oracle.
    is_counted: bool = True
    pins: bool = False

    @property
    def words(self) -> set[str]:
        return set(re.findall(r"\w+", self.sql))


COMMIT = Statement("commit", Role.END, "COMMIT")
ROLLBACK = Statement("rollback", Role.END, "ROLLBACK")


class Table(NamedTuple):
    name: str
    setup: tuple[str, ...]
    # Queries for its final rows. They omit the ids that no statement reports.
    views: tuple[str, ...]
    needs: tuple[str, ...] = ()


class Step(NamedTuple):
    """One request. Several statements are a Hrana batch or a MySQL query that holds a whole transaction."""

    session: str
    # Shared by the steps of one transaction. A statement that commits by itself has its own.
    transaction: int
    statements: tuple[Statement, ...]


@dataclass(frozen=True)
class Script:
    mode: Mode
    # Each follows those that it needs.
    catalog: tuple[Table, ...]
    steps: tuple[Step, ...]
    found_rows: bool = False
    # The node's default mode applies, and all sessions pause for longer than its idle limits when the first one waits.
    pauses: bool = False

    @property
    def sessions(self) -> list[str]:
        return sorted({step.session for step in self.steps})

    @cached_property
    def words(self) -> set[str]:
        return {word for step in self.steps for statement in step.statements for word in statement.words}

    @property
    def temporary_tables(self) -> list[str]:
        return sorted(word for word in self.words if word.startswith("tmp_"))

    @cached_property
    def tables(self) -> list[Table]:
        """Those that the statements can reach."""
        names = set(self.words)
        for _ in self.catalog:
            names |= {need for table in self.catalog if table.name in names for need in table.needs}
        return [table for table in self.catalog if table.name in names]

    @property
    def setup(self) -> list[str]:
        return [sql for table in self.tables for sql in table.setup]

    @property
    def views(self) -> list[str]:
        return [sql for table in self.tables for sql in table.views]
