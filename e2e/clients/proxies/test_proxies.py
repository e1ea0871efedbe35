"""Clients and commands behind each proxy of docs/proxies.md, which takes the nodes in turn."""

import json
import os
import sqlite3
import subprocess
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from harness import guides
from harness.hrana import Client, Hrana
from harness.proxies import Proxy
from harness.servers import Node, managed_cluster
from harness.sessions import SqlError
from harness.waiting import wait_for

WITHOUT_HEADERS = {r".*Tidegate-.*\n": ""}


class Behind:
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *flags, edits=None):
        self.nodes = self.enterContext(managed_cluster("--lease=4s", *flags))
        self.primary = wait_for("a settled primary", lambda: next(filter(self.is_settled, self.nodes), None))
        self.proxy = self.enterContext(Proxy(self.program, self.nodes, edits))

    def is_settled(self, node):
        return node.is_primary() and all(it["in_sync"] and it["votes"] for it in node.status()["control"]["members"])

    def command(self, *words, exit_code=0):
        variables = os.environ | {"TIDEGATE_URL": self.proxy.url}
        ran = subprocess.run(
            [os.environ["TIDEGATE_BIN"], *words], cwd=self.directory, env=variables, capture_output=True, text=True, check=False
        )
        self.assertEqual(ran.returncode, exit_code, f"{words}: {ran.stdout}{ran.stderr}")
        return ran.stderr if exit_code else ran.stdout

    def sqlite_file(self, name, size):
        with closing(sqlite3.connect(self.directory / name)) as file:
            file.executescript(f"CREATE TABLE t (a); INSERT INTO t VALUES (zeroblob({size}))")
        return name

    def test_commands_stay_with_one_node_without_help_from_the_proxy(self):
        self.start(edits=WITHOUT_HEADERS)
        with Client(self.proxy.port) as client:
            self.assertEqual({client.call("/status").body["node"] for _ in range(6)}, {"n1", "n2", "n3"})
        self.command("sql", "-c", "CREATE TABLE t (a); INSERT INTO t VALUES ('kept')")
        self.primary.converge()
        for _ in self.nodes:
            self.assertIn("kept", self.command("sql", "-c", ".dump"))
            for name in "converge", "scrub", "compact":
                self.command(name)

    def test_commands_work_with_the_manuals_configuration(self):
        self.start(f"--backup-to={self.directory}/archive")
        self.command("sql", "-c", "CREATE TABLE t (id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES (1, 1)")
        self.command("backfill", "-c", "UPDATE t SET a = 2")
        for _ in self.nodes:
            report = self.command("converge")
            self.assertTrue(all(it.name in report for it in self.nodes if it is not self.primary), report)
        self.command("backup", "--file", "copy.db")
        self.command("db", "enable")
        for name, size in ("small", 10), ("large", 3_000_000):
            self.command("db", "import", name, self.sqlite_file(name, size))
            self.assertIn(str(size), self.command("sql", "--database", name, "-c", "SELECT length(a) FROM t"))
        (self.directory / "migrations").mkdir()
        (self.directory / "migrations/1_u.sql").write_text("CREATE TABLE u (a);")
        for line in [
            *("status", "members", "history", "health", "top --once", "scrub --all", "compact --database large"),
            *("db create shop", "db fork small twin", "db migrate migrations", "db list", "db usage", "db drop twin"),
            *("converge", "converge --database shop", "backup", "backup base", "backup --to elsewhere", "switchover"),
        ]:
            self.command(*line.split())
        for step in guides.steps("proxies.md", {"http://10.0.0.9:8080": self.proxy.url}):
            self.assertIn("n2 is drained", step.run(self.directory))
        self.assertFalse(any(it.status()["draining"] for it in self.nodes))
        self.assertEqual(json.loads(self.command("status", "--output=json", f"{self.proxy.url}/node/n3"))["node"], "n3")

    def test_transactions_are_whole_across_a_failover(self):
        self.start()
        self.command("sql", "-c", "CREATE TABLE t (a)")

        def begin(number):
            stream = Hrana(self.proxy.port)
            for sql in "BEGIN IMMEDIATE", f"INSERT INTO t VALUES ({number})", f"INSERT INTO t VALUES ({number})":
                stream.run(sql)
            return stream

        for number in range(3):
            begin(number).run("COMMIT")
        interrupted = begin(-1)
        self.primary.kill()
        survivors = [it for it in self.nodes if it is not self.primary]
        wait_for("the failover", lambda: any(map(Node.is_primary, survivors)) and all(map(Node.is_ready, survivors)))
        wait_for("the proxy to notice", self.reaches_a_node)
        self.assertRaises(SqlError, interrupted.run, "COMMIT")
        for number in range(3, 6):
            begin(number).run("COMMIT")
        with Client(self.proxy.port) as client:
            self.assertEqual(client.run("SELECT a, count(*) FROM t GROUP BY a"), [(it, 2) for it in range(6)])
        for node in survivors:
            node.kill()
        for words in ["status"], ["converge"], ["sql", "-c", "SELECT 1"], ["db", "list"], ["backup"]:
            message = self.command(*words, exit_code=1 if words == ["backup"] else 3)
            self.assertRegex(message, r"^[^<]*a proxy answered with status 50[23]: [^<]*no node[^<]*$")

    def reaches_a_node(self):
        with Client(self.proxy.port) as client:
            client.connection.request("GET", "/readyz")
            return client.connection.getresponse().status == 200

    def test_suites_of_clients_pass(self):
        self.start("--result-bytes-max=8MiB", "--streaming-bytes-max=1GiB")
        # Sessions are listed for each node, and the test of kills does not know the node of its WebSocket.
        cases = [f"cases/{it.name}" for it in Path("../node/cases").glob("*.test.js") if it.name != "kill.test.js"]
        for suite in ["../node/test", *cases], ["../python/test"]:
            subprocess.run(["bash", *suite], env=os.environ | {"TIDEGATE_URL": self.proxy.url}, check=True)


class Nginx(Behind, unittest.TestCase):
    program = "nginx"

    def test_commands_name_the_limit_that_an_upload_exceeds(self):
        self.start(edits={"client_max_body_size 0;": ""})
        self.command("db", "enable")
        message = self.command("db", "import", "large", self.sqlite_file("large", 3_000_000), exit_code=1)
        self.assertRegex(message, r"^[^<]*client_max_body_size[^<]*$")


class HAProxy(Behind, unittest.TestCase):
    program = "haproxy"
