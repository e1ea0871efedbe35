"""One client for each protocol. Each owns its tables, so it knows the right answer to every read."""

import random
import ssl
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from http.client import HTTPException
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

import pymysql
from harness import hrana
from harness.ports import HOST
from harness.sessions import SqlError
from trio import Trio

ACCOUNTS = 500
# The queue grows to this many rows and is then emptied, which leaves free pages for a compaction.
QUEUE_ROWS, QUEUE_ROW_BYTES = 400, 4000
STEP_SECONDS = 0.3
# A connection moves to another node after this many steps.
CONNECTION_STEPS = 40
OUTAGE_SECONDS_MAX = 120
POSITION = "tidegate-position"

Rows = list[tuple[str, ...]]


class RequestError(Exception):
    """A request failed, or its outcome is unknown."""


class Client:
    """Every write can be repeated: it names the version that it creates, and does nothing to a later one."""

    name: str

    def __init__(self, trio: Trio) -> None:
        self.trio, self.token = trio, trio.token
        self.tls = ssl.create_default_context(cafile=trio.ca)
        self.rng = random.Random(self.name)
        self.accounts = dict.fromkeys(range(ACCOUNTS), (100, 0))
        # What the accounts held before a write that has not been acknowledged.
        self.before_pending: dict[int, tuple[int, int]] = {}
        self.version = 0
        self.counts: Counter[str] = Counter()
        self.errors: Counter[str] = Counter()
        self.wrong: list[str] = []
        self.longest_write = 0.0

    def transaction(self, statements: Sequence[str]) -> None:
        raise NotImplementedError

    def query(self, sql: str) -> Rows:
        """Sees every write that this client was told of."""
        raise NotImplementedError

    def disconnect(self) -> None:
        raise NotImplementedError

    def create(self) -> None:
        columns = "id BIGINT PRIMARY KEY, balance BIGINT NOT NULL, version BIGINT NOT NULL, UNIQUE (version, id)"
        self.write(f"CREATE TABLE IF NOT EXISTS {self.name}_account ({columns})")
        self.write(f"CREATE TABLE IF NOT EXISTS {self.name}_queue (id BIGINT PRIMARY KEY, body TEXT)")
        rows = ", ".join(f"({key}, 100, 0)" for key in self.accounts)
        self.write(f"REPLACE INTO {self.name}_account VALUES {rows}")

    def run(self, over: threading.Event) -> None:
        while not over.wait(STEP_SECONDS):
            if self.version % CONNECTION_STEPS == 0:
                self.disconnect()
            self.step()

    def step(self) -> None:
        self.version += 1
        version, amount, statements = self.version, self.rng.randint(1, 50), []
        for key, change in zip(self.rng.sample(range(ACCOUNTS), 2), (amount, -amount), strict=True):
            self.before_pending[key] = self.accounts[key]
            self.accounts[key] = self.accounts[key][0] + change, version
            statements.append(
                f"UPDATE {self.name}_account SET balance = balance + {change}, version = {version} "
                f"WHERE id = {key} AND version < {version}"
            )
        floor = version - version % QUEUE_ROWS
        statements.append(f"REPLACE INTO {self.name}_queue VALUES ({version}, '{body(version)}')")
        if version == floor:
            statements.append(f"DELETE FROM {self.name}_queue WHERE id < {floor}")
        self.write(*statements)
        self.before_pending.clear()
        key, entry = self.rng.randrange(ACCOUNTS), self.rng.randint(max(floor, 1), version)
        self.expect(f"SELECT balance, version FROM {self.name}_account WHERE id = {key}", [self.accounts[key]])
        self.expect(f"SELECT body FROM {self.name}_queue WHERE id = {entry}", [(body(entry),)])
        if version % 10 == 0:
            self.expect(f"SELECT sum(balance), max(version) FROM {self.name}_account", [(100 * ACCOUNTS, version)])
        if version % 200 == 0:
            self.expect(*self.all_accounts())

    def all_accounts(self, with_pending: bool = True) -> tuple[str, list[tuple[int, ...]]]:
        accounts = self.accounts if with_pending else self.accounts | self.before_pending
        rows = [(key, *account) for key, account in accounts.items()]
        return f"SELECT id, balance, version FROM {self.name}_account ORDER BY id", list(rows)

    def write(self, *statements: str) -> None:
        begun = time.monotonic()
        while not self.attempt(lambda: self.transaction(statements)):
            if time.monotonic() - begun > OUTAGE_SECONDS_MAX:
                raise TimeoutError(f"{self.name}: no write for {OUTAGE_SECONDS_MAX} s: {dict(self.errors)}")
            time.sleep(0.1)
        self.counts["transactions"] += 1
        self.longest_write = max(self.longest_write, time.monotonic() - begun)

    def expect(self, sql: str, expected: Sequence[tuple[object, ...]]) -> None:
        def check() -> None:
            found = self.query(sql)
            self.counts["checked reads"] += 1
            if found != [tuple(map(str, row)) for row in expected]:
                self.wrong.append(f"{sql}: {found!s:.200} instead of {expected!s:.200}")

        self.attempt(check)

    def attempt(self, request: Callable[[], None]) -> bool:
        try:
            request()
        except (RequestError, OSError, HTTPException, pymysql.Error) as error:
            self.errors[str(error)[:100] or type(error).__name__] += 1
            self.disconnect()
            return False
        return True


class Hrana(Client):
    name = "hrana"
    connection: hrana.Client | None = None
    position: str | None = None

    def transaction(self, statements: Sequence[str]) -> None:
        self.send({"type": "sequence", "sql": f"BEGIN; {'; '.join(statements)}; COMMIT"}, None)

    def query(self, sql: str) -> Rows:
        result = self.send(hrana.execute(sql), self.position)["result"]
        return [tuple(map(str, row)) for row in hrana.rows_of(result)]

    def send(self, request: hrana.Request, position: str | None) -> Any:
        if not self.connection:
            port = self.rng.choice(self.trio.nodes).client_port
            self.connection = hrana.Client(port, timeout=30, tls=self.tls, token=self.token)
        self.connection.headers.pop(POSITION, None)
        if position:
            self.connection.headers[POSITION] = position
        try:
            response = self.connection.send(request)
        except SqlError as error:
            raise RequestError(f"{error.code}: {error.message}") from None
        if not position:
            self.position = self.connection.reply_headers[POSITION]
        return response

    def disconnect(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None


class MySql(Client):
    name = "mysql"
    connection: "pymysql.Connection[Any] | None" = None

    def transaction(self, statements: Sequence[str]) -> None:
        if not self.connection:
            port = self.rng.choice(self.trio.nodes).mysql_port
            self.connection = pymysql.connect(
                host=HOST, port=port, user="ops", password=self.token, ssl=self.tls, autocommit=True, read_timeout=30
            )
        for sql in ["BEGIN", *statements, "COMMIT"]:
            self.query(sql)

    def query(self, sql: str) -> Rows:
        if not self.connection:
            raise RequestError("not read: only the connection that wrote is sure to see the write")
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return [tuple(map(str, row)) for row in cursor.fetchall()]

    def disconnect(self) -> None:
        if self.connection:
            with suppress(pymysql.Error):
                self.connection.close()
        self.connection = None


def body(version: int) -> str:
    return random.Random(version).randbytes(QUEUE_ROW_BYTES // 2).hex()
