"""One interface to a database of a node, of SQLite and of MariaDB, with the counter of work that each has."""

import sqlite3
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from harness.hrana import CLOSE, execute, responses, rows_of
from harness.mysql import MySql
from harness.servers import Node
from harness.sessions import Rows, SqlError

from .contents import Value
from .prepared import run_prepared

# SQLite takes at least so many instructions to pass over a row.
INSTRUCTIONS_FOR_A_ROW = 3


class Statement(NamedTuple):
    sql: str
    values: Sequence[Value] = ()


class Result(NamedTuple):
    rows: Rows
    changed: int


class Database:
    def run(self, statement: Statement) -> Result:
        raise NotImplementedError

    def work(self) -> int:
        """Returns the rows that all statements so far have visited."""
        raise NotImplementedError

    def close(self) -> None:
        raise NotImplementedError

    def script(self, statements: Iterable[str]) -> None:
        for sql in statements:
            self.run(Statement(sql))

    def run_and_undo(self, *statements: Statement) -> Result:
        """Runs the statements in a transaction that is rolled back, and returns the result of the last."""
        self.run(Statement("BEGIN"))
        try:
            return [self.run(it) for it in statements][-1]
        finally:
            self.run(Statement("ROLLBACK"))


class SqliteDatabase(Database):
    """Nobody runs ANALYZE here, as in most applications."""

    def __init__(self) -> None:
        self.connection = sqlite3.connect(":memory:", isolation_level=None, cached_statements=0)
        self.connection.execute("PRAGMA foreign_keys = ON")
        self.rows_visited = 0
        self.connection.set_progress_handler(self._count_row, INSTRUCTIONS_FOR_A_ROW)

    def run(self, statement: Statement) -> Result:
        try:
            cursor = self.connection.execute(*statement)
            return Result(cursor.fetchall(), max(cursor.rowcount, 0))
        except sqlite3.Error as error:
            raise SqlError(error.sqlite_errorname, str(error), statement.sql) from None

    def work(self) -> int:
        return self.rows_visited

    def close(self) -> None:
        self.connection.close()

    def _count_row(self) -> None:
        self.rows_visited += 1


class HranaDatabase(Database):
    """Each result of a node has the rows that its statement scanned.

    Each request has a connection of its own, because the node would close one that idles while other tables are filled.
    """

    def __init__(self, node: Node, name: str) -> None:
        self.node, self.name = node, name
        self.rows_scanned = 0
        order(node, "create", name=name)

    def run(self, statement: Statement) -> Result:
        return self._send(statement)[0]

    def run_and_undo(self, *statements: Statement) -> Result:
        return self._send(Statement("BEGIN"), *statements, Statement("ROLLBACK"))[-2]

    def work(self) -> int:
        return self.rows_scanned

    def close(self) -> None:
        order(self.node, "drop", name=self.name)

    def _send(self, *statements: Statement) -> list[Result]:
        requests = [execute(it.sql, *it.values) for it in statements]
        reply = self.node.call(f"/db/{self.name}/v3/pipeline", {"requests": [*requests, CLOSE]})
        results = [it["result"] for it in responses(reply, *requests)]
        self.rows_scanned += sum(it["rows_scanned"] for it in results)
        return [Result(rows_of(it), it["affected_row_count"]) for it in results]


class MySqlDatabase(Database):
    def __init__(self, port: int, name: str) -> None:
        self.name = name
        self.session = MySql(port, found_rows=True)
        self.session.script(f"CREATE DATABASE {name}", f"USE {name}", "SET group_concat_max_len = 100000000")

    def run(self, statement: Statement) -> Result:
        if statement.values:
            return Result(*run_prepared(self.session.connection, *statement))
        rows = self.session.run(statement.sql)
        return Result(rows, 0 if self.session.cursor.description else self.session.cursor.rowcount)

    def close(self) -> None:
        with self.session:
            self.session.run(f"DROP DATABASE {self.name}")


class MariaDatabase(MySqlDatabase):
    def work(self) -> int:
        """The entries that a pushed condition rejects inside InnoDB are not among the handler's reads."""
        names = "Variable_name LIKE 'Handler_read%' OR Variable_name = 'Handler_icp_attempts'"
        return sum(int(value) for _, value in self.session.run(f"SHOW SESSION STATUS WHERE {names}"))


class Usage:
    """MySQL's protocol carries no count of scanned rows, so they are taken from the usage of each named database.

    A node reports usage at most four times a second. One report has all databases, and serves until one of them has
    run another statement.
    """

    def __init__(self, node: Node) -> None:
        self.node = node
        self.report: dict[str, int] = {}

    def rows_scanned(self, name: str) -> int:
        if name not in self.report:
            reply = self.node.call("/admin/v1/databases/usage")
            if reply.status != 200 or not reply.body["complete"]:
                raise RuntimeError(f"the node did not report its usage: {reply}")
            self.report = {it["name"]: it["rows_scanned"] for it in reply.body["databases"]}
        return self.report[name]

    def forget(self, name: str) -> None:
        self.report.pop(name, None)


class MeteredDatabase(MySqlDatabase):
    """This is a node's database, as a MySQL client sees it."""

    def __init__(self, usage: Usage, name: str) -> None:
        super().__init__(usage.node.mysql_port, name)
        self.usage = usage

    def run(self, statement: Statement) -> Result:
        self.usage.forget(self.name)
        return super().run(statement)

    def work(self) -> int:
        return self.usage.rows_scanned(self.name)


def order(node: Node, route: str, **body: object) -> None:
    reply = node.call(f"/admin/v1/databases/{route}", body)
    if reply.status >= 300:
        raise RuntimeError(f"the node refused to {route} {body}: {reply}")
