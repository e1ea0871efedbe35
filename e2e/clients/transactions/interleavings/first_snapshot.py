"""Computes what a plain read gives at REPEATABLE READ after a write: the first snapshot with the own rows.

A row is the transaction's own if it has differed from the committed one after one of its writes. The read then runs on
temporary tables of MariaDB that hold those rows.
"""

from collections import Counter
from collections.abc import Hashable
from itertools import combinations

from .connections import Connection
from .forms import KEYED
from .history import Answer, Event, Transaction
from .script import Role

Row = tuple[object, ...]

# So many of the first columns are the primary key. Other tables only gain rows.
KEY_COLUMNS = {table.name: table.identity.count("{") for table in KEYED}
# The second column of these is unique too.
WITH_UNIQUE = ("item", "counter")


class FirstSnapshot:
    def __init__(self, transaction: Transaction, outside: Connection) -> None:
        self.transaction, self.outside = transaction, outside
        words = {word for it in transaction.body if it.statement.role is Role.READ for word in it.statement.words}
        self.tables = sorted(words & {*KEY_COLUMNS, "log"})
        self.rows: dict[str, Answer] | None = None
        self.written: dict[Event, set[Hashable]] = {}
        self.weights: dict[tuple[str, str], object] = {}
        # An own row has had a unique value that another row has in the snapshot.
        self.has_collided = False

    def key_of(self, table: str, row: Row) -> Hashable:
        """Texts are the same key if the collation of the first column gives them the same weights."""
        if not isinstance(row[0], str):
            return table, row[: KEY_COLUMNS[table]]
        if (table, row[0]) not in self.weights:
            collation = self.outside.ask(f"SHOW FULL COLUMNS FROM {table}").rows[0][2]
            sql = f"SELECT HEX(WEIGHT_STRING(RTRIM(_utf8mb4 {row[0]!r}) COLLATE {collation}))"
            ((self.weights[table, row[0]],),) = self.outside.ask(sql).rows
        return table, self.weights[table, row[0]]

    def take(self) -> None:
        """Takes the snapshot, unless an earlier read has."""
        if self.rows is None:
            self.rows = {table: self.outside.ask(f"SELECT * FROM {table}") for table in self.tables}

    def note_write(self, event: Event, session: Connection) -> None:
        self.written[event] = set()
        for table in KEY_COLUMNS.keys() & self.tables:
            sql = f"SELECT * FROM {table}"
            committed = self.outside.ask(sql)
            differing = set() if committed.error else set(session.ask(sql).rows) ^ set(committed.rows)
            self.written[event] |= {self.key_of(table, row) for row in differing}

    def answers(self, event: Event, session: Connection) -> list[Answer]:
        """Returns nothing if a table has changed its form.

        A row that a write leaves as it is may count as written after REPLACE.
        """
        effective = self.transaction.in_effect(event.answered)
        own = set().union(*(self.written.get(it, set()) for it in effective))
        writes = [it for it in effective if it.statement.role is Role.WRITE and it.answer.changed]
        replaced = [key for it in writes if it.statement.feature == "replace" for key in it.statement.keys]
        also = {
            self.key_of(key.table, row)
            for key in replaced
            for row in session.ask(f"SELECT * FROM {key.table} WHERE {key.condition}").rows
        }
        doubtful = list(also - own)
        choices = (some for size in range(len(doubtful) + 1) for some in combinations(doubtful, size))
        found = [self.read(event, session, own.union(some)) for some in choices]
        return [answer for answer in found if answer]

    def read(self, event: Event, session: Connection, own: set[Hashable]) -> Answer | None:
        contents = {table: self.contents(table, session, own) for table in self.tables}
        read = {table: rows for table, rows in contents.items() if table in event.statement.words}
        if any(rows is None for rows in read.values()):
            return None
        for table, rows in read.items():
            self.outside.must(f"CREATE TEMPORARY TABLE {table} SELECT * FROM {table} WHERE FALSE")
            for row in rows or []:
                values = ", ".join("NULL" if value is None else repr(value) for value in row)
                self.outside.must(f"INSERT INTO {table} VALUES ({values})")
        answer = self.outside.ask(event.mirror)
        self.outside.must(*(f"DROP TEMPORARY TABLE {table}" for table in read))
        return answer

    def contents(self, table: str, session: Connection, own: set[Hashable]) -> list[Row] | None:
        first, committed = (self.rows or {})[table], self.outside.ask(f"SELECT * FROM {table}")
        if first.error or committed.error:
            return None
        present = session.ask(f"SELECT * FROM {table}").rows
        columns = len(self.outside.ask(f"SHOW COLUMNS FROM {table}").rows)
        if any(len(row) != columns for row in first.rows):
            return None
        if table not in KEY_COLUMNS:
            return [*first.rows, *(Counter(present) - Counter(committed.rows)).elements()]
        rows = [row for row in first.rows if self.key_of(table, row) not in own]
        rows += [row for row in present if self.key_of(table, row) in own]
        if table in WITH_UNIQUE:
            values = [folded(row[1]) for row in rows if row[1] is not None]
            self.has_collided |= len(set(values)) < len(values)
        return rows


def folded(value: object) -> object:
    """Returns the same for texts that the scripts' collations may take for equal."""
    return value.lower().replace("é", "e").replace("ó", "o") if isinstance(value, str) else value
