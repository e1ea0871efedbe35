"""A writer waits where InnoDB's locks of gaps and sources make it wait, and the earlier transaction commits."""

import scenario
from harness.sessions import DEADLOCK

# Each entry has a statement, the writes that wait for its transaction, and those that pass it.
CASES = (
    (
        "DELETE FROM item WHERE v = 50",
        ["INSERT INTO item VALUES (9, 50)", "UPDATE item SET v = 50 WHERE id = 1"],
        ["INSERT INTO item VALUES (9, 5)", "UPDATE item SET v = 11 WHERE id = 1"],
    ),
    ("UPDATE item SET v = v + 1 WHERE id = 7", ["INSERT INTO item VALUES (7, 0)"], ["INSERT INTO item VALUES (0, 0)"]),
    ("UPDATE item SET v = v + 1", ["INSERT INTO item VALUES (9, 0)"], ["INSERT INTO total VALUES (1)"]),
    ("SELECT id FROM item WHERE v > 35 FOR UPDATE", ["INSERT INTO item VALUES (9, 99)"], []),
    ("SELECT id FROM item WHERE v > 35 ORDER BY v LIMIT 5 FOR UPDATE", ["INSERT INTO item VALUES (9, 99)"], []),
    ("SELECT id FROM item WHERE v > 5 ORDER BY v LIMIT 1 FOR UPDATE", [], ["INSERT INTO item VALUES (9, 99)"]),
    (
        "INSERT INTO total SELECT SUM(v) FROM item",
        ["UPDATE item SET v = 11 WHERE id = 1", "DELETE FROM item WHERE id = 1", "INSERT INTO item VALUES (9, 1)"],
        [],
    ),
    (
        "INSERT INTO total SELECT id FROM item WHERE v = 50",
        ["UPDATE item SET v = 51 WHERE id = 5", "INSERT INTO item VALUES (9, 50)"],
        ["UPDATE item SET v = 11 WHERE id = 1"],
    ),
    (
        "DELETE FROM item WHERE v NOT IN (SELECT n FROM total) AND id = 7",
        ["INSERT INTO item VALUES (7, 70)"],
        ["INSERT INTO item VALUES (0, 0)"],
    ),
    ("SELECT b.id FROM item a JOIN item b ON b.v = a.v WHERE a.id = 5 FOR UPDATE", ["INSERT INTO item VALUES (9, 50)"], []),
    ("UPDATE item a JOIN item b ON b.v = a.v SET b.id = b.id + 10 WHERE a.id = 5", ["INSERT INTO item VALUES (9, 50)"], []),
    ("DELETE b FROM item a JOIN item b ON b.v = a.v + 10 WHERE a.id = 4", ["INSERT INTO item VALUES (9, 50)"], []),
    (
        "INSERT INTO total SELECT b.id FROM item a JOIN item b ON b.v = a.v + 10 WHERE a.id = 4",
        ["INSERT INTO item VALUES (9, 50)", "UPDATE item SET v = 51 WHERE id = 5"],
        [],
    ),
)
ROWS = "INSERT INTO item VALUES (1, 10), (2, 20), (3, 30), (4, 40), (5, 50)"


class Ranges:
    def setUp(self):
        super().setUp()
        self.given("CREATE TABLE item (id INT PRIMARY KEY, v INT, KEY (v))", "CREATE TABLE total (n INT)")

    def hold(self, statement):
        self.b.run("ROLLBACK")
        self.given("DELETE FROM item", ROWS)
        self.a.script("BEGIN", statement)

    def test_a_write_into_a_range_waits(self):
        for statement, writes, _ in CASES:
            for write in writes:
                for begin in "DO 0", "BEGIN":
                    with self.subTest(statement, write=write, begin=begin):
                        self.hold(statement)
                        self.b.run(begin)
                        try:
                            waiting = self.waits(self.b, write)
                            self.a.run("INSERT INTO total VALUES (0)")
                        finally:
                            self.a.run("COMMIT")
                        waiting.result()
                        self.b.run("COMMIT")

    def test_a_write_beside_a_range_passes(self):
        for statement, _, writes in CASES:
            for write in writes:
                with self.subTest(statement, write=write):
                    self.hold(statement)
                    try:
                        self.passes(self.b, write)
                    finally:
                        self.a.run("COMMIT")

    def test_many_rows_pass_many_ranges(self):
        self.hold("DELETE FROM item WHERE v = -1")
        self.a.script(*(f"DELETE FROM item WHERE v = -{n}" for n in range(2, 40)))
        self.passes(self.b, f"INSERT INTO item VALUES {', '.join(f'({n}, {n})' for n in range(100, 700))}")
        self.a.run("COMMIT")

    def test_a_large_transaction_lets_others_write_elsewhere(self):
        numbers = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 119)"
        self.a.script("BEGIN", f"INSERT INTO item {numbers} SELECT 120 * x.i + y.i, 0 FROM n x, n y")
        self.b.run("INSERT INTO total VALUES (1)")
        self.a.run("UPDATE item SET v = 1")
        self.b.run("INSERT INTO total VALUES (2)")
        waiting = self.waits(self.b, "UPDATE item SET v = 7 WHERE id = 0")
        self.a.run("COMMIT")
        waiting.result()
        self.assertEqual(self.c.run("SELECT COUNT(*), SUM(v) FROM item"), [(14400, 14406)])


class OnMariaDB(Ranges, scenario.MariaDB):
    pass


class OnPrimary(Ranges, scenario.Primary):
    def test_a_row_that_was_written_before_the_range_was_locked_commits_after_it(self):
        self.given(ROWS)
        self.b.script("BEGIN", "INSERT INTO item VALUES (9, 50)")
        self.a.script("BEGIN", "DELETE FROM item WHERE v = 50")
        waiting = self.waits(self.b, "COMMIT")
        self.a.run("COMMIT")
        waiting.result()
        self.assertEqual(self.column("SELECT id FROM item WHERE v = 50"), [9])

    def test_a_commit_that_has_waited_too_long_leaves_nothing_for_the_next_begin(self):
        self.b.script("SET innodb_lock_wait_timeout = 1", "BEGIN", "INSERT INTO item VALUES (9, 50)")
        self.a.script("BEGIN", "DELETE FROM item WHERE v = 50")
        self.fails(DEADLOCK, self.b, "COMMIT")
        self.a.run("COMMIT")
        self.b.script("BEGIN", "COMMIT")
        self.assertEqual(self.column("SELECT id FROM item"), [])


class ThroughReplica(OnPrimary, scenario.Replica):
    pass
