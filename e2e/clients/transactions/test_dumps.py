"""Debian's dump tools get one moment, beside a writer and a client of temporary tables."""

import re
import shutil
import subprocess
import tempfile
import threading
import unittest
from collections import Counter
from pathlib import Path

import scenario
from harness.ports import HOST
from harness.sizes import sized
from harness.waiting import DEADLINE_SECONDS, wait_for

# So many dumps are taken for each tool, node, mode and token.
DUMPS = sized(1, 1, 10)
TABLES = [f"counter_{n}" for n in range(4)]
WRITE = ["BEGIN", *(f"UPDATE {table} SET n = n + 1" for table in TABLES), "COMMIT"]
TEMPORARY_TABLE = ["CREATE TEMPORARY TABLE scratch (n INT)", "DROP TEMPORARY TABLE scratch"]
ROW = re.compile(r"INSERT INTO `(counter_\d)`[^;]*VALUES\s*\(1,(\d+)\)")


class Dumps:
    users = ("admin", "reader")

    def setUp(self):
        super().setUp()
        for table in TABLES:
            self.given(f"CREATE TABLE {table} (id INT PRIMARY KEY, n INT)", f"INSERT INTO {table} VALUES (1, 0)")
        self.stopping, self.rounds = threading.Event(), Counter()
        self.load = {
            session: session.thread.submit(self.repeat, session, statements, pause)
            for session, statements, pause in [(self.c, WRITE, 0.001), (self.b, TEMPORARY_TABLE, 0.005)]
        }
        self.addCleanup(self.stop_load)

    def repeat(self, session, statements, pause):
        while not self.stopping.wait(pause):
            session.script(*statements)
            self.rounds[session] += 1

    def stop_load(self):
        self.stopping.set()
        for error in [client.exception() for client in self.load.values()]:
            self.assertIsNone(error)

    def wait_for_load(self):
        before = self.rounds.copy()
        wait_for(
            "the other clients",
            lambda: all(client.done() or self.rounds[key] > before[key] for key, client in self.load.items()),
            pause=0.002,
        )

    def outcome(self, command, user):
        name, password = self.login(user)
        login = [f"--host={HOST}", f"--port={self.server.mysql_port}", f"--user={name}", f"--password={password}"]
        self.wait_for_load()
        with tempfile.TemporaryDirectory() as directory:
            ran = subprocess.run(
                [*command, *login], cwd=directory, capture_output=True, text=True, timeout=DEADLINE_SECONDS, check=False
            )
            files = [path.read_text() for path in Path(directory).rglob("*.sql")]
        values = dict(ROW.findall("".join([ran.stdout, *files])))
        if ran.returncode != 0:
            return f"exit code {ran.returncode}: {ran.stderr.strip()[-200:]}"
        if sorted(values) != TABLES:
            return f"incomplete: {ran.stderr.strip()[-200:]}"
        return "consistent" if len(set(values.values())) == 1 else "inconsistent"

    def check(self, *command):
        outcomes = {user: dict(Counter(self.outcome(command, user) for _ in range(DUMPS))) for user in self.users}
        print(outcomes, end=" ", flush=True)
        self.assertEqual(outcomes, {user: {"consistent": DUMPS} for user in self.users})

    @unittest.skipUnless(shutil.which("mydumper"), "mydumper is not installed")
    def test_mydumper(self):
        self.check("mydumper", "--database=tidegate")

    def test_mysqldump_with_single_transaction(self):
        self.check("mysqldump", "--no-defaults", "--single-transaction", "tidegate")

    def test_mysqldump_with_lock_all_tables(self):
        self.check("mysqldump", "--no-defaults", "--lock-all-tables", "tidegate")


class OnMariaDB(Dumps, scenario.MariaDB):
    users = ("admin",)


class OnPrimary(Dumps, scenario.WithTokens):
    pass


class OnReplica(Dumps, scenario.WithTokens):
    node = 1


class OnSerialPrimary(Dumps, scenario.WithTokens):
    mode = "serial"


class OnSerialReplica(Dumps, scenario.WithTokens):
    mode, node = "serial", 1
