"""A way to ask a statement is a twin of the schema on a node, or in SQLite."""

from collections.abc import Iterable
from dataclasses import replace

from .cases import Case
from .schemas import TWIN, Table
from .sides import Answer, Side, Statement


class RefusedSchema(Exception):
    pass


class Way:
    def __init__(self, side: Side, suffix: str, is_mysql: bool) -> None:
        self.side, self.suffix, self.is_mysql = side, suffix, is_mysql
        self.held: dict[str, Table] = {}

    def run(self, script: Iterable[str]) -> str:
        """Runs all statements, and returns the first error."""
        statements = [Statement(it.replace(TWIN, self.suffix)) for it in script]
        answers = self.side.ask(statements)
        return next((f"{it.error} in {sql}" for (sql, *_), it in zip(statements, answers, strict=True) if it.error), "")

    def hold(self, table: Table) -> None:
        """Creates the table, or changes the one of that name as little as possible."""
        old = self.held.pop(table.name, None)
        if old == table:
            script = []
        elif old and replace(old, indexes=table.indexes) == table and not table.is_analyzed:
            owner = f" ON {table}{TWIN}" * self.is_mysql
            script = [f"DROP INDEX {it.name}{TWIN}{owner}" for it in old.indexes if it not in table.indexes]
            script += [table.index_creation(it, self.is_mysql) for it in table.indexes if it not in old.indexes]
        else:
            script = [f"DROP TABLE IF EXISTS {table}{TWIN}", *table.creation(self.is_mysql)]
        if script and (error := self.run(script)):
            raise RefusedSchema(error)
        self.held[table.name] = table

    def ask(self, tables: Iterable[Table], case: Case, *others: str) -> list[Answer]:
        """Asks the case's statement, and then the others."""
        for table in tables:
            self.hold(table)
        check = case.check.replace(TWIN, self.suffix)
        statements = [Statement(it.replace(TWIN, self.suffix), check, case.is_bound) for it in (case.sql, *others)]
        if not case.views:
            return self.side.ask(statements)
        error = self.run(case.view_creation())
        answers = [Answer(error) for _ in statements] if error else self.side.ask(statements)
        self.run(f"DROP VIEW IF EXISTS {it}" for it in reversed(case.views))
        return answers
