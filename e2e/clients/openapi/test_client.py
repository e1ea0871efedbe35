"""Published tools accept the file, and the client that one of them generates works."""

import json
import subprocess
import sys
import tempfile
import unittest
from importlib import import_module
from pathlib import Path

from harness.servers import single_node
from openapi_spec_validator import OpenAPIV31SpecValidator

FILE = Path(__file__).resolve().parents[3] / "docs/openapi.json"


class Tools(unittest.TestCase):
    def test_the_file_is_valid(self):
        OpenAPIV31SpecValidator(json.loads(FILE.read_text())).validate()

    def test_a_generated_client_creates_lists_forks_and_drops_a_database(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        command = ["openapi-python-client", "generate", "--fail-on-warning", "--meta=none", f"--path={FILE}"]
        subprocess.run([*command, "--config=generator.yaml", f"--output-path={directory}/generated"], check=True)
        sys.path.append(directory)
        package, models = import_module("generated"), import_module("generated.models")
        node = self.enterContext(single_node())

        def call(operation, prefix="", **arguments):
            with package.Client(node.url + prefix, httpx_args={"trust_env": False}) as client:
                return import_module(f"generated.api.{operation}").sync(client=client, **arguments)

        def run(database, sql):
            return call("sql.execute", f"/db/{database}", body=models.Execution(models.Statement(sql=sql))).result

        def states(**filters):
            return {it.name: it.state for it in call("databases.list_databases", **filters).databases}

        self.assertIsInstance(call("databases.enable_databases"), models.Done)
        created = call("databases.create_database", body=models.CreateDatabase("shop", size_limit=5 << 30))
        self.assertEqual(created.database.size_limit, 5 << 30)
        self.assertEqual(states(), {"shop": "live"})
        run("shop", "CREATE TABLE items (name TEXT)")
        run("shop", "INSERT INTO items VALUES ('rope')")

        call("databases.fork_database", body=models.ForkDatabase(name="trial", from_="shop"))
        self.assertEqual(run("trial", "SELECT name FROM items").rows[0][0].value, "rope")

        call("databases.drop_database", body=models.DropDatabase("shop"))
        self.assertEqual(states(local=False), {"shop": "dropped", "trial": "live"})
        self.assertEqual(states(name="trial", local=True), {"trial": "live"})
        refused = call("databases.drop_database", body=models.DropDatabase("other"))
        self.assertEqual(refused.code, "TIDEGATE_UNKNOWN_DATABASE")
        self.assertEqual(call("node.get_status").role, "primary")
