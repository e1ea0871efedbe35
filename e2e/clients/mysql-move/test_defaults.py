"""The defaults of `time_zone` and `sql_mode`, for a node and for each database."""

import subprocess
import tempfile
import unittest

import pymysql
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import QUIET, Node
from harness.shards import shards
from harness.waiting import DEADLINE_SECONDS, wait_for
from moving import OnPair

SETTINGS = "SELECT @@time_zone, @@sql_mode"
HOUR = "SELECT HOUR(FROM_UNIXTIME(0))"


def tidegate(node: Node, *words: str) -> None:
    subprocess.run([node.command[0], *words, "--url", node.url], check=True, capture_output=True)


class Defaults(OnPair):
    arguments = ("--mysql-time-zone=+01:00", "--mysql-sql-mode=")

    def setUp(self) -> None:
        super().setUp()
        self.addCleanup(self.ours.run, "ALTER DATABASE tidegate SET time_zone = DEFAULT, sql_mode = DEFAULT")

    def test_the_session_comes_before_the_database_and_that_before_the_node(self) -> None:
        self.assertEqual(self.ours.run(SETTINGS), [("+01:00", "")])
        self.ours.script("CREATE TABLE times (at TIMESTAMP NULL, d DATE)", "INSERT times VALUES (FROM_UNIXTIME(60), '0-0-0')")
        self.ours.run("ALTER DATABASE SET time_zone = 'Asia/Tokyo', sql_mode = 'strict_all_tables,no_zero_date'")
        self.refused("INSERT times (d) VALUES ('0000-00-00')", 1292)
        self.primary.converge()
        for session in self.ours, self.through_replica:
            self.assertEqual(session.value("SELECT HOUR(at) FROM times"), 9)
            session.run("SET time_zone = 'SYSTEM', sql_mode = CONCAT(@@sql_mode, ',ANSI_QUOTES')")
            self.assertEqual(session.run(SETTINGS), [("SYSTEM", "ANSI_QUOTES,STRICT_ALL_TABLES,NO_ZERO_DATE")])
            self.assertEqual(session.run("SELECT HOUR(at), @@global.time_zone FROM times"), [(0, "Asia/Tokyo")])
            session.run("SET time_zone = DEFAULT")
            self.assertEqual(session.value(HOUR), 9)
        self.ours.run("ALTER DATABASE SET time_zone = DEFAULT")
        self.assertEqual(self.ours.value(HOUR), 1)

    def test_the_first_statement_of_a_session_has_the_defaults(self) -> None:
        self.ours.script(
            "CREATE TABLE said (t TEXT)",
            "INSERT said VALUES ('x')",
            "CREATE PROCEDURE lax() SET sql_mode = ''",
            "ALTER DATABASE SET time_zone = '+05:00', sql_mode = 'ANSI,ONLY_FULL_GROUP_BY'",
        )
        for statements, expected in (
            (['SELECT "t" || 1 FROM said'], "x1"),
            (["SET @h = HOUR(FROM_UNIXTIME(0))", "SELECT @h"], 5),
            (["SET @z = @@time_zone", "SELECT @z"], "+05:00"),
            (["CALL lax()", "SELECT 1 || 2"], "12"),
            (["PREPARE s FROM 'SELECT 1 || 2'", "EXECUTE s"], "12"),
        ):
            with self.subTest(statements), MySql(self.primary.mysql_port) as session:
                session.script(*statements[:-1])
                self.assertEqual(session.value(statements[-1]), expected)
        several = pymysql.constants.CLIENT.MULTI_STATEMENTS
        with pymysql.connect(host=HOST, port=self.primary.mysql_port, client_flag=several, autocommit=True) as whole:
            cursor = whole.cursor()
            cursor.execute("BEGIN; UPDATE said SET t = t || HOUR(FROM_UNIXTIME(0)); COMMIT")
            while cursor.nextset():
                pass
        self.assertEqual(self.ours.value("SELECT t FROM said"), "x5")
        self.refused("SELECT t, COUNT(*) FROM said", 1140)

    def test_wrong_defaults_are_refused(self) -> None:
        self.refused("ALTER DATABASE SET sql_mode = 'ANSI', time_zone = 'Atlantis'", 1298)
        self.refused("ALTER DATABASE SET sql_mode = 'NO_BACKSLASH_ESCAPES'", 1231)
        self.refused("ALTER DATABASE SET autocommit = 0")
        self.assertIn("ALTER DATABASE", self.refused("SET GLOBAL sql_mode = ''", 1227))
        self.assertEqual(self.ours.run(SETTINGS), [("+01:00", "")])
        with Node("wrong", "--role=primary", "--mysql-time-zone=Atlantis") as node:
            self.assertNotEqual(node.process.wait(DEADLINE_SECONDS), 0)
            self.assertIn("mysql.time_zone", node.log())


class Lasting(unittest.TestCase):
    def test_defaults_follow_a_fork_a_restore_a_move_and_a_failover(self) -> None:
        archive = self.enterContext(tempfile.TemporaryDirectory())
        started = self.enterContext(shards(QUIET, f"--backup-to={archive}", sizes=(3, 3)))
        entry = started.replica("s1")
        started.create("shop", "s1")
        session = self.enterContext(MySql(entry.mysql_port, database="shop"))
        session.script("CREATE TABLE t AS SELECT 1 AS n", "ALTER DATABASE shop SET time_zone = '+02:00', sql_mode = 'ANSI'")
        query = 'SELECT "n" || HOUR(FROM_UNIXTIME(0)) FROM {}.t'
        tidegate(entry, "db", "fork", "shop", "staging")
        tidegate(entry, "db", "drop", "staging")
        tidegate(entry, "db", "restore", "staging")
        self.assertEqual(session.value(query.format("staging")), "12")
        started.move("shop", "s2")
        with MySql(entry.mysql_port) as visitor:
            # A session takes along what it has set, and leaves the defaults behind.
            for zone, there, here in ("DEFAULT", "12", 0), ("'SYSTEM'", "10", 0), ("'+03:00'", "13", 3):
                visitor.run(f"SET time_zone = {zone}")
                self.assertEqual((visitor.value(query.format("shop")), visitor.value(HOUR)), (there, here))
        former = started.primary("s2")
        former.kill()
        successor = wait_for("a new primary", lambda: next(filter(Node.is_primary, started.nodes["s2"]), None))
        with MySql(successor.mysql_port, database="shop") as later:
            self.assertEqual(later.value(query.format("shop")), "12")
