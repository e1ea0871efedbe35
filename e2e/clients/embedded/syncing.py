"""What the tests share: a cluster and four applications for each class, and a named database for each test."""

import itertools
import subprocess
import unittest
from collections.abc import Iterable

from embedding import CLIENTS, Application, Embedded
from harness.hrana import CLOSE, execute, responses, rows_of
from harness.servers import Node, pair
from harness.sessions import Rows

SCHEMA = (
    "CREATE TABLE note (id INTEGER PRIMARY KEY, text TEXT UNIQUE)",
    "CREATE TABLE audit (note INTEGER)",
    "CREATE TRIGGER added AFTER INSERT ON note BEGIN INSERT INTO audit VALUES (new.id); END",
    "CREATE TRIGGER changed AFTER UPDATE ON note BEGIN INSERT INTO audit VALUES (new.id); END",
    "INSERT INTO note VALUES (0, 'first')",
)
NOTES = "SELECT * FROM note ORDER BY id"
AUDIT = "SELECT note FROM audit ORDER BY note"
FILL = "INSERT INTO note SELECT -value, hex(randomblob(200)) FROM generate_series(1, 300)"
NUMBERS = itertools.count(1)


def new_note() -> str:
    number = next(NUMBERS)
    return f"INSERT INTO note (id, text) VALUES ({number}, 'note {number}')"


def command(*arguments: str) -> str:
    ran = subprocess.run(arguments, capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        raise AssertionError(f"{arguments} exited with {ran.returncode}: {ran.stdout}{ran.stderr}")
    return ran.stdout.strip()


def order(node: Node, *arguments: str) -> str:
    return command(node.command[0], *arguments, f"--url={node.url}")


def run(node: Node, prefix: str, *statements: str) -> Rows:
    """The rows of the last statement."""
    requests = [execute(sql) for sql in statements]
    reply = node.call(f"{prefix}/v3/pipeline", {"requests": [*requests, CLOSE]})
    return rows_of(responses(reply, *requests)[-1]["result"])


class SyncCase(unittest.TestCase):
    nodes: list[Node]
    applications: dict[str, Application]

    @classmethod
    def start_nodes(cls) -> list[Node]:
        """The primary first."""
        return list(cls.enterClassContext(pair("--sync-enabled=true")))

    @classmethod
    def setUpClass(cls) -> None:
        cls.applications = {client: cls.enterClassContext(Application(client)) for client in CLIENTS}
        cls.nodes = cls.start_nodes()
        order(cls.nodes[0], "db", "enable")

    def setUp(self) -> None:
        self.name = f"d{next(NUMBERS)}"
        self.prefix = f"/db/{self.name}"
        self.create()

    def create(self) -> None:
        order(self.nodes[0], "db", "create", self.name)
        order(self.nodes[0], "db", "set", self.name, "--sync")
        self.sql(*SCHEMA)

    def sql(self, *statements: str) -> Rows:
        return run(self.nodes[0], self.prefix, *statements)

    def embedded(self, client: str, url: str = "", **options: object) -> Embedded:
        """Not yet open. By default it goes through a replica."""
        return Embedded(self.applications[client], f"{url or self.nodes[-1].url}{self.prefix}/", "", **options)

    def synced(self, clients: Iterable[str] = CLIENTS, url: str = "") -> list[Embedded]:
        return [self.embedded(client, url).open().pull() for client in clients]

    def assert_equal_after_pull(self, replicas: Iterable[Embedded], sql: str = NOTES) -> None:
        expected = self.sql(sql)
        for replica in replicas:
            self.assertEqual(replica.pull().read(sql), expected, replica.client)
            self.assertEqual(replica.stored(sql), expected, replica.client)

    def assert_written_once(self, notes: int) -> None:
        self.assertEqual(len(self.sql(NOTES)), notes)
        self.assertEqual(self.sql(AUDIT), self.sql("SELECT id FROM note ORDER BY id"))
