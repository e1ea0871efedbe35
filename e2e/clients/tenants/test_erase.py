"""An erasure deletes one lineage everywhere, and nothing else."""

import shutil
import stat
import time
import unittest
from contextlib import suppress
from pathlib import Path
from typing import Any

import tenancy
from harness.servers import Node, single_node
from harness.waiting import wait_for

MARKER = "a-customer-to-forget"
ERASE = "databases/erase"
SHOP = {"name": "shop"}


def fill(cluster: tenancy.Cluster, name: str, value: str, shard: str = "") -> None:
    cluster.create(name, shard)
    cluster.sql(name, "CREATE TABLE t(v TEXT)")
    cluster.sql(name, f"INSERT INTO t VALUES ('{value}')")


def moment() -> str:
    """Returns a second in which nothing happens."""
    second = int(time.time()) + 1
    wait_for("the second to pass", lambda: time.time() > second + 1)
    return f"@{second}"


def holds_marker(path: Path) -> bool:
    mode = path.lstat().st_mode
    if stat.S_ISDIR(mode):
        return any(holds_marker(it) for it in path.iterdir())
    return stat.S_ISREG(mode) and MARKER.encode() in path.read_bytes()


def has_marker(node: Node) -> bool:
    """Searches again if a name vanishes, because its file may only have been renamed."""
    while True:
        with suppress(FileNotFoundError):
            return holds_marker(node.data)
        assert node.data.is_dir()


def objects(cluster: tenancy.Cluster, ids: list[str]) -> list[Path]:
    return [path for it in ids for path in (cluster.archive / "databases" / it).rglob("*") if path.is_file()]


def erase(cluster: tenancy.Cluster, **more: object) -> Any:
    body = {**SHOP, **more}
    body["confirm"] = cluster.admin(ERASE, body)["ids"]
    wait_for("the erasure", lambda: cluster.admin(ERASE, body)["complete"])
    return body["confirm"]


def usage(cluster: tenancy.Cluster) -> Any:
    (line,) = cluster.admin("databases/usage?name=shop")["databases"]
    return line


class Erase(unittest.TestCase):
    def test_a_replaced_shard_tells_how_to_erase_what_it_inherited(self) -> None:
        cluster = self.enterContext(tenancy.two_shards(archive=True))
        moved = {"name": "moved"}
        fill(cluster, "moved", MARKER, "s1")
        cluster.move("moved", "s2")
        fill(cluster, "blog", "kept", "s2")
        fill(cluster, "shop", MARKER, "s2")
        cluster.admin("databases/drop", SHOP)
        ids = cluster.admin(ERASE, SHOP)["ids"]
        former = cluster.admin("shards")["shards"][1]["cluster_id"]
        restored = cluster.primary("s2")
        for node in sorted(cluster.nodes["s2"], key=lambda it: it is not restored):
            node.stop()
            shutil.rmtree(node.data)
        cluster.restore(restored.data, f"--cluster={former}")
        for node in cluster.nodes["s2"]:
            node.start()
        replace = {"name": "s2", "url": restored.peer_url, "replace": True}
        wait_for("the replacement", lambda: cluster.call("/admin/v1/shards/add", replace).status == 200)
        wait_for("the drop", lambda: cluster.call("/admin/v1/databases/drop", moved).status == 200)

        listed = cluster.admin(ERASE, SHOP)
        self.assertEqual((listed["ids"], listed["inherited"]), ([], ids))
        self.assertIn("--inherited", listed["message"])
        for confirm in (listed["ids"], ids):
            self.assertIn("--inherited", str(cluster.admin(ERASE, SHOP | {"confirm": confirm}, status=400)))
        self.assertTrue(objects(cluster, ids))

        partial = cluster.admin(ERASE, moved | {"confirm": cluster.admin(ERASE, moved)["ids"]})
        self.assertTrue(has_marker(cluster.primary()))
        self.assertFalse(partial["complete"])
        self.assertIn("--inherited", str(partial["pending"]))

        erased = erase(cluster, inherited=True) + erase(cluster, name="moved", inherited=True)
        self.assertEqual((len(erased), objects(cluster, erased)), (3, []))
        self.assertFalse(any(has_marker(node) for nodes in cluster.nodes.values() for node in nodes))
        self.assertEqual(cluster.sql("blog", "SELECT v FROM t"), [("kept",)])

    def test_the_next_owner_keeps_only_its_own_usage(self) -> None:
        with tenancy.node() as cluster:
            fill(cluster, "shop", MARKER)
            earlier = usage(cluster)["rows_written"]
            self.assertGreater(earlier, 0)
            cluster.admin("databases/drop", SHOP)
            (erased,) = cluster.admin(ERASE, SHOP)["ids"]
            fill(cluster, "shop", "later")
            self.assertEqual(usage(cluster)["rows_written"], 2 * earlier)
            node = cluster.primary()
            file = node.data / "databases.usage"
            stale = file.read_text()
            erase(cluster, id=erased)
            self.assertEqual(usage(cluster)["rows_written"], earlier)
            node.stop()
            file.write_text(stale)
            node.start()
            node.wait_ready()
            self.assertEqual(usage(cluster)["rows_written"], earlier)
            self.assertNotIn(erased, file.read_text())

    def test_forgotten_rows_leave_the_limit_the_suspension_and_the_erasure(self) -> None:
        with tenancy.node("--databases-keep-dropped=1s") as cluster:
            node, copy = cluster.primary(), cluster.directory / "copy"
            cluster.admin("databases/create", {"name": "shop", "size_limit": 1 << 24})
            cluster.admin("databases/drop", SHOP)
            fill(cluster, "shop", MARKER)
            (last,) = (it["id"] for it in cluster.admin("databases")["databases"] if it["state"] == "live")
            shutil.copytree(node.data / "databases" / last, copy)
            cluster.admin("databases/access", SHOP | {"access": "read_only"})
            cluster.admin("databases/drop", SHOP)
            wait_for("the first row to go", lambda: not cluster.admin(ERASE, SHOP)["spared"], rows=True)
            wait_for("the expiry", lambda: not has_marker(node))
            cluster.create("shop")
            self.assertEqual([usage(cluster)[key] for key in ("size_limit", "access")], [1 << 24, "read_only"])
            cluster.admin("databases/drop", SHOP)
            (erased,) = erase(cluster)
            again = {"name": "shop", "confirm": [erased]}
            bare = [{"id": erased, "created_ms": None, "dropped_ms": None}]
            wait_for("all rows to go", lambda: cluster.admin(ERASE, again)["history"] == bare, rows=True)
            node.stop()
            copy.rename(node.data / "databases" / erased)
            self.assertTrue(has_marker(node))
            node.start()
            wait_for("the deletion", lambda: not has_marker(node), rows=True)

    def test_a_lineage_is_erased_on_all_shards_and_other_owners_are_spared(self) -> None:
        with tenancy.two_shards(archive=True) as cluster:
            fill(cluster, "shop", "earlier", "s1")
            earlier = moment()
            cluster.admin("databases/drop", SHOP)
            fill(cluster, "shop", "forked", "s1")
            cluster.admin("databases/fork", {"name": "fork", "from": "shop"})
            cluster.sql("shop", f"INSERT INTO t VALUES ('{MARKER}')")
            cluster.admin("databases/restore", SHOP | {"at": moment()})
            cluster.move("shop", "s2")
            self.assertIn("drop it first", cluster.command("db", "erase", "shop", code=1))
            cluster.admin("databases/drop", SHOP)
            listed = cluster.admin(ERASE, SHOP)
            ids = listed["ids"]
            self.assertEqual((len(ids), len(listed["spared"])), (2, 1))
            for wrong in (ids[:1], ids + listed["spared"]):
                self.assertIn("exactly", cluster.command("db", "erase", "shop", "--confirm", ",".join(wrong), code=1))
            fill(cluster, "shop", "later")
            self.assertTrue(has_marker(cluster.primary()) and objects(cluster, ids))
            erase(cluster, id=ids[0])
            self.assertFalse(any(has_marker(node) for nodes in cluster.nodes.values() for node in nodes))
            self.assertEqual(objects(cluster, ids), [])
            cluster.admin("databases/fork", {"name": "old", "from": "shop", "at": earlier})
            for name, value in {"shop": "later", "fork": "forked", "old": "earlier"}.items():
                self.assertEqual(cluster.sql(name, "SELECT v FROM t"), [(value,)])

    def test_a_node_that_was_away_deletes_its_copies(self) -> None:
        with tenancy.trio() as cluster:
            fill(cluster, "shop", MARKER)
            cluster.admin("databases/drop", SHOP)
            ids, away = cluster.admin(ERASE, SHOP)["ids"], cluster.replica()
            away.stop()
            root = away.data / "databases"
            shutil.copytree(root / ids[0], root / "quarantine" / f"{ids[0]}-1")
            self.assertIn("pending: node", cluster.command("db", "erase", "shop", "--confirm", ids[0], code=2))
            self.assertTrue(has_marker(away))
            away.start()
            wait_for("the deletion", lambda: not any(has_marker(node) for node in cluster.nodes["s1"]), rows=True)

    def test_a_replica_erases_a_quarantine_only_on_the_word_of_a_primary(self) -> None:
        with tenancy.trio() as cluster:
            cluster.create("shop")
            cluster.admin("databases/drop", SHOP)
            (erased,), alone = erase(cluster), cluster.replica()
            others = [node for node in cluster.nodes["s1"] if node is not alone]
            for node in others:
                node.kill()
            copy = alone.data / "databases" / "quarantine" / f"{erased}-1"
            copy.mkdir(parents=True)
            wait_for("a decision", lambda: "confirms the erasure" in alone.log() or not copy.exists())
            self.assertTrue(copy.exists())
            for node in others:
                node.start()
            wait_for("the deletion", lambda: not copy.exists(), rows=True)

    def test_a_restored_cluster_omits_the_erased_and_keeps_the_past_of_others(self) -> None:
        with tenancy.node(archive=True) as cluster:
            fill(cluster, "shop", MARKER)
            fill(cluster, "blog", "kept")
            before = moment()
            cluster.admin("databases/drop", SHOP)
            erase(cluster)
            cluster.primary().stop()
            data = cluster.directory / "restored"
            cluster.restore(data, f"--at={before}")
            with single_node(*cluster.flags, data=data) as restored:
                cluster.nodes = {"s1": [restored]}
                self.assertFalse(has_marker(restored))
                cluster.sql("blog", "DELETE FROM t")
                cluster.admin("databases/restore", {"name": "blog", "at": before})
                self.assertEqual(cluster.sql("blog", "SELECT v FROM t"), [("kept",)])
                cluster.admin("databases/drop", {"name": "blog"})
                listed = cluster.admin(ERASE, {"name": "blog"})
                former = listed["inherited"]
                partial = cluster.admin(ERASE, {"name": "blog", "confirm": listed["ids"]})
                self.assertFalse(partial["complete"])
                self.assertIn("--inherited", str(partial["pending"]))
                self.assertTrue(objects(cluster, former))
                erase(cluster, name="blog", inherited=True)
                self.assertEqual(objects(cluster, former), [])
                restored.stop()
                cluster.run("backup", "verify", str(cluster.archive))
