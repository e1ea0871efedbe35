"""Transfers through any node, and a consumer of their change feed."""

import itertools
import json
import random
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from typing import Any, NamedTuple

from harness.hrana import CLOSE, Client, execute, responses
from harness.ports import HOST
from harness.servers import Node
from harness.sessions import SqlError
from harness.waiting import wait_for
from hosting import FAILURES, insist, run

NAME = "bank"
# A number is not unique, so that a transfer which runs twice is seen.
SETUP = (
    "CREATE TABLE IF NOT EXISTS accounts AS SELECT value AS id, 0 AS balance FROM generate_series(0, 9)",
    "CREATE TABLE IF NOT EXISTS transfers (id INTEGER PRIMARY KEY, number, source, target)",
    """CREATE TRIGGER IF NOT EXISTS booking AFTER INSERT ON transfers BEGIN
        UPDATE accounts SET balance = balance - new.number WHERE id = new.source;
        UPDATE accounts SET balance = balance + new.number WHERE id = new.target;
    END""",
)
TRANSFER = "INSERT INTO transfers (number, source, target) VALUES (?, ?, ?)"
UNBALANCED = """SELECT id FROM accounts a WHERE balance !=
    (SELECT total(number * ((target = a.id) - (source = a.id))) FROM transfers)"""
WRITERS, PERIOD, PATIENCE = 2, 0.04, 3


class Receipt(NamedTuple):
    answered: float
    sent: float
    epoch: int
    number: int


class Bank:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.numbers = itertools.count(1)
        self.receipts: list[Receipt] = []
        self.refused: set[int] = set()
        self.errors: Counter[str] = Counter()
        self.position = "start"
        self.copy: set[int] = set()
        self.resets: list[str] = []
        self.subscriptions = 0
        self.stop = threading.Event()

    @contextmanager
    def busy(self) -> Iterator[None]:
        with ThreadPoolExecutor(WRITERS + 1) as pool:
            clients = [pool.submit(work) for work in [self.write] * WRITERS + [self.follow]]
            try:
                wait_for("the feed", lambda: self.copy)
                yield
            finally:
                self.stop.set()
            for client in clients:
                client.result()

    def write(self) -> None:
        while not self.stop.wait(PERIOD):
            number, sent = next(self.numbers), time.monotonic()
            request = execute(TRANSFER, number, *random.sample(range(10), 2))
            try:
                with Client(random.choice(self.nodes).client_port, PATIENCE) as client:
                    responses(client.call(f"/db/{NAME}/v3/pipeline", {"requests": [request, CLOSE]}), request)
                epoch = int(str(client.reply_headers["tidegate-position"]).split(":")[1])
                self.receipts.append(Receipt(time.monotonic(), sent, epoch, number))
            except SqlError as error:
                self.errors[str(error.code)] += 1
                if error.code != "TIDEGATE_INDETERMINATE":
                    self.refused.add(number)
            except FAILURES:
                self.errors["no answer"] += 1

    def follow(self) -> None:
        while not self.stop.wait(PERIOD):
            self.subscribe()

    def subscribe(self) -> None:
        """Until the stream ends, or is silent."""
        unit: list[Any] = []
        port = random.choice(self.nodes).client_port
        with suppress(*FAILURES), closing(HTTPConnection(HOST, port, PATIENCE)) as connection:
            connection.request("GET", f"/db/{NAME}/v1/changes?tables=transfers&since={self.position}")
            response = connection.getresponse()
            self.subscriptions += response.status == 200
            for event in (json.loads(it[5:]) for it in response if it.startswith(b"data:") and it.endswith(b"\n")):
                unit.append(event)
                if event["type"] == "position":
                    self.resets += [it["reason"] for it in unit if it["type"] == "reset" and self.position != "start"]
                    self.copy.update(it["rowid"] for it in unit if it["type"] == "put")
                    self.position, unit = event["position"], []

    def pause(self, since: float) -> float:
        """The longest time after that in which nothing was acknowledged."""
        now = time.monotonic()
        wait_for("a transfer", lambda: self.receipts[-1].sent > now)
        times = [since, *sorted(it.answered for it in self.receipts if it.answered > since)]
        return max(after - before for before, after in itertools.pairwise(times))

    def violations(self, owner: Node) -> dict[str, int]:
        """Call it when the clients have ended."""
        rows = insist(run, owner, NAME, "SELECT id, number FROM transfers")
        ids, numbers = ({row[at] for row in rows} for at in (0, 1))
        for _ in range(3):
            if self.copy != ids:
                self.subscribe()
        first = {it.epoch: it.answered for it in sorted(self.receipts, reverse=True)}
        late = [it for it in self.receipts if any(epoch > it.epoch and at < it.sent for epoch, at in first.items())]
        return {
            "lost": len({it.number for it in self.receipts} - numbers),
            "twice": len(rows) - len(numbers),
            "refused_but_there": len(self.refused & numbers),
            "unbalanced": len(insist(run, owner, NAME, UNBALANCED)),
            "acknowledged_by_a_former_owner": len(late),
            "feed_differs": len(self.copy ^ ids),
            "feed_resets": len(self.resets),
        }
