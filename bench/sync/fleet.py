#!/usr/bin/env python3
"""libSQL clients behind a round-robin balancer, while the primary of a trio is killed again and again.

Each round appends a row. While the clients fetch it, one application and the primary are killed. The round ends when every
file has a further row from the new primary. After each sync, also a failed one, SQLite must find the file sound, with a
prefix of the database's final rows and no fewer than before. The lease is in milliseconds. No round begins after `--seconds`.
"""

import random
import signal
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from mirroring import (
    LIBSQL,
    SYNC,
    Application,
    Balancer,
    ClientError,
    Embedded,
    hosting,
    insist,
    prepare,
    run,
    wait_for,
)

APPEND = "INSERT INTO item (v) VALUES (hex(randomblob(8))) RETURNING id, v"
ITEMS = "SELECT id, v FROM item ORDER BY id"


class Group:
    """The files of one application."""

    def __init__(self, application: Application, url: str, size: int) -> None:
        self.application = application
        self.rows = {Embedded(application, url): 0 for _ in range(size)}
        self.opened: set[Embedded] = set()
        self.wanted = 0
        self.states: set[tuple[int, int]] = set()
        self.counts: Counter[str] = Counter()

    def fill(self) -> None:
        for replica in self.rows:
            self.sync(replica)

    def work(self, done: threading.Event) -> None:
        while not done.wait(0.05):
            for replica in [it for it, count in self.rows.items() if count < self.wanted]:
                try:
                    self.sync(replica)
                except ClientError:
                    self.counts["syncs that failed"] += 1
                except BrokenPipeError:
                    assert self.application.process.wait() == -signal.SIGKILL, "a client has crashed"
                    self.counts["kills of applications"] += 1
                    self.application.kill()
                    self.application.start()
                    self.opened.clear()
                self.inspect(replica)

    def sync(self, replica: Embedded) -> None:
        if replica not in self.opened:
            self.opened.add(replica.open())
        replica.pull()

    def inspect(self, replica: Embedded) -> None:
        rows = replica.stored(ITEMS)
        assert len(rows) >= self.rows[replica], "a file has gone back"
        self.states.add((len(rows), hash(tuple(rows))))
        self.rows[replica] = len(rows)
        self.counts["inspections"] += 1


def main() -> None:
    arguments = prepare(__doc__, applications=5, replicas=10, failovers=50, lease=1500, seconds=3600)
    flags = (SYNC, f"--lease={arguments.lease}ms")
    with hosting(arguments.program, *flags) as trio, Balancer(*trio.nodes) as balancer, ExitStack() as stack:
        run(trio.roles()[0], "", "CREATE TABLE item (id INTEGER PRIMARY KEY, v TEXT UNIQUE)")
        applications = [stack.enter_context(Application(LIBSQL[~n % 2])) for n in range(arguments.applications)]
        groups = [Group(it, balancer.url, arguments.replicas) for it in applications]
        acknowledged: dict[int, str] = {}
        done, began = threading.Event(), time.monotonic()
        pool = stack.enter_context(ThreadPoolExecutor(len(groups)))
        stack.callback(done.set)
        list(pool.map(Group.fill, groups))
        print(f"first syncs after {time.monotonic() - began:.0f} s", flush=True)
        tasks = [pool.submit(group.work, done) for group in groups]

        def append() -> int:
            [(key, value)] = insist(lambda: run(trio.roles()[0], "", APPEND))
            assert acknowledged.setdefault(key, value) == value, "an acknowledged row was lost"
            for group in groups:
                group.wanted = key
            return int(key)

        def catch_up(count: int) -> None:
            def is_reached() -> bool:
                for task in tasks:
                    if task.done():
                        task.result()
                return all(min(group.rows.values()) >= count for group in groups)

            wait_for(f"{count} rows in every file", is_reached, pause=0.05)

        for number in range(1, arguments.failovers + 1):
            primary = trio.wait_well()[0]
            append()
            time.sleep(random.uniform(0.05, 0.2))
            random.choice(applications).process.kill()
            primary.kill()
            trio.roles()
            primary.start()
            catch_up(append())
            print(f"failover {number} after {time.monotonic() - began:.0f} s", flush=True)
            if time.monotonic() - began > arguments.seconds:
                break
        final = insist(run, trio.wait_well()[0], "", ITEMS)
        assert all(it.stored(ITEMS) == final for group in groups for it in group.rows)
        done.set()
        for task in tasks:
            task.result()
    assert set(acknowledged.items()) <= set(final), "an acknowledged row was lost"
    assert all(digest == hash(tuple(final[:count])) for group in groups for count, digest in group.states)
    print(f"all files are equal, with {len(final)} rows:", dict(sum((it.counts for it in groups), Counter[str]())))


if __name__ == "__main__":
    main()
