"""Consumers that know rows by their primary keys, and the other options of events."""

import json
import os
import random
import sqlite3
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

from consumers import Copy, Feed, Program, database, receiver, sql, tidegate
from harness.copies import checked_pair
from harness.hrana import Client, Hrana, execute, responses
from harness.mysql import MySql
from harness.servers import CONCURRENT, Node, managed_cluster, pair, single_node
from harness.sessions import SqlError
from harness.shards import shards
from harness.sizes import first_seed, repeat
from harness.waiting import wait_for

SEED = first_seed(1)
ON, OFF = "PRAGMA change_feed_keys = ON", "PRAGMA change_feed_keys = OFF"
KEYED = "rows=true&keys=true"
PLAIN = "CREATE TABLE t (k TEXT PRIMARY KEY, v)"
TABLES = {
    "texts": "(k TEXT PRIMARY KEY, v UNIQUE)",
    "cased": "(k TEXT COLLATE NOCASE PRIMARY KEY, v UNIQUE ON CONFLICT REPLACE)",
    "untyped": "(k PRIMARY KEY, v)",
    "pairs": "(k, v, PRIMARY KEY (V, k))",
    "clustered": "(k INTEGER PRIMARY KEY, v UNIQUE) WITHOUT ROWID",
    "numbered": "(k INTEGER PRIMARY KEY, v UNIQUE)",
    "keyless": "(k, v)",
    "children": "(k TEXT REFERENCES texts ON DELETE CASCADE ON UPDATE CASCADE, v, PRIMARY KEY (k, v))",
}
TRIGGER = (
    "CREATE TRIGGER moved AFTER INSERT ON keyless BEGIN "
    "DELETE FROM untyped WHERE k = NEW.k; UPDATE pairs SET v = v + 1 WHERE k = NEW.k; END"
)
KEYS = ["1", "2", "3", "4", "2.0", "9007199254740993", "'a'", "'A'", "'b'", "x'61'", "NULL"]


class Cache(Copy):
    """Rows by key. It never sees a rowid."""

    def apply(self, event):
        table, key = event.get("table", "").lower(), json.dumps(event.get("key"))
        if event["type"] == "put":
            one = Copy()
            one.apply(event | {"rowid": 0})
            self.tables[table][key] = one.tables[table][0]
        elif event["type"] == "gone":
            self.tables[table].pop(key, None)
        else:
            super().apply(event)


def contents(tables):
    return {name: sorted(map(str, rows.values())) for name, rows in tables.items()}


def statements(rng):
    """Many of them fail, because of a constraint or of the schema at the moment."""
    table, second = rng.sample(list(TABLES), 2)
    (k, other), v = rng.sample(KEYS, 2), rng.randrange(8)
    row = f"INTO {table} (k, v) VALUES ({k}, {v})"
    moves = (k, 99), (other, k), (99, other)
    renames = (table, "aside"), (second, table), ("aside", second)
    rare = [
        [f"DELETE FROM {table}"],
        [f"ALTER TABLE {table} ADD COLUMN c DEFAULT {v}"],
        [f"ALTER TABLE {table} DROP COLUMN c"],
        [f"DROP TABLE {table}", f"CREATE TABLE {table} {TABLES[second]}"],
        [f"ALTER TABLE {old} RENAME TO {new}" for old, new in renames],
    ]
    usual = [
        *[[f"REPLACE {row}"]] * 4,
        [f"INSERT OR IGNORE INTO children (k, v) SELECT k, {v} FROM texts"],
        [f"INSERT {row} ON CONFLICT DO UPDATE SET k = {other}"],
        [f"REPLACE INTO {table} (rowid, k, v) VALUES ({v}, {k}, {v})"],
        [f"UPDATE OR REPLACE {table} SET k = {k} WHERE v >= {v}"],
        [f"UPDATE OR REPLACE {table} SET v = {v} WHERE k IS {k}"],
        [f"UPDATE OR FAIL {table} SET k = upper(k)"],
        [f"UPDATE {table} SET rowid = rowid + 20 WHERE v = {v}"],
        [f"DELETE FROM {table} WHERE k IS {k} OR v = {v}"],
        [f"DELETE FROM {table} WHERE rowid = (SELECT max(rowid) FROM {table})", f"INSERT {row}"],
        [f"UPDATE {table} SET k = {new} WHERE k IS {old}" for old, new in moves],
        ["SAVEPOINT s", f"DELETE FROM {table}", "ROLLBACK TO s", "RELEASE s"],
    ]
    return rng.choice(rare if rng.random() < 0.03 else usual)


class Keys(unittest.TestCase):
    def feed(self, node, query):
        return self.enterContext(closing(Feed(node, query)))

    def resume(self, cache, node, primary=None):
        with closing(Feed(node, f"{KEYED}&since={cache.position or 'start'}")) as feed:
            events = feed.catch_up(cache, primary or node)
        self.assertEqual(contents(cache.tables), contents(database(primary or node)))
        return events

    def post(self, directory, *arguments):
        hook = self.enterContext(receiver())
        hook.copy = Cache()
        flags = "--rows", "--keys", "--since=start", f"--post={hook.url}", f"--position-file={directory}/position"
        program = Program(directory / "post", os.environ["TIDEGATE_BIN"], "changes", *flags, *arguments)
        self.addCleanup(program.close)
        return hook, program

    def test_caches_by_key_equal_their_tables_after_random_writes(self):
        print(repeat(SEED), flush=True)
        rng, nodes = random.Random(SEED), self.enterContext(checked_pair(*CONCURRENT * (SEED % 2 == 0)))
        sql(nodes[1], ON, *(f"CREATE TABLE {name} {body}" for name, body in TABLES.items()), TRIGGER)
        wait_for("the replica", lambda: database(nodes[1]) == database(nodes[0]), rows=True)
        live = [(self.feed(node, f"{KEYED}&since=start"), Cache()) for node in nodes]
        live.append((self.feed(nodes[0], "rows=true&since=start"), Copy()))
        roaming, gone = Cache(), 0
        for turn in range(30):
            for _ in range(3):
                texts = [text for _ in range(rng.randint(1, 8)) for text in statements(rng)]
                with suppress(SqlError):
                    sql(nodes[0], "PRAGMA foreign_keys = ON", *rng.choice([texts, ["BEGIN", *texts, "COMMIT"]]))
            sql(nodes[0], f"PRAGMA user_version = {turn + 1}")
            expected = contents(database(nodes[0]))
            for feed, cache in live:
                feed.catch_up(cache, nodes[0])
                self.assertEqual(contents(cache.tables), expected, f"seed {SEED}, turn {turn}")
            if rng.random() < 0.3:
                gone += sum(event["type"] == "gone" for event in self.resume(roaming, rng.choice(nodes), nodes[0]))
        self.assertEqual([roaming.resets, *(cache.resets for _, cache in live)], [["start"]] * 4)
        self.assertGreater(gone, 10)

    def test_concurrent_writers_leave_no_stale_key_behind_a_chain_of_replicas(self):
        primary, middle = self.enterContext(pair(*CONCURRENT))
        sql(primary, ON, "CREATE TABLE t (k TEXT PRIMARY KEY, v UNIQUE)")
        last = self.enterContext(Node("last", "--role=replica", f"--primary={middle.peer_url}"))
        last.wait_ready()
        wait_for("the table", lambda: database(last), rows=True)
        feed, live, roaming = self.feed(last, f"{KEYED}&since=start"), Cache(), Cache()

        def write(seed):
            rng = random.Random(seed)
            with closing(Hrana(primary.client_port)) as session, suppress(SqlError):
                session.run("BEGIN")
                session.run(f"UPDATE t SET k = hex(randomblob(16)) WHERE v = {rng.randrange(12)}")
                session.run(f"REPLACE INTO t VALUES (hex(randomblob(16)), {rng.randrange(12)})")
                session.run("COMMIT")
            sql(primary, f"DELETE FROM t WHERE v = {rng.randrange(24)}")

        with ThreadPoolExecutor(6) as pool:
            for turn, node in enumerate([primary, last, middle] * 2):
                list(pool.map(write, range(turn * 12, turn * 12 + 12)))
                self.resume(roaming, node, primary)
        self.assertIn("gone", [event["type"] for event in feed.catch_up(live, primary)])
        self.assertEqual((live.tables, live.resets, roaming.resets), (roaming.tables, ["start"], ["start"]))

    def test_a_webhook_keeps_a_cache_of_uuid_keys_across_kills_and_a_failover(self):
        print(repeat(SEED), flush=True)
        rng, nodes = random.Random(SEED), self.enterContext(managed_cluster("--lease=3s"))
        primary = wait_for("a primary", lambda: next(filter(Node.is_primary, nodes), None))
        sql(primary, ON, "CREATE TABLE t (k TEXT PRIMARY KEY, v UNIQUE)")
        hook, program = self.post(primary.directory, "--post-size=1kB", primary.url, *(node.url for node in nodes))

        def write(node):
            for _ in range(40):
                k, v = uuid.UUID(int=rng.getrandbits(128), version=4), rng.randrange(12)
                texts = f"REPLACE INTO t VALUES ('{k}', {v})", f"UPDATE t SET k = '{k}' WHERE v = {v}"
                sql(node, rng.choice([*texts, f"DELETE FROM t WHERE v = {v}"]))

        def wait_equal(node):
            expected = {json.dumps([row["k"].strip("'")]): row for row in database(node)["t"].values()}
            wait_for("the cache", lambda: hook.tables() == {"t": expected}, rows=True)

        for _ in range(2):
            write(primary)
            wait_equal(primary)
        # It applies a part of a unit, which the command never learns.
        hook.status, before = 500, len(hook.requests)
        write(primary)
        wait_for("a request", lambda: len(hook.requests) > before)
        program.close()
        write(primary)
        primary.kill()
        successor = wait_for("a successor", lambda: next(filter(Node.is_primary, nodes), None))
        write(successor)
        hook.status = 200
        program.start()
        wait_equal(successor)
        self.assertEqual(hook.copy.resets, ["start"])
        program.close()
        ran = tidegate("changes", successor.url, "--rows", f"--position-file={primary.directory}/position")
        self.assertEqual((ran.returncode, "--keys" in ran.stderr), (3, True), ran.stderr)

    def test_unrecorded_keys_give_a_refusal_or_a_reset_and_disturb_no_other_subscriber(self):
        node, cache, copy = self.enterContext(single_node()), Cache(), Copy()
        client = self.enterContext(Client(node.client_port))
        sql(node, PLAIN, "INSERT INTO t SELECT value, 0 FROM generate_series(1, 9)")
        plain = self.feed(node, "rows=true&since=start")
        plain.catch_up(copy, node)
        refusal = node.call("/v1/changes?keys=true")
        self.assertEqual((refusal.status, ON in refusal.body["message"]), (400, True), refusal)
        for query in ("keys=1", "generated=true", "decimals=true"):
            self.assertEqual(self.feed(node, query).response.status, 400)
        self.assertRaises(SqlError, sql, node, "PRAGMA change_feed_keys = perhaps")
        self.assertEqual(client.run("PRAGMA change_feed_keys"), [(0,)])
        sql(node, OFF, "DELETE FROM t WHERE k = '1'", ON, ON)
        self.assertEqual(client.run("PRAGMA change_feed_keys"), [(1,)])
        live = self.feed(node, f"{KEYED}&since={copy.position}")
        live.catch_up(cache, node)
        sql(node, "DELETE FROM t WHERE k = '2'")
        self.assertEqual(live.catch_up(cache, node)[0], {"type": "gone", "table": "t", "rowid": 2, "key": ["2"]})
        sql(node, "BEGIN", OFF, "DELETE FROM t WHERE k = '3'", ON, "COMMIT")
        live.catch_up(cache, node)
        sql(node, OFF, "DELETE FROM t WHERE k = '4'")
        self.assertIn(ON, live.end()["message"])
        sql(node, ON)
        self.resume(cache, node)
        self.assertIn({"type": "gone", "table": "t", "rowid": 2}, plain.catch_up(copy, node))
        self.assertEqual((cache.resets, copy.resets, copy.tables), (["keys"] * 3, ["start"], database(node)))

    def test_keys_outlast_large_changes_a_refused_commit_compaction_a_snapshot_and_a_restore(self):
        node, cache = self.enterContext(single_node()), Cache()
        child = "CREATE TABLE c (k TEXT PRIMARY KEY REFERENCES t DEFERRABLE INITIALLY DEFERRED)"
        sql(node, ON, PLAIN, "INSERT INTO t SELECT value, 0 FROM generate_series(1, 9000)")
        self.resume(cache, node)
        sql(node, "UPDATE t SET k = -k", "UPDATE t SET k = 9001 + k", "DELETE FROM t WHERE k % 3 = 0")
        self.assertEqual(tidegate("compact", node.url).returncode, 0)
        sql(node, child, "INSERT INTO c VALUES ('1')")
        with closing(Hrana(node.client_port)) as session:
            for text in ("PRAGMA foreign_keys = ON", "BEGIN", "DELETE FROM t WHERE k IN ('1', '2')"):
                session.run(text)
            self.assertRaises(SqlError, session.run, "COMMIT")
            session.run("INSERT INTO t VALUES ('1', 1)")
            session.run("COMMIT")
        node.stop()
        node.start()
        node.wait_ready()
        self.resume(cache, node)
        backup, data = node.directory / "backup", node.directory / "restored"
        for command in (("backup", node.url, "--to", backup), ("restore", backup, "--data-dir", data)):
            ran = tidegate(*command)
            self.assertEqual(ran.returncode, 0, ran.stderr)
        restored = self.enterContext(single_node(data=data))
        self.resume(cache, restored)
        sql(restored, "DELETE FROM t WHERE k = '4'")
        replica = self.enterContext(Node("replica", "--role=replica", f"--primary={restored.peer_url}"))
        replica.wait_ready()
        self.resume(cache, replica, restored)
        sql(restored, "DROP TABLE c", "DELETE FROM t")
        self.resume(cache, replica, restored)
        self.assertEqual(cache.resets, ["start", "cluster"])

    def test_former_keys_are_trimmed_with_the_log(self):
        node, cache = self.enterContext(single_node("--changes-retention=0s", "--log-keep-rows=100")), Cache()
        sql(node, ON, PLAIN, "INSERT INTO t VALUES ('first', 0)")
        self.resume(cache, node)

        def is_trimmed():
            sql(node, *["UPDATE t SET k = random()"] * 20)
            return node.status()["log"]["floor_seq"] > 100

        wait_for("the log to be trimmed", is_trimmed)
        is_trimmed()
        self.resume(cache, node)
        self.assertEqual(cache.resets, ["start", "trimmed"])
        node.stop()
        with closing(sqlite3.connect(node.data / "tidegate.db")) as db:
            self.assertGreater(db.execute("SELECT min(id) FROM _tidegate_aux_former_keys").fetchone()[0], 90)

    def test_a_named_database_takes_its_keys_to_another_shard(self):
        cluster = self.enterContext(shards())
        cluster.create("shop", "s1")
        node = cluster.primary("s1")

        def run(*texts):
            requests = [*map(execute, texts), {"type": "close"}]
            responses(node.call("/db/shop/v3/pipeline", {"requests": requests}), *requests)

        run(ON, PLAIN, "INSERT INTO t VALUES ('a', 0), ('b', 0), ('c', 0)")
        hook, program = self.post(node.directory, node.url, "--database=shop")
        wait_for("the cache", lambda: len(hook.tables().get("t", ())) == 3, rows=True)
        run("DELETE FROM t WHERE k = 'a'")
        wait_for("the cache", lambda: len(hook.tables()["t"]) == 2, rows=True)
        program.close()
        run("DELETE FROM t WHERE k = 'b'")
        cluster.move("shop", "s2")
        run("UPDATE t SET k = 'd'")
        program.start()
        wait_for("the cache", lambda: list(hook.tables().get("t", ())) == ['["d"]'], rows=True)
        self.assertEqual((hook.copy.resets, node.call("/v1/changes?keys=true").status), (["start"], 400))

    def test_mysql_tables_have_their_types_keys_and_exact_decimals(self):
        node, cache = self.enterContext(single_node()), Cache()
        mysql = self.enterContext(closing(MySql(node.mysql_port)))
        sql(node, ON)
        columns = "d DECIMAL(20,2), s VARCHAR(9), u BIGINT UNSIGNED, e ENUM('a','b')"
        mysql.run(f"CREATE TABLE Items ({columns}, PRIMARY KEY (d, s))")
        numbers = ["19.90", "0.00", "-0.05", "100000000000000000.00", "123456789012345.67"]
        mysql.run("INSERT INTO Items VALUES " + ", ".join(f"({d}, 'é', {2**63}, 'b')" for d in numbers))
        exact = self.feed(node, f"{KEYED}&decimals=true&since=start")
        _, schema, *puts, _ = exact.batch()
        self.assertEqual(schema["types"], ["decimal(20,2)", "varchar(9)", "bigint unsigned", "enum('a','b')"])
        self.assertEqual([put["key"] for put in puts], [[d, "é"] for d in numbers])
        self.assertEqual(puts[0]["row"], {"d": "19.90", "s": "é", "u": {"integer": str(2**63)}, "e": "b"})
        self.resume(cache, node)
        for text in (
            f"DELETE FROM Items WHERE d = {numbers[-1]}",
            "REPLACE INTO Items VALUES (19.9, 'E', 1, 'a')",
            "INSERT INTO Items VALUES (0, 'e', 1, 'a') ON DUPLICATE KEY UPDATE s = 'f'",
            "ALTER TABLE Items DROP PRIMARY KEY, ADD PRIMARY KEY (d)",
            "UPDATE Items SET d = d + 1",
            "TRUNCATE Items",
        ):
            mysql.run(text)
            self.resume(cache, node)
        self.assertEqual(exact.batch()[0]["key"], [numbers[-1], "é"])

    def test_generated_columns_are_sent_only_to_those_who_ask(self):
        node = self.enterContext(single_node())
        plain, full = (self.feed(node, f"rows=true&generated={word}") for word in ("false", "true"))
        sql(
            node,
            "CREATE TABLE g (id INTEGER PRIMARY KEY, s REAL AS (id * 2) STORED, b, j TEXT AS (b ->> 'x'))",
            """INSERT INTO g VALUES (4, '{"x":1}')""",
            "CREATE TABLE w (id INTEGER PRIMARY KEY) WITHOUT ROWID",
            "CREATE TABLE r (id INT REFERENCES w NOT NULL)",
            "CREATE VIRTUAL TABLE f USING fts5(body)",
        )
        for feed, types, row in (
            (plain, ["INTEGER", ""], {"id": 4, "b": '{"x":1}'}),
            (full, ["INTEGER", "REAL", "", "TEXT"], {"id": 4, "s": 8.0, "b": '{"x":1}', "j": "1"}),
        ):
            events = {(event["type"], event.get("table")): event for event in feed.catch_up(Copy(), node)}
            self.assertEqual(repr(events["put", "g"]["row"]), repr(row))
            self.assertEqual(events["schema", "g"]["columns"], list(row))
            found = [(events["schema", name]["types"], events["schema", name]["key_is_rowid"]) for name in "gwr"]
            self.assertEqual(found, [(types, True), (["INTEGER"], False), (["INT"], False)])
