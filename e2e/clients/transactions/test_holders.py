"""With default settings, a MySQL lock stays with its holder, however long that pauses."""

import time
import unittest

import scenario
from harness.mysql import MySql
from harness.servers import pair, shipped_limits
from harness.sessions import DEADLOCK, LOCK_WAIT_TIMEOUT, SqlError

# This is longer than the default of each limit on a transaction.
PAUSE_SECONDS = 65
TAKE = "SELECT id FROM job WHERE id = 1 FOR UPDATE"


class Defaults(unittest.TestCase):
    def test_the_waiters_fail_and_the_holders_commit(self):
        with shipped_limits():
            nodes = self.enterContext(pair())
        held = []
        for number, node in enumerate(nodes):
            for name, hold in ("rows", "BEGIN; SELECT * FROM {} FOR UPDATE"), ("table", "LOCK TABLES {} READ"):
                holder, waiter = (self.enterContext(MySql(node.mysql_port)) for _ in range(2))
                self.assertEqual(holder.value("SELECT @@tidegate_transactions"), "concurrent")
                table = f"{name}_{number}"
                holder.script(f"CREATE TABLE {table} (n INT)", f"INSERT INTO {table} VALUES (0)")
                holder.script(*hold.format(table).split("; "))
                waiter.run(f"SET innodb_lock_wait_timeout = {PAUSE_SECONDS}")
                held.append((table, holder, waiter.start(f"UPDATE {table} SET n = 2")))
        time.sleep(PAUSE_SECONDS - 3)
        for table, holder, waiting in held:
            self.assertFalse(waiting.done(), table)
            self.assertEqual(holder.value(f"SELECT n FROM {table} LOCK IN SHARE MODE"), 0)
        for table, holder, waiting in held:
            self.assertEqual(waiting.exception().code, LOCK_WAIT_TIMEOUT, table)
            holder.script("UNLOCK TABLES", f"UPDATE {table} SET n = n + 1", "COMMIT")
            self.assertEqual(holder.value(f"SELECT n FROM {table}"), 1)


class Serial(scenario.SerialPrimary):
    @classmethod
    def nodes(cls):
        return scenario.shared_pair("serial", "--transaction-permit-idle=200ms")

    def setUp(self):
        super().setUp()
        self.given("CREATE TABLE job (id INT PRIMARY KEY)", "INSERT INTO job VALUES (1)")

    def test_a_holder_that_has_lost_its_turn_is_told(self):
        self.a.script("BEGIN", TAKE)
        self.b.script("BEGIN", TAKE, "ROLLBACK")
        self.fails(DEADLOCK, self.a, "COMMIT")

    def test_a_new_child_does_not_pass_the_holder_of_its_parent(self):
        self.given("CREATE TABLE step (job INT, FOREIGN KEY (job) REFERENCES job (id))")
        self.a.script("BEGIN", TAKE)
        self.b.run("INSERT INTO step VALUES (1)")
        self.fails(DEADLOCK, self.a, "COMMIT")

    def test_a_read_lock_keeps_writers_out(self):
        self.a.run("LOCK TABLES job READ")
        self.b.run("SET innodb_lock_wait_timeout = 1")
        with self.assertRaises(SqlError) as raised:
            self.b.run("INSERT INTO job VALUES (2)")
        self.assertEqual(raised.exception.code, LOCK_WAIT_TIMEOUT)
        self.a.run("UNLOCK TABLES")
        self.b.run("INSERT INTO job VALUES (2)")
