"""NOWAIT, SKIP LOCKED and the errors of sessions that meet the turn of a serial transaction."""

import scenario
from harness.sessions import DEADLOCK, LOCK_WAIT_TIMEOUT, SqlError
from harness.waiting import wait_for

ADVICE = "serial transactions take turns"
FIRST_JOB = "SELECT id FROM job WHERE done = 0 ORDER BY id LIMIT 1 FOR UPDATE"
# These begin no transaction, or begin one with the first statement about a table.
IMPLICIT = "SET autocommit = 1", "SET autocommit = 0"
HOLDS = FIRST_JOB, "SELECT id FROM job WHERE id = 1 LOCK IN SHARE MODE", "UPDATE job SET note = 'mine' WHERE id = 1"


class Turns:
    @classmethod
    def nodes(cls):
        # An idle holder is beyond its limit long before a wait of one second ends.
        return scenario.shared_pair("serial", "--transaction-permit-idle=200ms")

    def setUp(self):
        super().setUp()
        self.given(
            "CREATE TABLE job (id INT PRIMARY KEY, done INT NOT NULL, note CHAR(9))",
            "INSERT INTO job VALUES (1, 0, NULL), (2, 0, NULL)",
        )

    def error(self, session, sql):
        with self.assertRaises(SqlError) as raised:
            session.run(sql)
        return raised.exception

    def refused(self, sql, words):
        error = self.error(self.b, sql)
        self.assertEqual(error.code, LOCK_WAIT_TIMEOUT, error)
        self.assertIn(words, error.message)
        self.assertIn(ADVICE, error.message)

    def test_neither_clause_takes_a_row_from_an_idle_holder(self):
        self.b.run("SET innodb_lock_wait_timeout = 1")
        for mode in IMPLICIT:
            for hold in HOLDS:
                with self.subTest(mode=mode, hold=hold):
                    self.b.run(mode)
                    self.a.script("BEGIN", hold)
                    self.refused(f"{FIRST_JOB} NOWAIT", "NOWAIT is set")
                    self.refused(f"{FIRST_JOB} SKIP LOCKED", "waited 1s")
                    self.refused(f"{FIRST_JOB} NOWAIT", "NOWAIT is set")
                    self.a.script("UPDATE job SET note = NULL", "COMMIT")

    def test_nowait_in_a_write_does_not_wait_for_the_turn(self):
        self.a.script("BEGIN", FIRST_JOB)
        self.b.run("SET autocommit = 0")
        self.refused("INSERT INTO job SELECT id + 10, 0, NULL FROM job FOR UPDATE NOWAIT", "NOWAIT is set")

    def test_nowait_does_not_wait_for_the_turn_after_a_consistent_snapshot(self):
        self.a.script("BEGIN", FIRST_JOB)
        self.b.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        self.refused(f"{FIRST_JOB} NOWAIT", "NOWAIT is set")
        self.a.run("COMMIT")
        self.assertEqual(self.b.value(f"{FIRST_JOB} NOWAIT"), 1)

    def test_skip_locked_gets_the_next_row_when_the_holder_has_ended(self):
        self.a.script("BEGIN", FIRST_JOB)
        self.b.run("SET autocommit = 0")
        taken = self.waits(self.b, f"{FIRST_JOB} SKIP LOCKED")
        self.a.script("UPDATE job SET done = 1 WHERE id = 1", "COMMIT")
        self.assertEqual(taken.result(), [(2,)])

    def test_an_idle_reader_loses_its_turn_to_both_clauses(self):
        self.b.run("SET autocommit = 0")
        for clause in "NOWAIT", "SKIP LOCKED":
            self.a.script("BEGIN", "SELECT COUNT(*) FROM job")
            wait_for("the turn", lambda sql=f"{FIRST_JOB} {clause}": self.b.start(sql).exception() is None)
            self.b.run("COMMIT")
            self.a.run("COMMIT")

    def test_a_session_that_has_lost_its_turn_does_not_take_the_row_of_the_next(self):
        self.b.script("SET innodb_lock_wait_timeout = 1", "BEGIN", "SELECT COUNT(*) FROM job")
        self.a.script("BEGIN", "UPDATE job SET note = 'mine' WHERE id = 1")
        self.refused(f"{FIRST_JOB} NOWAIT", "NOWAIT is set")
        self.refused(f"{FIRST_JOB} SKIP LOCKED", "waited 1s")
        self.a.run("COMMIT")

    def test_begin_waits_and_the_idle_writer_that_it_ends_is_advised(self):
        self.a.script("BEGIN", "UPDATE job SET done = 1 WHERE id = 1")
        self.b.script("BEGIN", "COMMIT")
        error = self.error(self.a, "COMMIT")
        self.assertEqual(error.code, DEADLOCK, error)
        self.assertIn(ADVICE, error.message)
        self.assertEqual(self.column("SELECT done FROM job ORDER BY id"), [0, 0])

    def test_the_clause_of_one_statement_does_not_reach_the_next(self):
        self.a.script("BEGIN", FIRST_JOB)
        self.b.run("SET autocommit = 0")
        self.refused(f"{FIRST_JOB} NOWAIT", "NOWAIT is set")
        self.assertEqual(self.b.value("SELECT COUNT(*) FROM job"), 2)


class OnPrimary(Turns, scenario.SerialPrimary):
    pass


class OnReplica(Turns, scenario.SerialReplica):
    pass
