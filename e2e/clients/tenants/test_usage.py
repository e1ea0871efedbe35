"""Totals count each statement once wherever it runs, and a suspension holds on every way in."""

import json
import unittest
from contextlib import closing
from typing import Any

from harness.hrana import Client, execute
from harness.mysql import MySql
from harness.waiting import wait_for
from tenancy import Cluster, node, trio, two_shards

SCAN = "SELECT count(*) FROM t WHERE v LIKE '%x%'"
INSERT = "INSERT INTO t VALUES ('y')"
FORBIDDEN = "TIDEGATE_FORBIDDEN"


def fill(c: Cluster, shard: str = "") -> None:
    c.create("shop", shard)
    c.sql("shop", "CREATE TABLE t (v TEXT)")
    c.sql("shop", "INSERT INTO t VALUES " + ", ".join(["('x')"] * 200))


def totals(c: Cluster) -> tuple[int, int, int]:
    (line,) = c.admin("databases/usage?name=shop")["databases"]
    return line["requests"], line["rows_scanned"], line["rows_written"]


def send(c: Cluster, baton: str | None, *texts: str) -> Any:
    return c.call("/db/shop/v2/pipeline", {"baton": baton, "requests": [execute(sql) for sql in texts]}).body


class Usage(unittest.TestCase):
    def test_totals_outlast_a_stop_and_a_crash(self) -> None:
        with node() as c:
            fill(c)
            server, (requests, scanned, written) = c.primary(), totals(c)
            self.assertEqual((requests, written), (2, 200))
            result = c.execute("shop", SCAN).body["results"][0]["response"]["result"]
            self.assertEqual((result["rows_read"], result["rows_scanned"]), (1, 200))
            for end in (server.stop, server.kill):
                end()
                with (server.data / "databases.usage").open("a") as file:
                    file.write('["shop",[[1,')
                server.start()
                server.wait_ready()
                self.assertEqual(totals(c), (3, scanned + 200, 200))
            self.assertEqual(c.call("/v1/namespaces/shop/stats").body["rows_read_count"], scanned + 200)
            self.assertIn("shop", c.command("db", "usage"))

    def test_reads_by_key_and_copied_tables_count(self) -> None:
        with node() as c:
            fill(c)
            c.sql("shop", "CREATE TABLE k (name TEXT UNIQUE, v)")
            c.sql("shop", "INSERT INTO k VALUES ('a', 1)")
            for sql, scanned, written in (
                ("SELECT v FROM t WHERE rowid = 4", 1, 0),
                ("SELECT v FROM t WHERE rowid = 4", 1, 0),
                ("SELECT v FROM k WHERE name = 'a'", 1, 0),
                ("SELECT v FROM t WHERE rowid > 100", 100, 0),
                ("SELECT b.v FROM t a JOIN t b ON b.rowid = a.rowid + 1", 400, 0),
                ("CREATE TABLE IF NOT EXISTS u AS SELECT * FROM t", 200, 200),
                ("CREATE TABLE IF NOT EXISTS u AS SELECT * FROM t", 0, 0),
            ):
                with self.subTest(sql):
                    before = totals(c)
                    c.sql("shop", sql)
                    after = totals(c)
                    self.assertEqual((after[1] - before[1], after[2] - before[2]), (scanned, written))

    def test_every_result_has_its_scanned_rows_and_probes_are_free(self) -> None:
        with trio() as c:
            fill(c)
            texts = ("BEGIN IMMEDIATE", SCAN, "UPDATE t SET v = 'x' WHERE v LIKE 'z%'", "COMMIT")
            batch = {"steps": [{"stmt": {"sql": sql}} for sql in texts]}
            for at in (c.primary(), c.replica()):
                result = c.execute("shop", texts[2], at).body["results"][0]["response"]["result"]
                self.assertEqual(result["rows_scanned"], 200)
                reply = c.call("/db/shop/v2/pipeline", {"requests": [{"type": "batch", "batch": batch}]}, at)
                steps = reply.body["results"][0]["response"]["result"]["step_results"]
                self.assertEqual(sum(it["rows_scanned"] for it in steps), 400)
                with Client(at.client_port) as client:
                    client.connection.request("POST", "/db/shop/v3/cursor", json.dumps({"batch": batch}))
                    entries = [json.loads(line) for line in client.connection.getresponse()]
                ends = [it["rows_scanned"] for it in entries if it.get("type") == "step_end"]
                self.assertEqual(ends, [0, 200, 200, 0])
            with closing(MySql(c.replica().mysql_port, database="shop")) as mysql:
                mysql.run(SCAN)
                before = totals(c)
                # The replica asks its primary whether the table has been created meanwhile.
                self.assertRaisesRegex(Exception, "missing", mysql.run, "INSERT INTO missing VALUES (1)")
                self.assertEqual(totals(c), before)

    def test_a_suspension_holds_for_open_sessions_and_the_next_database(self) -> None:
        with node() as c:
            fill(c)
            baton = send(c, None, "BEGIN", INSERT)["baton"]
            c.command("db", "suspend", "shop", "--read-only")
            self.assertIn(FORBIDDEN, json.dumps(send(c, baton, "COMMIT")))
            self.assertIn(FORBIDDEN, json.dumps(c.execute("shop", INSERT).body))
            self.assertEqual(c.sql("shop", "SELECT count(*) FROM t"), [("200",)])

            config, blocked = "/v1/namespaces/shop/config", {"block_reads": True, "block_writes": True}
            self.assertEqual(c.call(config, {**blocked, "jwt_key": "k"}).status, 400)
            with closing(MySql(c.primary().mysql_port, database="shop")) as mysql:
                mysql.run(SCAN)
                self.assertEqual(c.call(config, blocked).status, 200)
                self.assertRaisesRegex(Exception, "suspended", mysql.run, SCAN)
            self.assertTrue(c.call(config).body["block_reads"])
            self.assertEqual(c.call("/db/shop/v1/changes").status, 403)
            c.admin("databases/fork", {"from": "shop", "name": "copy"}, status=403)
            c.admin("databases/signup", {"template": "shop", "name": "copy"}, status=403)

            c.admin("databases/drop", {"name": "shop"})
            c.create("shop")
            self.assertIn(FORBIDDEN, json.dumps(c.execute("shop", "SELECT 1").body))
            c.command("db", "resume", "shop")
            c.sql("shop", "CREATE TABLE t (v TEXT)")

    def test_totals_and_access_follow_a_move_and_a_failover(self) -> None:
        with two_shards() as c:
            fill(c, "s1")
            ways = (c.replica("s1"), c.replica("s2"))
            for way in ways:
                c.sql("shop", INSERT, way)
                c.sql("shop", SCAN, way)
            before = totals(c)
            self.assertEqual((before[0], before[2]), (6, 202))
            c.admin("databases/access", {"name": "shop", "access": "read_only"}, ways[1])
            c.move("shop", "s2")
            self.assertEqual(totals(c), before)
            for way in ways:
                self.assertIn(FORBIDDEN, json.dumps(c.execute("shop", INSERT, way).body))
            listed = c.admin("databases")["databases"]
            self.assertEqual([it["access"] for it in listed if it["state"] == "live"], ["read_only"])
            c.primary("s2").kill()
            wait_for("a new primary", lambda: c.call("/admin/v1/databases/usage?name=shop").status == 200)
            self.assertEqual(totals(c), before)
