"""What a stream carries, where it begins, and when it ends."""

import json
import sys
import threading
import unittest
from contextlib import closing
from urllib.parse import quote as escape

import pymysql
from consumers import Copy, Feed, Program, database, from_page, mirrored, sql, tidegate
from harness.ports import HOST
from harness.servers import Node, pair, single_node
from harness.waiting import wait_for

STEPS = [
    [
        "CREATE TABLE Notes (id INTEGER PRIMARY KEY AUTOINCREMENT, v)",
        "CREATE TABLE tags (k TEXT PRIMARY KEY, v UNIQUE)",
    ],
    [
        (
            "INSERT INTO notes (v) VALUES (NULL), (1), (1.0), (-0.0), (1e300), (0.1), (x''), (x'00ff0a'), (''), "
            "(9007199254740993), (-9223372036854775808), ('ä😀\"\\'), (CAST(x'61ff' AS TEXT)), "
            "('a' || char(10, 10) || 'data: {}' || char(13, 10, 0, 11, 27, 133, 8232, 8233) || 'event: reset')"
        ),
        "INSERT INTO notes VALUES (-9223372036854775808, 'first'), (9223372036854775807, 'last')",
    ],
    ["INSERT INTO tags VALUES ('a', 1), ('b', 2), ('c', 3)"],
    ["DELETE FROM tags WHERE k = 'c'", "INSERT INTO tags VALUES ('reused rowid', 3)"],
    ["REPLACE INTO tags VALUES ('a', 2)", "UPDATE tags SET k = 'changed key' WHERE v = 3"],
    ["UPDATE notes SET id = 100 WHERE id = 2", "DELETE FROM notes WHERE id = 9223372036854775807"],
    ["ALTER TABLE tags ADD COLUMN extra DEFAULT 7", "CREATE INDEX by_extra ON tags (extra)"],
    ['ALTER TABLE notes RENAME COLUMN v TO "a\nb"'],
    [
        "BEGIN",
        "ALTER TABLE tags RENAME TO x",
        "ALTER TABLE notes RENAME TO tags",
        "ALTER TABLE x RENAME TO notes",
        "COMMIT",
    ],
    ['CREATE TABLE "a,""b" (rowid, oid)', "INSERT INTO \"a,\"\"b\" VALUES ('x', 'y')", "DELETE FROM notes"],
    ["DROP TABLE tags"],
    ["CREATE TABLE tags (other)", "INSERT INTO tags VALUES (1)"],
    ["INSERT INTO tags SELECT value FROM generate_series(1, 1000)"],
    ["UPDATE tags SET other = 0 WHERE rowid = 5", "DELETE FROM Tags", "INSERT INTO tags VALUES ('after clearing')"],
]
ACCOUNTS = 12_000


class Feeds(unittest.TestCase):
    def feed(self, node, query="", headers=None):
        return self.enterContext(closing(Feed(node, query, headers)))

    def test_live_resumed_and_new_copies_equal_the_database_on_both_nodes(self):
        nodes = self.enterContext(pair())
        primary = nodes[0]
        live = [(self.feed(node, "rows=true&since=start"), Copy()) for node in nodes]
        resumed, filtered = Copy(), Copy()
        resumed.position = filtered.position = "start"
        for number, statements in enumerate(STEPS):
            sql(primary, *statements)
            expected, node = database(primary), nodes[number % 2]
            for feed, copy in live:
                feed.catch_up(copy, primary)
                self.assertEqual(copy.tables, expected, statements)
            headers = {"last-event-id": resumed.position}
            self.feed(node, "rows=true&since=start", headers).catch_up(resumed, primary)
            self.assertEqual(resumed.tables, expected, statements)
            wait_for("the replica", lambda expected=expected: database(nodes[1]) == expected, rows=True)
            tables = escape('TAGS,"a,""b"')
            self.feed(node, f"tables={tables}&since={filtered.position}").catch_up(filtered, primary)
            rowids = {name: {rowid: {} for rowid in rows} for name, rows in expected.items() if name != "notes"}
            self.assertEqual(filtered.tables, rowids, statements)
        self.assertEqual([copy.resets for copy in (resumed, filtered, live[1][1])], [["start"]] * 3)

    def test_internal_and_temporary_tables_never_appear_and_bad_requests_are_refused(self):
        node = self.enterContext(single_node())
        live = self.feed(node, "rows=true")
        with pymysql.connect(host=HOST, port=node.mysql_port, user="app", autocommit=True, ssl_disabled=True) as mysql:
            for statement in (
                "CREATE TABLE Items (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(9), price DECIMAL(6, 2))",
                "CREATE TEMPORARY TABLE scratch (a INT)",
                "INSERT INTO scratch VALUES (1)",
                "ALTER TABLE Items MODIFY name VARCHAR(20) NOT NULL",
                "INSERT INTO Items (name, price) VALUES ('rope', 1.5)",
            ):
                mysql.cursor().execute(statement)
            sql(node, "CREATE VIEW cheap AS SELECT * FROM items", "UPDATE items SET price = 9e999")
            for feed in (live, self.feed(node, "rows=true&since=start")):
                events = feed.catch_up(Copy(), node)
                self.assertEqual({event["table"] for event in events if "table" in event}, {"Items"})
                [*_, put] = (event for event in events if event["type"] == "put")
                self.assertEqual(put["row"], {"id": 1, "name": "rope", "price": {"real": "Infinity"}})
        self.assertIsNone(self.feed(node, "tables=missing").batch()[0]["sql"])
        many = ",".join(f"t{number}" for number in range(1001))
        for query in (
            *(f"tables={name}" for name in ("", "_tidegate_answers", "turso_cdc", "mysql_schema", "cheap", many)),
            *("table=items", "rows=yes", "since=", "since=12", "seen=start", "tables=a&tables=b"),
        ):
            self.assertEqual(self.feed(node, query).response.status, 400, query)

    def test_every_position_is_a_committed_state_also_in_the_middle_of_large_changes(self):
        nodes = self.enterContext(pair())
        fill = f"SELECT value, 0, hex(randomblob(20)) FROM generate_series(1, {ACCOUNTS})"
        sql(nodes[0], "CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance, note)", f"INSERT INTO accounts {fill}")
        wait_for("the replica", lambda: database(nodes[1]) == database(nodes[0]), rows=True)
        feeds = [(self.feed(node, "rows=true&since=start"), Copy()) for node in nodes]

        def write():
            for number in range(1, 41):
                ends = f"id IN ({number}, {ACCOUNTS - number})"
                sql(nodes[0], f"UPDATE accounts SET balance = balance + iif(id < 100, 1, -1) WHERE {ends}")
                if number == 10:
                    sql(nodes[0], "ALTER TABLE accounts ADD COLUMN more")
                if number == 30:
                    # More keys than one page has, which a replica logs as one entry.
                    sql(
                        nodes[0],
                        "BEGIN",
                        f"INSERT INTO accounts SELECT id + {ACCOUNTS}, -1, note, 0 FROM accounts",
                        f"UPDATE accounts SET balance = balance + 1 WHERE id <= {ACCOUNTS}",
                        "COMMIT",
                    )
            sql(nodes[0], "CREATE TABLE done (a)")

        writer = threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        for feed, copy in feeds:
            while "done" not in copy.tables:
                for event in feed.batch():
                    copy.apply(event)
                accounts = copy.tables["accounts"].values()
                self.assertIn(len(accounts), (ACCOUNTS, 2 * ACCOUNTS))
                self.assertEqual(sum(int(account["balance"]) for account in accounts), 0)
        expected = database(nodes[0])
        self.assertTrue(all(copy.tables == expected for _, copy in feeds))

    def test_a_subscriber_that_stops_reading_holds_up_nothing_and_gets_reset(self):
        node = self.enterContext(single_node("--changes-retention=0s", "--log-keep-rows=100"))
        sql(node, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)")
        stalled, copy = self.feed(node, "rows=true&since=start"), Copy()
        stalled.catch_up(copy, node)
        # More than the sockets and the outbox hold.
        sql(node, "INSERT INTO t SELECT value, zeroblob(400000) FROM generate_series(1, 100)")
        other = self.feed(node, "tables=t")
        other.batch()

        def is_trimmed():
            sql(node, "INSERT INTO t SELECT NULL, 0 FROM generate_series(1, 100)")
            return json.loads(node.health("/status"))["log"]["floor_seq"] > 1000

        wait_for("the log to be trimmed", is_trimmed)
        sql(node, "DELETE FROM t WHERE id < 1000")
        stalled.catch_up(copy, node)
        self.assertEqual((copy.resets[:2], copy.tables), (["start", "trimmed"], database(node)))

    def test_the_log_is_retained_on_both_nodes_and_across_a_restart(self):
        primary, replica = self.enterContext(pair())
        sql(primary, "CREATE TABLE t (a)", "CREATE TABLE busy (a)")
        copy = Copy()
        with closing(Feed(replica, "since=start")) as feed:
            feed.catch_up(copy, primary)
            wait_for("the primary to be told", (primary.directory / "data/changes.used").exists)
        primary.kill()
        primary.start()
        primary.wait_ready()
        sql(primary, "INSERT INTO t VALUES (1)", "INSERT INTO busy SELECT 0 FROM generate_series(1, 25000)")
        wait_for("the replica to reconnect", lambda: tidegate("converge", primary.url).returncode == 0)
        for node in (primary, replica):
            events = self.feed(node, f"tables=t&since={copy.position}").batch()
            self.assertEqual([event["type"] for event in events], ["put", "position"])

    def test_streams_end_with_their_token_at_a_drain_and_at_shutdown_and_their_number_is_limited(self):
        node = Node("primary", "--role=primary", "--changes-subscribers-max=2")
        file = node.directory / "tokens"
        tokens = {
            name: tidegate("token", "create", name, "--role=read", f"--file={file}").stdout.strip()
            for name in ("kept", "revoked")
        }
        node.command.append(f"--tokens-file={file}")
        self.enterContext(node).wait_ready()

        def subscribe(name, **headers):
            return self.feed(node, headers={"authorization": f"Bearer {tokens[name]}", **headers})

        self.assertEqual(self.feed(node).response.status, 401)
        kept, revoked = subscribe("kept"), subscribe("revoked")
        self.assertEqual(subscribe("kept").response.status, 503)
        self.assertEqual(subscribe("kept", accept="text/event-stream").end()["code"], "TIDEGATE_OVERLOADED")
        tidegate("token", "revoke", "revoked", f"--file={file}")
        self.assertEqual(revoked.end()["code"], "TIDEGATE_UNAUTHENTICATED")
        self.assertEqual(revoked.response.read(), b"\n")
        tidegate("drain", "--url", f"unix:{node.directory}/data/local.sock")
        self.assertIn("drained", kept.end()["message"])
        last = subscribe("kept")
        last.batch()
        node.process.terminate()
        self.assertIn("shutting down", last.end()["message"])
        self.assertEqual(node.process.wait(), 0)

    def test_the_consumers_of_the_manual_follow_a_node_through_a_restart(self):
        node = self.enterContext(single_node())
        folder = node.directory
        sql(node, *STEPS[0], *STEPS[1], *STEPS[2])
        from_page("js", folder / "cache.mjs")
        (folder / "main.mjs").write_text(
            'import { cache } from "./cache.mjs";\n'
            "const print = (rows) => console.log(JSON.stringify(Array.from(rows.values(), (row) => row.k)));\n"
            'cache(process.argv[2], "tags", print);\n'
            "setInterval(() => {}, 1000);\n"
        )
        cache = Program(
            folder / "cache", "node", "--experimental-eventsource", "--no-warnings", folder / "main.mjs", node.url
        )
        self.addCleanup(cache.close)
        mirror = from_page("python", folder / "mirror.py")
        self.addCleanup(Program(folder / "mirror", sys.executable, mirror, folder / "copy.db", node.url).close)

        def wait_equal(keys):
            wait_for(f"the cache to hold {keys}", lambda: cache.log.read_text().endswith(keys + "\n"), rows=True)
            wait_for(
                "the copy", lambda: (folder / "copy.db-wal").exists() and mirrored(folder / "copy.db") == database(node), rows=True
            )

        wait_equal('["a","b","c"]')
        node.process.terminate()
        node.process.wait()
        node.start()
        node.wait_ready()
        sql(node, *STEPS[3], *STEPS[4], *STEPS[5], *STEPS[6])
        wait_equal('["changed key","a"]')
