"""Runs the commands of docs/host-tenants.md and docs/sizing.md."""

import re
import tempfile
import unittest
from pathlib import Path

from harness import guides
from harness.ports import HOST
from harness.servers import pair, single_node
from tenancy import Cluster
from test_erase import moment

NOTES = "SELECT body, title FROM notes"


class Guides(unittest.TestCase):
    def test_a_tenant_is_hosted_from_signup_to_erasure(self) -> None:
        cluster = Cluster(self.enterContext(tempfile.TemporaryDirectory()), tokens=True, archive=True)
        node = self.enterContext(single_node(*cluster.flags))
        cluster.nodes = {"s1": [node]}
        settings = f"export TIDEGATE_URL={node.url} TIDEGATE_TOKEN_FILE=token"
        steps = guides.steps("host-tenants.md", {"'10m ago'": "$at", "ID,ID": "$ids"})
        *opening, restore, suspend, resume, drop, erase = steps

        def run(step: guides.Step, variable: str = "") -> str:
            return step.run(cluster.directory, f"{settings} {variable}")

        def assert_forbidden(name: str, sql: str) -> None:
            self.assertIn("TIDEGATE_FORBIDDEN", str(cluster.execute(name, sql, token=token).body))

        for step in opening:
            run(step)
        token = (cluster.directory / "shop_1.token").read_text().strip()
        assert_forbidden("seed", NOTES)
        assert_forbidden("shop_1", "DROP TABLE notes")

        cluster.command("backup", "base", "--database=shop_1")
        before = moment()
        cluster.sql("shop_1", "DELETE FROM notes", token=token)
        cluster.command("db", "restore", "shop_1", "--at=10m ago", code=1)
        run(restore, f"at={before}")
        run(suspend)
        assert_forbidden("shop_1", "DELETE FROM notes")
        self.assertEqual(cluster.sql("shop_1", NOTES, token=token), [("hello", None)])
        run(resume)
        (ids,) = re.findall(r"--confirm ([\w,]+)", run(drop))
        repeated = f"until {erase.commands} do (($? == 2)); done"
        run(guides.Step(repeated, erase.expected), f"ids={ids}")
        self.assertIn("erased", cluster.command("db", "restore", "shop_1", code=1))

    def test_the_size_of_a_machine_is_checked(self) -> None:
        primary, replica = self.enterContext(pair())
        directory = self.enterContext(tempfile.TemporaryDirectory())
        Cluster(directory, tokens=False, archive=False).enable([primary, replica])
        replacements = {
            "http://127.0.0.1:8080": primary.url,
            "127.0.0.1:7071": f"{HOST}:{primary.health_port}",
            "$(pidof -s tidegate)": str(primary.process.pid),
        }
        steps = guides.steps("sizing.md", replacements)
        self.assertEqual(len(steps), 3)
        for step in steps:
            step.run(Path(directory))
