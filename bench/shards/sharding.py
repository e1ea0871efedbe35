"""Managed trios as shards, for the scripts beside this one."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[2] / it) for it in ("e2e", "bench/databases")]

from harness.servers import Node
from harness.sessions import SqlError
from hosting import Hosting, insist, order, run, trios


def add_shard(via: Node, name: str, url: str) -> None:
    reply = via.call("/admin/v1/shards/add", {"name": name, "url": url})
    if reply.status != 200:
        raise SqlError(reply.body["code"], reply.body["message"], "shard add")


def create(shards: list[Hosting], index: int, name: str, *statements: str) -> None:
    """Each statement may run twice."""
    primary = shards[index].roles()[0]
    insist(order, primary, "create", {"name": name, "shard": f"s{index + 1}"})
    for sql in statements:
        insist(run, primary, name, sql)


def nodes_of(shards: list[Hosting]) -> list[Node]:
    return [node for shard in shards for node in shard.nodes]


@contextmanager
def sharding(
    program: str, count: int, *settings: str, route: Callable[[Node], str] = lambda it: it.peer_url
) -> Iterator[list[Hosting]]:
    """The first is s1. `route` gives the address at which the others dial a node."""
    with trios(program, [f"s{number + 1}" for number in range(count)], settings, route) as shards:
        for number, shard in enumerate(shards[1:], 2):
            insist(add_shard, shards[0].roles()[0], f"s{number}", shard.wait_well()[0].peer_url)
            shard.wait_well()
        yield shards
