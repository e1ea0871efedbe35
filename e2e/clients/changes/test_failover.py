"""Consumers across failovers."""

import json
import os
import random
import sqlite3
import sys
import threading
import time
import unittest
from contextlib import closing, contextmanager, suppress
from http.client import HTTPException

from consumers import (
    Copy,
    Feed,
    Program,
    database,
    from_page,
    mirrored,
    receiver,
    sql,
    tidegate,
)
from harness.servers import Node, managed_cluster, pair, single_node
from harness.sessions import SqlError
from harness.sizes import first_seed, repeat, sized
from harness.waiting import wait_for

FAILOVERS = sized(3, 3, 25)
SEED = first_seed(1)


def statement(rng):
    """Many of them fail, because of a constraint or of the schema at the moment."""
    key, other, number = (rng.randrange(40) for _ in range(3))
    table, second = rng.sample(["a", "b", "c"], 2)
    if rng.random() < 0.08:
        return rng.choice(
            [
                f"CREATE TABLE {table} (k TEXT PRIMARY KEY, v UNIQUE)",
                f"CREATE TABLE {table} (k TEXT, v, PRIMARY KEY (k, v))",
                f"ALTER TABLE {table} RENAME TO {second}",
                f"ALTER TABLE {table} ADD COLUMN c{key % 2} DEFAULT {number}",
                f"ALTER TABLE {table} DROP COLUMN c{key % 2}",
                f"DROP TABLE {table}",
            ]
        )
    table = rng.choice([table, "tags"])
    return rng.choice(
        [
            f"INSERT INTO {table} (k, v) VALUES ('k{key}', randomblob(4))",
            f"REPLACE INTO {table} (k, v) VALUES ('k{key}', {number})",
            f"UPDATE {table} SET k = 'k{other}' WHERE k = 'k{key}'",
            f"DELETE FROM {table} WHERE k = 'k{key}' OR rowid = (SELECT max(rowid) FROM {table} WHERE {number} < 9)",
            f"UPDATE accounts SET balance = balance + iif(rowid < 41, 5, -5) WHERE rowid IN ({key + 1}, {other + 41})",
            "INSERT INTO journal VALUES (random())",
        ]
    )


@contextmanager
def writing(nodes, seed):
    """Yields the list of acknowledged statements, which grows."""
    stop, acknowledged = threading.Event(), []

    def write(node, rng):
        while not stop.wait(0.01):
            with suppress(SqlError, OSError, HTTPException, ValueError):
                sql(node, text := statement(rng))
                acknowledged.append(text)

    threads = [threading.Thread(target=write, args=(node, random.Random(f"{seed}{node.name}"))) for node in nodes]
    for thread in threads:
        thread.start()
    try:
        yield acknowledged
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def retry(action):
    """A busy machine can cause a failover of its own at any moment."""
    results = []

    def attempt():
        with suppress(SqlError, OSError, HTTPException, StopIteration):
            results.append(action())
        return results

    wait_for("the cluster to answer", attempt)
    return results[0]


class Failovers(unittest.TestCase):
    def test_copies_equal_the_database_after_failovers_schema_changes_and_kills_of_their_consumers(self):
        nodes, hook = self.enterContext(managed_cluster("--lease=1s")), self.enterContext(receiver())
        print(repeat(SEED), flush=True)
        folder, urls, rng = nodes[0].directory, [node.url for node in nodes], random.Random(SEED)

        def primary():
            return retry(lambda: next(node for node in nodes if node.is_primary()))

        for setup in (
            "CREATE TABLE IF NOT EXISTS tags (k TEXT PRIMARY KEY, v UNIQUE)",
            "CREATE TABLE IF NOT EXISTS journal (v)",
            "CREATE TABLE IF NOT EXISTS accounts AS SELECT 0 AS balance FROM generate_series(1, 80)",
        ):
            retry(lambda setup=setup: sql(primary(), setup))
        file = folder / "copy.db"
        sqlite3.connect(file).execute("PRAGMA journal_mode = WAL").connection.close()
        post = ["--rows", "--since=start", f"--post={hook.url}", f"--position-file={folder}/position"]
        consumers = [
            Program(folder / "mirror", sys.executable, from_page("python", folder / "mirror.py"), file, *urls),
            Program(folder / "post", os.environ["TIDEGATE_BIN"], "changes", *reversed(urls), *post),
        ]
        for consumer in consumers:
            self.addCleanup(consumer.close)

        def disturb(acknowledged):
            wanted = len(acknowledged) + rng.randrange(10, 40)
            wait_for("writes", lambda: len(acknowledged) >= wanted)
            accounts = mirrored(file).get("accounts", {}).values()
            self.assertEqual(sum(int(account["balance"]) for account in accounts), 0)
            consumer = rng.choice(consumers)
            consumer.close()
            consumer.start()

        def are_equal():
            return retry(lambda: database(primary())) == mirrored(file) == hook.tables()

        statements = []
        for first in range(0, FAILOVERS, 5):
            with writing(nodes, SEED + first) as acknowledged:
                for _ in range(min(5, FAILOVERS - first)):
                    disturb(acknowledged)
                    time.sleep(rng.random() * 0.4)
                    lost = primary()
                    lost.kill()
                    self.assertIsNot(primary(), lost)
                    disturb(acknowledged)
                    lost.start()
                    lost.wait_ready()
            statements += acknowledged
            wait_for("equal copies", are_equal, rows=True)
        altered = sum(text.startswith(("CREATE", "ALTER", "DROP")) for text in statements)
        print(
            f"{FAILOVERS} failovers, {len(statements)} statements, {altered} of the schema, resets {hook.copy.resets}"
        )

    def test_a_state_that_a_failover_takes_back_is_reset_also_if_it_was_only_seen(self):
        primary, replica = self.enterContext(pair())
        hook = self.enterContext(receiver())
        sql(primary, "CREATE TABLE t (a)", "INSERT INTO t VALUES ('kept')")
        wait_for("the replica", lambda: database(replica) == database(primary), rows=True)
        copy, file = Copy(), primary.directory / "position"
        arguments = [
            primary.url,
            replica.url,
            "--rows",
            "--since=start",
            f"--post={hook.url}",
            f"--position-file={file}",
        ]
        post = Program(primary.directory / "post", os.environ["TIDEGATE_BIN"], "changes", *arguments)
        self.addCleanup(post.close)
        wait_for("the first position", lambda: file.exists() and ":" in json.loads(file.read_text())["since"])
        replica.kill()
        # The receiver applies the next request, and the command never learns it.
        hook.status = 500
        sql(primary, "INSERT INTO t (rowid, a) VALUES (99, 'lost')")
        with closing(Feed(primary, "rows=true&since=start")) as feed:
            feed.catch_up(copy, primary)
        wait_for("the request", lambda: 99 in hook.tables()["t"])
        post.close()
        primary.kill()
        replica.start()
        promote = ["promote", "--url", replica.url, "--accept-loss=any"]
        wait_for("the promotion", lambda: tidegate(*promote).returncode == 0)
        # The new history passes the lost position's number.
        sql(replica, *["INSERT INTO t VALUES ('new')"] * 5)
        with closing(Feed(replica, f"rows=true&since={copy.position}")) as feed:
            feed.catch_up(copy, replica)
        self.assertEqual((copy.resets, copy.tables), (["start", "failover"], database(replica)))
        hook.status = 200
        post.start()
        wait_for("the receiver's copy", lambda: hook.tables() == copy.tables, rows=True)
        with single_node() as other, closing(Feed(other, f"since={copy.position}")) as feed:
            self.assertEqual(feed.batch()[0], {"type": "reset", "reason": "cluster"})

    def test_a_commit_is_not_sent_before_as_many_replicas_hold_it_as_ack_requires(self):
        primary = self.enterContext(single_node("--ack=2", "--ack-timeout=1s"))
        follow = ("--role=replica", f"--primary={primary.peer_url}", "--ack=2")
        first, second = (self.enterContext(Node(name, *follow)) for name in ("first", "second"))
        for replica in (first, second):
            replica.wait_ready()
        retry(lambda: sql(primary, "CREATE TABLE IF NOT EXISTS t (a)"))
        wait_for("the table", lambda: database(first) == database(second) == {"t": {}}, rows=True)
        on_primary, on_replica = (self.enterContext(closing(Feed(node, "tables=t"))) for node in (primary, first))
        on_replica.batch()
        with second.frozen():
            with self.assertRaises(SqlError):
                sql(primary, "INSERT INTO t VALUES (1)")
            while (events := on_primary.batch())[-1]["type"] != "end":
                self.assertEqual(len(events), 1)
            self.assertEqual([event.get("code") for event in events], ["TIDEGATE_NOT_ENOUGH_REPLICAS"])
        self.assertEqual(on_replica.batch()[0]["type"], "put")

    def test_a_replica_that_has_diverged_resets_its_subscribers_and_serves_none(self):
        primary, replica = self.enterContext(pair())
        sql(primary, "CREATE TABLE t (a)", "INSERT INTO t VALUES ('needle')")
        wait_for("the replica", lambda: database(replica) == database(primary), rows=True)
        # A graceful stop moves the row from the write-ahead log into the file.
        replica.process.terminate()
        replica.process.wait()
        # With checksums the replica would be damaged, and rebuild itself.
        replica.command.append("--scrub-checksums=false")
        replica.start()
        replica.wait_ready()
        feed = self.enterContext(closing(Feed(replica, "tables=t")))
        feed.batch()
        with (replica.directory / "data/tidegate.db").open("r+b") as file:
            file.seek(file.read().index(b"needle"))
            file.write(b"N")
        # A commit makes the replica drop its cached pages.
        sql(primary, "CREATE TABLE other (a)")
        wait_for("the difference", lambda: tidegate("converge", primary.url).returncode == 1, rows=True)
        while len(events := feed.batch()) == 1 and events[0]["type"] == "position":
            pass
        self.assertEqual(events, [{"type": "reset", "reason": "diverged"}, {"type": "position", "position": "start"}])
        self.assertEqual(self.enterContext(closing(Feed(replica))).response.status, 503)
