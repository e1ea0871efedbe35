"""The versions of an application's schema.

The histories know each table and column by its first name, which outlasts a rename. A version maps it to its name in SQL.
"""

import json
from copy import deepcopy
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

MIGRATIONS = Path(__file__).resolve().parent / "migrations.json"
DIALECTS = ("sqlite", "turso")
# A column that is named after a table refers to it, with this ON DELETE action.
REFERENCES = {"author": "cascade", "book": "set null", "job": "no action"}
UNIQUE = ("email", "label")
INTEGERS = ("job", "review")
FIRST = {
    "job": ("id", "label", "done"),
    "author": ("id", "email", "name", "bio"),
    "book": ("id", "author", "note", "title"),
    "review": ("id", "book", "job", "body"),
}
# Each migration follows the one before it. An edit is a method of Table, the table, and the method's arguments.
EDITS = {
    "default_of_parent": ["default author name"],
    "rename_column": ["rename_column author bio about"],
    "rebuild_parent": ["check author name"],
    "drop_last_column": ["drop author bio"],
    "add_in_its_place": ["add author role"],
    "rebuild_child_then_parent": ["check book title", "check author email"],
    "add_column": ["add book genre"],
    "rename_with_partial_index": ["rename job task"],
    "not_null": ["default book title", "require book title"],
    "replace_last_column": ["drop book genre", "add book shelf"],
    "rename_two_columns": ["rename_column book note remark", "rename_column author role rank"],
    "drop_inner_column": ["drop book note"],
    "rebuild_with_set_null": ["check review body", "check book id"],
    "add_to_parent": ["add author city"],
}


@dataclass
class Table:
    name: str
    columns: dict[str, str]
    defaults: list[str] = field(default_factory=list)
    required: list[str] = field(default_factory=list)
    checked: list[str] = field(default_factory=list)

    def rename(self, name: str) -> None:
        self.name = name

    def rename_column(self, column: str, name: str) -> None:
        self.columns[column] = name

    def add(self, column: str) -> None:
        self.columns[column] = column

    def drop(self, column: str) -> None:
        del self.columns[column]

    def default(self, column: str) -> None:
        self.defaults.append(column)

    def require(self, column: str) -> None:
        self.required.append(column)

    def check(self, column: str) -> None:
        self.checked.append(column)


Schema = dict[str, Table]


def all_versions() -> list[Schema]:
    versions = [{name: Table(name, {column: column for column in columns}) for name, columns in FIRST.items()}]
    for edits in EDITS.values():
        versions.append(deepcopy(versions[-1]))
        for method, table, *arguments in map(str.split, edits):
            getattr(versions[-1][table], method)(*arguments)
    return versions


VERSIONS = all_versions()
NAMES = ("create", *EDITS)


@cache
def migration(dialect: str, version: int) -> tuple[str, ...]:
    """Returns the statements that drizzle-kit generated to reach this version from the one before it.

    The dialect `plain` is `sqlite` without the PRAGMAs, as one writes a migration for `client.migrate()`.
    """
    if dialect == "plain":
        return tuple(sql for sql in migration("sqlite", version) if not sql.startswith("PRAGMA"))
    return tuple(json.loads(MIGRATIONS.read_text())[dialect][NAMES[version]])


def has_edit(old: int, new: int, *methods: str) -> bool:
    return any(edit.split()[0] in methods for name in NAMES[old + 1 : new + 1] for edit in EDITS[name])
