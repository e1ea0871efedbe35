"""A statement waits where InnoDB waits, and a lock that was granted excludes others."""

import scenario
from harness.sessions import DEADLOCK, LOCK_WAIT_TIMEOUT

DUPLICATE_KEY, HAS_CHILDREN, NO_PARENT = 1062, 1451, 1452
LOCK_ACCOUNT = "SELECT id FROM account WHERE id = 1 FOR UPDATE"
BALANCE = "SELECT SUM(amount) FROM entry"
WITHDRAW = "INSERT INTO entry (amount) VALUES (-100)"
# Each is too large for the journal of a transaction, which is then pinned.
MANY_ROWS = "INSERT INTO request (body) SELECT 'x' FROM number a, number b"
LARGE_VALUE = f"INSERT INTO request (body) VALUES ('{'x' * 9_000_000}')"


class NamedRows:
    found_rows = False

    def setUp(self):
        super().setUp()
        self.a, self.b = self.connect(found_rows=self.found_rows), self.connect(found_rows=self.found_rows)
        self.given(
            "CREATE TABLE item (id INT PRIMARY KEY, value INT NOT NULL, name CHAR(9) UNIQUE)",
            "INSERT INTO item VALUES (1, 0, 'one'), (2, 0, 'two')",
        )

    def behind(self, first, second, end="COMMIT"):
        """The second statement waits for the transaction of the first."""
        self.a.script("BEGIN", first)
        statement = self.waits(self.b, second)
        self.a.run(end)
        return statement

    def values(self):
        return self.column("SELECT value FROM item ORDER BY id")

    def test_an_update_to_the_committed_value_waits(self):
        self.behind("UPDATE item SET value = 1 WHERE id = 1", "UPDATE item SET value = 0 WHERE id = 1").result()
        self.assertEqual((self.b.cursor.rowcount, self.values()), (1, [0, 0]))

    def test_an_update_that_changes_nothing_is_a_mutex(self):
        touch = "UPDATE item SET value = 0 WHERE id = 1"
        self.behind(touch, touch).result()
        self.assertEqual(self.b.cursor.rowcount, int(self.found_rows))

    def test_a_locking_read_waits_for_a_new_row(self):
        read = self.behind("INSERT INTO item VALUES (3, 7, NULL)", "SELECT value FROM item WHERE id = 3 FOR UPDATE")
        self.assertEqual(read.result(), [(7,)])

    def test_an_update_waits_for_a_new_row(self):
        self.behind("INSERT INTO item VALUES (3, 7, NULL)", "UPDATE item SET value = value + 1 WHERE id = 3").result()
        self.assertEqual((self.b.cursor.rowcount, self.values()), (1, [0, 0, 8]))

    def test_an_update_waits_for_a_row_that_will_meet_its_condition(self):
        advance = "UPDATE item SET value = 2 WHERE id = 1 AND value = 1"
        self.behind("UPDATE item SET value = 1 WHERE id = 1", advance).result()
        self.assertEqual((self.b.cursor.rowcount, self.values()), (1, [2, 0]))

    def test_an_insert_waits_for_the_unique_value_of_a_deleted_row(self):
        self.behind("DELETE FROM item WHERE id = 1", "INSERT INTO item VALUES (3, 7, 'one')").result()
        self.assertEqual(self.values(), [0, 7])

    def test_an_insert_fails_when_the_deletion_is_rolled_back(self):
        insert = self.behind("DELETE FROM item WHERE id = 1", "INSERT INTO item VALUES (3, 7, 'one')", "ROLLBACK")
        self.ends_with(DUPLICATE_KEY, insert)

    def test_insert_ignore_waits_for_the_id_of_a_deleted_row(self):
        self.behind("DELETE FROM item WHERE id = 1", "INSERT IGNORE INTO item VALUES (1, 7, NULL)").result()
        self.assertEqual((self.b.cursor.rowcount, self.values()), (1, [7, 0]))

    def test_an_upsert_that_changes_nothing_holds_its_row(self):
        upsert = "INSERT INTO item VALUES (1, 7, NULL) ON DUPLICATE KEY UPDATE value = value"
        self.behind(upsert, "SELECT id FROM item WHERE id = 1 FOR UPDATE").result()
        self.behind("SELECT id FROM item WHERE id = 1 FOR UPDATE", upsert).result()
        self.assertEqual((self.b.cursor.rowcount, self.values()), (int(self.found_rows), [0, 0]))

    def test_a_joined_update_that_changes_nothing_holds_its_row(self):
        self.given("CREATE TABLE pick (id INT PRIMARY KEY)", "INSERT INTO pick VALUES (1)")
        update = "UPDATE item JOIN pick ON pick.id = item.id SET item.value = item.value WHERE pick.id = 1"
        self.behind(update, "SELECT id FROM item WHERE id = 1 FOR UPDATE").result()
        self.behind("SELECT id FROM item WHERE id = 1 FOR UPDATE", update).result()
        self.assertEqual(self.b.cursor.rowcount, int(self.found_rows))


class FoundRows(NamedRows):
    found_rows = True


class Waits:
    def create_family(self):
        self.given(
            "CREATE TABLE parent (id INT PRIMARY KEY)",
            "CREATE TABLE child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id))",
            "INSERT INTO parent VALUES (1), (2)",
        )

    def test_deleting_a_parent_waits_for_its_new_child(self):
        self.create_family()
        self.a.script("BEGIN", "INSERT INTO child VALUES (1, 1)")
        self.passes(self.b, "INSERT INTO child VALUES (2, 1)", "DELETE FROM child WHERE id = 2")
        self.passes(self.b, "DELETE FROM parent WHERE id = 2")
        delete = self.waits(self.b, "DELETE FROM parent WHERE id = 1")
        self.a.run("COMMIT")
        self.ends_with(HAS_CHILDREN, delete)

    def test_a_new_child_waits_for_the_deletion_of_its_parent(self):
        self.create_family()
        self.a.script("BEGIN", "DELETE FROM parent WHERE id = 1")
        insert = self.waits(self.b, "INSERT INTO child VALUES (1, 1)")
        self.a.run("COMMIT")
        self.ends_with(NO_PARENT, insert)

    def test_a_new_child_waits_for_its_new_parent(self):
        self.create_family()
        self.a.script("BEGIN", "INSERT INTO parent VALUES (3)")
        insert = self.waits(self.b, "INSERT INTO child VALUES (1, 3)")
        self.a.run("COMMIT")
        insert.result()

    def test_a_key_is_locked_under_its_collation(self):
        self.given("CREATE TABLE person (id INT PRIMARY KEY, name VARCHAR(9) COLLATE utf8mb4_general_ci UNIQUE)")
        self.a.script("BEGIN", "INSERT INTO person VALUES (1, 'Émile')")
        self.passes(self.b, "INSERT INTO person VALUES (2, 'Zoé')")
        insert = self.waits(self.b, "INSERT INTO person VALUES (3, 'émile')")
        self.a.run("COMMIT")
        self.ends_with(DUPLICATE_KEY, insert)

    def change_schema_behind(self, write, change):
        self.given(
            "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, value INT, name CHAR(9), UNIQUE by_name (name))",
            "INSERT INTO item VALUES (1, 0, 'one')",
        )
        self.a.script("BEGIN", write)
        changing = self.waits(self.b, change)
        self.a.run("COMMIT")
        changing.result()

    def test_a_copying_alter_table_waits_for_writers(self):
        self.change_schema_behind("INSERT INTO item (value) VALUES (7)", "ALTER TABLE item MODIFY value VARCHAR(9)")
        self.assertEqual(self.column("SELECT value FROM item ORDER BY id"), ["0", "7"])

    def test_rename_table_waits_for_writers(self):
        self.change_schema_behind("INSERT INTO item (value) VALUES (7)", "RENAME TABLE item TO renamed")
        self.assertEqual(self.column("SELECT value FROM renamed ORDER BY id"), [0, 7])

    def test_dropping_a_unique_key_waits_for_an_upsert(self):
        upsert = "INSERT INTO item (name) VALUES ('one') ON DUPLICATE KEY UPDATE value = 7"
        self.change_schema_behind(upsert, "DROP INDEX by_name ON item")
        self.assertEqual(self.column("SELECT value FROM item"), [7])

    def hold_account(self):
        self.given(
            "CREATE TABLE account (id INT PRIMARY KEY)",
            "CREATE TABLE entry (id INT AUTO_INCREMENT PRIMARY KEY, amount INT)",
            "CREATE TABLE request (body LONGTEXT)",
            "CREATE TABLE number (n INT PRIMARY KEY)",
            "INSERT INTO account VALUES (1)",
            "INSERT INTO entry (amount) VALUES (100)",
            "INSERT INTO number VALUES " + ", ".join(f"({n})" for n in range(101)),
        )
        self.a.script("BEGIN", LOCK_ACCOUNT)
        self.assertEqual(self.a.value(BALANCE), 100)

    def wait_for_account_after(self, sql):
        self.hold_account()
        self.b.script("BEGIN", sql)
        lock = self.waits(self.b, LOCK_ACCOUNT)
        self.a.script(WITHDRAW, "COMMIT")
        lock.result()
        self.assertEqual(self.b.value(f"{BALANCE} LOCK IN SHARE MODE"), 0)
        written = self.b.run("SELECT body FROM request")
        self.b.run("COMMIT")
        self.assertEqual(self.c.run("SELECT body FROM request"), written)

    def test_a_transaction_waits_after_uuid_in_insert_select(self):
        self.wait_for_account_after("INSERT INTO request SELECT UUID()")

    def test_a_transaction_waits_after_uuid_in_a_subquery(self):
        self.wait_for_account_after("INSERT INTO request VALUES ((SELECT UUID() FROM number WHERE n = 1))")

    def test_a_transaction_waits_after_uuid_in_a_locking_read(self):
        self.wait_for_account_after("SELECT UUID() FROM number WHERE n = 1 FOR UPDATE")

    def test_nowait_fails_in_a_large_transaction_and_spares_the_holder(self):
        self.hold_account()
        for large in MANY_ROWS, LARGE_VALUE:
            self.b.script("BEGIN", large)
            self.fails(LOCK_WAIT_TIMEOUT, self.b, f"{LOCK_ACCOUNT} NOWAIT")
            self.b.run("ROLLBACK")
        self.a.script(WITHDRAW, "COMMIT")
        self.assertEqual(self.c.value(BALANCE), 0)

    def test_wait_replaces_the_lock_timeout_of_the_session(self):
        self.hold_account()
        self.b.run("BEGIN")
        self.fails(LOCK_WAIT_TIMEOUT, self.b, f"{LOCK_ACCOUNT} WAIT 0")
        self.b.run("SET innodb_lock_wait_timeout = 0")
        lock = self.waits(self.b, f"{LOCK_ACCOUNT} WAIT 100")
        self.a.run("COMMIT")
        self.assertEqual(lock.result(), [(1,)])

    def test_commit_and_chain_keeps_the_isolation_level(self):
        self.given("CREATE TABLE item (id INT PRIMARY KEY)", "CREATE TABLE log (id INT PRIMARY KEY)")
        self.a.script("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "BEGIN", "COMMIT AND CHAIN")
        self.a.script("INSERT INTO log VALUES (1)", "SELECT * FROM item")
        insert = self.waits(self.b, "INSERT INTO item VALUES (1)")
        self.a.run("COMMIT")
        insert.result()


class Pinned:
    """A pinned transaction cannot wait, so it ends the holder of a lock that it needs."""

    def take_account_after(self, large):
        self.hold_account()
        self.passes(self.b, "BEGIN", large, LOCK_ACCOUNT)
        self.assertEqual(self.b.value(BALANCE), 100)
        self.b.script(WITHDRAW, "COMMIT")
        self.fails(DEADLOCK, self.a, WITHDRAW)
        self.a.run("ROLLBACK")
        self.assertEqual(self.c.value(BALANCE), 0)

    def test_a_transaction_with_many_rows_is_not_pinned_and_waits(self):
        self.hold_account()
        self.b.script("BEGIN", MANY_ROWS)
        lock = self.waits(self.b, LOCK_ACCOUNT)
        self.a.script(WITHDRAW, "COMMIT")
        lock.result()
        self.assertEqual(self.b.value(BALANCE), 0)

    def test_a_transaction_with_a_large_value_ends_the_holder(self):
        self.take_account_after(LARGE_VALUE)


class NamedRowsOnMariaDB(NamedRows, scenario.MariaDB):
    pass


class NamedRowsOnPrimary(NamedRows, scenario.Primary):
    pass


class NamedRowsThroughReplica(NamedRows, scenario.Replica):
    pass


class FoundRowsOnMariaDB(FoundRows, scenario.MariaDB):
    pass


class FoundRowsOnPrimary(FoundRows, scenario.Primary):
    pass


class FoundRowsThroughReplica(FoundRows, scenario.Replica):
    pass


class OnMariaDB(Waits, scenario.MariaDB):
    pass


class OnPrimary(Waits, Pinned, scenario.Primary):
    pass


class ThroughReplica(Waits, Pinned, scenario.Replica):
    pass
