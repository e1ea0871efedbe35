"""What a node says about the way back, to an earlier state or an earlier release, is true."""

import lzma
import os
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
from test_scrub import DAEMON, RELEASED, ROWS, flip, scrub, tidegate

RELEASES = {"0.1.0": "fcfe799", "0.2.0": "7e62d81", "0.3.0": "9c83ae1", "0.4.0": "8d0c20c"}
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
            wait_for("the archive", lambda: restored(archive) and restored(archive, "--database=shop"))
            for value in "first", "second":
                node.stop()
                for path in node.data.rglob("tidegate.db"):
                    if b"DE0000001" in path.read_bytes():
                        with_sqlite(path, f"UPDATE account SET iban = '{value}' WHERE id = 700")
                start(node)
                for name, which in ("damage", []), ("database_copies", ["--database=shop"]):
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
            flip(node.data)
            scrub(node, code=1)
            tidegate("sql", node.url, "-c", "INSERT INTO note VALUES ('unarchived')")
            told = alarm(node, "damage", r"lose every write after position (\d+).*'(\.dump) TABLE'")
            self.assertEqual(int(told[1]), node.status()["backup"]["position"])
            self.assertIn("unarchived", tidegate("sql", node.url, "-c", f"{told[2]} note"))


class EarlierReleases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.programs = Path(cls.enterClassContext(scratch_directory()))
        for version, commit in RELEASES.items():
            if (packed := RELEASED / commit / "tidegate.xz").exists():
                (cls.programs / version).write_bytes(lzma.decompress(packed.read_bytes()))
                (cls.programs / version).chmod(0o700)
            else:
                with Path(os.environ.get("TIDEGATE_TEST_SKIPS", "/dev/stderr")).open("a") as skips:
                    print(f"client suite scrub: {commit} is absent; set TIDEGATE_TEST_RELEASED", file=skips)

    def check(self, node, version, reason, *use):
        """The node names this release, which can run `use` on a copy of the data, while the one before it cannot."""
        self.assertIn(f"open the data: {version}", tidegate("status", node.url))
        if reason:
            wait_for("the log", lambda: re.search(f"is {version}, because of .*{reason}", node.log()))
        node.stop()
        for release in [it for it in RELEASES if it <= version][-2:]:
            if (self.programs / release).exists():
                self.assertEqual(self.serves(release, node.data, use), release == version, release)
        start(node)
        self.assertEqual(node.status()["oldest_release"]["version"], version)

    def serves(self, release, data, use):
        old = Node("primary", "--role=primary", program=str(self.programs / release))
        shutil.copytree(data, old.data, ignore=shutil.ignore_patterns("*.sock", "*.reserve"))
        with old:
            wait_for("its start", lambda: old.process.poll() is not None or old.status().get("started"))
            return subprocess.run([DAEMON, "sql", old.url, *use], capture_output=True, check=False).returncode == 0

    def test_each_step_raises_the_oldest_release(self):
        with single_node() as node:
            tidegate("sql", node.url, "-c", "CREATE TABLE t (a)")
            self.check(node, "0.1.0", None, "-c", "INSERT INTO t VALUES (1)")
            tidegate("sql", node.url, "-c", "CREATE VIRTUAL TABLE f USING fts5(a)")
            self.check(node, "0.2.0", "FTS5", "-c", "SELECT * FROM f WHERE f MATCH 'a'")
            add_shop(node)
            use = "--database=shop", "-c", "INSERT INTO t VALUES (1)"
            self.check(node, "0.3.0", "named databases", *use)
            for order in "suspend", "resume":
                tidegate("db", order, "shop", "--url", node.url)
            self.check(node, "0.4.0", "suspension", *use)

    def test_a_dropped_default_counts_in_any_database(self):
        for name in "default", "shop":
            with self.subTest(name), single_node() as node:
                add_shop(node)
                with closing(MySql(node.mysql_port, database=name.replace("default", "tidegate"))) as session:
                    session.run("CREATE TABLE a (id INT PRIMARY KEY, u CHAR(36) DEFAULT (UUID()))")
                    session.run("DROP TABLE a")
                self.check(node, "0.4.0", "computed default", f"--database={name}", "-c", "CREATE TABLE b (a)")
                node.stop()
                # Release 0.4.0 writes the marks of closed databases without this field.
                for mark in node.data.glob("databases/*.mark"):
                    mark.write_text(re.sub(r',"has_duties":\w+', "", mark.read_text()))
                start(node)
                oldest = node.status()["oldest_release"]
                self.assertEqual((oldest["version"], oldest["database"] or "default"), ("0.4.0", name))
