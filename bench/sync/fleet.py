#!/usr/bin/env python3
"""libSQL clients behind a round-robin balancer, while the primary of a trio is killed again and again.

A writer appends numbered rows. In each round the clients sync, one application is killed during that, and then the
primary. After each sync SQLite must find the file sound, with a prefix of the database's final rows and no fewer than
before. A round ends when every file has a row that the new primary has written. The lease is in milliseconds. No round
begins after `--seconds`.
"""

import random
import signal
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

from mirroring import (
    FAILURES,
    LIBSQL,
    SYNC,
    Application,
    Balancer,
    ClientError,
    Embedded,
    Node,
    hosting,
    insist,
    prepare,
    run,
    wait_for,
)

APPEND = "INSERT INTO item (v) VALUES (hex(randomblob(8))) RETURNING id, v"
ITEMS = "SELECT id, v FROM item ORDER BY id"


class Writer:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes, self.done = nodes, threading.Event()
        self.acknowledged: dict[int, str] = {}
        self.newest = 0

    def work(self) -> None:
        while not self.done.wait(0.25):
            with suppress(*FAILURES):
                [(key, value)] = run(random.choice(self.nodes), "", APPEND)
                assert key > self.newest, "an acknowledged row was lost"
                self.acknowledged[key], self.newest = value, key


class Group:
    """The files of one application."""

    def __init__(self, application: Application, url: str, size: int) -> None:
        self.application = application
        self.rows = {Embedded(application, url): 0 for _ in range(size)}
        self.opened: set[Embedded] = set()
        self.states: set[tuple[int, int]] = set()
        self.counts: Counter[str] = Counter()

    def fill(self) -> None:
        for replica in self.rows:
            self.sync(replica)

    def work(self, done: threading.Event) -> None:
        while not done.wait(0.5):
            for replica in self.rows:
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
        writer, done, began = Writer(trio.nodes), threading.Event(), time.monotonic()
        pool = stack.enter_context(ThreadPoolExecutor(len(groups) + 1))
        stack.callback(done.set)
        stack.callback(writer.done.set)
        list(pool.map(Group.fill, groups))
        print(f"first syncs after {time.monotonic() - began:.0f} s", flush=True)
        tasks = [pool.submit(writer.work), *(pool.submit(group.work, done) for group in groups)]

        def catch_up(count: int) -> None:
            def is_reached() -> bool:
                for task in tasks:
                    if task.done():
                        task.result()
                return all(min(group.rows.values()) >= count for group in groups)

            wait_for(f"{count} rows in every file", is_reached, pause=0.05)

        for number in range(1, arguments.failovers + 1):
            primary = trio.wait_well()[0]
            random.choice(applications).process.kill()
            primary.kill()
            trio.roles()
            primary.start()
            catch_up(writer.newest + 1)
            print(f"failover {number} after {time.monotonic() - began:.0f} s", flush=True)
            if time.monotonic() - began > arguments.seconds:
                break
        writer.done.set()
        tasks[0].result()
        final = insist(run, trio.wait_well()[0], "", ITEMS)
        catch_up(len(final))
        done.set()
        for task in tasks:
            task.result()
    assert set(writer.acknowledged.items()) <= set(final), "an acknowledged row was lost"
    assert all(digest == hash(tuple(final[:count])) for group in groups for count, digest in group.states)
    print(f"all files are equal, with {len(final)} rows:", dict(sum((it.counts for it in groups), Counter[str]())))


if __name__ == "__main__":
    main()
