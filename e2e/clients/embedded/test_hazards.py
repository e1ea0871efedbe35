"""What docs/embedded-replicas.md says of the clients and of mirrors. A failure here may mean that a client has improved."""

from pathlib import Path

from balancer import Balancer
from embedding import LIBSQL, TURSO, ClientError
from syncing import NOTES, SyncCase, new_note, order


class Hazards(SyncCase):
    def test_an_encryption_key_is_ignored_or_refused(self):
        replica = self.embedded("@libsql/client", encryptionKey="secret").open().pull()
        self.assertEqual(replica.stored(NOTES), [(0, "first")])
        self.assertRaisesRegex(ClientError, "ncryption", self.embedded("libsql", encryption_key="secret").open)

    def test_only_offline_clients_hide_a_failed_connection(self):
        with Balancer(self.nodes[-1]) as balancer:
            hiding = [self.embedded(client, balancer.url, offline=True).open().pull() for client in LIBSQL]
            reporting = self.synced(url=balancer.url)
            self.sql(new_note())
            balancer.unanswered = b"HTTP"
            for replica in hiding:
                self.assertEqual(replica.pull().read(NOTES), [(0, "first")])
            for replica in reporting:
                self.assertRaises(ClientError, replica.pull)
                replica.call("close")
            self.assertRaises(ClientError, reporting[0].open)
            for replica in reporting[1:]:
                self.assertEqual(replica.open().read(NOTES), [(0, "first")])

    def test_a_libsql_write_can_fail_after_its_commit(self):
        with Balancer(self.nodes[-1]) as balancer:
            [replica] = self.synced(["@libsql/client"], balancer.url)
            balancer.unanswered = b"/sync/"
            self.assertRaises(ClientError, replica.write, new_note())
            self.assert_written_once(2)

    def kill_in_a_sync(self, replica):
        """It has stored the frames, but not yet their number."""
        info = Path(f"{replica.path}-info")
        noted = info.read_bytes()
        self.sql(new_note())
        replica.pull().application.kill()
        info.write_bytes(noted)
        replica.application.start()

    def test_libsql_is_killed_in_a_sync(self):
        for number, client in enumerate(LIBSQL):
            [replica] = self.synced([client])
            self.kill_in_a_sync(replica)
            self.sql(new_note())
            self.assert_equal_after_pull([replica.open()])

            self.kill_in_a_sync(replica)
            self.sql(new_note(), f"CREATE VIEW v{number} AS SELECT 1")
            self.assert_equal_after_pull([replica.open()])

    def test_an_offline_reader_pushes_back_what_it_pulled_before_a_kill(self):
        replica = self.embedded("libsql", offline=True).open().pull()
        self.kill_in_a_sync(replica)
        self.sql(new_note())
        self.assert_equal_after_pull([replica.open().pull()])

    def test_a_turso_push_is_not_atomic(self):
        for number, replica in enumerate(self.synced(TURSO), 1):
            self.sql(f"INSERT INTO note VALUES ({-number}, 'taken {number}')")
            replica.write(new_note(), f"INSERT INTO note VALUES (-10, 'taken {number}')", new_note())
            self.assertRaisesRegex(ClientError, "UNIQUE", replica.push)
            self.assert_written_once(1 + 3 * number)
            self.assert_equal_after_pull([replica])

    def test_a_pull_resets_a_local_user_version(self):
        for replica in self.synced(TURSO):
            self.assertEqual(replica.write("PRAGMA user_version = 3").read("PRAGMA user_version"), [(3,)])
            self.sql(new_note())
            self.assertEqual(replica.push().pull().read("PRAGMA user_version"), [(0,)])

    def test_a_pull_fails_at_a_unique_value_until_the_client_has_pushed(self):
        for number, replica in enumerate(self.synced(TURSO), 1):
            self.sql(f"INSERT INTO note VALUES ({-number}, 'taken {number}')")
            replica.write(f"INSERT INTO note VALUES (-10, 'taken {number}')")
            self.assertRaisesRegex(ClientError, "UNIQUE", replica.pull)
            replica.application.kill()
            replica.application.start()
            self.assertRaisesRegex(ClientError, "UNIQUE", replica.open().push)
            self.assert_equal_after_pull([replica])

    def test_the_last_turso_push_wins(self):
        for replica in self.synced(TURSO):
            replica.write(f"INSERT INTO note (text) VALUES ('{replica.client}')").push()
        self.assertEqual(self.sql(NOTES), [(0, "first"), (1, TURSO[-1])])

    def test_a_replace_sends_only_some_cascading_deletions(self):
        self.sql("CREATE TABLE child (id INTEGER PRIMARY KEY, note REFERENCES note ON DELETE CASCADE)")
        for client, remaining in zip(TURSO, ([(1,)], []), strict=True):
            self.sql("REPLACE INTO child VALUES (1, 0), (2, 0)")
            [replica] = self.synced([client])
            replica.write("PRAGMA foreign_keys = ON").write("REPLACE INTO note VALUES (0, 'replaced')")
            self.assertEqual(replica.read("SELECT id FROM child"), [])
            replica.push()
            self.assertEqual(self.sql("SELECT id FROM child"), remaining)
            self.assert_equal_after_pull([replica], "SELECT id FROM child")

    def test_a_refused_file_can_still_write(self):
        replicas = self.synced(TURSO)
        order(self.nodes[0], "db", "drop", self.name)
        self.create()
        self.synced(TURSO)
        for replica in replicas:
            self.assertRaisesRegex(ClientError, "409", replica.write(new_note()).push().pull)
        self.assert_written_once(3)

    def test_turso_needs_an_option_for_generated_columns(self):
        self.sql("CREATE TABLE twice (a, b AS (2 * a) STORED)", "INSERT INTO twice VALUES (1)")
        replicas = self.synced(LIBSQL)
        options = ({"experimental": ["generated_columns"]}, {"experimental_features": "generated_columns"})
        for client, option in zip(TURSO, options, strict=True):
            self.assertRaises(ClientError, self.synced, [client])
            replicas.append(self.embedded(client, **option).open())
        self.assert_equal_after_pull(replicas, "SELECT * FROM twice")

    def test_what_a_mirror_omits(self):
        self.sql("PRAGMA user_version = 7")
        self.sql("CREATE TABLE keyed (k TEXT PRIMARY KEY, v) WITHOUT ROWID", "INSERT INTO keyed VALUES ('a', 1)")
        replicas = self.synced()
        self.assert_equal_after_pull(replicas, "SELECT * FROM keyed")
        for replica in replicas:
            self.assertEqual(replica.stored("SELECT name FROM sqlite_schema WHERE type = 'trigger'"), [])
            self.assertEqual(replica.stored("SELECT count(rowid) FROM keyed"), [(1,)])
            self.assertEqual(replica.stored("PRAGMA user_version"), [(7,)])

    def test_expressions_that_sqlite_lacks(self):
        self.sql(
            "CREATE TABLE word (text CHECK (text REGEXP '.'), is_short AS (text REGEXP '^.$'))",
            "CREATE INDEX matching ON word (text) WHERE text REGEXP 'a'",
            "INSERT INTO word VALUES ('a')",
        )
        replicas = self.synced()
        self.assert_equal_after_pull(replicas, "SELECT * FROM word")
        [(definition,)] = replicas[0].stored("SELECT sql FROM sqlite_schema WHERE tbl_name = 'word'")
        self.assertNotRegex(definition, "CHECK|REGEXP")
