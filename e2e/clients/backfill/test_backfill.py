"""A backfill changes each row once, as the whole statement does in SQLite."""

import os
import signal
import sqlite3
import subprocess
import unittest
from contextlib import closing

from harness.hrana import Hrana
from harness.servers import pair, single_node
from harness.usage import peak_mib
from harness.waiting import wait_for

DAEMON = os.environ["TIDEGATE_BIN"]
SCHEMA = """
CREATE TABLE t (id INTEGER PRIMARY KEY, n NOT NULL, s);
WITH RECURSIVE c(v) AS (SELECT -20 UNION ALL SELECT v + 1 FROM c WHERE v < 77) INSERT INTO t SELECT v * 3, 0, v FROM c;
INSERT INTO t VALUES (9223372036854775807, 0, 1), (-9223372036854775808, 0, 2);
CREATE TABLE "w x" (a TEXT COLLATE NOCASE, b, n, PRIMARY KEY (a DESC, b)) WITHOUT ROWID;
INSERT INTO "w x" SELECT char(65 + abs(s) % 5 + 32 * (s & 1)), id, 0 FROM t;
CREATE TABLE hidden (rowid, n);
INSERT INTO hidden SELECT NULL, s FROM t;
CREATE TABLE copy (k UNIQUE, n);
CREATE TABLE tree (id INTEGER PRIMARY KEY, up REFERENCES tree ON DELETE SET NULL);
CREATE TABLE child (k REFERENCES copy (k) ON DELETE CASCADE);
CREATE VIEW v AS SELECT * FROM t;
"""


def tidegate(*arguments, code=0):
    ran = subprocess.run([DAEMON, *arguments], capture_output=True, text=True, check=False, timeout=300)
    assert ran.returncode == code, (arguments, ran.returncode, ran.stdout, ran.stderr)
    return ran.stdout or ran.stderr


def rows(node, sql):
    with closing(Hrana(int(node.url.rsplit(":", 1)[1]))) as session:
        return [tuple(map(str, row)) for row in session.run(sql)]


class Backfill(unittest.TestCase):
    def test_ranges_do_what_the_whole_statement_does(self):
        with single_node() as node, closing(sqlite3.connect(":memory:")) as oracle:
            tidegate("sql", node.url, "-c", SCHEMA)
            oracle.executescript(SCHEMA)
            for sql in [
                "UPDATE copy SET n = 1",
                "update T set n = n + 1; -- where",
                "UPDATE t AS x SET n = n + length(' WHERE é') WHERE x.s < 0 OR s > 50 -- limit",
                "UPDATE [w x] SET n = n + (SELECT max(s) FROM t WHERE t.id = b)",
                "UPDATE hidden SET n = n + length(x'00ff')",
                "INSERT INTO copy SELECT a.id, h.n FROM t a LEFT JOIN hidden h ON h.n = a.s + 70 AND h.n > 9",
                "INSERT INTO copy SELECT s, 1 FROM t WHERE s ON CONFLICT (k) DO UPDATE SET n = copy.n + 1 WHERE k > 0",
                "UPDATE t SET n = t.n + c.n FROM copy c WHERE c.k = t.id AND c.n IS NOT NULL",
                "INSERT INTO copy SELECT NULL, [order].n AS [where] FROM [w x] [order]",
                "INSERT INTO copy SELECT NULL, copy FROM t JOIN (SELECT 3 conflict, 4 copy) ON conflict IN (s, copy)",
                "DELETE FROM t WHERE s % 2",
                'DELETE FROM "w x"',
            ]:
                answer = tidegate("backfill", node.url, "--rows=30", "-c", sql)
                self.assertEqual(answer, f"done: {oracle.execute(sql).rowcount} rows changed\n", sql)
                for table in ["t", "[w x]", "hidden", "copy"]:
                    query = f"SELECT * FROM {table} ORDER BY 1, 2"
                    self.assertEqual(rows(node, query), [tuple(map(str, it)) for it in oracle.execute(query)], sql)

    def test_what_ranges_would_change_is_refused(self):
        with single_node() as node:
            tidegate("sql", node.url, "-c", SCHEMA)
            for sql, reason in [
                ("UPDATE t SET id = id + 1000", "sets the key"),
                ("UPDATE t SET n = (SELECT max(n) + 1 FROM (t))", "a second time"),
                ("UPDATE t SET n = (SELECT sum(n) FROM 't')", "a second time"),
                ("UPDATE t SET n = (SELECT sum(n) FROM (SELECT 1), 't')", "a second time"),
                ("UPDATE t SET n = (SELECT sum(n) FROM [v])", "a second time"),
                ("DELETE FROM copy WHERE k IN 'child'", "reads child"),
                ("INSERT INTO copy SELECT id, 1 FROM t FULL JOIN hidden", "FULL"),
                ("INSERT INTO copy SELECT id, 1 FROM t UNION SELECT 1, 1", "UNION"),
                ("DELETE FROM main.t WHERE s < (SELECT avg(s) FROM v)", "a second time"),
                ("DELETE FROM copy WHERE NOT EXISTS (SELECT 1 FROM child)", "reads child"),
                ("DELETE FROM tree WHERE up IS NULL", "ON DELETE"),
                ("INSERT INTO copy SELECT count(*), 1 FROM t", "aggregate"),
                ("INSERT INTO copy SELECT DISTINCT n, 1 FROM t", "DISTINCT"),
                ("INSERT INTO copy SELECT id, abs(sum(s) OVER ()) FROM t", "OVER"),
                ("INSERT INTO copy SELECT id, 1 FROM t LIMIT 5", "LIMIT"),
                ("INSERT INTO copy SELECT id, 1 FROM v", "no ordinary table"),
                ("DELETE FROM t WHERE id = ?", "parameters"),
                ("DELETE FROM t; DELETE FROM copy", "give one"),
                ("DELETE FROM t WHERE " + "(" * 2000 + "1" + ")" * 2000, "give one"),
            ]:
                self.assertIn(reason, tidegate("backfill", node.url, "-c", sql, code=3))
            self.assertEqual(rows(node, "SELECT count(*), sum(n) FROM t"), [("100", "0")])

    def test_a_large_join_searches_its_range_or_is_refused(self) -> None:
        schema = """
            CREATE TABLE b (id INTEGER PRIMARY KEY, n, s INTEGER); CREATE INDEX by_s ON b (s);
            INSERT INTO b SELECT value, 0, 1 FROM generate_series(1, 10001);
            CREATE TABLE e (k INTEGER, v); INSERT INTO e SELECT id, 2 FROM b WHERE id % 1000 = 0;
            CREATE TABLE o (k, v)"""
        update = "UPDATE b AS x SET n = v FROM e WHERE e.k = x.id AND x.s = 1"
        insert = "INSERT INTO o SELECT x.id, v FROM b x JOIN e ON e.k = x.id WHERE x.s = 1"
        done = "done: 10 rows changed\n"
        with single_node() as node:
            tidegate("sql", node.url, "-c", schema)
            for sql in (update, insert):
                self.assertIn("--allow-scans", tidegate("backfill", node.url, "-c", sql, code=3))
            self.assertEqual(tidegate("backfill", node.url, "--allow-scans", "-c", update), done)
            tidegate("sql", node.url, "-c", "CREATE INDEX by_k ON e (k)")
            for sql in (update, insert):
                self.assertEqual(tidegate("backfill", node.url, "--again", "-c", sql), done)

    def test_it_resumes_after_a_crash_and_beside_a_copy_of_itself(self):
        sql = "UPDATE t SET n = n + 1"
        with pair() as (primary, replica):
            tidegate("sql", primary.url, "-c", SCHEMA)

            def start(node):
                command = [DAEMON, "backfill", node.url, "--rows=1", "-c", sql]
                return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

            with start(primary):
                wait_for("a range", lambda: rows(primary, "SELECT 1 FROM t WHERE n"))
                primary.kill()
            primary.start()
            primary.wait_ready()
            replica.wait_ready()
            with start(primary) as one, start(replica) as other:
                self.assertIn(0, [one.wait(), other.wait()])
            self.assertIn("ended before, with 100 rows", tidegate("backfill", primary.url, "-c", f" {sql};"))
            self.assertEqual(rows(primary, "SELECT DISTINCT n FROM t"), [("1",)])
            tidegate("backfill", replica.url, "--again", "-c", sql)
            self.assertEqual(rows(primary, "SELECT DISTINCT n FROM t"), [("2",)])

    def test_it_does_not_resume_in_a_renumbered_table(self):
        make = "CREATE TABLE r (n CHECK (n < 9)); INSERT INTO r (rowid, n) VALUES (10, 0), (20, 8)"
        rebuild = "CREATE TABLE s (n); INSERT INTO s SELECT n FROM r; DROP TABLE r; ALTER TABLE s RENAME TO r"
        with single_node() as node:
            for sql, error in [(make, "CHECK"), (rebuild, "definition has changed")]:
                tidegate("sql", node.url, "-c", sql)
                self.assertIn(error, tidegate("backfill", node.url, "--rows=1", "-c", "UPDATE r SET n = n + 1", code=1))

    def test_it_waits_for_a_replica_that_lags(self):
        with pair() as (primary, replica):
            tidegate("sql", primary.url, "-c", SCHEMA)
            primary.converge()
            replica.process.send_signal(signal.SIGSTOP)
            command = [DAEMON, "backfill", primary.url, "--rows=1", "-c", "UPDATE t SET n = 1"]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as backfill:
                has_waited = any("waiting for the replica" in line for line in backfill.stderr)
                left = rows(primary, "SELECT 1 FROM t WHERE n = 0")
                replica.process.send_signal(signal.SIGCONT)
                backfill.communicate()
            self.assertTrue(has_waited and left)
            self.assertEqual(rows(primary, "SELECT DISTINCT n FROM t"), [("1",)])

    def test_a_replica_applies_one_transaction_of_more_than_an_eighth_of_its_memory(self):
        with pair("--memory=256MiB", "--write-timeout=120s") as (primary, replica):
            fill = "CREATE TABLE t (n, pad); INSERT INTO t SELECT 0, zeroblob(3000) FROM generate_series(1, 12000)"
            snapshots = replica.log().count("snapshot")
            for total, sql in enumerate([fill, "UPDATE t SET n = abs(n) + 1"]):
                tidegate("sql", primary.url, "-c", sql)
                primary.converge()
                self.assertEqual(rows(replica, "SELECT sum(n) FROM t"), [(str(total * 12000),)])
            self.assertEqual(replica.log().count("snapshot"), snapshots)
            self.assertLess(max(peak_mib(node.process.pid) for node in (primary, replica)), 256)
