#!/usr/bin/env python3
"""Single-row INSERTs on a trio with `ack = 1`, in turns into a database without a mirror and into one with clients.

Each of the four libraries holds `--replicas` files, and syncs each through a replica every `--period` milliseconds.
"""

import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from mirroring import (
    CLIENTS,
    Application,
    Client,
    Embedded,
    Node,
    hosting,
    order,
    prepare,
    run,
    usage,
)

TURN_SECONDS = 2
INSERT = {"stmt": {"sql": "INSERT INTO item (v) VALUES (hex(randomblob(40)))"}}
COUNT = "SELECT count(*) FROM item"


def write(primary: Node, name: str, end: float) -> int:
    count = 0
    with Client(primary.client_port) as client:
        while time.monotonic() < end:
            reply = client.call(f"/db/{name}/v1/execute", INSERT)
            assert reply.status == 200, reply
            count += 1
    return count


def sync(replicas: list[Embedded], period: float, end: float) -> int:
    count = 0
    while (began := time.monotonic()) < end:
        replicas[count % len(replicas)].pull()
        count += 1
        time.sleep(max(0, min(end, began + period / len(replicas)) - time.monotonic()))
    return count


def turn(primary: Node, name: str, writers: int, groups: list[list[Embedded]], period: float) -> tuple[float, ...]:
    """Writes and syncs per second, and the primary's CPU microseconds per write."""
    end, cpu = time.monotonic() + TURN_SECONDS, usage.cpu_seconds(primary.process.pid)
    with ThreadPoolExecutor(writers + len(groups)) as pool:
        writing = [pool.submit(write, primary, name, end) for _ in range(writers)]
        syncing = [pool.submit(sync, group, period, end) for group in groups]
        writes, syncs = (sum(it.result() for it in futures) for futures in (writing, syncing))
    return writes / TURN_SECONDS, syncs / TURN_SECONDS, 1e6 * (usage.cpu_seconds(primary.process.pid) - cpu) / writes


def main() -> None:
    arguments = prepare(__doc__, writers=8, replicas=2, period=1000, rounds=12)
    with hosting(arguments.program, "--lease=5s") as trio, ExitStack() as stack:
        primary, replica, _ = trio.roles()
        for name in ("plain", "synced"):
            order(primary, "db", "create", name)
            run(primary, f"/db/{name}", "CREATE TABLE item (id INTEGER PRIMARY KEY, v)")
        order(primary, "db", "set", "synced", "--sync")
        applications = [stack.enter_context(Application(client)) for client in CLIENTS]
        url = f"{replica.url}/db/synced/"
        groups = [[Embedded(it, url).open() for _ in range(arguments.replicas)] for it in applications]
        plain, synced = [], []
        for _ in range(arguments.rounds):
            plain.append(turn(primary, "plain", arguments.writers, [], 0))
            synced.append(turn(primary, "synced", arguments.writers, groups, arguments.period / 1000))
        assert all(it.pull().stored(COUNT) == run(primary, "/db/synced", COUNT) for group in groups for it in group)
    for name, turns in (("without", plain), ("with", synced)):
        writes, syncs, cpu = map(statistics.mean, zip(*turns, strict=True))
        print(f"{name} clients: {writes:.0f} writes/s, {syncs:.1f} syncs/s, {cpu:.0f} µs of the primary per write")
    ratios = [after[0] / before[0] for before, after in zip(plain, synced, strict=True)]
    print(f"ratio: {statistics.mean(ratios):.2f} ± {2 * statistics.stdev(ratios) / len(ratios) ** 0.5:.2f}")


if __name__ == "__main__":
    main()
