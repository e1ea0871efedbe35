"""Grows one managed trio, and measures it at each number of databases. Writes growth.json and growth.svg after each."""

import argparse
import json
import random
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from growth_plot import plot
from harness.usage import cpu_seconds
from hosting import (
    READ,
    WRITE,
    Hosting,
    footprint,
    hosting,
    insist,
    names,
    open_count,
    run,
    seconds,
    spread,
)

OPEN_MAX = 128


def idle(trio: Hosting, duration: float) -> dict[str, Any]:
    trio.wait_closed()
    nodes = dict(zip(("primary", "replica"), trio.roles(), strict=False))
    before = {role: cpu_seconds(node.process.pid) for role, node in nodes.items()}
    time.sleep(duration)
    used = {role: cpu_seconds(node.process.pid) - before[role] for role, node in nodes.items()}
    return {role: {"cpu_percent": round(100 * used[role] / duration, 2), **footprint(nodes[role])} for role in nodes}


def opening_ms(trio: Hosting, databases: list[str], sql: str) -> dict[str, float]:
    trio.wait_closed()
    primary = trio.roles()[0]
    return spread(1000 * seconds(insist, run, primary, name, sql) for name in databases)


def failover(trio: Hosting, opened: list[str], loses_disk: bool) -> dict[str, float]:
    """Seconds from SIGKILL until one database takes a write, and each that was open; then until the node is back."""
    primary, replica, _ = trio.wait_well()
    trio.wait_closed()
    with ThreadPoolExecutor(8) as pool:
        # The second round is quick, so that none has closed again.
        list(pool.map(lambda name: insist(run, primary, name, WRITE), opened * 2))
        count = open_count(primary)
        first = seconds(primary.kill) + seconds(insist, run, replica, "d0", WRITE)
        rest = seconds(lambda: list(pool.map(lambda name: insist(run, replica, name, WRITE), opened)))
    if loses_disk:
        shutil.rmtree(primary.data)
    primary.start()
    ready = seconds(trio.wait_until, primary.is_ready)
    return {"open": count, "first": round(first, 2), "all": round(first + rest, 2), "ready": round(ready, 2)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("results", type=Path, help="a directory")
    parser.add_argument("--sizes", type=int, nargs="+", default=[100, 1000, 10000])
    parser.add_argument("--parallel", type=int, default=16, help="databases that are created at once")
    parser.add_argument("--samples", type=int, default=300, help="openings of each kind")
    parser.add_argument("--idle", type=int, default=10, help="databases.idle in seconds; CPU is measured twice as long")
    options = parser.parse_args()
    options.results.mkdir(parents=True, exist_ok=True)
    sizes, results = sorted(set(options.sizes)), []
    with hosting(options.program, f"--databases-idle={options.idle}s", f"--databases-max={sizes[-1]}") as trio:
        for before, size in zip([0, *sizes], sizes, strict=False):
            result: dict[str, Any] = {"databases": size}
            result["created_per_second"] = (size - before) / seconds(trio.create, names(before, size), options.parallel)
            # So that no replica is still verifying the new ones.
            trio.wait_well()[0].converge()
            result["idle"] = idle(trio, 2 * options.idle)
            for kind, sql in (("read", READ), ("write", WRITE)):
                sample = random.sample(names(0, size), min(size, options.samples))
                result[f"open_to_{kind}_ms"] = opening_ms(trio, sample, sql)
            print(json.dumps(result), flush=True)
            closed = result["failover_closed"] = failover(trio, [], loses_disk=False)
            busy = result["failover_open"] = failover(trio, names(0, min(size, OPEN_MAX)), loses_disk=True)
            result["ready_seconds"] = {"restarted": closed.pop("ready"), "new": busy.pop("ready")}
            print(json.dumps(result), flush=True)
            results.append(result)
            (options.results / "growth.json").write_text(json.dumps(results, indent=1) + "\n")
            (options.results / "growth.svg").write_text("\n".join(plot(results)) + "\n")
            trio.wait_well()


if __name__ == "__main__":
    main()
