"""A node with many open databases gives the later ones slow heartbeats, and keeps no thread for any."""

import os
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness.waiting import wait_for
from tenancy import trio


class Pace(unittest.TestCase):
    def test_a_resting_database_does_not_lag_and_takes_writes(self) -> None:
        with trio() as cluster:
            primary, replica = cluster.primary(), cluster.replica()

            def fill(name: str) -> None:
                cluster.admin("databases/create", {"name": name}, at=primary)
                cluster.sql(name, "CREATE TABLE t (a)", at=primary)

            with ThreadPoolExecutor(4) as pool:
                list(pool.map(fill, (f"d{number}" for number in range(64))))
            fill("last")

            def stays_level() -> bool:
                """Samples the lag for longer than the interval of heartbeats."""
                for _ in range(10):
                    time.sleep(0.5)
                    if cluster.call("/db/last/lag?max=1s", at=replica).status != 200:
                        return False
                return True

            wait_for("a whole interval without lag", stays_level)
            tasks = [f"/proc/{it.process.pid}/task" for it in (primary, replica)]
            # Each node has workers and readers in proportion to its processors.
            threads_max = 50 + 6 * len(os.sched_getaffinity(0))
            wait_for("the return of the threads", lambda: all(len(os.listdir(it)) < threads_max for it in tasks))
            cluster.sql("last", "INSERT INTO t VALUES (7)", at=primary)
            wait_for("the row", lambda: cluster.sql("last", "SELECT a FROM t", at=replica) == [("7",)], rows=True)
