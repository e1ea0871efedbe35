"""Concurrent creations build only the databases that become live."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from tenancy import Cluster, node, two_shards


def at_once(cluster: Cluster, route: str, bodies: list[dict[str, str]]) -> list[int]:
    with ThreadPoolExecutor(len(bodies)) as pool:
        return sorted(pool.map(lambda body: cluster.call(f"/admin/v1/databases/{route}", body).status, bodies))


def files(cluster: Cluster) -> int:
    """Counts the primary's database files, including quarantined ones."""
    return len(list((cluster.primary().data / "databases").rglob("*.db")))


class Creation(unittest.TestCase):
    def test_a_doubled_creation_or_fork_builds_one_database(self) -> None:
        with node() as cluster:
            before = files(cluster)
            self.assertEqual(at_once(cluster, "create", [{"name": "wiki"}] * 3), [200, 409, 409])
            self.assertEqual(at_once(cluster, "fork", [{"name": "copy", "from": "wiki"}] * 3), [200, 409, 409])
            self.assertEqual(files(cluster), before + 2)

    def test_a_group_keeps_to_the_limit(self) -> None:
        with node("--databases-max=5") as cluster:
            before = files(cluster)
            self.assertEqual(at_once(cluster, "create", [{"name": f"t{n}"} for n in range(12)]).count(200), 5)
            self.assertEqual(files(cluster), before + 5)

    def test_two_shards_do_not_both_create_a_name(self) -> None:
        with two_shards() as cluster:
            bodies = [{"name": "wiki", "shard": shard} for shard in cluster.nodes]
            self.assertEqual(at_once(cluster, "create", bodies), [200, 409])
