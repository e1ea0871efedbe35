"""The example application takes customers from sign-up to erasure, through a replica."""

import os
import secrets
import subprocess
import sys
import unittest
from pathlib import Path

import tenancy
from harness.waiting import DEADLINE_SECONDS, wait_for

EXAMPLE = Path(__file__).resolve().parents[3] / "docs/examples/notes_service.py"


class Example(unittest.TestCase):
    def test_the_life_of_a_customer(self) -> None:
        cluster = self.enterContext(tenancy.trio(tokens=True))
        env = os.environ | {"TIDEGATE_URL": cluster.replica().url, "TIDEGATE_TOKEN": cluster.token, "no_proxy": "*"}

        def app(*arguments: str) -> str:
            command = [sys.executable, EXAMPLE, *arguments]
            return subprocess.check_output(command, env=env, text=True, timeout=DEADLINE_SECONDS).strip()

        def charges(name: str) -> int:
            return int(dict(line.split() for line in app("bill").splitlines())[name])

        app("setup")
        secret = secrets.token_hex(16)
        ann = app("signup", "ann", secret)
        self.assertEqual(app("signup", "ann", secret), ann)
        insert = "INSERT INTO notes (body) SELECT 'note' FROM generate_series(1, 50)"
        count = "SELECT count(pinned) FROM notes"
        cluster.sql("notes_ann", insert, token=ann)
        app("migrate", "2")
        bob = app("signup", "bob", secrets.token_hex(16))
        app("migrate", "2")
        wait_for("the rows to be billed", lambda: charges("ann") >= 5000, rows=True)
        self.assertLess(charges("bob"), 5000)

        app("suspend", "ann")
        cluster.execute("notes_ann", insert, token=ann)
        self.assertEqual(cluster.sql("notes_ann", count, token=ann), [("50",)])
        app("resume", "ann")
        cluster.sql("notes_ann", insert, token=ann)

        app("erase", "ann")
        self.assertNotEqual(cluster.execute("notes_ann", count, token=ann).status, 200)
        self.assertNotEqual(cluster.call("/admin/v1/databases/restore", {"name": "notes_ann"}).status, 200)
        self.assertEqual(cluster.sql("notes_bob", count, token=bob), [("0",)])
