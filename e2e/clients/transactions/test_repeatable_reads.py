"""At REPEATABLE READ, the plain reads of a transaction show one moment, also after it has written."""

import scenario
from harness.sessions import DEADLOCK, SqlError

TRANSFER = "UPDATE account SET balance = balance + IF(id = 1, -20, 20) WHERE id IN (1, 2)"
AROUND_A_LOCK = "SELECT balance FROM account WHERE id = 2 AND EXISTS (SELECT 1 FROM rate LOCK IN SHARE MODE)"
OWN_WRITES = {
    "another table": ["INSERT INTO note VALUES (1)"],
    "the same table": ["UPDATE account SET balance = 1 WHERE id = 3"],
    "a lock": ["SELECT * FROM account WHERE id = 3 FOR UPDATE"],
    "a pinned one": ["CREATE TEMPORARY TABLE IF NOT EXISTS scratch (n INT)"],
}


def balance(account):
    return f"SELECT balance FROM account WHERE id = {account}"


class Reads:
    def setUp(self):
        super().setUp()
        self.given(
            "CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)",
            "CREATE TABLE note (n INT)",
            "CREATE TABLE rate (name CHAR(9) PRIMARY KEY, percent INT)",
            "INSERT INTO account VALUES (1, 50), (2, 50), (3, 0)",
            "INSERT INTO rate VALUES ('usual', 3)",
        )

    def is_old(self, sql, old, or_conflict=False):
        try:
            self.assertEqual(self.a.value(sql), old)
        except SqlError as error:
            if error.code != DEADLOCK or not or_conflict:
                raise
        self.a.run("ROLLBACK")
        self.given("UPDATE account SET balance = IF(id = 3, 0, 50)")

    def test_a_transfer_between_two_reads_is_not_seen_by_half(self):
        for name, writes in OWN_WRITES.items():
            for second in balance(2), "SELECT SUM(balance) FROM account WHERE id + 0 = 2", AROUND_A_LOCK:
                with self.subTest(name, read=second, order="read, transfer, write"):
                    self.a.script("BEGIN", balance(1))
                    self.b.run(TRANSFER)
                    self.a.script(*writes)
                    self.is_old(second, 50, or_conflict=second == AROUND_A_LOCK)
                if name != "a pinned one":
                    with self.subTest(name, read=second, order="write, read, transfer"):
                        self.a.script("BEGIN", *writes, balance(1))
                        self.b.run(TRANSFER)
                        self.is_old(second, 50, or_conflict=second == AROUND_A_LOCK)

    def test_the_sizes_of_tables_belong_to_no_snapshot(self):
        for begin in "BEGIN", "START TRANSACTION WITH CONSISTENT SNAPSHOT":
            for sizes in "SHOW TABLE STATUS WHERE name = 'rate'", "SELECT table_rows FROM information_schema.tables":
                with self.subTest(begin, sizes=sizes):
                    self.a.script(begin, balance(1), sizes, "INSERT INTO note VALUES (1)")
                    self.b.run("INSERT INTO rate VALUES (LEFT(UUID(), 8), 1)")
                    self.a.script(sizes, "INSERT INTO note VALUES (2)", sizes, balance(2), "COMMIT")
        self.assertEqual(self.b.value("SELECT COUNT(*) FROM note"), 8)

    def test_the_sizes_that_a_writer_has_read_do_not_fail_its_commit(self):
        self.b.run("CREATE TABLE job (id INT PRIMARY KEY AUTO_INCREMENT)")
        self.addCleanup(self.b.run, "DROP TABLE job")
        for sizes in "SHOW TABLE STATUS LIKE 'job'", "SELECT table_rows, auto_increment FROM information_schema.tables":
            with self.subTest(sizes):
                self.a.script("START TRANSACTION WITH CONSISTENT SNAPSHOT", "INSERT INTO note VALUES (1)", sizes)
                self.b.run("INSERT INTO job VALUES ()")
                self.a.run("COMMIT")
        self.assertEqual(self.b.value("SELECT COUNT(*) FROM note"), 2)

    def test_a_consistent_snapshot_keeps_its_moment_after_a_write(self):
        self.a.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        self.b.run(TRANSFER)
        self.a.run("INSERT INTO note VALUES (1)")
        self.assertEqual(self.a.value("SELECT SUM(percent) FROM rate"), 3)
        self.is_old(balance(2), 50, or_conflict=True)

    def test_a_read_that_has_seen_undone_rows_still_counts(self):
        self.a.script("BEGIN", "INSERT INTO note VALUES (1)", "SAVEPOINT s", "UPDATE account SET balance = 1 WHERE id = 3")
        self.a.script("SELECT * FROM account WHERE id <> 2", "ROLLBACK TO s")
        self.b.run(TRANSFER)
        self.is_old(balance(2), 50)

    def test_an_own_write_does_not_hide_the_change_of_another(self):
        self.a.script("BEGIN", "SELECT SUM(balance) FROM account WHERE id <> 2")
        self.b.run(TRANSFER)
        self.a.script(*OWN_WRITES["a pinned one"], "UPDATE account SET balance = 20 WHERE id = 3")
        self.is_old(balance(2), 50)

    def test_a_long_job_reads_its_first_snapshot_and_its_own_rows_while_others_write(self):
        self.a.script("BEGIN", balance(1))
        for turn in range(1, 21):
            self.b.script(TRANSFER, f"INSERT INTO account VALUES ({100 + turn}, 7)")
            self.a.run("UPDATE account SET balance = balance + 1 WHERE id = 3")
            self.assertEqual(self.a.run("SELECT * FROM account ORDER BY id"), [(1, 50), (2, 50), (3, turn)])
        self.a.run("COMMIT")

    def test_a_row_that_it_has_written_is_read_in_its_newest_version(self):
        self.a.script("BEGIN", balance(1))
        self.b.run(TRANSFER)
        self.a.run("UPDATE account SET balance = balance + 1 WHERE id = 1")
        self.assertEqual(self.a.value(balance(1)), 31)
        self.a.run("COMMIT")

    def test_rows_that_nobody_has_changed_are_read_although_an_earlier_one_is_outdated(self):
        self.a.script("BEGIN", balance(1), "INSERT INTO note VALUES (1)")
        self.b.run(TRANSFER)
        for _ in range(3):
            self.assertEqual(self.a.value("SELECT SUM(percent) FROM rate"), 3)
            self.assertEqual(self.a.value(balance(3)), 0)
            self.assertEqual(self.a.value("SELECT COUNT(*) FROM note"), 1)
        self.a.run("COMMIT")

    def test_a_change_that_no_read_has_met_is_no_conflict(self):
        rich = "SELECT COUNT(*) FROM account WHERE balance > 100"
        self.a.script("BEGIN", rich, "UPDATE account SET balance = 200 WHERE id = 3", rich)
        self.b.run(TRANSFER)
        self.assertEqual(self.a.value(rich), 1)
        self.a.run("COMMIT")


class OnMariaDB(Reads, scenario.MariaDB):
    pass


class OnPrimary(Reads, scenario.Primary):
    def test_a_plain_begin_writes_if_its_reads_are_still_true(self):
        first = self.stream()
        first.script("BEGIN DEFERRED", balance(3), "SAVEPOINT s", "SELECT random(), unixepoch('subsec')")
        self.b.run(TRANSFER)
        first.script("UPDATE account SET balance = 9 WHERE id = 3", "RELEASE s")
        self.assertEqual(first.value(balance(1)), 30)
        first.run("COMMIT")
        self.assertEqual(self.column("SELECT balance FROM account ORDER BY id"), [30, 70, 9])

    def test_a_plain_begin_whose_read_has_changed_can_only_go_on_reading(self):
        first = self.stream()
        first.script("BEGIN DEFERRED", balance(3), balance(1))
        self.b.run(TRANSFER)
        self.fails("SQLITE_BUSY_SNAPSHOT", first, "INSERT INTO note VALUES (1)")
        self.assertEqual(first.value(balance(2)), 50)
        first.run("COMMIT")
        self.assertEqual(self.column("SELECT n FROM note"), [])


class ThroughReplica(OnPrimary, scenario.Replica):
    pass
