"""A parameter without a value is an error, however the statement arrives."""

import subprocess
import tempfile
from pathlib import Path

import libsql
import turso_serverless
from tenant_pair import PairTest, db, run
from test_quotes import shell

MEMBERS = ["CREATE TABLE member (id INTEGER PRIMARY KEY, email, name)", "INSERT INTO member VALUES (1, 'a@b', 'a')"]
ERASING = "UPDATE member SET name = ?, email = ?"
MISSING = "no value for parameter"


class Parameters(PairTest):
    def setUp(self):
        self.name = self.create(*MEMBERS)

    def assert_members(self, *rows):
        self.assertEqual(run(self.nodes[0], self.name, "SELECT * FROM member"), list(rows))

    def test_the_javascript_clients_erase_nothing(self):
        for node in self.nodes:
            told = subprocess.check_output(["node", "parameters.js", f"{node.url}/db/{self.name}"], text=True)
            self.assertEqual([MISSING in line for line in told.splitlines()], [True] * 35, told)
        self.assert_members((1, "a@b", "a"))

    def test_the_python_clients_erase_only_with_a_null(self):
        for module, node in zip([libsql, turso_serverless], self.nodes, strict=True):
            connection = module.connect(f"{node.url}/db/{self.name}")
            with self.assertRaisesRegex(Exception, MISSING):
                connection.execute(ERASING, ("b",))
            connection.execute(ERASING, (module.__name__, None))
            connection.commit()
            self.assert_members((1, None, module.__name__))

    def test_the_shell_and_migrations_erase_nothing(self):
        folder, node = Path(self.enterContext(tempfile.TemporaryDirectory())), self.nodes[1]
        (folder / "1_erase.sql").write_text(ERASING)
        with self.assertRaisesRegex(AssertionError, MISSING):
            db(node, "migrate", str(folder), "--database", self.name, "--accept-history")
        self.assertIn(MISSING, shell(node, self.name, ERASING).stderr)
        self.assertEqual(shell(node, self.name, f"EXPLAIN QUERY PLAN {ERASING}").returncode, 0)
        self.assert_members((1, "a@b", "a"))
