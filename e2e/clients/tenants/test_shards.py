"""Forks, rebalancing and quarantined files cross the borders of shards."""

import json
import unittest
from pathlib import Path

from harness.waiting import wait_for
from tenancy import Cluster, two_shards


def homes(cluster: Cluster) -> dict[str, str]:
    return {it["name"]: it["shard"] for it in cluster.admin("databases")["databases"] if it["state"] == "live"}


class Shards(unittest.TestCase):
    def test_a_fork_leaves_the_full_shard_of_its_template(self) -> None:
        with two_shards("--databases-max=2") as cluster:
            for name in ("template", "filler"):
                cluster.create(name, "s1")
            cluster.sql("template", "CREATE TABLE t (v)")
            cluster.sql("template", "INSERT INTO t VALUES (randomblob(700000))")
            self.assertIn("databases.max", cluster.command("db", "fork", "template", "a", "--shard=s1", code=1))
            cluster.admin("databases/fork", {"from": "absent", "name": "a", "shard": "s2"}, status=404)
            cluster.command("db", "fork", "template", "a")
            cluster.command("db", "fork", "template", "b", "--shard=s2", at=cluster.replica())
            self.assertEqual(homes(cluster), {"template": "s1", "filler": "s1", "a": "s2", "b": "s2"})
            cluster.sql("a", "DELETE FROM t")
            query = "SELECT length(v), hex(substr(v, -32)) FROM t"
            self.assertEqual(cluster.sql("b", query), cluster.sql("template", query))

    def test_a_rebalancing_is_stable_and_takes_quarantined_files_along(self) -> None:
        with two_shards() as cluster:
            for name in ("a", "b"):
                cluster.create(name, "s1")
            (planned,) = cluster.admin("shards/rebalance", {}, at=cluster.replica("s2"))["moves"]
            self.assertEqual((planned["to"], homes(cluster)), ("s2", {"a": "s1", "b": "s1"}))
            source, target = (Path(it.data, "databases") for it in (cluster.replica(), cluster.primary("s2")))
            files = ("quarantine/after-1-up-to-2.sql", "quarantine/damaged-1/data")
            for row in cluster.admin("databases")["databases"]:
                wait_for("the replica's copy", (source / row["id"]).exists, rows=True)
                for file in files:
                    (source / row["id"] / file).parent.mkdir(exist_ok=True)
                    (source / row["id"] / file).write_text(file)

            (moved,) = json.loads(cluster.command("shard", "rebalance", "--apply", "--output=json"))["moves"]
            self.assertEqual(homes(cluster)[moved["name"]], "s2")
            self.assertEqual(cluster.admin("shards/rebalance", {"apply": True})["moves"], [])
            wait_for("the hand-over", lambda: not any((source / moved["id"] / it).exists() for it in files))
            self.assertEqual(tuple((target / moved["id"] / it).read_text() for it in files), files)
