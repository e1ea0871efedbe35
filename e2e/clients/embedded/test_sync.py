"""What the clients get from a pair, through its replica."""

import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from balancer import Balancer
from embedding import CLIENTS, HERE, LIBSQL, TURSO, ClientError
from harness.evidence import scratch_directory
from harness.hrana import Client
from harness.servers import pair
from harness.waiting import wait_for
from syncing import AUDIT, FILL, NOTES, SCHEMA, SyncCase, command, new_note, order

PAGE_BYTES = 4096


class Sync(SyncCase):
    def test_reads_and_writes_of_a_named_database(self):
        replicas = self.synced()
        self.sql(new_note())
        self.assert_equal_after_pull(replicas)
        for replica in replicas:
            replica.pull().write(new_note()).write(new_note(), new_note()).push()
            self.assertEqual(replica.read(NOTES), self.sql(NOTES), replica.client)
        self.assert_written_once(14)
        self.assert_equal_after_pull(replicas, AUDIT)
        for replica in replicas:
            replica.write("DELETE FROM note WHERE id = (SELECT max(id) FROM note)").push()
            self.assert_equal_after_pull(replicas)
            self.assertNotIn(b"_tidegate", replica.contents())

    def test_reads_and_writes_of_default(self):
        self.prefix = ""
        self.sql(*SCHEMA)
        self.test_reads_and_writes_of_a_named_database()

    def test_a_sync_ends_under_constant_writes_and_shows_own_writes(self):
        self.sql("CREATE TABLE tick (n)")
        replicas, done = self.synced(), threading.Event()

        def tick():
            while not done.is_set():
                self.sql(*["INSERT INTO tick VALUES (1)"] * 20)

        def use(replica):
            for turn in range(5):
                ticks = self.sql("SELECT count(*) FROM tick")
                self.assertGreaterEqual(replica.pull().read("SELECT count(*) FROM tick"), ticks, replica.client)
                text = f"'{replica.client} {turn}'"
                replica.write(f"INSERT INTO note VALUES (random() >> 16, {text})").push()
                self.assertEqual(replica.read(f"SELECT 1 FROM note WHERE text = {text}"), [(1,)], replica.client)

        with ThreadPoolExecutor(6) as pool:
            writers = [pool.submit(tick) for _ in range(2)]
            try:
                list(pool.map(use, replicas))
            finally:
                done.set()
            for writer in writers:
                writer.result()
        self.assert_written_once(21)
        self.assert_equal_after_pull(replicas)

    def test_schema_changes_from_either_side(self):
        replicas = self.synced()
        self.sql("ALTER TABLE note ADD COLUMN stars INTEGER DEFAULT 3", "CREATE VIEW texts AS SELECT text FROM note")
        self.assert_equal_after_pull(replicas)
        self.assert_equal_after_pull(replicas, "SELECT * FROM texts")
        for number, replica in enumerate(replicas):
            replica.write(f"CREATE TABLE t{number} (id INTEGER PRIMARY KEY)").push()
            replica.write(f"ALTER TABLE t{number} ADD COLUMN v").write(f"INSERT INTO t{number} VALUES (1, 2)").push()
            self.assertEqual(self.sql(f"SELECT * FROM t{number}"), [(1, 2)])
            self.assert_equal_after_pull(replicas, f"SELECT * FROM t{number}")

    def test_a_transaction_does_not_hold_up_the_mirror_that_its_client_waits_for(self):
        [replica] = self.synced(["@libsql/client"])
        for number in range(2):
            self.sql(f"CREATE VIEW v{number} AS SELECT 1")
            replica.call("transact", new_note())
        self.assert_written_once(3)

    def test_a_compaction_causes_no_full_download(self):
        self.sql(FILL, "DELETE FROM note WHERE id % 2")
        with Balancer(self.nodes[-1]) as balancer:
            replicas = self.synced(url=balancer.url)
            first = balancer.delivered
            command(self.nodes[0].command[0], "compact", self.nodes[0].url, f"--database={self.name}")
            self.sql(new_note())
            self.assert_equal_after_pull(replicas)
            self.assertLess(balancer.delivered, 1.5 * first)

    def test_a_smaller_mirror(self):
        self.sql(FILL)
        replicas = self.synced()
        self.sql("DELETE FROM note WHERE id < 0", "CREATE INDEX by_note ON audit (note)")
        self.assert_equal_after_pull(replicas)
        self.sql(FILL)
        self.assert_equal_after_pull(replicas)

    def test_a_file_outlasts_its_application(self):
        for replica in self.synced():
            for closes in (True, False):
                replica.write(new_note()).push().pull()
                if closes:
                    replica.call("close")
                replica.application.kill()
                replica.application.start()
                self.sql(new_note())
                self.assert_equal_after_pull([replica.open()])

    def test_a_long_poll_ends_with_a_change_or_at_its_limit(self):
        for client, option in zip(TURSO, ("longPollTimeoutMs", "long_poll_timeout_ms"), strict=True):
            self.assertFalse(self.embedded(client, **{option: 50}).open().call("pull"))
            with Balancer(self.nodes[-1]) as balancer, ThreadPoolExecutor() as pool:
                replica = self.embedded(client, balancer.url, **{option: 60_000}).open()
                balancer.requested.clear()
                poll = pool.submit(replica.call, "pull")
                wait_for("the poll", balancer.requested.is_set)
                self.assertRaises(TimeoutError, poll.result, 0.2)
                self.sql(new_note())
                self.assertTrue(poll.result())
                self.assertEqual(replica.read(NOTES), self.sql(NOTES))

    def test_a_cut_at_every_page_fails_and_changes_nothing(self):
        with Balancer(self.nodes[-1]) as balancer:
            for number, client in enumerate(CLIENTS):
                [old], new = self.synced([client], balancer.url), self.embedded(client, balancer.url)
                before = old.read(NOTES)
                self.sql(new_note(), f"CREATE VIEW v{number} AS SELECT 1")
                for balancer.cut in self.cuts(client, is_first=True):
                    self.assertRaises(ClientError, lambda it: it.open().pull(), new)
                for balancer.cut in self.cuts(client, is_first=False):
                    self.assertRaises(ClientError, old.pull)
                    self.assertEqual(old.stored(NOTES), before, client)
                balancer.cut = None
                self.assert_equal_after_pull([old, new.open()])

    def cuts(self, client, is_first):
        """The start and the middle of each page of a full download."""
        pages = len(self.download(f"/export/{self.generation()}")) // PAGE_BYTES
        if client in LIBSQL:
            start, step = 0, PAGE_BYTES if is_first else PAGE_BYTES + 24
        else:
            body = self.download("/pull-updates", b"")
            start = 1 + body[0]
            step = (len(body) - start) // pages
            # The line with the size of its one chunk.
            start += len(f"{len(body):x}\r\n")
        return [start + half * step // 2 for half in range(2 * pages)]

    def generation(self):
        return self.nodes[0].call(f"{self.prefix}/info").body["current_generation"]

    def download(self, path, body=None):
        with Client(self.nodes[0].client_port) as client:
            client.connection.request("GET" if body is None else "POST", self.prefix + path, body)
            return client.connection.getresponse().read()

    def test_a_push_has_the_texts_by_which_the_server_recognizes_it(self):
        source = (HERE.parents[2] / "cluster/front/src/hrana/push.rs").read_text()
        texts = re.findall(r'const \w+_MARKERS?: &str =\s+(".*");', source)
        self.assertEqual(len(texts), 3)
        for client in TURSO:
            with Balancer(self.nodes[-1]) as balancer:
                self.synced([client], balancer.url)[0].write(new_note()).push()
                for text in texts:
                    self.assertIn(text.encode(), balancer.requests)

    def test_offline_writes_are_refused(self):
        for client in LIBSQL:
            replica = self.embedded(client, offline=True).open().pull().write(new_note())
            self.assertRaisesRegex(ClientError, "accepts no pushed pages", replica.pull)
        self.assert_written_once(1)


class Restore(SyncCase):
    @classmethod
    def start_nodes(cls):
        archive = cls.enterClassContext(scratch_directory())
        return cls.enterClassContext(pair(f"--backup-to={archive}"))

    def test_the_file_of_a_restored_database_is_refused(self):
        replicas = self.synced()
        second = int(time.time()) + 1
        wait_for("the next second", lambda: time.time() > second)
        order(self.nodes[0], "db", "restore", self.name, f"--at=@{second}")
        self.sql(new_note())
        self.assert_equal_after_pull(self.synced())
        for replica in replicas:
            self.assertRaisesRegex(ClientError, "409", replica.pull)
            self.assertEqual(replica.stored(NOTES), [(0, "first")])
