"""What a node says about the way back, to an earlier state or an earlier release, is true."""

import re
import shutil
import sqlite3
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from harness.evidence import scratch_directory
from harness.hrana import Hrana
from harness.mysql import MySql
from harness.servers import Node, single_node
from harness.waiting import wait_for
from test_scrub import DAEMON, ROWS, flip, previous_daemon, scrub, tidegate

IBAN = "SELECT iban FROM account WHERE id = 700"


def add_shop(node):
    tidegate("db", "enable", "--url", node.url)
    tidegate("db", "fork", "default", "shop", "--url", node.url)


def alarm(node, name, pattern):
    return wait_for(pattern, lambda: re.search(pattern, node.status().get("alarms", {}).get(name, "")))


def restored(archive, *arguments):
    with scratch_directory() as scratch:
        path = Path(scratch, "restored.db")
        subprocess.run([DAEMON, "restore", archive, f"--file={path}", *arguments], capture_output=True, check=False)
        return path.exists() and b"DE0000001" in path.read_bytes() and with_sqlite(path, IBAN)[0]


def with_sqlite(path, sql):
    with closing(sqlite3.connect(path, isolation_level=None)) as sqlite:
        return sqlite.execute(sql).fetchone()


def start(node):
    node.start()
    node.wait_ready()


class EarlierStates(unittest.TestCase):
    def test_the_alarm_of_an_edit_names_the_restore_that_undoes_it(self):
        with scratch_directory() as archive, single_node(f"--backup-to={archive}", "--backup-every=1s") as node:
            tidegate("sql", node.url, "-c", ROWS)
            add_shop(node)
            wait_for("the archive", lambda: restored(archive, "--database=default") and restored(archive, "--database=shop"))
            for value in "first", "second":
                node.stop()
                for path in node.data.rglob("tidegate.db"):
                    if b"DE0000001" in path.read_bytes():
                        with_sqlite(path, f"UPDATE account SET iban = '{value}' WHERE id = 700")
                start(node)
                for name, which in ("damage", ["--database=default"]), ("database_copies", ["--database=shop"]):
                    self.assertIn(value, tidegate("sql", node.url, *which, "-c", IBAN))
                    wait_for("the archived edit", lambda w=which, v=value: restored(archive, *w) == v)
                    at = alarm(node, name, r"restore.* --at (@\d+)")[1]
                    self.assertEqual(restored(archive, *which, "--at", at), "DE0000700")
                    self.assertRegex(tidegate("scrub", node.url, *which), rf"EDITED .*\(page \d+\).* --at {at}")
            self.assertEqual(len(list(node.data.rglob("*-unaccepted-sums"))), 2)
            report = scrub(node, "--all", "--accept")
            self.assertEqual((report["accepted"], report["edits"], list(node.data.rglob("*-unaccepted*"))), (2, [], []))
            wait_for("the alarms to end", lambda: not {"damage", "database_copies"} & set(node.status()["alarms"]))

    def test_a_copy_of_a_running_node_takes_writes(self):
        with single_node() as node, closing(Hrana(node.client_port)) as reader:
            tidegate("sql", node.url, "-c", ROWS)
            # An open read keeps checkpoints away.
            reader.run("BEGIN READONLY")
            reader.run(IBAN)
            tidegate("sql", node.url, "-c", "UPDATE account SET iban = 'copied' WHERE id = 700")
            copy = node.directory / "copy"
            with node.frozen():
                shutil.copytree(node.data, copy, ignore=shutil.ignore_patterns("*.sock", "*.reserve"))
            tidegate("sql", node.url, "-c", "UPDATE account SET iban = 'later' WHERE id = 700")
            shutil.copy(node.data / "incoming-sums/pages", copy / "incoming-sums")
            with single_node(data=copy) as other:
                alarm(other, "damage", "rolled back")
                self.assertIn("copied", tidegate("sql", other.url, "-c", f"{IBAN}; DELETE FROM account"))
                scrub(other)

    def test_the_alarm_of_damage_says_what_a_restore_would_lose(self):
        with scratch_directory() as archive, single_node(f"--backup-to={archive}", "--backup-every=5m") as node:
            wait_for("the archive", lambda: (node.status()["backup"] or {}).get("position"))
            tidegate("sql", node.url, "-c", f"CREATE TABLE note (v); {ROWS}")
            tidegate("compact", node.url)
            tidegate("sql", node.url, "-c", "INSERT INTO note VALUES ('unarchived')")
            flip(node.data)
            scrub(node, code=1)
            told = alarm(node, "damage", r"lose every write after position (\d+).*'(\.dump) TABLE'")
            self.assertEqual(int(told[1]), node.status()["backup"]["position"])
            self.assertIn("unarchived", tidegate("sql", node.url, "-c", f"{told[2]} note"))


class EarlierReleases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.previous = previous_daemon(cls.enterClassContext(scratch_directory()))

    def check(self, node, version, database):
        """The node names this release, and the previous one can write to a copy of the database only if that is it."""
        self.assertIn(f"open the data: {version}", tidegate("status", node.url))
        node.stop()
        if self.previous:
            self.assertEqual(self.previous_serves(node.data, database), version == "0.5.0")
        start(node)
        self.assertEqual(node.status()["oldest_release"]["version"], version)

    def previous_serves(self, data, database):
        old = Node("primary", "--role=primary", program=self.previous)
        shutil.copytree(data, old.data, ignore=shutil.ignore_patterns("*.sock", "*.reserve"))
        with old:
            wait_for("its start", lambda: old.process.poll() is not None or old.status().get("started"))
            words = [DAEMON, "sql", old.url, f"--database={database}", "-c", "INSERT INTO marked VALUES (1)"]
            return subprocess.run(words, capture_output=True, check=False).returncode == 0

    def test_the_previous_release_serves_what_this_one_has_stored(self):
        with single_node() as node:
            tidegate("sql", node.url, "-c", "CREATE TABLE marked (a); CREATE VIRTUAL TABLE f USING fts5(a)")
            with closing(MySql(node.mysql_port)) as session:
                session.run("CREATE TABLE a (id INT PRIMARY KEY, u CHAR(36) DEFAULT (UUID()))")
            add_shop(node)
            for order in "suspend", "resume":
                tidegate("db", order, "shop", "--url", node.url)
            for name in "default", "shop":
                self.check(node, "0.5.0", name)

    def test_a_needed_protocol_raises_the_oldest_release_in_any_database(self):
        for name in "default", "shop":
            with self.subTest(name), single_node() as node:
                add_shop(node)
                tidegate("sql", node.url, f"--database={name}", "-c", "CREATE TABLE marked (a)")
                node.stop()
                (path,) = (it for it in node.data.rglob("tidegate.db") if b"TABLE marked" in it.read_bytes())
                # No statement stores a form of protocol 6 yet. The first one would leave this format.
                with_sqlite(path, "UPDATE _tidegate_meta SET value = value + 600 WHERE key = 'format'")
                shutil.rmtree(path.with_name("incoming-sums"), ignore_errors=True)
                start(node)
                wait_for("the log", lambda: "the oldest release that can open the data is 0.6.0" in node.log())
                self.check(node, "0.6.0", name)
                self.assertEqual(node.status()["oldest_release"]["database"] or "default", name)
