"""Accounts, erasures and changes of the members work during an update from the previous release: rolling_update.py RELEASED_DAEMON."""

import sys
from contextlib import ExitStack

from harness.evidence import scratch_directory
from harness.servers import Node
from harness.waiting import wait_for
from tenancy import DAEMON, Cluster

INSERT = "INSERT INTO t VALUES (1)"


def update(node: Node) -> None:
    node.stop()
    node.command[0] = DAEMON
    node.start()
    node.wait_ready()


def make_primary(cluster: Cluster, node: Node) -> None:
    def has_switched() -> bool:
        if not node.is_primary():
            cluster.call("/admin/v1/switchover", {"to": node.name})
        return node.is_primary()

    wait_for(f"{node.name} to be the primary", has_switched, pause=0.2)
    cluster.wait_ready()


def erase(cluster: Cluster, order: object, entry: Node) -> None:
    wait_for("the erasure", lambda: cluster.admin("databases/erase", order, entry)["complete"])


with scratch_directory() as scratch, ExitStack() as stack:
    c = Cluster(scratch, tokens=True, archive=False)
    flags = ("--mode=managed", "--ack=1", "--lease=3s", *c.flags)
    nodes = [Node(f"n{number}", *flags, program=sys.argv[1]) for number in (1, 2, 3)]
    for node in nodes:
        node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in nodes]
        stack.enter_context(node)
    c.enable(nodes)
    c.create("shop")
    c.sql("shop", "CREATE TABLE t (v)")

    old = c.primary()
    new, other = (node for node in nodes if node is not old)
    update(new)
    update(other)
    for number, (primary, entry) in enumerate([(old, new), (new, old)]):
        make_primary(c, primary)
        name = f"blog{number}"
        token = c.admin("databases/signup", {"name": name}, entry)["token"]
        assert c.sql(name, "SELECT 1", entry, token) == [("1",)]
        c.sql("shop", INSERT, entry)
        gone = c.admin("databases/create", {"name": f"gone{number}"}, entry)["database"]["id"]
        c.admin("databases/drop", {"name": f"gone{number}"}, entry)
        erase(c, {"name": f"gone{number}", "confirm": [gone]}, entry)
        for action in "pause", "resume":
            c.admin("members", {"action": action}, entry)
        assert new.status()["protocol"] == {"own": 6, "lowest": 5}

    update(old)
    wait_for("the end of the update", lambda: all(node.status()["protocol"]["lowest"] == 6 for node in nodes))
    assert c.sql("shop", "SELECT count(*) FROM t", old) == [("2",)]
print("the operations for tenants work during the rolling update")
