"""Many small databases are copied to a new replica as files, and restored in parallel."""

import re
import unittest

import tenancy
from harness.servers import Node, single_node
from harness.waiting import wait_for


def fill(cluster: tenancy.Cluster, count: int) -> list[str]:
    names = [f"shop{number}" for number in range(count)]
    for name in names:
        cluster.create(name)
        cluster.sql(name, "CREATE TABLE t(v TEXT UNIQUE)")
        cluster.sql(name, f"INSERT INTO t VALUES ('{name}')")
    return names


def restart(node: Node) -> None:
    node.stop()
    node.start()
    node.wait_ready()


def copied(node: Node) -> int:
    return sum(int(count) for count in re.findall(r"copied as files.*?count\W+(\d+)", node.log()))


class Bulk(unittest.TestCase):
    def test_a_new_replica_fetches_small_closed_databases_as_files(self) -> None:
        with tenancy.node() as cluster:
            primary, names = cluster.primary(), fill(cluster, 5)
            cluster.sql("shop0", "CREATE TABLE large(b BLOB)")
            cluster.sql("shop0", "INSERT INTO large VALUES (randomblob(900000))")
            cluster.sql("shop1", "CREATE TABLE seen(v TEXT)")
            cluster.sql("shop1", "CREATE TRIGGER see AFTER INSERT ON t BEGIN INSERT INTO seen VALUES (new.v); END")
            restart(primary)
            with Node("replica", "--role=replica", f"--primary={primary.peer_url}") as replica:
                replica.wait_ready()
                primary.converge()
                replica.kill()
                replica.start()
                replica.wait_ready()
                for name in names:
                    self.assertEqual(cluster.sql(name, "SELECT v FROM t", replica), [(name,)])
                cluster.sql("shop1", "INSERT INTO t VALUES ('later')")
                seen = wait_for("the write", lambda: cluster.sql("shop1", "SELECT v FROM seen", replica), rows=True)
                self.assertEqual(seen, [("later",)])
                primary.converge()
                # A file that is in use at that moment comes by a stream.
                self.assertIn(copied(replica), range(1, 5), replica.log())

    def test_a_restore_gives_each_name_its_own_rows(self) -> None:
        with tenancy.node(archive=True) as cluster:
            names = fill(cluster, 6)
            cluster.primary().stop()
            data = cluster.directory / "restored"
            cluster.restore(data)
            with single_node(data=data) as restored:
                for name in names:
                    self.assertEqual(cluster.sql(name, "SELECT v FROM t", restored), [(name,)])
