"""Transactions on unrelated rows neither wait nor conflict, and a replay does not change what a statement meant."""

import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import scenario
from harness.hrana import rows_of
from harness.mysql import MySql
from harness.servers import pair, single_node
from harness.sessions import DEADLOCK, SqlError

READ_COMMITTED = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED"
TAKE_JOBS = "SELECT id FROM job WHERE done = 0 ORDER BY id LIMIT 10 FOR UPDATE"


class UnrelatedRows:
    def side_by_side(self, *steps):
        """Two transactions take turns. Each step is a statement of each."""
        for step in ("BEGIN", "BEGIN"), *steps, ("COMMIT", "COMMIT"):
            for session, sql in zip((self.a, self.b), step, strict=True):
                self.passes(session, sql)

    def upsert_beside_an_insert(self, columns):
        self.given(f"CREATE TABLE counter ({columns})", "INSERT INTO counter (name, n) VALUES ('a', 1)")
        self.a.script("BEGIN", "INSERT INTO counter (name, n) VALUES ('a', 1) ON DUPLICATE KEY UPDATE n = n + 1")
        self.passes(self.b, "INSERT INTO counter (name, n) VALUES ('b', 1)")
        self.a.run("COMMIT")
        self.assertEqual(self.c.run("SELECT name, n FROM counter ORDER BY name"), [("a", 2), ("b", 1)])

    def test_an_upsert_under_a_text_key_survives_an_insert(self):
        self.upsert_beside_an_insert("name VARCHAR(20) PRIMARY KEY, n INT")

    def test_an_upsert_beside_a_generated_id_survives_an_insert(self):
        self.upsert_beside_an_insert("id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20) UNIQUE, n INT")

    def test_an_upsert_under_a_composite_key_survives_an_insert(self):
        self.upsert_beside_an_insert("site INT DEFAULT 1, name VARCHAR(20), n INT, PRIMARY KEY (site, name)")

    def insert_then_insert_select(self, columns):
        self.given(f"CREATE TABLE line ({columns})")
        self.side_by_side(
            ("INSERT INTO line (n) VALUES (1)", "INSERT INTO line (n) VALUES (2)"),
            ("INSERT INTO line (n) SELECT 3", "INSERT INTO line (n) SELECT 4"),
        )
        self.assertEqual(self.column("SELECT n FROM line ORDER BY n"), [1, 2, 3, 4])

    def test_insert_select_does_not_lock_the_next_ids(self):
        self.insert_then_insert_select("id INT AUTO_INCREMENT PRIMARY KEY, n INT")

    def test_insert_select_does_not_lock_a_table_without_ids(self):
        self.insert_then_insert_select("n INT")

    def test_insert_ignore_fills_two_link_tables_in_opposite_order(self):
        link = "(post INT, n INT, PRIMARY KEY (post, n), FOREIGN KEY (post) REFERENCES post (id))"
        self.given(
            "CREATE TABLE post (id INT PRIMARY KEY)",
            "INSERT INTO post VALUES (1), (2)",
            *(f"CREATE TABLE {name} {link}" for name in ("tag", "author")),
        )
        self.side_by_side(
            ("INSERT IGNORE INTO tag VALUES (1, 1)", "INSERT IGNORE INTO author VALUES (2, 1)"),
            ("INSERT IGNORE INTO author VALUES (1, 1)", "INSERT IGNORE INTO tag VALUES (2, 1)"),
        )
        for name in "tag", "author":
            self.assertEqual(self.column(f"SELECT post FROM {name} ORDER BY post"), [1, 2])

    def test_insert_ignore_that_skips_a_row_lets_others_insert(self):
        self.given("CREATE TABLE tag (name VARCHAR(9) PRIMARY KEY)", "INSERT INTO tag VALUES ('a')")
        self.a.script("BEGIN", "INSERT IGNORE INTO tag VALUES ('a')")
        self.passes(self.b, "INSERT INTO tag VALUES ('b')")
        self.a.run("COMMIT")
        self.assertEqual(self.column("SELECT name FROM tag ORDER BY name"), ["a", "b"])

    def test_a_generated_column_lets_others_insert(self):
        self.given("CREATE TABLE line (id INT AUTO_INCREMENT PRIMARY KEY, n INT, twice INT AS (2 * n) STORED)")
        self.side_by_side(("INSERT INTO line (n) VALUES (1)", "INSERT INTO line (n) VALUES (2)"))
        self.assertEqual(self.column("SELECT twice FROM line ORDER BY id"), [2, 4])

    def create_jobs(self):
        self.given(
            "CREATE TABLE queue (id INT PRIMARY KEY, paused INT NOT NULL)",
            "CREATE TABLE job (id INT AUTO_INCREMENT PRIMARY KEY, queue INT NOT NULL, done INT NOT NULL DEFAULT 0)",
            "INSERT INTO queue VALUES (1, 0), (2, 0)",
            "INSERT INTO job (id, queue) VALUES (1, 1), (2, 2)",
        )

    def lock_with_queue(self, job):
        return f"SELECT job.id FROM job JOIN queue ON queue.id = job.queue WHERE job.id = {job} FOR UPDATE"

    def done(self):
        return self.column("SELECT done FROM job ORDER BY id")

    def test_a_locking_join_after_a_write_takes_only_its_rows(self):
        self.create_jobs()
        self.side_by_side(
            ("UPDATE job SET done = 1 WHERE id = 1", "UPDATE job SET done = 2 WHERE id = 2"),
            (self.lock_with_queue(1), self.lock_with_queue(2)),
        )
        self.assertEqual(self.done(), [1, 2])

    def test_a_locking_join_holds_its_rows_in_each_table(self):
        self.create_jobs()
        for write in "UPDATE job SET done = 1 WHERE id = 1", "UPDATE queue SET paused = 1 WHERE id = 1":
            self.a.script("BEGIN", self.lock_with_queue(1))
            waiting = self.waits(self.b, write)
            self.a.run("COMMIT")
            waiting.result()

    def test_skip_locked_skips_the_rows_of_a_locking_join(self):
        self.create_jobs()
        self.a.script("BEGIN", self.lock_with_queue(1))
        self.assertEqual(self.passes(self.b, "BEGIN", f"{TAKE_JOBS} SKIP LOCKED"), [(2,)])

    def test_skip_locked_takes_a_condition_with_not_in(self):
        self.create_jobs()
        self.given("CREATE TABLE paused (queue INT PRIMARY KEY)", "INSERT INTO paused VALUES (9)")
        take = "SELECT id FROM job WHERE queue NOT IN (SELECT queue FROM paused) ORDER BY id LIMIT 1 FOR UPDATE"
        for job, session in enumerate([self.a, self.b], 1):
            self.assertEqual(self.passes(session, "BEGIN", f"{take} SKIP LOCKED"), [(job,)])
        for session in self.a, self.b:
            session.run("COMMIT")

    def test_read_committed_lets_a_new_row_pass_a_locking_read(self):
        self.create_jobs()
        self.a.script(READ_COMMITTED, "BEGIN", TAKE_JOBS)
        self.passes(self.b, "INSERT INTO job (queue) VALUES (1)")
        self.a.script("UPDATE job SET done = 1 WHERE id IN (1, 2)", "COMMIT")
        self.assertEqual(self.done(), [1, 1, 0])

    def test_read_committed_lets_a_new_row_pass_an_update(self):
        self.create_jobs()
        self.a.script(READ_COMMITTED, "BEGIN", "UPDATE job SET done = 1 WHERE queue = 1")
        self.passes(self.b, "INSERT INTO job (queue) VALUES (1)")
        self.a.run("COMMIT")
        self.assertEqual(self.done(), [1, 0, 0])

    def test_read_committed_lets_the_source_of_insert_select_change(self):
        self.create_jobs()
        self.given("CREATE TABLE copy (id INT PRIMARY KEY, done INT)")
        self.a.script(READ_COMMITTED, "BEGIN", "INSERT INTO copy SELECT id, done FROM job")
        self.passes(self.b, "INSERT INTO job (queue) VALUES (1)", "UPDATE job SET done = 1 WHERE id = 1")
        self.a.run("COMMIT")
        self.assertEqual(self.c.run("SELECT * FROM copy ORDER BY id"), [(1, 0), (2, 0)])

    def test_read_committed_forgets_an_update_that_was_undone(self):
        self.create_jobs()
        self.a.script(READ_COMMITTED, "BEGIN", "UPDATE job SET done = 2 WHERE id = 2", "SAVEPOINT before_update")
        self.a.script("UPDATE job SET done = 1 WHERE queue = 1", "ROLLBACK TO before_update")
        self.passes(self.b, "INSERT INTO job (queue) VALUES (1)")
        self.a.run("COMMIT")
        self.assertEqual(self.done(), [0, 2, 0])

    def test_rollback_to_releases_the_values_that_it_undoes(self):
        self.given("CREATE TABLE tag (id INT PRIMARY KEY, name CHAR(9) UNIQUE)")
        self.a.script("BEGIN", "INSERT INTO tag VALUES (1, 'kept')", "SAVEPOINT before_insert")
        self.a.script("INSERT INTO tag VALUES (2, 'undone')", "ROLLBACK TO before_insert")
        self.passes(self.b, "INSERT INTO tag VALUES (3, 'undone')")
        self.a.run("COMMIT")
        self.assertEqual(self.column("SELECT id FROM tag ORDER BY id"), [1, 3])

    def test_the_id_of_a_rolled_back_insert_is_not_given_again(self):
        self.create_jobs()
        self.a.script("BEGIN", "INSERT INTO job (queue) VALUES (1)")
        given_up = self.a.value("SELECT LAST_INSERT_ID()")
        self.a.run("ROLLBACK")
        self.b.run("INSERT INTO job (queue) VALUES (1)")
        self.assertGreater(self.b.value("SELECT LAST_INSERT_ID()"), given_up)


class Phantoms:
    """Conflicts that take the place of InnoDB's gap locks."""

    def test_a_row_that_takes_a_result_away_ends_a_write_with_a_join(self):
        self.create_jobs()
        self.given("INSERT INTO queue VALUES (3, 0)")
        self.a.script("BEGIN", "DELETE queue FROM queue LEFT JOIN job ON job.queue = queue.id WHERE job.id IS NULL")
        self.passes(self.b, "INSERT INTO job (queue) VALUES (3)")
        self.fails(DEADLOCK, self.a, "COMMIT")

    def test_read_committed_transactions_do_not_both_insert_what_the_other_found_missing(self):
        self.create_jobs()
        for session in self.a, self.b:
            session.script(READ_COMMITTED, "BEGIN", "SELECT id FROM job WHERE queue = 3 FOR UPDATE")

        def insert(session):
            session.script("INSERT INTO job (queue) VALUES (3)", "COMMIT")

        inserts = [session.thread.submit(insert, session) for session in (self.a, self.b)]
        self.assertCountEqual([each.exception() and each.exception().code for each in inserts], [None, DEADLOCK])
        self.assertEqual(self.c.value("SELECT COUNT(*) FROM job WHERE queue = 3"), 1)


class Streams:
    def streams(self, *schema):
        first, second = self.stream(), self.stream()
        first.script(*schema)
        self.given()
        return first, second

    def commit_or_retry(self, stream, *statements):
        try:
            stream.run("COMMIT")
        except SqlError as error:
            if not error.is_conflict():
                raise
            self.stream().script("BEGIN IMMEDIATE", *statements, "COMMIT")

    def overlap(self, first, own, second, others):
        """The second transaction runs while the first is open, or waits for it."""
        first.script("BEGIN IMMEDIATE", *own)
        self.started[second] = second.thread.submit(second.script, "BEGIN IMMEDIATE", *others, "COMMIT")
        self.has_to_wait(self.started[second])
        self.commit_or_retry(first, *own)
        self.started[second].result()

    def test_an_ignored_insert_is_not_ignored_again_for_its_row_id(self):
        first, second = self.streams(
            "CREATE TABLE tag (name TEXT PRIMARY KEY)",
            "CREATE TABLE tagged (post, name)",
            "INSERT INTO tag VALUES ('a'), ('keep')",
            "INSERT INTO tagged VALUES (0, 'keep')",
        )
        tag = ["INSERT OR IGNORE INTO tag VALUES ('a')", "INSERT INTO tagged VALUES (1, 'a')"]
        tag_and_prune = [
            "INSERT INTO tag VALUES ('b')",
            "INSERT INTO tagged VALUES (2, 'b')",
            "DELETE FROM tag WHERE name NOT IN (SELECT name FROM tagged)",
        ]
        self.overlap(first, tag, second, tag_and_prune)
        self.assertEqual(self.column("SELECT name FROM tag ORDER BY name"), ["a", "b", "keep"])

    def test_an_upsert_that_did_nothing_does_not_meet_another_row_by_its_id(self):
        first, second = self.streams(
            "CREATE TABLE score (name TEXT PRIMARY KEY, best INT)",
            "CREATE TABLE game (name TEXT)",
            "INSERT INTO score VALUES ('a', 50)",
        )
        play = "INSERT INTO score VALUES ('a', 30) ON CONFLICT DO UPDATE SET best = 30 WHERE best < 30"
        # Resets the score only if the other transaction has not played yet. So both orders end with a score.
        reset = "UPDATE score SET best = 0 WHERE name = 'a' AND NOT EXISTS (SELECT 1 FROM game)"
        join = "INSERT INTO score VALUES ('b', 90)"
        self.overlap(first, [play, "INSERT INTO game VALUES ('a')"], second, [join, reset])
        self.assertIn(self.column("SELECT best FROM score ORDER BY name"), ([30, 90], [50, 90]))

    def test_a_trigger_inserts_beside_direct_inserts_of_others(self):
        first, second = self.streams(
            "CREATE TABLE item (id INTEGER PRIMARY KEY)",
            "CREATE TABLE audit (id INTEGER PRIMARY KEY, n INT)",
            "CREATE TRIGGER audited AFTER INSERT ON item BEGIN INSERT INTO audit (n) VALUES (new.id); END",
        )
        for n, stream in enumerate([first, second], 1):
            self.passes(stream, "BEGIN IMMEDIATE", f"INSERT INTO audit (n) VALUES ({n})")
        # The engine chooses a trigger's ids, so the holder of the highest id goes first.
        waiting = self.waits(first, "INSERT INTO item VALUES (3)")
        second.script("INSERT INTO item VALUES (4)", "COMMIT")
        waiting.result()
        first.run("COMMIT")
        self.assertEqual(self.column("SELECT n FROM audit ORDER BY n"), [1, 2, 3, 4])

    def count_in_a_batch(self, stream):
        """Sends the steps as libSQL's `batch(…, "write")` does. Returns the number that it read."""
        statements = ["BEGIN IMMEDIATE", "SELECT n FROM counter", "UPDATE counter SET n = n + 1", "COMMIT"]
        steps = [{"stmt": {"sql": sql, "want_rows": True}} for sql in [*statements, "ROLLBACK"]]
        for previous, step in enumerate(steps[1:]):
            step["condition"] = {"type": "ok", "step": previous}
        steps[-1]["condition"] = {"type": "not", "cond": steps[-1]["condition"]}
        result = stream.send({"type": "batch", "batch": {"steps": steps}})["result"]
        self.assertEqual([error for error in result["step_errors"] if error], [])
        return rows_of(result["step_results"][1])[0][0]

    def test_a_batch_waits_for_the_holder_of_its_row_without_a_conflict(self):
        first, second = self.streams("CREATE TABLE counter (n INT)", "INSERT INTO counter VALUES (0)")
        first.script("BEGIN IMMEDIATE", "UPDATE counter SET n = n + 1")
        batch = self.started[second] = second.thread.submit(self.count_in_a_batch, second)
        self.assertTrue(self.has_to_wait(batch))
        first.run("COMMIT")
        self.assertEqual((batch.result(), self.column("SELECT n FROM counter")), (1, [2]))

    def test_batches_do_not_conflict_with_each_other(self):
        self.streams("CREATE TABLE counter (n INT)", "INSERT INTO counter VALUES (0)")
        streams = [self.stream() for _ in range(4)]
        batches = [stream.thread.submit(self.count_in_a_batch, stream) for stream in streams * 10]
        for batch in batches:
            batch.exception()
        self.assertEqual(sorted(batch.result() for batch in batches), list(range(40)))


class SerialSearch:
    """A serial transaction that uses an FTS5 table keeps out the writes that would change its results."""

    def keeps_out(self, own, other):
        first, second = self.stream(), self.stream()
        self.addCleanup(self.drop_search)
        first.script(
            "CREATE TABLE doc (id INTEGER PRIMARY KEY, body, note)",
            "CREATE TABLE log (value)",
            "CREATE TABLE query (word)",
            "CREATE VIRTUAL TABLE search USING fts5(body, note UNINDEXED, content=doc, content_rowid=id)",
            "CREATE TRIGGER counted AFTER INSERT ON query "
            "BEGIN INSERT INTO log SELECT count(*) FROM search WHERE search MATCH new.word; END",
            "INSERT INTO doc VALUES (1, 'harbour light', 'old')",
            "INSERT INTO search (search) VALUES ('rebuild')",
        )
        first.script("BEGIN IMMEDIATE", "INSERT INTO log VALUES (0)", own)
        write = self.waits(second, other)
        first.run("COMMIT")
        write.result()

    def drop_search(self):
        self.disconnect()
        with self.stream() as stream:
            stream.run("DROP TABLE search")

    def test_highlight_holds_the_content_table(self):
        highlight = "SELECT highlight(search, 0, '<', '>') FROM search('harbour')"
        self.keeps_out(highlight, "UPDATE doc SET body = 'harbour lights'")

    def test_an_unindexed_column_holds_the_content_table(self):
        self.keeps_out("SELECT note FROM search('harbour')", "UPDATE doc SET note = 'new'")

    def test_rebuild_holds_the_content_table(self):
        self.keeps_out("INSERT INTO search (search) VALUES ('rebuild')", "INSERT INTO doc VALUES (2, 'tide', '')")

    def test_an_integrity_check_holds_the_content_table(self):
        check = "INSERT INTO search (search, rank) VALUES ('integrity-check', 1)"
        self.keeps_out(check, "INSERT INTO doc VALUES (2, 'tide', '')")

    def test_a_search_in_a_trigger_holds_the_index(self):
        self.keeps_out("INSERT INTO query VALUES ('harbour')", "INSERT INTO search (rowid, body) VALUES (2, 'harbour')")


class OnMariaDB(UnrelatedRows, scenario.MariaDB):
    pass


class OnPrimary(UnrelatedRows, Phantoms, Streams, scenario.Primary):
    pass


class ThroughReplica(UnrelatedRows, Phantoms, Streams, scenario.Replica):
    pass


class SerialOnPrimary(SerialSearch, scenario.SerialPrimary):
    pass


class SerialThroughReplica(SerialSearch, scenario.SerialReplica):
    pass


class TotalTime(unittest.TestCase):
    def load(self, server):
        """A transaction that is pinned by its size, and stays busy for longer than the limit."""
        with MySql(server.mysql_port) as session:
            session.script("CREATE TABLE big (body LONGTEXT)", "BEGIN", f"INSERT INTO big VALUES ('{'x' * 9_000_000}')")
            for _ in range(20):
                time.sleep(0.1)
                session.run("INSERT INTO big VALUES ('')")
            session.run("COMMIT")
            return session.value("SELECT COUNT(*) FROM big")

    def test_the_limit_spares_a_transaction_that_nobody_waits_for(self):
        limits = ["--transaction-permit-idle=100s", "--transaction-idle=500ms", "--transaction-total=500ms"]
        with ExitStack() as stack, ThreadPoolExecutor(4) as threads:
            loads = {}
            for mode in "serial", "concurrent":
                arguments = [f"--transactions={mode}", *limits]
                loads[mode, "alone"] = threads.submit(self.load, stack.enter_context(single_node(*arguments)))
                loads[mode, "replica"] = threads.submit(self.load, stack.enter_context(pair(*arguments))[1])
        for where, load in loads.items():
            with self.subTest(where):
                self.assertEqual(load.result(), 21)
