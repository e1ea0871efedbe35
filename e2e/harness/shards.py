"""Shards on loopback ports.

`python -m harness.shards COMMAND…` runs a command with TIDEGATE_URL and TIDEGATE_MYSQL_PORT at a replica of `s1`,
for the database `shop` on `s2`.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from .servers import Node
from .waiting import wait_for


class Shards:
    """`nodes["s1"]` are `s1a`, `s1b` and so on."""

    def __init__(self, nodes: dict[str, list[Node]], token: str = "") -> None:
        self.nodes = nodes
        self.token = token

    def primary(self, shard: str) -> Node:
        return wait_for(f"a primary of {shard}", lambda: next(filter(Node.is_primary, self.nodes[shard]), None))

    def replica(self, shard: str) -> Node:
        primary = self.primary(shard)
        return next(node for node in self.nodes[shard] if node is not primary)

    def order(self, route: str, **body: object) -> None:
        reply = self.primary("s1").call(f"/admin/v1/{route}", body, token=self.token)
        if reply.status != 200:
            raise AssertionError(f"{route} {body}: {reply.body}")

    def create(self, name: str, shard: str) -> None:
        self.order("databases/create", name=name, shard=shard)

    def move(self, name: str, shard: str) -> None:
        """Returns when the database is live there."""
        self.order("databases/move", name=name, to=shard)

        def has_arrived() -> bool:
            reply = self.primary(shard).call(f"/admin/v1/databases?name={name}", token=self.token)
            listed = reply.body.get("databases", [])
            return any((entry["shard"], entry["state"]) == (shard, "live") for entry in listed)

        wait_for(f"{name} to be on {shard}", has_arrived)

    def wait_ready(self) -> None:
        for members in self.nodes.values():
            for node in members:
                node.wait_ready()


@contextmanager
def shards(*arguments: str, sizes: tuple[int, ...] = (3, 3), token: str = "") -> Iterator[Shards]:
    """With so many nodes each. Nodes that ask for tokens need that of an admin."""
    flags = ("--mode=managed", "--ack=1", "--lease=3s", *arguments)
    nodes = {f"s{n}": [Node(f"s{n}{letter}", *flags) for letter in "abcde"[:size]] for n, size in enumerate(sizes, 1)}
    with ExitStack() as stack:
        for members in nodes.values():
            for node in members:
                node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in members]
                stack.enter_context(node)
        started = Shards(nodes, token)
        started.wait_ready()
        started.order("databases/enable")
        for name in list(nodes)[1:]:
            started.order("shards/add", name=name, url=started.primary(name).peer_url)
        started.wait_ready()
        yield started


def main() -> int:
    with shards() as started:
        started.create("shop", "s2")
        entry = started.replica("s1")
        place = {"TIDEGATE_URL": f"{entry.url}/db/shop/", "TIDEGATE_MYSQL_PORT": str(entry.mysql_port)}
        return subprocess.run(sys.argv[1:], env=os.environ | place, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
