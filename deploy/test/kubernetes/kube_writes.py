"""Clients that write through the Service and never retry, and what a step costs them."""

import itertools
import json
import select
import socket
import ssl
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPException
from ipaddress import IPv4Address
from threading import Event
from typing import Any

from kube_namespace import Namespace, until

PERIOD_SECONDS = 0.2
TIMEOUT_SECONDS = 20
ROW_IDS = itertools.count(1)
# The node has all of 10.201.0.0/16.
SOURCES = map(IPv4Address, itertools.count(int(IPv4Address("10.201.0.1"))))


class Client:
    """Has an address of its own, which the Service binds to one pod while that is ready."""

    def __init__(self, space: Namespace, service: str = "tidegate") -> None:
        self.address = socket.gethostbyname(space.host(service)), 8080
        self.source = str(next(SOURCES)), 0
        self.tls = ssl.create_default_context(cadata=space.ca) if space.ca else None
        self.headers = {"Authorization": f"Bearer {space.token}"} if space.token else {}
        self.connection = HTTPConnection(service, 8080)

    def call(self, path: str, body: object = None, keeps_alive: bool = False) -> dict[str, Any]:
        connection = self.connection
        try:
            # As connection pools do, it notices that an idle connection was closed.
            if not connection.sock or select.select([connection.sock], [], [], 0)[0]:
                connection.close()
                plain = socket.create_connection(self.address, TIMEOUT_SECONDS, self.source)
                plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connection.sock = self.tls.wrap_socket(plain, server_hostname=connection.host) if self.tls else plain
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, self.headers)
            response = connection.getresponse()
            text = response.read().decode()
        except (OSError, HTTPException) as error:
            connection.close()
            raise OSError(repr(error)) from error
        if not keeps_alive:
            connection.close()
        if response.status != 200:
            raise OSError(f"{response.status} {text[:200]}")
        return dict(json.loads(text))

    def execute(self, sql: str, keeps_alive: bool = False) -> dict[str, Any]:
        return self.call("/v1/execute", {"stmt": {"sql": sql}}, keeps_alive)


class Writer:
    def __init__(self, client: Client, keeps_alive: bool) -> None:
        self.client, self.keeps_alive = client, keeps_alive
        self.acknowledged: list[int] = []
        self.failures: list[str] = []
        self.pause = 0.0

    def run(self, stop: Event) -> None:
        last = time.monotonic()
        while not stop.wait(PERIOD_SECONDS):
            row = next(ROW_IDS)
            try:
                self.client.execute(f"INSERT INTO t VALUES ({row})", self.keeps_alive)
            except OSError as error:
                self.failures.append(f"{'kept' if self.keeps_alive else 'new'} connection at {time.strftime('%T')}: {error}")
                continue
            self.acknowledged.append(row)
            self.pause, last = max(self.pause, time.monotonic() - last), time.monotonic()
        self.client.connection.close()


@dataclass
class Outcome:
    scenario: str
    step: str
    acknowledged: int
    lost: int
    failures: Counter[str]
    pause: float
    may_fail: bool

    HEAD = "| Scenario | Step | Acknowledged | Lost | Failed | Longest pause |\n|---|---|--:|--:|--:|--:|"

    def __str__(self) -> str:
        figures = f"{self.acknowledged:,} | {self.lost} | {self.failures.total()} | {self.pause:.1f} s"
        return f"| `{self.scenario}` | {self.step} | {figures} |"

    def is_good(self) -> bool:
        return not self.lost and (self.may_fail or not self.failures)


class Writes:
    def __init__(self, space: Namespace) -> None:
        self.space = space
        self.acknowledged: set[int] = set()
        self.outcomes: list[Outcome] = []

    def begin(self) -> None:
        self.space.settle()
        until("a table", lambda: Client(self.space).execute("CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY)"))

    @contextmanager
    def during(self, step: str, may_fail: bool = False) -> Iterator[None]:
        """Writes from before the step until the cluster has settled."""
        writers, stop = self.spread(), Event()

        def await_writes() -> None:
            before = {it: len(it.acknowledged) for it in writers}
            until("every client to write", lambda: all(len(it.acknowledged) > before[it] for it in writers))

        with ThreadPoolExecutor(len(writers)) as pool:
            running = pool.map(lambda it: it.run(stop), writers)
            try:
                await_writes()
                yield
                self.space.settle()
                await_writes()
            finally:
                stop.set()
            list(running)
        rows = [row for it in writers for row in it.acknowledged]
        self.acknowledged.update(rows)
        failures = Counter(why for it in writers for why in it.failures)
        pause = max(it.pause for it in writers)
        self.outcomes.append(Outcome(self.space.name, step, len(rows), self.count_lost(), failures, pause, may_fail))
        reasons = "".join(f"\n    {count} on a {why}" for why, count in failures.most_common(0 if may_fail else 6))
        print(f"{time.strftime('%T')} {self.outcomes[-1]}{reasons}", flush=True)

    def spread(self) -> list[Writer]:
        """Two writers on each pod: one keeps its connection, and the other connects for each write."""
        found: dict[str, list[Client]] = {pod: [] for pod in self.space.pods()}

        def search() -> bool:
            for _ in range(50):
                client = Client(self.space)
                found[client.call("/status")["node"]].append(client)
                if all(len(clients) >= 2 for clients in found.values()):
                    return True
            return False

        until("the Service to reach every pod", search)
        return [Writer(clients[n], n == 0) for clients in found.values() for n in range(2)]

    def count_lost(self) -> int:
        """Acknowledged rows of all steps so far that some pod lacks."""
        self.space.tidegate("converge", self.space.primary())
        lost: set[int] = set()
        for pod in self.space.pods():
            lost |= self.missing_in(self.space.tidegate("sql --mode csv -c 'SELECT id FROM t'", pod))
        return len(lost)

    def missing_in(self, csv: str) -> set[int]:
        return self.acknowledged - set(map(int, csv.split()[1:]))
