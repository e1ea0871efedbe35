"""What every installation of Tidegate must do. deploy/test/installed runs this file."""

import os
import sqlite3
import subprocess
import unittest
from contextlib import closing

import libsql
from harness.hrana import Client
from harness.servers import pair
from harness.waiting import DEADLINE_SECONDS, wait_for

os.environ["TIDEGATE_SYNC_ENABLED"] = "true"


def tidegate(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [os.environ["TIDEGATE_BIN"], *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=DEADLINE_SECONDS)


class Installed(unittest.TestCase):
    def setUp(self) -> None:
        self.primary, self.replica = self.enterContext(pair())
        self.client = self.enterContext(Client(self.primary.client_port))
        self.client.run("CREATE TABLE note (id INTEGER PRIMARY KEY, text TEXT)")
        self.client.run("INSERT INTO note VALUES (4711, 'tide')")
        self.primary.converge()

    def test_converge_finds_a_planted_difference(self) -> None:
        self.replica.stop()
        with closing(sqlite3.connect(self.replica.data / "tidegate.db")) as file, file:
            self.assertEqual(file.execute("UPDATE note SET text = 'planted'").rowcount, 1)
        self.replica.start()
        wait_for("the replica to find the difference", lambda: self.replica.status().get("state") == "diverged")
        verdict = tidegate("converge", self.primary.url)
        self.assertEqual(verdict.returncode, 1, verdict)
        self.assertRegex(verdict.stdout, r"(?s)note.*4711")
        self.assertFalse(self.replica.is_ready())

    def test_a_published_client_syncs_an_embedded_replica(self) -> None:
        # The SQLite that `cargo install --git` compiles lacks these functions, so a mirror must not need them.
        self.client.run("CREATE TABLE square (area REAL DEFAULT (pi()) CHECK (sqrt(area) > 0), side AS (sqrt(area)))")
        self.client.run("CREATE INDEX by_magnitude ON square (floor(area))")
        self.client.run("CREATE VIEW typical AS SELECT median(sqrt(area)) FROM square")
        self.client.run("INSERT INTO square VALUES (9)")
        with closing(libsql.connect(str(self.replica.directory / "local.db"), sync_url=self.replica.url)) as local:
            local.sync()
            self.client.run("INSERT INTO square VALUES (16)")
            local.sync()
            self.replica.kill()
            self.primary.kill()
            self.assertEqual(local.execute("SELECT side FROM square ORDER BY 1").fetchall(), [(3.0,), (4.0,)])


if __name__ == "__main__":
    unittest.main()
