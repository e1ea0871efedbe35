"""A pair of nodes with named databases, so that no case sees what the clients of another have done."""

import itertools
import subprocess
import unittest
from typing import ClassVar

from harness.copies import checked_pair
from harness.hrana import CLOSE, execute, responses, rows_of
from harness.servers import PATIENT, Node, pair
from harness.sessions import Rows
from harness.waiting import wait_for

NUMBERS = itertools.count()


def db(node: Node, *arguments: str) -> None:
    """Runs `tidegate db`."""
    ran = subprocess.run(
        [node.command[0], "db", *arguments, "--url", node.url], capture_output=True, text=True, check=False
    )
    assert ran.returncode == 0, ran.stderr


def run(node: Node, name: str, *statements: str) -> Rows:
    """Runs the statements on one stream, and returns the rows of the last."""
    requests = [execute(sql) for sql in statements]
    reply = node.call(f"/db/{name}/v3/pipeline", {"requests": [*requests, CLOSE]})
    return rows_of(responses(reply, *requests)[-1]["result"])


def is_open(node: Node, name: str) -> bool:
    [listed] = (it for it in node.call("/admin/v1/databases").body["databases"] if it["name"] == name)
    return bool(listed["open"])


class PairTest(unittest.TestCase):
    arguments: ClassVar[tuple[str, ...]] = ()
    is_generated: ClassVar[bool] = False
    nodes: ClassVar[tuple[Node, Node]]

    @classmethod
    def setUpClass(cls) -> None:
        arguments = (*PATIENT, *cls.arguments)
        cls.nodes = cls.enterClassContext(checked_pair(*arguments) if cls.is_generated else pair(*arguments))
        db(cls.nodes[0], "enable")

    def create(self, *statements: str) -> str:
        """Returns the name of a new database, once both nodes have what these statements have made."""
        name = f"d{next(NUMBERS)}"
        db(self.nodes[0], "create", name)
        path = f"/db/{name}/v3/pipeline"
        wait_for("the replica's copy", lambda: self.nodes[1].call(path, {"requests": [CLOSE]}).status == 200)
        run(self.nodes[1], name, "BEGIN", *statements, "COMMIT")
        return name
