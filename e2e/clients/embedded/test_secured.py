"""TLS and tokens, through the replica of a pair."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from embedding import CLIENTS, HERE, PYTHON, TURSO, Application, ClientError, Embedded
from harness.ports import HOST
from harness.servers import pair
from harness.waiting import DEADLINE_SECONDS
from syncing import AUDIT, NOTES, SCHEMA, command, new_note

PAGE = HERE.parents[2] / "docs/embedded-replicas.md"


class Secured(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.files = files = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.program = os.environ["TIDEGATE_BIN"]
        command(cls.program, "certs", "init", f"{files}/certs", "--cluster=tidegate", f"--client-host={HOST}")
        cls.tokens = {
            role: command(cls.program, "token", "create", role, f"--role={role}", f"--file={files}/tokens", *scope)
            for role, *scope in (("read", "--database=*"), ("write", "--database=*"), ("admin",))
        }
        (files / "admin").write_text(cls.tokens["admin"])
        cls.trust = dict.fromkeys(("NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE"), f"{files}/certs/ca.crt")
        flags = (f"--tls-client-cert={files}/certs/client/tls.crt", f"--tls-client-key={files}/certs/client/tls.key")
        nodes = cls.enterClassContext(pair("--sync-enabled=true", f"--tokens-file={files}/tokens", *flags))
        cls.primary, cls.replica = (node.url.replace("http", "https") for node in nodes)
        cls.order("db", "enable", f"--url={cls.primary}")

    @classmethod
    def order(cls, *arguments):
        return command(cls.program, *arguments, f"--ca={cls.files}/certs/ca.crt", f"--token-file={cls.files}/admin")

    def create(self, name):
        self.order("db", "create", name, f"--url={self.primary}")
        self.order("db", "set", name, "--sync", f"--url={self.primary}")
        return f"/db/{name}/"

    def test_read_may_pull_and_write_may_push(self):
        applications = [self.enterContext(Application(client, **self.trust)) for client in CLIENTS]
        for prefix in ("", self.create("shop")):
            self.order("sql", self.primary + prefix, "-c", ";".join(SCHEMA))
            url = self.replica + prefix
            for notes, application in enumerate(applications, 2):
                with self.subTest(client=application.client, prefix=prefix):
                    with self.assertRaisesRegex(ClientError, "401|Unauthorized"):
                        Embedded(application, url, "wrong").open().pull()
                    reader = Embedded(application, url, self.tokens["read"]).open().pull()
                    writer = Embedded(application, url, self.tokens["write"]).open().pull()
                    writer.write(new_note()).push()
                    self.assertEqual(reader.pull().stored(NOTES), writer.read(NOTES))
                    self.assertRaises(ClientError, lambda it: it.write(new_note()).push(), reader)
                    self.assertEqual(len(writer.pull().stored(AUDIT)), notes)
                    self.assertRaises(ClientError, lambda it: it.write("CREATE TABLE t (a)").push(), writer)

    def test_rows_wait_for_a_table_that_their_token_may_not_create(self):
        for number, client in enumerate(TURSO):
            url = self.replica + self.create(f"waiting{number}")
            writer = Embedded(self.enterContext(Application(client, **self.trust)), url, self.tokens["write"])
            writer.open().pull().write(SCHEMA[0], new_note())
            for _ in range(2):
                self.assertRaisesRegex(ClientError, "schema", writer.push)
            self.order("sql", url, "-c", SCHEMA[0])
            self.assertRaisesRegex(ClientError, "schema", writer.push)
            self.assertEqual(len(writer.push().pull().stored(NOTES)), 1)

    def test_a_reader_follows_a_column_that_has_moved(self):
        url = self.replica + self.create("moving")
        self.order("sql", url, "-c", "CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 2)")
        application = self.enterContext(Application(TURSO[0], **self.trust))
        reader, writer = (Embedded(application, url, self.tokens[role]).open().pull() for role in ("read", "write"))
        self.order("sql", url, "-c", "ALTER TABLE t DROP a")
        self.assertEqual(reader.pull().read("SELECT * FROM t"), [(2,)])
        self.assertRaisesRegex(ClientError, "t.b has moved", writer.pull)

    def test_the_examples_of_the_manual(self):
        page, prefix = PAGE.read_text(), self.create("notes")
        [table] = re.findall(r'-c "(CREATE TABLE .*)"', page)
        self.order("sql", self.primary + prefix, "-c", table)
        (self.files / "node_modules").symlink_to(HERE / "node_modules")
        settings = os.environ | self.trust | {"SYNC_URL": self.replica + prefix, "SYNC_TOKEN": self.tokens["write"]}
        printed = []
        for language, program, file in [("js", "node", "app.mjs"), ("python", PYTHON, "app.py")] * 2:
            [code] = re.findall(rf"^```{language}\n(.*?)^```", page, re.DOTALL | re.MULTILINE)
            (self.files / file).write_text(code)
            output = subprocess.check_output([program, file], cwd=self.files, env=settings, timeout=DEADLINE_SECONDS)
            printed.append((output.count(b"from JavaScript"), output.count(b"from Python")))
        self.assertEqual(printed, [(1, 0), (1, 1), (2, 1), (2, 2)])
