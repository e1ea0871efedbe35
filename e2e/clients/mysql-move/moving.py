"""Base classes for tests on a pair of nodes, alone or beside MariaDB."""

import atexit
import shutil
import unittest
from contextlib import ExitStack
from functools import cache

import pymysql
from harness.mysql import MariaDB, MySql, mariadb
from harness.servers import QUIET, Node, pair
from harness.sessions import Rows, SqlError

# Each result of a statement: its rows, its count of affected rows, or "error NUMBER".
Outcome = list[Rows | int | str]


@cache
def reference() -> MariaDB:
    """One server for all tests of this process."""
    stack = ExitStack()
    atexit.register(stack.close)
    return stack.enter_context(mariadb("--innodb-log-file-size=8M"))


def outcome(session: MySql, sql: str) -> tuple[Outcome, str]:
    """Also returns the message of an error."""
    cursor = session.cursor
    results: Outcome = []
    try:
        cursor.execute(sql)
        while True:
            results.append(list(cursor.fetchall()) if cursor.description else cursor.rowcount)
            if not cursor.nextset():
                return results, ""
    except pymysql.MySQLError as error:
        return [*results, f"error {error.args[0]}"], str(error)


class OnPair(unittest.TestCase):
    """The tests of a class share a database. Each has new sessions, and ends with equal copies."""

    arguments: tuple[str, ...] = ()
    primary: Node
    replica: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.primary, cls.replica = cls.enterClassContext(pair(QUIET, *cls.arguments))

    def setUp(self) -> None:
        self.addCleanup(self.primary.converge)
        self.ours = self.enterContext(MySql(self.primary.mysql_port))
        self.through_replica = self.enterContext(MySql(self.replica.mysql_port))

    def refused(self, sql: str, code: int = 1235) -> str:
        """Returns the message."""
        with self.assertRaises(SqlError, msg=sql) as caught:
            self.ours.run(sql)
        self.assertEqual(caught.exception.code, code, caught.exception)
        return caught.exception.message


@unittest.skipUnless(shutil.which("mariadbd"), "mariadbd is not installed")
class Compared(OnPair):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        with MySql(reference().mysql_port) as session:
            # This collation is the nearest to the default of MySQL 8.
            session.script("DROP DATABASE tidegate", "CREATE DATABASE tidegate COLLATE utf8mb4_uca1400_nopad_ai_ci")

    def setUp(self) -> None:
        super().setUp()
        self.theirs = self.enterContext(MySql(reference().mysql_port))

    def same(self, *statements: str, on: MySql | None = None) -> None:
        """Runs each statement on both servers, and compares rows, counts and error numbers."""
        for sql in statements:
            expected, their_message = outcome(self.theirs, sql)
            found, our_message = outcome(on or self.ours, sql)
            # The count of an ALTER tells only whether the server has copied the table.
            if sql.lstrip().upper().startswith("ALTER") and not their_message and not our_message:
                continue
            self.assertEqual(found, expected, f"{sql}\nTidegate: {our_message}\nMariaDB: {their_message}")
