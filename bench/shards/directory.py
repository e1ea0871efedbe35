"""Measures the first shard with a directory of 100 shards and up to a million names. Three shards run. The records of
the others, and of the names, are written into the catalogs of its stopped nodes."""

import argparse
import json
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

sys.path += [str(Path(__file__).resolve().parents[2] / it) for it in ("e2e", "bench/databases")]

from harness.ports import HOST, reserve_port
from harness.servers import Node
from harness.usage import memory_mib, peak_mib
from hosting import (
    FILL,
    READ,
    TABLE,
    WRITE,
    Hosting,
    insist,
    names,
    run,
    seconds,
    spread,
)
from sharding import create, sharding

RUNNING, SHARDS = 3, 100


def shard_records(url: str) -> Iterator[tuple[str, str]]:
    for number in range(RUNNING + 1, SHARDS + 1):
        parts = {"cluster": f"{number:032x}", "nodes": [[f"s{number}-{it}", url] for it in "abc"], "standing": "open"}
        versioned = {key: {"version": 1, "value": value} for key, value in parts.items()}
        yield f"shard s{number}", json.dumps({"shard": {"name": f"s{number}", "incarnation": 1, **versioned}})


def name_records(start: int, end: int) -> Iterator[tuple[str, str]]:
    """In no order, and each as after a move, which is the larger kind."""
    for number in range(start, end):
        name, shard = f"tenant-{number * 2654435761 % 2**32:08x}", RUNNING + 1 + number % (SHARDS - RUNNING)
        yield f"name {name}", f'{{"home":["{name}",{{"shard":"s{shard}","number":2,"id":"{number + 1:032x}"}}]}}'


def catalog_of(node: Node) -> Path:
    return node.data / "databases" / ("0" * 32) / "tidegate.db"


def append(node: Node, records: Iterable[tuple[str, str]]) -> None:
    with closing(sqlite3.connect(catalog_of(node))) as catalog, catalog:
        catalog.execute("PRAGMA cache_size = -100000")
        catalog.executemany("INSERT OR IGNORE INTO databases (id, entry) VALUES (?, ?)", records)
    # A node does not serve a file that another program has changed, unless it is accepted.
    subprocess.check_output([node.command[0], "scrub", "--accept", f"--data-dir={catalog_of(node).parent}"])


def find_owners(shards: list[Hosting], databases: list[str]) -> dict[str, Any]:
    """A node of s3 reads open databases of s2. Its first read asks the directory, and then the owner."""
    owner, entry = shards[1].roles()[0], shards[2].roles()[0]
    times = []
    for name in databases:
        insist(run, owner, name, READ)
        times.append([1000 * seconds(run, entry, name, READ) for _ in range(2)])
    return {"uncached": spread(it[0] for it in times), "cached": spread(it[1] for it in times)}


def fail_over(first: Hosting) -> dict[str, float]:
    primary = first.wait_well()[0]
    primary.kill()
    killed, successor = time.monotonic(), first.roles()[0]
    elected = time.monotonic()
    insist(run, successor, "own", WRITE)
    return {"elected": round(elected - killed, 2), "named_write": round(time.monotonic() - killed, 2)}


def measure(shards: list[Hosting], databases: list[str]) -> dict[str, Any]:
    first = shards[0]
    size = catalog_of(first.nodes[0]).stat().st_size
    # A node reads its catalog before it answers. It starts alone, so that no other takes its processor.
    first.nodes[0].start()
    listens = seconds(insist, first.nodes[0].call, "/admin/v1/activity")
    for node in first.nodes[1:]:
        node.start()
    result = {
        "disk_mib": round(size / 2**20, 1),
        "start_seconds": round(listens, 2),
        "all_ready_seconds": round(seconds(first.wait_well), 2),
        "read_ms": find_owners(shards, databases),
        "memory_mib": [round(memory_mib(it.process.pid, "RssAnon")) for it in first.roles()],
        "memory_mib_on_s2": round(memory_mib(shards[1].roles()[0].process.pid, "RssAnon")),
        "failover_seconds": fail_over(first),
    }
    return result | {"peak_mib": round(peak_mib(first.roles()[0].process.pid))}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--sizes", type=int, nargs="+", default=[0, 10_000, 100_000, 1_000_000])
    parser.add_argument("--samples", type=int, default=20, help="owners to find at each size")
    options = parser.parse_args()
    with ExitStack() as stack, sharding(options.program, RUNNING) as shards:
        refusing, written = f"http://{HOST}:{reserve_port(stack)}", 0
        databases = names(0, options.samples * len(options.sizes))
        create(shards, 0, "own", TABLE, FILL)
        for name in databases:
            create(shards, 1, name, TABLE)
        for index, size in enumerate(sorted(options.sizes)):
            for node in shards[0].wait_well()[::-1]:
                node.stop()
            for node in shards[0].nodes:
                append(node, shard_records(refusing))
                append(node, name_records(written, size))
            written = size
            print(json.dumps({"names": size} | measure(shards, databases[index :: len(options.sizes)])), flush=True)
            next(it for it in shards[0].nodes if it.process.poll() is not None).start()


if __name__ == "__main__":
    main()
