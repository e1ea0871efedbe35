"""Drizzle's migrations through each client. At the large size they run in each way that the client offers."""

import unittest
from contextlib import ExitStack

from devices import KINDS, Stage
from harness.sizes import sized
from history import History
from plans import Plan, Step
from states import Change
from versions import NAMES

ROWS = [
    Change("insert", "job", 1, {"label": "open"}),
    Change("insert", "author", "a1", {"email": "ann@example.com", "name": "Ann"}),
    Change("insert", "book", "b1", {"author": "a1", "title": "Poems"}),
    Change("insert", "review", 1, {"book": "b1", "job": 1}),
]
# These writes need the partial index and the foreign keys.
AFTERWARDS = (Change("update", "job", 1, {"done": "yes"}), Change("delete", "author", "a1", {}))


class Migrations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.stage = Stage(cls.enterClassContext(ExitStack()), has_replica=False)

    def check(self, dialect, name):
        version = NAMES.index(name)
        for client, kind in KINDS.items():
            for way in kind.migrations[: sized(1, 1, None)]:
                with self.subTest(client=client, way=way):
                    steps = [Step(0, "migrate", way), Step(0, "write", "calls", AFTERWARDS)]
                    history = History(self.stage, Plan(dialect, version - 1, [client], ROWS, steps))
                    if history.fault:
                        self.fail(str(history))

    def test_a_parent_is_rebuilt(self):
        self.check("sqlite", "default_of_parent")

    def test_a_child_and_then_its_parent_are_rebuilt(self):
        self.check("sqlite", "rebuild_child_then_parent")

    def test_a_column_is_altered(self):
        self.check("turso", "default_of_parent")

    def test_a_table_with_a_partial_index_is_renamed(self):
        self.check("turso", "rename_with_partial_index")

    def test_a_parent_is_rebuilt_without_a_pragma_inside_the_transaction(self):
        self.check("plain", "default_of_parent")
