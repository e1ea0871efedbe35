"""The native client has the limits that docs/clients.md names, and `turso-serverless` has none of them."""

import subprocess
import unittest

import libsql
import turso_serverless
from harness.servers import single_node

UNSUPPORTED = [
    "PRAGMA journal_mode = WAL",
    "PRAGMA busy_timeout = 100",
    "PRAGMA synchronous = NORMAL",
    "PRAGMA recursive_triggers = ON",
    "PRAGMA case_sensitive_like = ON",
    "VACUUM",
    "ANALYZE",
    "CREATE TEMP TABLE t (n)",
]
KEYWORD = """
import Database from "libsql";
console.log(...Object.keys(new Database(process.argv[1]).prepare("SELECT 1 AS query").all()[0]));
"""


class Limits(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.url = cls.enterClassContext(single_node()).url

    def test_the_native_client_rejects_statements_that_the_node_takes(self):
        for sql in UNSUPPORTED:
            with self.subTest(sql):
                turso_serverless.connect(self.url).execute(sql)
                with self.assertRaisesRegex(ValueError, "unsupported statement"):
                    libsql.connect(self.url).execute(sql)

    def test_the_native_client_capitalizes_an_alias_that_is_a_keyword(self):
        told = subprocess.check_output(["node", "--input-type=module", "-e", KEYWORD, self.url], text=True)
        self.assertEqual(told, "QUERY\n")

    def test_the_error_of_a_long_statement_names_its_setting(self):
        with self.assertRaisesRegex(ValueError, "raise sql.sql_bytes_max"):
            libsql.connect(self.url).execute(f"SELECT '{'x' * (1 << 20)}'")
