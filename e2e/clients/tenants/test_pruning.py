"""Shards forget the rows of expired databases."""

import unittest

from harness.waiting import wait_for
from tenancy import two_shards

SHOP = {"name": "shop"}


class Pruning(unittest.TestCase):
    def test_a_moved_and_expired_database_is_forgotten_by_both_shards(self) -> None:
        with two_shards("--databases-keep-dropped=1s") as c:
            for shard in ("s1", "s2"):
                c.create(f"on-{shard}", shard)
                c.admin("databases/access", {"name": f"on-{shard}", "access": "read_only"})
            c.create("shop", "s1")
            c.move("shop", "s2")
            c.admin("databases/drop", SHOP)
            (first,) = c.admin("databases/erase", SHOP)["ids"]
            c.create("shop", "s2")
            c.sql("shop", "CREATE TABLE t (a)")
            c.sql("shop", "INSERT INTO t VALUES (7)")
            c.move("shop", "s1")

            def is_forgotten() -> bool:
                # Without a confirmation, this lists the rows of all shards and changes nothing.
                return "no such database" in str(c.call("/admin/v1/databases/erase", SHOP | {"id": first}).body)

            wait_for("the row to go", is_forgotten, rows=True)
            c.move("shop", "s2")
            self.assertTrue(is_forgotten())
            self.assertEqual(c.sql("shop", "SELECT a FROM t"), [("7",)])
