"""A managed trio with named databases, for the scripts beside this one."""

import math
import re
import statistics
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from http.client import HTTPException
from pathlib import Path
from typing import Any, TypeVar

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.hrana import CLOSE, execute, responses, rows_of
from harness.servers import Node
from harness.sessions import Rows, SqlError
from harness.usage import memory_mib, status_number
from harness.waiting import DEADLINE_SECONDS, wait_for

FAILURES = (SqlError, OSError, HTTPException)
TABLE = "CREATE TABLE IF NOT EXISTS items (id INTEGER PRIMARY KEY, v)"
FILL = "REPLACE INTO items SELECT -value, hex(randomblob(40)) FROM generate_series(1, 100)"
READ = "SELECT v FROM items WHERE id = -1"
WRITE = "UPDATE items SET v = hex(randomblob(40)) WHERE id = -1"
# A node that starts verifies every database.
READY_SECONDS_MAX = 3600

T = TypeVar("T")


def names(start: int, end: int) -> list[str]:
    return [f"d{number}" for number in range(start, end)]


def run(node: Node, database: str, sql: str) -> Rows:
    request = execute(sql)
    reply = node.call(f"/db/{database}/v3/pipeline", {"requests": [request, CLOSE]})
    return rows_of(responses(reply, request)[0]["result"])


def order(node: Node, route: str, body: object) -> None:
    reply = node.call(f"/admin/v1/databases/{route}", body)
    if reply.status != 200 and reply.body["code"] != "TIDEGATE_DATABASE_EXISTS":
        raise SqlError(reply.body["code"], reply.body["message"], route)


def listed(node: Node) -> dict[str, Any]:
    return {row["name"]: row for row in node.call("/admin/v1/databases").body["databases"]}


def open_count(node: Node) -> int:
    """From the metrics: a list of 10,000 databases has megabytes."""
    metrics = wait_for("the metrics", lambda: node.health("/metrics"))
    return int(float(re.findall(r'^tidegate_databases\{.*state="open".*\} (\S+)', metrics, re.MULTILINE)[0]))


def insist(attempt: Callable[..., T], *arguments: object) -> T:
    """For what may run twice."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while True:
        try:
            return attempt(*arguments)
        except FAILURES:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)


def seconds(work: Callable[..., object], *arguments: object) -> float:
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


def spread(values: Iterable[float]) -> dict[str, float]:
    ordered = sorted(values)
    p99 = ordered[math.ceil(0.99 * len(ordered)) - 1]
    return {"median": round(statistics.median(ordered), 3), "p99": round(p99, 3), "max": round(ordered[-1], 3)}


def footprint(node: Node) -> dict[str, float]:
    pid = node.process.pid
    return {
        "memory_mib": round(memory_mib(pid, "RssAnon"), 1),
        "threads": status_number(pid, "Threads"),
        "descriptors": len(list(Path(f"/proc/{pid}/fd").iterdir())),
    }


class Hosting:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes

    def roles(self) -> list[Node]:
        """The primary first."""
        primary = wait_for("a primary", lambda: next(filter(Node.is_primary, self.nodes), None))
        return sorted(self.nodes, key=lambda node: node is not primary)

    def is_well(self) -> bool:
        members = (self.roles()[0].status().get("control") or {}).get("members", [])
        are_well = [it["votes"] and (it["in_sync"] or it["is_witness"]) for it in members]
        return are_well == [True] * 3 and all(map(Node.is_ready, self.nodes))

    def wait_until(self, condition: Callable[[], bool]) -> None:
        """Asks less often as time passes, so that it returns about 1 % late."""
        began = time.monotonic()
        while not condition():
            waited = time.monotonic() - began
            if waited > READY_SECONDS_MAX or any(node.process.poll() is not None for node in self.nodes):
                raise RuntimeError("a node has exited, or does not become ready")
            time.sleep(max(0.05, waited / 100))

    def wait_well(self) -> list[Node]:
        """Until all are ready and in sync. The primary first."""
        self.wait_until(self.is_well)
        return self.roles()

    def wait_closed(self) -> None:
        wait_for("all databases to close", lambda: not any(map(open_count, self.nodes)), pause=0.5)

    def create(self, databases: list[str], parallel: int = 8) -> None:
        """Each has a table of 100 rows."""
        primary = self.roles()[0]

        def create_one(name: str) -> None:
            insist(order, primary, "create", {"name": name})
            insist(run, primary, name, TABLE)
            insist(run, primary, name, FILL)

        with ThreadPoolExecutor(parallel) as pool:
            list(pool.map(create_one, databases))


@contextmanager
def hosting(
    program: str, *settings: str, route: Callable[[Node], str] = lambda it: it.peer_url, limit_mib: int = 0
) -> Iterator[Hosting]:
    """`route` gives the address at which the others dial a node. With `limit_mib`, each node has a cgroup of that size."""
    with trios(program, ["node"], settings, route, limit_mib) as (trio,):
        yield trio


@contextmanager
def trios(
    program: str, prefixes: list[str], settings: tuple[str, ...], route: Callable[[Node], str], limit_mib: int = 0
) -> Iterator[list[Hosting]]:
    """The first has named databases enabled."""
    flags = ("--mode=managed", "--ack=1", *settings)
    started = [Hosting([Node(f"{prefix}-{it}", *flags, program=program) for it in "abc"]) for prefix in prefixes]
    with ExitStack() as stack:
        for trio in started:
            peers = [f"--peer={node.name}={route(node)}" for node in trio.nodes]
            for node in trio.nodes:
                node.command += peers
                if limit_mib:
                    node.contain(limit_mib)
                stack.enter_context(node)
        try:
            insist(order, started[0].wait_well()[0], "enable", {})
            started[0].wait_well()
            yield started
        except BaseException:
            for node in (node for trio in started for node in trio.nodes):
                print(node.name, node.status(), node.log()[-3000:], sep="\n", file=sys.stderr)
            raise
