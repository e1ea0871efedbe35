"""A node with 128 MiB gives every page of a sort by long texts, whether it keeps the best rows or sorts them all."""

import unittest

from harness.hrana import Client
from harness.servers import Node

ROWS = 41_000
# The texts differ in their last characters, in the order of this number.
RANK = f"id * 7919 % {ROWS}"


class Pages(unittest.TestCase):
    def test_an_early_page_is_served_where_a_later_one_is(self) -> None:
        node = Node("primary", "--role=primary")
        cgroup = node.contain(128)
        self.enterContext(node).wait_ready()
        client = self.enterContext(Client(node.client_port))
        client.run("CREATE TABLE t (id INTEGER PRIMARY KEY, body TEXT)")
        for first in range(0, ROWS, 1_000):
            ids = f"SELECT value AS id FROM generate_series({first}, {first + 999})"
            client.run(f"INSERT INTO t SELECT id, hex(zeroblob(3500)) || printf('%05d', {RANK}) FROM ({ids})")
        ordered = sorted(range(ROWS), key=lambda id: id * 7919 % ROWS)
        for offset in 10_100, 9_980, 2_000, 0:
            with self.subTest(offset):
                page = client.run(f"SELECT id FROM t ORDER BY body LIMIT 20 OFFSET {offset}")
                self.assertEqual([id for (id,) in page], ordered[offset : offset + 20])
        self.assertEqual(cgroup.oom_kills(), 0)


if __name__ == "__main__":
    unittest.main()
