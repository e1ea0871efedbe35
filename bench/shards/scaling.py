"""Measures write rate and capacity with one, two and four shards, each under its own CPU limit, and the cost of the
extra hop. Writes scaling.json and scaling.svg. Needs PyMySQL, and for the limits the right to create cgroups."""

import argparse
import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

sys.path += [str(Path(__file__).resolve().parents[2] / it) for it in ("e2e", "bench/databases")]

from harness.hrana import CLOSE, Client, execute, responses
from harness.mysql import MySql
from harness.servers import Node
from harness.usage import cpu_seconds
from hosting import (
    FILL,
    READ,
    TABLE,
    Hosting,
    insist,
    names,
    order,
    run,
    seconds,
    spread,
)
from inserting import INSERT, Inserters
from scaling_plot import plot
from sharding import create, nodes_of, sharding

PERIOD_MICROSECONDS = 50_000
WARMING_SECONDS = 2
STORED = "REPLACE INTO items SELECT value, randomblob(1000) FROM generate_series(1, 2000)"
WAYS = {"at owners": "owners", "through any node": "random"}
PANELS = {
    ("Writes", "per second"): {label: f"{way}.per_second" for label, way in WAYS.items()},
    ("CPU of all nodes", "µs per write"): {label: f"{way}.cpu_us" for label, way in WAYS.items()},
    ("Capacity", "in disks of one node"): {"all data, over that of the fullest node": "capacity"},
}


@contextmanager
def cgroup(path: Path) -> Iterator[Path]:
    path.mkdir()
    try:
        yield path
    finally:
        path.rmdir()


def confine(shard: Hosting, group: Path, cores: float) -> None:
    quota = round(cores * PERIOD_MICROSECONDS)
    if (group / "cpu.max").exists():
        (group / "cpu.max").write_text(f"{quota} {PERIOD_MICROSECONDS}")
    else:
        (group / "cpu.cfs_period_us").write_text(str(PERIOD_MICROSECONDS))
        (group / "cpu.cfs_quota_us").write_text(str(quota))
    for node in shard.nodes:
        (group / "cgroup.procs").write_text(str(node.process.pid))


def cpu_of(shards: list[Hosting]) -> float:
    return sum(cpu_seconds(node.process.pid) for node in nodes_of(shards))


def capacity(shards: list[Hosting]) -> float:
    """Of equal databases, which the shards place themselves."""
    first = shards[0].roles()[0]
    for name in names(0, 8):
        insist(order, first, "create", {"name": name})
        insist(run, first, name, TABLE)
        insist(run, first, name, STORED)
    held = []
    for shard in shards:
        shard.wait_closed()
        held.append(max(sum(it.stat().st_size for it in node.data.rglob("*.db")) for node in shard.nodes))
    return round(sum(held) / max(held), 2)


def stored(shards: list[Hosting]) -> int:
    return sum(insist(run, it.roles()[0], f"w{at}", "SELECT count(*) FROM items")[0][0] for at, it in enumerate(shards))


def rate(shards: list[Hosting], entries: list[list[Node]], clients: int, duration: float) -> dict[str, float]:
    each = [(f"w{index}", [node.client_port for node in nodes]) for index, nodes in enumerate(entries)]
    before = stored(shards)
    with closing(Inserters(each * clients)) as inserters:
        warming, _ = inserters.run(WARMING_SECONDS)
        theirs, own = cpu_of(shards), time.process_time()
        acknowledged, failed = inserters.run(duration)
        theirs, own = cpu_of(shards) - theirs, time.process_time() - own
    assert stored(shards) >= before + warming + acknowledged, "an acknowledged row is lost"
    return {
        "per_second": round(acknowledged / duration),
        "failed": failed,
        "cpu_us": round(1e6 * theirs / acknowledged),
        "cores_per_shard": round(theirs / duration / len(shards), 2),
        "cores_of_clients": round(own / duration, 2),
    }


def cost(shards: list[Hosting], send: Callable[[str], object], sql: str, duration: float) -> dict[str, Any]:
    send(sql)
    cpu, deadline, times = cpu_of(shards), time.monotonic() + duration, []
    while time.monotonic() < deadline:
        times.append(1000 * seconds(send, sql))
    return {"ms": spread(times), "cpu_us": round(1e6 * (cpu_of(shards) - cpu) / len(times))}


def over_http(client: Client, sql: str) -> None:
    responses(client.call("/db/w1/v3/pipeline", {"requests": [execute(sql), CLOSE]}), execute(sql))


def hop(shards: list[Hosting], duration: float) -> dict[str, Any]:
    """For one client, without CPU limits."""
    costs = {}
    for way, node in (("direct", shards[1].roles()[0]), ("forwarded", shards[0].roles()[0])):
        with Client(node.client_port) as client, MySql(node.mysql_port, database="w1") as session:
            for kind, sql in (("read", READ), ("write", INSERT)):
                costs[f"http {kind} {way}"] = cost(shards, partial(over_http, client), sql, duration)
                costs[f"mysql {kind} {way}"] = cost(shards, session.run, sql, duration)
    return dict(sorted(costs.items()))


def measure(count: int, options: argparse.Namespace) -> dict[str, Any]:
    with ExitStack() as stack:
        limited = range(count if options.cgroup else 0)
        groups = [stack.enter_context(cgroup(options.cgroup / f"tidegate-{os.getpid()}-{it}")) for it in limited]
        shards = stack.enter_context(sharding(options.program, count, "--lease=4s", "--databases-idle=2s"))
        result: dict[str, Any] = {"shards": count, "capacity": capacity(shards)}
        for index in range(count):
            create(shards, index, f"w{index}", TABLE, FILL)
        if count == 2:
            result["hop"] = hop(shards, options.seconds / 8)
        for shard, group in zip(shards, groups, strict=False):
            confine(shard, group, options.cores)
        result["owners"] = rate(shards, [it.roles()[:1] for it in shards], options.clients, options.seconds)
        result["random"] = rate(shards, [nodes_of(shards)] * count, options.clients, options.seconds)
    print(json.dumps(result), flush=True)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("results", type=Path, help="a directory")
    parser.add_argument("--cgroup", type=Path, help="in which to create one for each shard; without it, no shard has a limit")
    parser.add_argument("--shards", type=int, nargs="+", default=[1, 2, 4])
    parser.add_argument("--cores", type=float, default=0.4, help="for the three nodes of a shard together")
    parser.add_argument("--clients", type=int, default=16, help="for each shard")
    parser.add_argument("--seconds", type=float, default=12, help="for each rate")
    options = parser.parse_args()
    options.results.mkdir(parents=True, exist_ok=True)
    results = [measure(count, options) for count in options.shards]
    title = f"Shards of three nodes, with {options.cores if options.cgroup else 'all'} cores for each shard"
    (options.results / "scaling.json").write_text(json.dumps(results, indent=1) + "\n")
    (options.results / "scaling.svg").write_text("\n".join(plot(results, title, PANELS, "shards")) + "\n")


if __name__ == "__main__":
    main()
