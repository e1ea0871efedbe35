"""Runs the commands of docs/host-tenants.md and docs/sizing.md."""

import unittest
from pathlib import Path

from harness import guides
from harness.evidence import scratch_directory
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import pair, single_node
from harness.sessions import SqlError
from tenancy import Cluster

NOTES = "SELECT body, title FROM notes"


class Guides(unittest.TestCase):
    def test_a_tenant_is_hosted_from_signup_to_erasure(self) -> None:
        cluster = Cluster(self.enterContext(scratch_directory()), tokens=True, archive=True)
        node = self.enterContext(single_node(*cluster.flags))
        cluster.nodes = {"s1": [node]}
        settings = f"export TIDEGATE_URL={node.url} TIDEGATE_TOKEN_FILE=token"
        steps = guides.steps("host-tenants.md", {})
        *opening, restore, suspend, resume, drop, erase = steps

        def run(step: guides.Step) -> str:
            return step.run(cluster.directory, settings)

        def assert_forbidden(name: str, sql: str) -> None:
            self.assertIn("TIDEGATE_FORBIDDEN", str(cluster.execute(name, sql, token=token).body))

        for step in opening:
            run(step)
        token = (cluster.directory / "shop_1.token").read_text().strip()
        assert_forbidden("seed", NOTES)
        assert_forbidden("shop_1", "DROP TABLE notes")

        cluster.command("db", "restore", "shop_1", "--at=10m ago", code=1)
        run(restore)
        run(suspend)
        assert_forbidden("shop_1", "DELETE FROM notes")
        self.assertEqual(cluster.sql("shop_1", NOTES, token=token), [("hello", None)])
        run(resume)
        run(drop)
        repeated = f"until {erase.commands} do (($? == 2)); done"
        run(guides.Step(repeated, erase.expected))
        self.assertIn("erased", cluster.command("db", "restore", "shop_1", code=1))

    def test_a_wrong_token_or_id_is_refused_with_its_remedy(self) -> None:
        cluster = Cluster(self.enterContext(scratch_directory()), tokens=True, archive=False)
        token = cluster.run("token", "create", "app", "--role=schema", f"--file={cluster.tokens_file}").strip()
        node = self.enterContext(single_node(*cluster.flags))
        cluster.enable([node])
        with MySql(node.mysql_port, password=token) as session, self.assertRaisesRegex(SqlError, "role `admin`"):
            session.run("CREATE DATABASE shop")
        self.assertIn("without --confirm", cluster.command("db", "erase", "shop", "--confirm=ID,ID", code=3))

    def test_the_size_of_a_machine_is_checked(self) -> None:
        primary, replica = self.enterContext(pair())
        directory = self.enterContext(scratch_directory())
        Cluster(directory, tokens=False, archive=False).enable([primary, replica])
        replacements = {
            "http://127.0.0.1:8080": primary.url,
            "127.0.0.1:7071": f"{HOST}:{primary.health_port}",
            "$(pidof tidegate)": f"{primary.process.pid} {replica.process.pid}",
        }
        steps = guides.steps("sizing.md", replacements)
        self.assertEqual(len(steps), 3)
        for step in steps:
            step.run(Path(directory))
