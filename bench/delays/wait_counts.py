"""Counts the syncs and round trips of Tidegate's requests, mostly by making one delay outweigh all other work."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

from harness.hrana import Client, Request, execute
from harness.servers import Node
from harness.waiting import wait_for

from delays.contenders import Tidegate

LONG_MS = 200
# The checkpointer takes a database for idle after one second.
PAUSE_SECONDS = 3
INSERT = "INSERT INTO history (note) VALUES ('probe')"
WRITE = execute(INSERT)
READ = execute("SELECT balance FROM branch WHERE id = 1")
BATCH_STEPS = [
    {"stmt": {"sql": "BEGIN IMMEDIATE"}},
    *({"stmt": {"sql": sql}, "condition": {"type": "ok", "step": n}} for n, sql in enumerate((INSERT, INSERT, "COMMIT"))),
    {"stmt": {"sql": "ROLLBACK"}, "condition": {"type": "not", "cond": {"type": "ok", "step": 3}}},
]
BATCH: Request = {"type": "batch", "batch": {"steps": BATCH_STEPS}}


def batch_syncs(side: Tidegate) -> float:
    clients, each = 16, 5
    side.delays.set(sync=50, trip=20)
    before = side.delays.primary.count()
    with ThreadPoolExecutor(clients) as pool:
        list(pool.map(lambda _: waits(side.primary, BATCH, each), range(clients)))
    return (side.delays.primary.count() - before) / (clients * each)


def batch_trips(side: Tidegate) -> float:
    side.delays.set(trip=LONG_MS)
    return waits(side.replica, BATCH, 2)


def read_beside_write(side: Tidegate) -> float:
    side.delays.set()
    # A series of quick writes makes the daemon take its path for a lone writer.
    waits(side.primary, WRITE, 40)
    side.delays.primary.set(LONG_MS)
    before = side.delays.primary.count()
    with ThreadPoolExecutor(1) as pool:
        write = pool.submit(waits, side.primary, WRITE)
        wait_for("a sync", lambda: write.done() or side.delays.primary.count() > before, pause=0.001)
        waited = waits(side.primary, READ)
        write.result()
    return waited


def read_at_checkpoint(side: Tidegate) -> float:
    side.delays.set()
    side.delays.primary.set(LONG_MS)
    megabyte = execute("INSERT INTO history (note) SELECT hex(randomblob(500)) FROM teller")
    waits(side.primary, megabyte)
    before = checkpoints(side.primary)

    def fill_log() -> bool:
        waits(side.primary, megabyte)
        return checkpoints(side.primary) > before

    longest = 0.0
    with ThreadPoolExecutor(1) as pool:
        writes = pool.submit(wait_for, "a checkpoint", fill_log)
        while not writes.done():
            longest = max(longest, waits(side.primary, READ))
            time.sleep(0.005)
        writes.result()
    return longest


def syncs_after_pause(side: Tidegate) -> float:
    side.delays.set(sync=LONG_MS)
    steady = waits(side.primary, WRITE, 3)
    time.sleep(PAUSE_SECONDS)
    return waits(side.primary, WRITE) - steady


def waits(node: Node, request: Request, times: int = 1) -> float:
    """The shortest time that the request took, in units of LONG_MS."""
    seconds = []
    with Client(node.client_port) as client:
        for _ in range(times):
            start = time.monotonic()
            errors = client.send(request)["result"].get("step_errors", [])
            seconds.append(time.monotonic() - start)
            if any(errors):
                raise RuntimeError(f"a batch failed: {errors}")
    return 1000 * min(seconds) / LONG_MS


def checkpoints(node: Node) -> float:
    counts = re.findall(r"^tidegate_checkpoints_total\S* (\S+)$", node.health("/metrics") or "", re.MULTILINE)
    if not counts:
        raise RuntimeError(f"{node.name} does not report its checkpoints")
    return sum(map(float, counts))
