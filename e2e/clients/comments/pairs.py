"""A test case with a primary and its replica, either of which can run another release."""

import unittest

from harness.hrana import Hrana
from harness.mysql import MySql
from harness.servers import Node, single_node


class OnPair(unittest.TestCase):
    """A program of `None` is the daemon under test."""

    primary_program: str | None = None
    replica_program: str | None = None
    arguments: tuple[str, ...] = ()
    primary: Node
    replica: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.primary = cls.enterClassContext(single_node(*cls.arguments, program=cls.primary_program))
        role = ("--role=replica", f"--primary={cls.primary.peer_url}")
        cls.replica = cls.enterClassContext(Node("replica", *role, *cls.arguments, program=cls.replica_program))
        cls.replica.wait_ready()

    def nodes(self) -> list[Node]:
        """Returns the nodes that a client can trust with a comment. Release 0.5.0 obeys it as a primary."""
        return [self.replica] if self.primary_program else [self.primary, self.replica]

    def hrana(self, node: Node) -> Hrana:
        return self.enterContext(Hrana(node.client_port))

    def mysql(self, node: Node) -> MySql:
        return self.enterContext(MySql(node.mysql_port))
