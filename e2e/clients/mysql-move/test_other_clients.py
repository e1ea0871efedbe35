"""No write skips a MySQL trigger (G75), and every kind of copy keeps the stored programs."""

import os
import sqlite3
import subprocess
import unittest
from contextlib import closing
from urllib.request import urlopen

from harness.hrana import Hrana
from harness.mysql import MySql
from harness.servers import Node, single_node
from harness.sessions import SqlError
from harness.shards import shards
from harness.waiting import wait_for
from moving import OnPair

SHOP = (
    "CREATE TABLE sale (id INT AUTO_INCREMENT PRIMARY KEY, n INT)",
    "INSERT INTO sale (n) VALUES (0)",
    "CREATE TRIGGER doubling BEFORE INSERT ON sale FOR EACH ROW SET NEW.n = NEW.n * 2",
)


def command(*arguments: str, given: str = "", code: int = 0) -> subprocess.CompletedProcess[str]:
    words = [os.environ["TIDEGATE_BIN"], *arguments]
    ran = subprocess.run(words, input=given, capture_output=True, text=True, check=False, timeout=120)
    assert ran.returncode == code, ran
    return ran


class OtherClients(OnPair):
    def with_trigger(self, table: str, event: str, more: str = "") -> None:
        self.ours.script(
            f"CREATE TABLE {table} (id INT PRIMARY KEY, n INT{more})",
            f"INSERT INTO {table} VALUES (1, 1)",
            f"CREATE TRIGGER on_{table} AFTER {event} ON {table} FOR EACH ROW SET @fired = 1",
        )

    def barred(self, name: str, *statements: str) -> None:
        self.primary.converge()
        for node in (self.primary, self.replica):
            for before in ([], ["BEGIN"]):
                for sql in statements:
                    with Hrana(node.client_port) as other:
                        other.script(*before)
                        with self.assertRaisesRegex(SqlError, f"TIDEGATE_REFUSED.*MySQL[^:]* {name} on", msg=sql):
                            other.run(sql)

    def allowed(self, *statements: str) -> None:
        with Hrana(self.primary.client_port) as other:
            other.script(*statements)

    def test_no_write_skips_a_trigger(self) -> None:
        for table, event in (("i", "INSERT"), ("u", "UPDATE"), ("d", "DELETE")):
            self.with_trigger(table, event)
        self.barred("on_i", "INSERT INTO i VALUES (2, 2)", "INSERT INTO I SELECT 2, 2 /*tidegate: strict*/")
        self.barred("on_u", "UPDATE u SET n = 2", "INSERT INTO u VALUES (1, 2) ON CONFLICT DO UPDATE SET n = 2")
        self.barred("on_d", "DELETE FROM d", "REPLACE INTO d VALUES (1, 2)", "UPDATE OR REPLACE d SET id = 2")
        self.barred("on_i", "ALTER TABLE i RENAME TO j", "ALTER TABLE i ADD m", "DROP TABLE i")
        self.barred("on_i", 'DROP INDEX "mysql_trigger.on_i"')
        self.barred("stored programs", "DELETE FROM mysql_schema", "DROP TABLE mysql_schema")
        for table in "iud":
            self.assertEqual(self.ours.run(f"SELECT * FROM {table}"), [(1, 1)])
        self.allowed("UPDATE i SET n = 3", "DELETE FROM u", "INSERT INTO d VALUES (2, 2)")
        self.through_replica.run("INSERT INTO i VALUES (2, 2)")
        self.assertEqual(self.through_replica.value("SELECT @fired"), 1)
        self.ours.run("DROP TRIGGER on_i")
        self.allowed("INSERT INTO i VALUES (3, 3)")

    def test_no_write_skips_it_through_an_sqlite_trigger(self) -> None:
        self.with_trigger("far", "UPDATE")
        self.ours.run("CREATE TABLE near (n INT)")
        self.allowed("CREATE TRIGGER onward AFTER INSERT ON near BEGIN UPDATE far SET n = 2; END")
        self.addCleanup(self.allowed, "DROP TRIGGER onward")
        self.barred("on_far", "INSERT INTO near VALUES (1)")
        self.assertIn("on_far", self.refused("INSERT INTO near VALUES (1)"))

    def test_a_csv_import_is_refused(self) -> None:
        self.with_trigger("filled", "INSERT")
        file = self.primary.directory / "rows.csv"
        file.write_text("id,n\n2,2\n")
        self.assertIn("on_filled", command("sql", self.primary.url, "-c", f".import {file} filled", code=1).stderr)
        self.assertEqual(self.ours.run("SELECT * FROM filled"), [(1, 1)])

    def test_a_cascade_passes(self) -> None:
        self.ours.script("CREATE TABLE parent (id INT PRIMARY KEY)", "INSERT INTO parent VALUES (1)")
        self.with_trigger("child", "DELETE", ", FOREIGN KEY (n) REFERENCES parent (id) ON DELETE CASCADE")
        self.allowed("PRAGMA foreign_keys = ON", "DELETE FROM parent")
        self.assertEqual(self.ours.run("SELECT * FROM child"), [])

    def test_a_large_table_is_neither_cleared_nor_backfilled(self) -> None:
        self.with_trigger("big", "DELETE")
        self.allowed("INSERT INTO big SELECT value, 0 FROM generate_series(2, 10001)")
        self.barred("on_big", "DELETE FROM big")
        self.assertIn("on_big", command("backfill", self.primary.url, "-c", "DELETE FROM big", code=1).stderr)
        self.assertEqual(self.ours.value("SELECT count(*) FROM big"), 10001)

    def test_the_marker_outlasts_changes_of_its_table(self) -> None:
        self.with_trigger("early", "INSERT")
        self.ours.script("ALTER TABLE early MODIFY n TEXT FIRST", "RENAME TABLE early TO late", "TRUNCATE late")
        self.barred("on_early", "INSERT INTO late VALUES (2, 2)")

    def test_a_suspended_transaction_is_replayed_as_the_listeners(self) -> None:
        self.with_trigger("paused", "INSERT")
        self.ours.script("CREATE TABLE beside (n INT)", "BEGIN", "INSERT INTO paused VALUES (2, 2)")
        for sql in ("SAVEPOINT s", "RELEASE SAVEPOINT s", "COMMIT"):
            self.allowed("INSERT INTO beside VALUES (1)")
            self.ours.run(sql)
        self.assertEqual(self.ours.value("SELECT count(*) FROM paused"), 2)

    def test_abandoned_temporary_tables_are_still_dropped(self) -> None:
        self.with_trigger("kept", "INSERT")

        def is_stored() -> bool:
            with urlopen(f"{self.primary.url}/admin/v1/copy") as copy:
                return b"mysql_temporary_" in copy.readline()

        self.ours.run("CREATE TEMPORARY TABLE brief (n INT)")
        self.assertTrue(is_stored())
        self.ours.close()
        wait_for("the sweep", lambda: not is_stored())


class Copies(unittest.TestCase):
    def fires(self, node: Node, database: str = "") -> None:
        with MySql(node.mysql_port, database=database or "tidegate") as session:
            session.run("INSERT INTO sale (n) VALUES (21)")
            self.assertEqual(session.value("SELECT n FROM sale WHERE id = LAST_INSERT_ID()"), 42)
        url = f"{node.url}/db/{database}/" if database else node.url
        self.assertIn("doubling", command("sql", url, "-c", "INSERT INTO sale (n) VALUES (1)", code=1).stderr)

    def test_dumps_and_restores_keep_triggers(self) -> None:
        origin = self.enterContext(single_node())
        session = self.enterContext(MySql(origin.mysql_port))
        session.script(*SHOP)
        archive, file, restored, imported = (origin.directory / name for name in "afri")
        archive.mkdir()
        command("backup", origin.url, f"--to={archive}")
        with single_node() as node:
            command("sql", node.url, given=command("sql", origin.url, "-c", ".dump").stdout)
            self.fires(node)
        with single_node() as node:
            command("restore", str(archive), "--table=sale", f"--into={node.url}")
            self.fires(node)
        session.run("CREATE TRIGGER later BEFORE INSERT ON sale FOR EACH ROW SET NEW.n = 0")
        command("restore", str(archive), "--table=sale", f"--into={origin.url}", "--replace")
        self.fires(origin)
        command("sql", origin.url, "-c", "DELETE FROM mysql_schema", code=1)
        ran = command("restore", str(archive), f"--file={file}")
        self.assertIn("SQLite runs none", ran.stdout + ran.stderr)
        self.assertIn("SQLite runs none", command("backup", origin.url, f"--file={file}.live").stderr)
        with closing(sqlite3.connect(file)) as plain:
            self.assertEqual(plain.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
        command("import", str(file), f"--data-dir={imported}")
        command("restore", str(archive), f"--data-dir={restored}")
        for data in (imported, restored):
            with single_node(data=data) as node:
                self.fires(node)

    def test_forks_moves_and_failovers_keep_triggers(self) -> None:
        cluster = self.enterContext(shards())
        cluster.create("shop", "s1")
        first = cluster.primary("s1")
        with MySql(first.mysql_port, database="shop") as session:
            session.script(*SHOP)
        command("db", "fork", "shop", "forked", f"--url={first.url}")
        self.fires(first, "forked")
        cluster.move("shop", "s2")
        self.fires(cluster.primary("s2"), "shop")
        cluster.primary("s2").kill()
        self.fires(cluster.primary("s2"), "shop")
