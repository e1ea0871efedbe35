"""Locks behave as on MariaDB: the same tests run there, on a primary and through a replica."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from harness.hrana import Hrana
from harness.mysql import MySql, mariadb
from harness.servers import CONCURRENT, pair, single_node
from harness.sessions import DEADLOCK, LOCK_WAIT_TIMEOUT, SqlError
from harness.waiting import wait_for


class Sessions(unittest.TestCase):
    def connect(self, server, **options):
        return self.enterContext(MySql(server.mysql_port, **options))

    def fails(self, code, session, sql):
        with self.assertRaises(SqlError) as raised:
            session.run(sql)
        self.assertEqual(raised.exception.code, code, raised.exception)


class Locks:
    """Clients connect to `server`. Results are read on `primary`."""

    def setUp(self):
        self.a, self.b, self.c = self.connect(self.server), self.connect(self.server), self.connect(self.primary)
        self.a.script(
            "DROP TABLE IF EXISTS item",
            "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, value INT NOT NULL, name CHAR(9) UNIQUE)",
            "INSERT INTO item (value) VALUES (10), (20), (30)",
        )
        # On a replica, a session reads the new table only after a write of its own.
        self.b.run("UPDATE item SET value = value WHERE id = 1")

    def values(self):
        return [value for (value,) in self.c.run("SELECT value FROM item ORDER BY id")]

    def test_writers_of_other_rows_do_not_wait(self):
        self.a.script("BEGIN", "UPDATE item SET value = 11 WHERE id = 1")
        self.b.script("BEGIN", "UPDATE item SET value = 21 WHERE id = 2", "COMMIT")
        self.c.run("UPDATE item SET value = 31 WHERE id = 3")
        self.assertEqual(self.values(), [10, 21, 31])
        self.a.run("COMMIT")
        self.assertEqual(self.values(), [11, 21, 31])

    def test_open_transactions_keep_their_generated_ids(self):
        ids = []
        for value, session in enumerate([self.a, self.b, self.c, self.a], 100):
            session.script("SET autocommit = 0", f"INSERT INTO item (value) VALUES ({value})")
            ids.append((session.value("SELECT LAST_INSERT_ID()"), value))
        for session in self.b, self.a, self.c:
            session.run("COMMIT")
        self.assertEqual(self.c.run("SELECT id, value FROM item WHERE value >= 100 ORDER BY value"), ids)

    def test_a_lock_wait_times_out_and_leaves_the_transaction_open(self):
        self.a.script("BEGIN", "UPDATE item SET value = 11, name = 'taken' WHERE id = 1")
        self.b.script("SET innodb_lock_wait_timeout = 1", "BEGIN", "UPDATE item SET value = 21 WHERE id = 2")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, "INSERT INTO item (value, name) VALUES (40, 'TAKEN')")
        self.b.run("SET innodb_lock_wait_timeout = 100")
        waiting = self.b.start("UPDATE item SET value = value + 1 WHERE id = 1")
        self.a.run("COMMIT")
        waiting.result()
        self.b.run("COMMIT")
        self.assertEqual(self.values(), [12, 21, 30])

    def test_a_deadlock_rolls_back_one_transaction(self):
        self.a.script("BEGIN", "UPDATE item SET value = 1 WHERE id = 1")
        self.b.script("BEGIN", "UPDATE item SET value = 2 WHERE id = 2")
        waits = [
            self.a.start("UPDATE item SET value = 1 WHERE id = 2"),
            self.b.start("UPDATE item SET value = 2 WHERE id = 1"),
        ]
        codes = [wait.exception() and wait.exception().code for wait in waits]
        self.assertCountEqual(codes, [None, DEADLOCK])
        winner = codes.index(None)
        (self.a, self.b)[winner].run("COMMIT")
        self.assertEqual(self.values(), [winner + 1, winner + 1, 30])

    def test_nowait_fails_only_on_a_conflicting_lock(self):
        self.a.script("BEGIN", "SELECT * FROM item WHERE id = 1 FOR UPDATE")
        self.a.run("SELECT * FROM item WHERE id = 2 LOCK IN SHARE MODE")
        self.b.run("BEGIN")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, "SELECT * FROM item WHERE id = 1 FOR UPDATE NOWAIT")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, "SELECT * FROM item WHERE id = 2 FOR UPDATE NOWAIT")
        self.assertEqual(self.b.value("SELECT value FROM item WHERE id = 2 LOCK IN SHARE MODE NOWAIT"), 20)
        self.assertEqual(self.b.value("SELECT value FROM item WHERE id = 3 FOR UPDATE NOWAIT"), 30)
        self.a.run("COMMIT")
        self.assertEqual(self.b.value("SELECT value FROM item WHERE id = 1 FOR UPDATE"), 10)

    def test_a_disconnect_rolls_back_and_releases_locks(self):
        self.a.script("BEGIN", "UPDATE item SET value = 0 WHERE id = 1", "SELECT GET_LOCK('name', 0)")
        waiting = self.b.start("UPDATE item SET value = value + 1 WHERE id = 1")
        self.a.close()
        waiting.result()
        self.assertEqual(self.b.value("SELECT GET_LOCK('name', 100)"), 1)
        self.assertEqual(self.values(), [11, 20, 30])

    def test_skip_locked_gives_each_job_to_one_worker(self):
        take = "SELECT id FROM item WHERE value >= 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
        self.a.run("INSERT INTO item (value) VALUES " + ", ".join(["(0)"] * 57))
        self.a.run("BEGIN")
        self.assertEqual(self.a.value(take), 1)

        def work(session):
            done = []
            session.run("BEGIN")
            while jobs := session.run(take):
                ((job,),) = jobs
                session.script(f"UPDATE item SET value = -1 WHERE id = {job}", "COMMIT", "BEGIN")
                done.append(job)
            session.run("COMMIT")
            return done

        with ThreadPoolExecutor(4) as workers:
            done = [job for jobs in workers.map(work, [self.connect(self.server) for _ in range(4)]) for job in jobs]
        self.assertEqual(sorted(done), list(range(2, 61)))

    def test_a_named_lock_has_one_holder_and_outlives_transactions(self):
        self.a.script("BEGIN", "SELECT GET_LOCK('report', 0)", "ROLLBACK")
        self.assertEqual(self.a.value("SELECT GET_LOCK('report', 0)"), 1)
        for other in self.b, self.c:
            for call in "GET_LOCK('report', 0)", "IS_FREE_LOCK('report')", "RELEASE_LOCK('report')":
                self.assertEqual(other.value(f"SELECT {call}"), 0, call)
        waiting = self.b.start("SELECT GET_LOCK('report', 100)")
        self.assertEqual(self.a.value("SELECT RELEASE_LOCK('report')"), 1)
        self.assertEqual(self.c.value("SELECT GET_LOCK('report', 0.05)"), 0)
        self.c.run("UPDATE item SET value = 11 WHERE id = 1")
        self.assertEqual(self.a.value("SELECT RELEASE_LOCK('report')"), 1)
        self.assertEqual(waiting.result(), [(1,)])
        self.assertEqual(self.b.value("SELECT value FROM item WHERE id = 1"), 11)
        self.assertEqual(self.b.value("SELECT RELEASE_LOCK('report')"), 1)
        self.assertIsNone(self.b.value("SELECT RELEASE_LOCK('report')"))

    def test_foreign_keys_switched_on_in_a_transaction_see_its_earlier_writes(self):
        self.a.script(
            "CREATE TABLE part (item INT, FOREIGN KEY (item) REFERENCES item (id) ON DELETE CASCADE)",
            "INSERT INTO part VALUES (1)",
        )
        self.addCleanup(self.a.run, "DROP TABLE part")
        self.b.script("BEGIN", "UPDATE item SET value = 21 WHERE id = 2")
        self.a.script("SET foreign_key_checks = 0", "BEGIN", "INSERT INTO item (id, value) VALUES (9, 90)")
        self.a.run("SET foreign_key_checks = 1")
        for sql in "INSERT INTO part VALUES (9)", "DELETE FROM item WHERE id = 1":
            self.c.run("UPDATE item SET value = value + 1 WHERE id = 3")
            self.a.run(sql)
        self.assertEqual(self.a.run("SELECT item FROM part"), [(9,)])
        self.a.run("COMMIT")
        self.b.run("COMMIT")
        self.assertEqual(self.c.run("SELECT item FROM part"), [(9,)])

    def test_an_update_that_changes_nothing_and_a_locking_subquery_hold_their_rows(self):
        self.a.script("CREATE TABLE pick (id INT PRIMARY KEY)", "INSERT INTO pick VALUES (1)")
        self.addCleanup(self.a.run, "DROP TABLE pick")
        for sql in (
            "UPDATE item SET value = value WHERE id = 1",
            "SELECT * FROM pick WHERE id IN (SELECT id FROM item FOR UPDATE) LIMIT 1",
        ):
            self.a.script("BEGIN", sql)
            self.fails(LOCK_WAIT_TIMEOUT, self.c, "SELECT * FROM item WHERE id = 1 FOR UPDATE NOWAIT")
            self.a.run("COMMIT")

    def test_lock_tables_keeps_other_writers_out(self):
        self.a.script("LOCK TABLES item WRITE", "UPDATE item SET value = 11 WHERE id = 1")
        self.b.run("SET innodb_lock_wait_timeout = 1000, lock_wait_timeout = 1")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, "UPDATE item SET value = 0")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, "LOCK TABLES item READ")
        waiting = self.c.start("UPDATE item SET value = value * 2 WHERE id = 1")
        self.a.script("UPDATE item SET value = value + 1 WHERE id = 1", "UNLOCK TABLES")
        waiting.result()
        self.assertEqual(self.values(), [24, 20, 30])


class OnMariaDB(Locks, Sessions):
    @classmethod
    def setUpClass(cls):
        cls.primary = cls.server = cls.enterClassContext(mariadb("--innodb-log-file-size=8M"))


class OnPrimary(Locks, Sessions):
    @classmethod
    def setUpClass(cls):
        cls.primary = cls.server = cls.enterClassContext(single_node(*CONCURRENT))

    def test_two_transactions_that_found_no_row_with_limit_do_not_both_insert_it(self):
        for session in self.a, self.b:
            session.script("BEGIN", "SELECT id FROM item WHERE value = 40 LIMIT 1 FOR UPDATE")
        inserts = [session.start("INSERT INTO item (value) VALUES (40)") for session in (self.a, self.b)]
        self.assertCountEqual([each.exception() and each.exception().code for each in inserts], [None, DEADLOCK])
        for session, insert in zip((self.a, self.b), inserts, strict=True):
            session.run("ROLLBACK" if insert.exception() else "COMMIT")
        self.assertEqual(self.values(), [10, 20, 30, 40])

    def test_a_trigger_takes_no_id_that_is_reserved_for_a_later_row(self):
        with Hrana(self.primary.client_port) as stream:
            stream.script(
                "CREATE TABLE tree (id INTEGER PRIMARY KEY, depth)",
                "CREATE TRIGGER grow AFTER INSERT ON tree WHEN new.depth = 0 "
                "BEGIN INSERT INTO tree (depth) VALUES (1); END",
                "BEGIN IMMEDIATE",
                "INSERT OR IGNORE INTO tree (depth) VALUES (0), (0)",
                "COMMIT",
            )
            self.assertEqual(stream.run("SELECT * FROM tree"), [(1, 0), (2, 1), (3, 0), (4, 1)])

    def test_a_locked_view_locks_its_table_and_a_named_lock_names_its_holder(self):
        self.a.script("CREATE VIEW shown AS SELECT * FROM item", "LOCK TABLES shown WRITE", "DO GET_LOCK('mine', 0)")
        self.b.run("SET lock_wait_timeout = 0")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, "DELETE FROM item")
        self.assertEqual(self.b.value("SELECT IS_USED_LOCK('mine')"), self.a.value("SELECT CONNECTION_ID()"))
        self.a.script("UNLOCK TABLES", "DROP VIEW shown")

    def test_a_kill_does_not_stop_the_replay_of_a_commit(self):
        connection = self.a.value("SELECT CONNECTION_ID()")
        self.a.script("BEGIN", "UPDATE item SET value = 11 WHERE id = 1")
        with Hrana(self.primary.client_port) as holder:
            holder.run("BEGIN EXCLUSIVE")
            commit = self.a.start("COMMIT")
            wait_for("the COMMIT", lambda: "tidegate_write_queue_depth 1" in self.primary.health("/metrics"))
            self.b.run(f"KILL QUERY {connection}")
        commit.result()
        self.assertEqual(self.values(), [11, 20, 30])


class ThroughReplica(Locks, Sessions):
    @classmethod
    def setUpClass(cls):
        cls.primary, cls.server = cls.enterClassContext(pair(*CONCURRENT))
        cls.addClassCleanup(cls.primary.converge)


class DefaultSetting(Sessions):
    def test_a_second_connection_writes_another_table_beside_an_open_transaction(self):
        """MediaWiki writes its cache in this way, from the thread that also has the transaction."""
        primary, replica = self.enterContext(pair())
        for node in primary, replica:
            request, cache = self.connect(node), self.connect(node)
            page, objectcache = f"{node.name}_page", f"{node.name}_objectcache"
            request.run(f"CREATE TABLE {page} (id INT AUTO_INCREMENT PRIMARY KEY, title CHAR(9), touched DATETIME(6))")
            cache.run(f"CREATE TABLE {objectcache} (name VARBINARY(255) PRIMARY KEY, value BLOB)")
            request.run("BEGIN")
            cache.run(f"INSERT INTO {objectcache} VALUES ('session', 'a')")
            request.run(f"INSERT INTO {page} (title, touched) VALUES ('Tides', NOW(6))")
            written = request.run(f"SELECT * FROM {page}")
            cache.run(f"REPLACE INTO {objectcache} VALUES ('session', 'b')")
            self.assertEqual(cache.run(f"SELECT * FROM {page}"), [])
            self.assertEqual(request.run(f"SELECT * FROM {page}"), written)
            with Hrana(node.client_port) as stream:
                stream.run(f"DELETE FROM {objectcache}")
            request.run("COMMIT")
            self.assertEqual(self.connect(primary).run(f"SELECT * FROM {page}"), written)
        primary.converge()

    def test_a_trigger_that_counts_changes_causes_no_conflict(self):
        node = self.enterContext(single_node())
        first, second = self.enterContext(Hrana(node.client_port)), self.enterContext(Hrana(node.client_port))
        first.script(
            *(f"CREATE TABLE {name} (value)" for name in ("item", "log", "other")),
            "CREATE TRIGGER logged AFTER INSERT ON item BEGIN INSERT INTO log VALUES (total_changes()); END",
            "BEGIN IMMEDIATE",
            "INSERT INTO item VALUES (1)",
        )
        passing = second.start("INSERT INTO other VALUES (1)")
        wait_for("the other write", lambda: passing.done() or "write_queue_depth 1" in node.health("/metrics"), rows=True)
        first.run("COMMIT")
        passing.result()

    def test_writes_under_lock_tables_survive_a_crash(self):
        node = self.enterContext(single_node())
        session = self.connect(node)
        session.script(
            "CREATE TABLE item (id INT PRIMARY KEY)", "LOCK TABLES item WRITE", "INSERT INTO item VALUES (1)"
        )
        node.kill()
        node.start()
        node.wait_ready()
        session = self.connect(node)
        session.run("INSERT INTO item VALUES (2)")
        self.assertEqual(session.run("SELECT id FROM item ORDER BY id"), [(1,), (2,)])
