"""Customers with a size limit may exceed it for a while, and together leave half of the free disk space."""

import json
import shutil
import subprocess
import unittest
from pathlib import Path

from harness.evidence import scratch_directory
from harness.hrana import execute
from harness.mysql import MySql
from harness.servers import Node
from harness.sessions import SqlError
from tenancy import Cluster

REFUSAL = "the disk cannot spare"


def rows(megabytes):
    return f"SELECT zeroblob(10000) AS v FROM generate_series(1, {megabytes * 100})"


def insert(megabytes):
    return f"INSERT INTO t {rows(megabytes)}"


class SharedDisk(unittest.TestCase):
    def setUp(self):
        enter = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*enter, "true"], check=False).returncode:
            self.skipTest("a small volume needs a mount namespace")
        self.cluster = Cluster(self.enterContext(scratch_directory()), tokens=False, archive=False)
        self.node = node = Node("n1", *self.cluster.flags)
        node.data.mkdir()
        script = """
            mount -t tmpfs -o size=160m,mode=700 none "$0"
            mount -t tmpfs -o size=40m none "$TMPDIR"
            exec "$@"
        """
        temporary = self.enterContext(scratch_directory())
        node.command[:0] = [*enter, "env", f"TMPDIR={temporary}", "sh", "-ec", script, str(node.data)]
        self.enterContext(node).wait_ready()
        self.cluster.enable([node])
        self.volume = Path(f"/proc/{node.process.pid}/root{node.data}")
        for name in ("ann", "bob"):
            self.cluster.create(name)
            self.cluster.command("db", "set", name, "--size-limit=1MB")
            self.cluster.sql(name, "CREATE TABLE t (v BLOB)")

    def send(self, name, *texts, baton=None):
        body = {"baton": baton, "requests": [execute(sql) for sql in texts]}
        return self.cluster.call(f"/db/{name}/v2/pipeline", body).body

    def test_every_kind_of_transaction_is_stopped_and_leaves_nothing(self):
        self.cluster.sql("ann", "INSERT INTO t SELECT value FROM generate_series(1, 30)")
        for texts in (
            [insert(300)],
            ["BEGIN", *[insert(10)] * 20, "COMMIT"],
            [f"CREATE TABLE u AS {rows(300)}"],
            [f"CREATE TEMP TABLE u AS {rows(300)}"],
        ):
            with self.subTest(texts[0]):
                self.assertIn(REFUSAL, json.dumps(self.send("ann", *texts)))
        with self.subTest("whole"):
            batch = {"steps": [{"stmt": {"sql": sql}} for sql in ("BEGIN", insert(300), "COMMIT")]}
            reply = self.cluster.call("/db/ann/v2/pipeline", {"requests": [{"type": "batch", "batch": batch}]})
            self.assertIn(REFUSAL, json.dumps(reply.body))
        with self.subTest("MySQL"), MySql(self.node.mysql_port, database="ann") as mysql:
            sql = "INSERT INTO t SELECT REPEAT('x', 10000) FROM t a, t b, t c"
            self.assertRaisesRegex(SqlError, f"{REFUSAL}|size limit may take half", mysql.run, sql)
        self.cluster.sql("ann", "INSERT INTO t VALUES (1)")
        self.assertEqual(self.cluster.sql("ann", "SELECT count(*) FROM t"), [("31",)])
        self.assertEqual(self.cluster.sql("ann", "SELECT name FROM sqlite_schema WHERE name = 'u'"), [])

    def test_customers_share_one_overdraft(self):
        free = shutil.disk_usage(self.volume).free
        held = self.send("ann", "BEGIN", insert(60))
        self.assertNotIn("error", json.dumps(held))
        self.assertIn(REFUSAL, json.dumps(self.send("bob", "BEGIN", insert(45))))
        self.assertGreater(shutil.disk_usage(self.volume).free, free * 0.45)
        self.cluster.sql("bob", "INSERT INTO t VALUES (1)")

    def test_a_transaction_may_exceed_its_limit_for_a_while(self):
        self.assertNotIn("error", json.dumps(self.send("ann", "BEGIN", insert(15), "DELETE FROM t", "COMMIT")))

    def test_sorts_are_bounded_and_give_their_share_back(self):
        sort = "SELECT count(*) FROM (SELECT 1 FROM generate_series(1, {}) GROUP BY randomblob(1000))"
        self.assertIn("free space in TMPDIR", json.dumps(self.send("ann", sort.format(100_000))))
        self.assertEqual(self.cluster.sql("ann", sort.format(10_000)), [("10000",)])
