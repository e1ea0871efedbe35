"""The description of a table under test, and the statements that create it.

Each table has a database of its own, in which it is named `t`. Beside it stand a parent for each foreign key, and the
small table `probe`, which has the same columns and supplies the outer rows of joins and subqueries.
"""

from dataclasses import dataclass
from enum import Enum, StrEnum, auto


class Protocol(StrEnum):
    HRANA = auto()
    MYSQL = auto()


class Type(Enum):
    NUMBER = auto()
    TEXT = auto()
    MOMENT = auto()
    DATE = auto()
    ENUM = auto()


class Spread(StrEnum):
    """A spread says how the values of a column are distributed over the rows."""

    SERIAL = "unique and ascending"
    UNIQUE = "unique"
    GROUPED = "five rows for each value"
    TENANT = "one value in 60 % of the rows"
    FLAG = "one value in 90 % of the rows"

    @property
    def is_unique(self) -> bool:
        return self in (Spread.SERIAL, Spread.UNIQUE)

    @property
    def is_selective(self) -> bool:
        return self not in (Spread.TENANT, Spread.FLAG)


@dataclass(frozen=True)
class Column:
    # The name is quoted if it needs to be, and the declaration includes the collation.
    name: str
    declaration: str
    type: Type
    spread: Spread
    is_nullable: bool = False
    ignores_case: bool = False
    is_automatic: bool = False
    # A text has at most `width` characters, and exactly so many if it is padded.
    width: int = 255
    is_padded: bool = False
    choices: tuple[str, ...] = ()

    def definition(self) -> str:
        return f"{self.name} {self.declaration}{'' if self.is_nullable else ' NOT NULL'}"


class Key(StrEnum):
    PRIMARY = "PRIMARY KEY"
    CONSTRAINT = "UNIQUE"
    UNIQUE = "UNIQUE INDEX"
    PLAIN = "INDEX"


@dataclass(frozen=True)
class Index:
    key: Key
    columns: tuple[str, ...]
    # A suffix follows the name of its column: the length of a prefix, a collation or DESC.
    suffixes: tuple[str, ...] = ()

    def parts(self) -> str:
        suffixes = self.suffixes or ("",) * len(self.columns)
        return ", ".join(name + suffix for name, suffix in zip(self.columns, suffixes, strict=True))


@dataclass(frozen=True)
class ForeignKey:
    parent: str
    columns: tuple[str, ...]
    on_delete: str
    on_update: str

    def definition(self) -> str:
        names = ", ".join(self.columns)
        actions = f"ON DELETE {self.on_delete} ON UPDATE {self.on_update}"
        return f"FOREIGN KEY ({names}) REFERENCES {self.parent} ({names}) {actions}"


@dataclass(frozen=True)
class Table:
    protocol: Protocol
    schema: str
    # The name appears in reports, and seeds the table's rows and the choice of its cases.
    name: str
    # Only the columns of keys are described. The others are counted, named `note1` and so on, and left NULL.
    columns: tuple[Column, ...]
    notes: int
    indexes: tuple[Index, ...]
    foreign_keys: tuple[ForeignKey, ...] = ()
    has_rowid: bool = True

    def column(self, name: str) -> Column:
        return next(it for it in self.columns if it.name == name)

    def primary_key(self) -> tuple[Column, ...]:
        return tuple(self.column(name) for it in self.indexes if it.key == Key.PRIMARY for name in it.columns)

    def creation(self) -> list[str]:
        """Returns the statements that create the parents and the table."""
        parents = [self._parent(it) for it in self.foreign_keys]
        lines = [it.definition() + " AUTO_INCREMENT" * it.is_automatic for it in self.columns]
        lines += [f"note{number + 1} INT" for number in range(self.notes)]
        separate = []
        for number, index in enumerate(self.indexes):
            if index.key in (Key.PRIMARY, Key.CONSTRAINT):
                lines.append(f"{index.key} ({index.parts()})")
            elif self.protocol == Protocol.MYSQL:
                lines.append(f"{index.key} i{number} ({index.parts()})")
            else:
                separate.append(f"CREATE {index.key} i{number} ON t ({index.parts()})")
        lines += [it.definition() for it in self.foreign_keys]
        return [*parents, f"CREATE TABLE t ({', '.join(lines)}){'' if self.has_rowid else ' WITHOUT ROWID'}", *separate]

    def probe_creation(self) -> str:
        columns = ", ".join(it.definition() for it in self.columns)
        return f"CREATE TABLE probe (probe_id INTEGER NOT NULL PRIMARY KEY, {columns})"

    def _parent(self, key: ForeignKey) -> str:
        columns = ", ".join(f"{name} {self.column(name).declaration} NOT NULL" for name in key.columns)
        return f"CREATE TABLE {key.parent} ({columns}, PRIMARY KEY ({', '.join(key.columns)}))"
