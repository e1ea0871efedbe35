"""One tenant leaves connections for the next, and a lost selection can be refused."""

import unittest
from contextlib import ExitStack, closing

from harness.mysql import MySql
from harness.waiting import wait_for
from tenancy import node


class Fairness(unittest.TestCase):
    def test_a_login_counts_before_it_selects(self) -> None:
        with node("--mysql-connections-max=6", tokens=True) as c, ExitStack() as held:
            c.create("shop")
            token = c.run("token", "create", "app", "--role=write", "--database=shop", f"--file={c.tokens_file}")
            token, port = token.strip(), c.primary().mysql_port
            wait_for("the token", lambda: c.execute("shop", "SELECT 1", token=token).status == 200)
            three = [held.enter_context(closing(MySql(port, password=token, database=""))) for _ in range(3)]
            self.assertRaisesRegex(Exception, "has half", MySql, port, password=token, database="")
            three[0].run("USE shop")
            MySql(port, user="root", password=c.token).close()

    def test_a_name_can_be_required(self) -> None:
        with node("--databases-require-name=true") as c:
            reply = c.call("/v2/pipeline", {"requests": []})
            self.assertEqual(reply.status, 400)
            self.assertIn("databases.require_name", str(reply.body))
            self.assertEqual(c.sql("default", "SELECT 1"), [("1",)])
