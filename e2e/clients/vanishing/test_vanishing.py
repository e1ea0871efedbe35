"""A client or a forwarding node that has vanished loses its locks within a minute. One that only pauses keeps them."""

import subprocess
import time
import unittest

import pymysql
from harness.mysql import MySql
from harness.servers import pair, shipped_limits

LIMIT_SECONDS = 60
ROWS = 2048


def cut_off(session):
    """Drops all packets to and from its socket."""
    port = session.connection._sock.getsockname()[1]
    rules = f"tcp sport {port} drop; tcp dport {port} drop;"
    table = f"table ip cut_{port} {{ chain input {{ type filter hook input priority 0; {rules} }}; }}"
    subprocess.run(["nft", table], check=True)


class Vanishing(unittest.TestCase):
    def holder(self, node, row):
        session = MySql(node.mysql_port)
        self.sessions.append(session)
        session.script("BEGIN", f"SELECT * FROM job WHERE id = {row} FOR UPDATE")
        return session

    def test_only_the_holders_that_are_gone_lose_their_rows(self):
        self.sessions = []
        with shipped_limits():
            primary, replica = self.enterContext(pair())
        waiters = [self.enterContext(MySql(primary.mysql_port)) for _ in range(3)]
        waiters[0].script(
            "CREATE TABLE job (id INT PRIMARY KEY, body TEXT)",
            f"INSERT INTO job VALUES {', '.join(f'({n}, REPEAT(1, 8000))' for n in range(ROWS))}",
        )
        idle, answered, _, slow = (self.holder(it, row) for row, it in enumerate([primary, primary, replica, primary]))
        rows = slow.connection.cursor(pymysql.cursors.SSCursor)
        rows.execute("SELECT * FROM job")
        # Its answer is sent after the cut, and is never acknowledged.
        answered.connection._execute_command(pymysql.constants.COMMAND.COM_QUERY, "DO SLEEP(1)")
        time.sleep(0.3)
        for session in idle, answered:
            cut_off(session)
        with replica.frozen():
            end = time.monotonic() + LIMIT_SECONDS
            for session in waiters:
                session.script(f"SET innodb_lock_wait_timeout = {LIMIT_SECONDS}", "BEGIN")
            taken = [it.start(f"SELECT id FROM job WHERE id = {row} FOR UPDATE") for row, it in enumerate(waiters)]
            self.assertEqual([it.result() for it in taken], [[(0,)], [(1,)], [(2,)]])
            time.sleep(max(0, end - time.monotonic()))
        self.assertEqual(len(rows.fetchall()), ROWS)
        slow.script("DELETE FROM job WHERE id = 3", "COMMIT")
