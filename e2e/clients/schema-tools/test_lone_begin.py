"""`execute("BEGIN")` of `@libsql/client` loses its transaction, so what follows must not commit alone."""

import subprocess

from tenant_pair import PairTest, run

ACCOUNTS = ["CREATE TABLE account (id INTEGER PRIMARY KEY, balance)", "INSERT INTO account VALUES (1, 100), (2, 0)"]


class LoneBegin(PairTest):
    def test_a_websocket_refuses_every_call_until_rollback(self):
        for node in self.nodes:
            name = self.create(*ACCOUNTS)
            url = f"{node.url.replace('http', 'ws')}/db/{name}"
            told = subprocess.check_output(["node", "lone_begin.js", url], text=True).splitlines()
            self.assertEqual(["would commit alone" in it for it in told], [False, True, True, False, False], told)
            self.assertEqual(run(self.nodes[0], name, "SELECT balance FROM account"), [(101,), (1,)])
