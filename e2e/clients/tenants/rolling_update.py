"""Accounts and erasures wait until no member runs release 0.3.0: rolling_update.py RELEASED_DAEMON."""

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
    gone = c.admin("databases/create", {"name": "gone"})["database"]["id"]
    c.admin("databases/drop", {"name": "gone"})
    orders = {
        "signup": {"name": "blog", "token": {"secret": "s" * 32}},
        "tokens/create": {"name": "shop"},
        "tokens/revoke": {"name": "shop", "jwts": True},
        "access": {"name": "shop", "access": "read_only"},
        "erase": {"name": "gone", "confirm": [gone]},
    }

    old = c.primary()
    new, other = (node for node in nodes if node is not old)
    update(new)
    update(other)
    for primary in (old, new):
        make_primary(c, primary)
        for route, body in orders.items():
            reply = c.call(f"/admin/v1/databases/{route}", body, new)
            assert reply.body.get("code") == "TIDEGATE_REFUSED", (route, reply.body)
            assert ("upgrade" if primary is old else "0.3.0") in reply.body["message"], (route, reply.body)
        c.sql("shop", INSERT, old)
        assert "blog" not in [it["name"] for it in c.admin("databases", at=old)["databases"]]

    update(old)
    wait_for("a sign-up", lambda: c.call("/admin/v1/databases/signup", orders["signup"]).status == 200)
    answers = {route: c.admin(f"databases/{route}", body, old) for route, body in orders.items()}
    assert c.sql("blog", "SELECT 1", token=answers["signup"]["token"]) == [("1",)]
    assert "TIDEGATE_FORBIDDEN" in str(c.execute("shop", INSERT, old).body)
    assert c.sql("shop", "SELECT count(*) FROM t", old, answers["tokens/create"]["token"]) == [("2",)]
    wait_for("the erasure", lambda: c.admin("databases/erase", orders["erase"])["complete"])
print("the operations for tenants wait for the rolling update")
