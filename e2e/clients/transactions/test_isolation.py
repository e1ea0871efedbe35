"""The table of anomalies in docs/transactions.md is what MariaDB, a primary and a replica do."""

import itertools
import unittest
from functools import partial
from pathlib import Path

from anomalies import ANOMALIES, Level, select
from harness.hrana import Hrana
from harness.mysql import MySql, mariadb
from harness.servers import pair
from harness.sessions import SqlError
from harness.waiting import wait_for

PAGE = Path(__file__).parents[3] / "docs" / "transactions.md"
# On a slow machine, steps overtake each other. That can hide an anomaly, but cannot cause one.
PAUSES_SECONDS = [0.02, 0.1, 0.5, 2, 10]
RESETS = itertools.count(100)


def documented(column):
    """The cells of a column, by anomaly."""
    lines = itertools.dropwhile(lambda line: not line.startswith("| Anomaly |"), PAGE.read_text().splitlines())
    header, _, *rows = (
        [cell.strip() for cell in line.strip("|").split("|")] for line in itertools.takewhile(bool, lines)
    )
    return {row[0]: row[header.index(column)] for row in rows}


def mysql(server, *settings):
    return Level(partial(MySql, server.mysql_port), [*settings, "BEGIN"])


def hrana(node, begin="BEGIN IMMEDIATE"):
    return Level(partial(Hrana, node.client_port), [begin])


def isolation(level):
    return f"SET SESSION TRANSACTION ISOLATION LEVEL {level}"


class Isolation(unittest.TestCase):
    def create_table(self, primary):
        self.primary = self.enterContext(MySql(primary.mysql_port))
        self.primary.run("CREATE TABLE item (id INT PRIMARY KEY, value INT NOT NULL)")

    def occurs(self, anomaly, level, pause):
        mark = next(RESETS)
        self.primary.script("DELETE FROM item", f"INSERT INTO item VALUES (1, 10), (2, 20), (9, 90), ({mark}, 0)")
        with level.connect() as session:
            wait_for("the first rows", lambda: self.has_row(session, mark), rows=True)
        history = level.play(anomaly, pause)
        history.final = [value for (value,) in self.primary.run(select("id < 9"))]
        self.assertTrue(history.committed, f"{anomaly.name}: every transaction failed")
        self.aborted += len(history.aborted)
        return anomaly.occurred(history)

    def has_row(self, session, row):
        try:
            return session.run(select(f"id = {row}"))
        except SqlError as error:
            # A replica may not have the table yet.
            if error.code not in (1146, "SQLITE_ERROR"):
                raise
            return []

    def check(self, column, level):
        expected, found, self.aborted = documented(column), {}, 0
        for anomaly in ANOMALIES:
            if level.connect.func is Hrana and anomaly.has_locking_reads():
                expected.pop(anomaly.name)
                continue
            pauses = PAUSES_SECONDS if expected.get(anomaly.name) == "possible" else PAUSES_SECONDS[:1]
            found[anomaly.name] = "possible" if any(self.occurs(anomaly, level, p) for p in pauses) else "no"
        self.maxDiff = None
        self.assertEqual(found, expected, column)

    def test_mariadb(self):
        server = self.enterContext(mariadb("--innodb-log-file-size=8M"))
        self.create_table(server)
        self.check("MariaDB", mysql(server))
        # Shows that the schedules detect what no other column has.
        dirty = mysql(server, isolation("READ UNCOMMITTED"))
        for anomaly in ANOMALIES:
            if anomaly.name.startswith(("G1", "OTV")):
                self.assertTrue(any(self.occurs(anomaly, dirty, pause) for pause in PAUSES_SECONDS), anomaly.name)

    def test_serial_transactions_have_no_anomaly_and_no_conflict(self):
        primary, replica = self.enterContext(pair("--transactions=serial"))
        self.create_table(primary)
        for level in mysql(primary, isolation("READ COMMITTED")), mysql(replica), hrana(replica, "BEGIN CONCURRENT"):
            self.check("Serial", level)
            self.assertEqual(self.aborted, 0)

    def test_concurrent_transactions(self):
        primary, replica = self.enterContext(pair())
        self.create_table(primary)
        for node in primary, replica:
            self.check("Concurrent, MySQL", mysql(node))
            level = hrana(node)
            level.begin.insert(0, "PRAGMA tidegate_transactions = concurrent")
            self.check("Concurrent, Hrana", level)
        self.check("Serial", hrana(replica))
        self.check("Concurrent, MySQL, READ COMMITTED", mysql(primary, isolation("READ COMMITTED")))
        self.check("Serial", mysql(replica, isolation("SERIALIZABLE")))
        primary.converge()
