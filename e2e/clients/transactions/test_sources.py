"""The rows that a write reads with a lock, or joins, stay as they are also at READ COMMITTED."""

import scenario
from harness.sessions import DEADLOCK, LOCK_WAIT_TIMEOUT

BEGIN = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "BEGIN"
DEPOSIT = "UPDATE inbox SET amount = amount + 50 WHERE id = 1"
COLLECT = "UPDATE total JOIN inbox ON inbox.id = total.id SET total.amount = total.amount + inbox.amount"


class Sources:
    def setUp(self):
        super().setUp()
        for table, amount in ("inbox", 5), ("total", 0):
            self.given(
                f"CREATE TABLE {table} (id INT PRIMARY KEY, amount INT)", f"INSERT INTO {table} VALUES (1, {amount})"
            )

    def test_a_locking_clause_in_a_write_locks(self):
        for write in (
            "INSERT INTO total SELECT 2, amount FROM inbox WHERE id = 1 FOR UPDATE",
            "INSERT INTO inbox SELECT MAX(id) + 1, 0 FROM inbox FOR UPDATE",
            "UPDATE total SET amount = (SELECT amount FROM inbox WHERE id = 1 FOR UPDATE)",
        ):
            with self.subTest(write):
                self.a.script(*BEGIN, write)
                deposit = self.waits(self.b, DEPOSIT)
                self.a.run("ROLLBACK")
                deposit.result()

    def test_nowait_in_a_write_fails_at_once(self):
        self.b.script("BEGIN", DEPOSIT)
        self.a.script(*BEGIN)
        self.fails(LOCK_WAIT_TIMEOUT, self.a, "INSERT INTO total SELECT 2, amount FROM inbox FOR UPDATE NOWAIT")

    def test_a_joined_update_waits_for_the_row_that_it_names(self):
        self.b.script("BEGIN", DEPOSIT)
        self.a.script(*BEGIN)
        collect = self.waits(self.a, f"{COLLECT} WHERE inbox.id = 1")
        self.b.run("COMMIT")
        collect.result()
        self.assertEqual(self.a.value("SELECT amount FROM total"), 55)

    def test_a_subquery_outside_a_select_reads_the_newest_rows_and_keeps_them(self):
        amount = "(SELECT amount FROM inbox WHERE id = 1)"
        programs = {
            "PROCEDURE assigns": f"() BEGIN DECLARE n INT; SET n = {amount}; SET @seen = n; END",
            "PROCEDURE decides": f"() IF {amount} = 55 THEN SET @seen = 55; END IF",
            "PROCEDURE takes": "(n INT) SET @seen = n",
            "FUNCTION collects": f"() RETURNS INT BEGIN UPDATE total SET amount = 1; RETURN {amount}; END",
        }
        for name, rest in programs.items():
            self.given(f"DROP {name.replace(' ', ' IF EXISTS ')}", f"CREATE {name}{rest}")
        for begin in "BEGIN", "SET autocommit = 0":
            for sql in (
                f"SET @seen = {amount}",
                "SET @seen = 55 * EXISTS (SELECT 1 FROM inbox JOIN total USING (id) WHERE inbox.amount = 55)",
                "CALL assigns()",
                "CALL decides()",
                f"CALL takes({amount})",
                "SET @seen = collects()",
            ):
                with self.subTest(begin=begin, sql=sql):
                    self.given("UPDATE inbox SET amount = 5")
                    self.a.script("SET @seen = NULL", begin, "SELECT * FROM inbox")
                    self.b.run(DEPOSIT)
                    self.a.run(sql)
                    self.assertEqual(self.a.value("SELECT @seen"), 55)
                    self.assertEqual(self.a.value(f"SELECT {amount}"), 5)
                    deposit = self.waits(self.b, DEPOSIT)
                    self.a.script("ROLLBACK", "SET autocommit = 1")
                    deposit.result()

    def test_such_a_subquery_may_read_the_catalogue_and_temporary_tables(self):
        self.a.script("CREATE TEMPORARY TABLE own (v INT)", "INSERT INTO own VALUES (3)", "SET autocommit = 0")
        listed = "SELECT COUNT(*) FROM information_schema.tables WHERE table_name = 'inbox'"
        self.a.run(f"SET @listed = ({listed}), @own = (SELECT v FROM own), @one = (SELECT 1 FROM DUAL)")
        self.assertEqual(list(self.a.run("SELECT @listed, @own, @one")[0]), [1, 3, 1])
        self.a.run("DO (SELECT amount FROM inbox UNION SELECT 5 LIMIT 1)")
        deposit = self.waits(self.b, DEPOSIT)
        self.a.run("ROLLBACK")
        deposit.result()


class OnMariaDB(Sources, scenario.MariaDB):
    pass


class OnPrimary(Sources, scenario.Primary):
    def test_a_joined_write_does_not_outlast_a_change_to_its_source(self):
        for write in "DELETE total FROM total JOIN inbox USING (id) WHERE inbox.amount = 5", COLLECT:
            with self.subTest(write):
                self.a.script(*BEGIN, write)
                self.b.run(DEPOSIT)
                self.fails(DEADLOCK, self.a, "COMMIT")

    def test_a_deadlock_is_found_behind_a_lock_that_both_can_get(self):
        write = "INSERT INTO total SELECT 2, amount FROM inbox FOR UPDATE"
        self.c.script("BEGIN", "UPDATE total SET amount = 1")
        waiting = []
        for session in self.a, self.b:
            session.script("SET innodb_lock_wait_timeout = 20", "BEGIN")
            session.run("SELECT * FROM inbox WHERE id = 1 LOCK IN SHARE MODE")
        for session in self.a, self.b:
            waiting.append(self.waits(session, write))
        self.c.run("COMMIT")
        errors = [sent.exception() for sent in waiting]
        self.assertEqual([error.code for error in errors if error], [DEADLOCK])


class ThroughReplica(Sources, scenario.Replica):
    pass
