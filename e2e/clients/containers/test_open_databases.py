"""Nodes in small containers hold more filled databases than fit into their memory at once."""

import re
import sqlite3
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

from harness.hrana import CLOSE, Hrana, execute, responses, rows_of
from harness.servers import Node
from harness.sessions import SqlError
from harness.usage import memory_mib
from harness.waiting import wait_for

TABLE = "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b)"
FILL = "INSERT INTO t(a, b) SELECT value, zeroblob(1000) FROM generate_series(1, {})"
COUNT = "SELECT count(*) FROM t"


def run(node, database, sql):
    reply = node.call(f"/db/{database}/v3/pipeline", {"requests": [execute(sql), CLOSE]})
    return rows_of(responses(reply, execute(sql))[0]["result"])


def is_served(node, database, sql):
    try:
        run(node, database, sql)
    except SqlError as error:
        if error.code not in ("TIDEGATE_OVERLOADED", "TIDEGATE_TOO_LARGE"):
            raise
        return False
    return True


def open_databases(node):
    return int(re.search(r'tidegate_databases\{.*state="open".*\} (\d+)', node.health("/metrics"))[1])


class OpenDatabases(unittest.TestCase):
    def start(self, name, mib, *flags):
        node = Node(name, "--ack-timeout=100s", *flags)
        cgroup = node.contain(mib)
        self.enterContext(node)
        self.addCleanup(lambda: self.assertEqual(cgroup.oom_kills(), 0, name))
        return node

    def cluster(self, mib, *of_replicas):
        nodes = [self.start("primary", mib, "--role=primary", f"--ack={len(of_replicas)}")]
        for number, limit in enumerate(of_replicas):
            nodes.append(self.start(f"r{number}", limit, "--role=replica", f"--primary={nodes[0].peer_url}"))
        for node in nodes:
            node.wait_ready()
        return nodes

    def create(self, node, count, rows=0):
        self.assertEqual(node.call("/admin/v1/databases/enable", {}).status, 200)
        names = [f"shop{it}" for it in range(count)]
        for name in names:
            self.assertEqual(node.call("/admin/v1/databases/create", {"name": name}).status, 200)
            run(node, name, TABLE)
            run(node, name, FILL.format(rows))
        return names

    def test_one_client_fills_many_and_is_never_refused(self):
        (node,) = self.cluster(256)
        for name in self.create(node, 130, 2000):
            self.assertEqual(run(node, name, COUNT), [(2000,)])

    def test_a_smaller_replica_closes_copies_and_still_confirms_every_write(self):
        primary, replica = self.cluster(2048, 96)
        names = self.create(primary, 70, 1000)
        self.assertLess(open_databases(replica), open_databases(primary) - 5)
        for name in names:
            run(primary, name, FILL.format(1))
        for name in names:
            self.assertEqual(run(replica, name, COUNT), [(1001,)])

    def test_a_replica_keeps_open_the_database_of_a_forwarded_transaction(self):
        primary, replica = self.cluster(2048, 96)
        first, *others = self.create(primary, 70, 1000)
        with closing(Hrana(replica.client_port, f"/db/{first}")) as session:
            session.run("BEGIN IMMEDIATE")
            session.run(FILL.format(1))
            for name in others:
                run(primary, name, FILL.format(1000))
            self.assertLess(open_databases(replica), open_databases(primary) - 5)
            session.run("COMMIT")
        self.assertEqual(run(primary, first, COUNT), [(1001,)])

    def test_short_statements_write_much_in_all_databases_at_once(self):
        primary, replica = self.cluster(256, 256)
        names = self.create(primary, 40)
        with ThreadPoolExecutor(len(names)) as pool:
            served = list(pool.map(lambda name: is_served(primary, name, FILL.format(10_000)), names))
        self.assertIn(True, served)
        for name, is_stored in zip(names, served, strict=True):
            self.assertEqual(run(replica, name, COUNT), [(10_000 * is_stored,)])

    def test_large_rows_reach_two_replicas_and_their_memory_is_returned(self):
        nodes = self.cluster(256, 256, 256)
        names = self.create(nodes[0], 6)
        large = "INSERT INTO t(b) VALUES (randomblob(20000000))"
        with ThreadPoolExecutor(len(names)) as pool:
            served = list(pool.map(lambda name: is_served(nodes[0], name, large), names))
        for name, is_stored in zip(names, served, strict=True):
            wait_for("room for a large row", lambda name=name: is_served(nodes[0], name, large))
            self.assertEqual(run(nodes[2], name, COUNT), [(1 + is_stored,)])
        nodes[0].converge()
        wait_for("memory to be returned", lambda: all(memory_mib(it.process.pid, "RssAnon") < 80 for it in nodes))

    def test_statements_of_many_databases_do_not_count_on_the_same_free_memory(self):
        (node,) = self.cluster(256)
        names = self.create(node, 24)
        for name in names:
            run(node, name, "CREATE VIRTUAL TABLE f USING fts5 (c)")
        for sql, clients in (
            ("INSERT INTO t(b) VALUES (randomblob(3900000))", 24),
            ("INSERT INTO t(b) VALUES (zeroblob(20000000))", 8),
            ("UPDATE t SET a = 1", 8),
            ("SELECT length(group_concat(printf('%01000d', value))) FROM generate_series(1, 20000)", 24),
            ("INSERT INTO f SELECT group_concat('w' || value, ' ') FROM generate_series(1, 200000)", 12),
        ):
            with self.subTest(sql), ThreadPoolExecutor(clients) as pool:
                self.assertIn(True, list(pool.map(partial(is_served, node, sql=sql), names[:clients])))

    def test_transactions_in_many_databases_wait_before_they_begin(self):
        (node,) = self.cluster(256)

        def is_committed(name):
            with closing(Hrana(node.client_port, f"/db/{name}")) as session:
                try:
                    session.run("BEGIN IMMEDIATE")
                except SqlError as error:
                    self.assertEqual(error.code, "TIDEGATE_OVERLOADED")
                    return False
                for sql in *[FILL.format(1500)] * 4, "COMMIT":
                    session.run(sql)
                return True

        names = self.create(node, 110)
        with ThreadPoolExecutor(len(names)) as pool:
            committed = list(pool.map(is_committed, names))
        self.assertGreater(sum(committed), 20)
        for name, is_stored in zip(names, committed, strict=True):
            self.assertEqual(run(node, name, COUNT), [(6000 * is_stored,)])

    def test_a_spilled_transaction_goes_on_after_its_commit_has_failed(self):
        primary, _ = self.cluster(256, 256)
        fill = (
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) "
            "INSERT INTO t(a, b) SELECT i, printf('%01000d', i * {}) FROM n"
        )
        read = "SELECT count(*), sum(a), sum(CAST(b AS INT)) FROM t"
        failing = ["BEGIN IMMEDIATE", fill.format(2), "SAVEPOINT s", "UPDATE t SET a = a + 1", fill.format(3)]
        failing += ["INSERT INTO c VALUES (-1)", "COMMIT", read]
        steps = ["PRAGMA foreign_keys = ON", TABLE, "CREATE TABLE c(t REFERENCES t DEFERRABLE INITIALLY DEFERRED)"]
        for remedy in ["ROLLBACK TO s"], ["ROLLBACK", "BEGIN"], ["DELETE FROM c"]:
            steps += [fill.format(1), *failing, *remedy, read, fill.format(5), "COMMIT", read, "PRAGMA integrity_check"]
            steps += ["DELETE FROM t WHERE id > 100"]
        with closing(sqlite3.connect(":memory:", isolation_level=None)) as model:
            session = self.enterContext(closing(Hrana(primary.client_port)))
            for number, sql in enumerate(steps):
                try:
                    expected = model.execute(sql).fetchall()
                except sqlite3.IntegrityError:
                    self.assertRaisesRegex(SqlError, "(?i)foreign", session.run, sql)
                else:
                    self.assertEqual(session.run(sql), expected, f"step {number}: {sql}")
        primary.converge()


if __name__ == "__main__":
    unittest.main()
