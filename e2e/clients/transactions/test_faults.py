"""Transfers with FOR UPDATE and a counter under GET_LOCK, through all nodes while they are killed and frozen."""

import itertools
import random
import threading
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from harness.mysql import MySql
from harness.servers import CONCURRENT, managed_cluster
from harness.sessions import SqlError
from harness.waiting import wait_for

ACCOUNTS = 8
BALANCE = 1000
SCHEMA = [
    "CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)",
    "CREATE TABLE transfer (id INT PRIMARY KEY, source INT, target INT, amount INT)",
    # No unique key on the number: only the named lock prevents duplicates.
    "CREATE TABLE ticket (id INT PRIMARY KEY, number INT NOT NULL)",
    "INSERT INTO account VALUES " + ", ".join(f"({account}, {BALANCE})" for account in range(ACCOUNTS)),
]


class Load:
    """Clients that reconnect after every error. A write that was sent but not acknowledged may or may not be stored."""

    def __init__(self):
        self.stopping = threading.Event()
        self.ids = itertools.count()
        self.sent = {"transfer": set(), "ticket": set()}
        self.acknowledged = {"transfer": set(), "ticket": set()}
        self.totals = []
        self.completed = {}
        self.errors = []

    def client(self, node, operation):
        key = (node, operation, threading.get_ident())
        self.completed[key] = 0
        while not self.stopping.wait(0.05):
            try:
                with MySql(node.mysql_port) as session:
                    while not self.stopping.wait(0.005):
                        operation(session)
                        self.completed[key] += 1
            except SqlError as error:
                self.errors.append(error.code)

    def wait_for_progress(self, nodes):
        before = {key: count for key, count in self.completed.copy().items() if key[0] in nodes}
        for key, count in before.items():
            what = f"{key[1].__name__} through {key[0].name}"
            wait_for(what, lambda key=key, count=count: self.completed[key] >= count + 5)

    def commit(self, session, table, row, sql):
        self.sent[table].add(row)
        session.run(sql)
        self.acknowledged[table].add(row)

    def transfer(self, session):
        source, target = random.sample(range(ACCOUNTS), 2)
        row = (next(self.ids), source, target, random.randint(1, 50))
        session.run("BEGIN")
        for account, change in (source, -row[3]), (target, row[3]):
            balance = session.value(f"SELECT balance FROM account WHERE id = {account} FOR UPDATE")
            session.run(f"UPDATE account SET balance = {balance + change} WHERE id = {account}")
        session.run(f"INSERT INTO transfer VALUES {row}")
        self.commit(session, "transfer", row, "COMMIT")

    def take_ticket(self, session):
        while session.value("SELECT GET_LOCK('tickets', 10)") != 1:
            pass
        row = (next(self.ids), session.value("SELECT COUNT(*) FROM ticket"))
        self.commit(session, "ticket", row, f"INSERT INTO ticket VALUES {row}")
        session.run("SELECT RELEASE_LOCK('tickets')")

    def audit(self, session):
        total = "SELECT SUM(balance) FROM account"
        self.totals.append(session.value(total))
        session.run("BEGIN")
        self.totals.append(session.value(f"{total} WHERE id < 4") + session.value(f"{total} WHERE id >= 4"))
        session.run("COMMIT")


def primary_of(nodes):
    found = []
    wait_for("a primary", lambda: found.extend(node for node in nodes if node.is_primary()) or found)
    return found[0]


class Faults(unittest.TestCase):
    def test_the_total_holds_and_no_acknowledged_write_is_lost(self):
        nodes = self.enterContext(managed_cluster(*CONCURRENT))
        with MySql(primary_of(nodes).mysql_port) as session:
            session.script(*SCHEMA)
        primary_of(nodes).converge()
        load = Load()
        operations = [load.transfer, load.transfer, load.take_ticket, load.audit]
        with ThreadPoolExecutor(len(nodes) * len(operations)) as threads:
            clients = [threads.submit(load.client, node, operation) for node in nodes for operation in operations]
            try:
                wait_for("the clients", lambda: len(load.completed) == len(clients))
                self.cause_faults(nodes, load)
            finally:
                load.stopping.set()
                for client in clients:
                    client.result()
        print(
            {table: len(rows) for table, rows in load.acknowledged.items()},
            len(load.totals),
            "totals, errors:",
            end=" ",
        )
        print(dict(Counter(load.errors)))
        self.assertEqual(set(load.totals), {ACCOUNTS * BALANCE})
        primary_of(nodes).converge()
        for node in nodes:
            self.check_rows(node, load)
            self.assertNotIn("panicked", node.log())

    def cause_faults(self, nodes, load):
        load.wait_for_progress(nodes)
        for hits_primary, freezes in itertools.product([True, False], [False, True]):
            primary = primary_of(nodes)
            victim = primary if hits_primary else random.choice([node for node in nodes if node is not primary])
            others = [node for node in nodes if node is not victim]
            if freezes:
                with victim.frozen():
                    load.wait_for_progress(others)
            else:
                victim.kill()
                load.wait_for_progress(others)
                victim.start()
            victim.wait_ready()
            load.wait_for_progress(nodes)

    def check_rows(self, node, load):
        with MySql(node.mysql_port) as session:
            stored = {table: set(session.run(f"SELECT * FROM {table}")) for table in load.sent}
            balances = dict(session.run("SELECT id, balance FROM account"))
        for table, rows in stored.items():
            self.assertEqual(load.acknowledged[table] - rows, set(), f"lost from {table} on {node.name}")
            self.assertEqual(rows - load.sent[table], set(), f"never committed to {table} on {node.name}")
        self.assertEqual(sorted(number for _, number in stored["ticket"]), list(range(len(stored["ticket"]))))
        expected = dict.fromkeys(range(ACCOUNTS), BALANCE)
        for _, source, target, amount in stored["transfer"]:
            expected[source] -= amount
            expected[target] += amount
        self.assertEqual(balances, expected)
