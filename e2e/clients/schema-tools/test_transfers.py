"""The native client closes its stream with each statement that it has prepared outside a transaction."""

import subprocess

from harness.hrana import CLOSE, execute, responses
from tenant_pair import PairTest, run

ACCOUNTS = ["CREATE TABLE acct (id INTEGER PRIMARY KEY, eur)", "INSERT INTO acct VALUES (1, 100), (2, 100), (3, 0)"]
BALANCES = "SELECT eur FROM acct ORDER BY id"
WRITE = "UPDATE acct SET eur = 0"
ASK = {"type": "get_autocommit"}


def batch(*statements):
    return {"type": "batch", "batch": {"steps": [{"stmt": {"sql": sql}} for sql in statements]}}


class Transfers(PairTest):
    def transfer(self, node, way):
        name = self.create(*ACCOUNTS)
        told = subprocess.check_output(["node", "transfer.js", f"{node.url}/db/{name}", way], text=True)
        return told, run(self.nodes[0], name, BALANCES)

    def test_a_statement_prepared_before_begin_commits_nothing_and_says_why(self):
        for node in self.nodes:
            for way in ["before", "second", "ignoring"]:
                with self.subTest(node=node.name, way=way):
                    told, balances = self.transfer(node, way)
                    self.assertEqual(balances, [(100,), (100,), (1,)])
                    self.assertIn("prepare it inside the transaction", told)

    def test_a_statement_prepared_inside_commits(self):
        for node in self.nodes:
            self.assertEqual(self.transfer(node, "inside"), ("", [(70,), (130,), (1,)]))

    def test_other_requests_still_close_a_transaction(self):
        for node in self.nodes:
            name = self.create(*ACCOUNTS)
            for requests, left in [
                ([CLOSE], 100),
                ([execute(WRITE), CLOSE], 100),
                ([batch(WRITE), CLOSE], 100),
                ([batch(WRITE, "ROLLBACK"), ASK, CLOSE], 100),
                ([batch("ROLLBACK"), ASK, CLOSE], 100),
                ([batch("COMMIT"), ASK, CLOSE], 0),
            ]:
                path = f"/db/{name}/v3/pipeline"
                begun = node.call(path, {"requests": [execute("BEGIN"), execute(WRITE)]})
                reply = node.call(path, {"baton": begun.body["baton"], "requests": requests})
                responses(reply, *requests)
                self.assertIsNone(reply.body["baton"])
                self.assertEqual(run(node, name, BALANCES)[0], (left,), requests)


class ConcurrentTransfers(Transfers):
    arguments = ("--transactions=concurrent",)
