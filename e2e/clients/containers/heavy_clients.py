"""Clients with large requests. Each write also stores a receipt: a row whose id is the negative of a unique key."""

import itertools
import json
import random
import re
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from http.client import HTTPException
from typing import Any

import pymysql
from contained_trio import Trio
from harness.hrana import CLOSE, Client, Reply, Request, execute, responses, rows_of
from harness.ports import HOST
from harness.sessions import Rows, SqlError
from harness.waiting import DEADLINE_SECONDS

# These errors name a limit, and say that the request has had no effect.
REFUSALS = {"TIDEGATE_OVERLOADED", "TIDEGATE_TOO_LARGE", "TIDEGATE_STALE", "TIDEGATE_TXN_TIMEOUT"}
REFUSALS |= {"TIDEGATE_LOCK_TIMEOUT", "SQLITE_BUSY", "SQLITE_INTERRUPT", "1041", "1205", "1213", "3024"}
# A write whose replicas miss `cluster.ack_timeout` has this answer. Without an election, it must not be lost.
UNCONFIRMED = "committed on this node"
BACK_OFF_SECONDS = 2
TABLES = 30
TENANT = "".join(f"CREATE TABLE t{it}(id INTEGER PRIMARY KEY, a, b);" for it in range(TABLES))
TENANT += "INSERT INTO t0 SELECT value, value, zeroblob(1000) FROM generate_series(1, 2000);"
SCAN = "SELECT sum(a), sum(length(b)) FROM t0 WHERE id > 0"
SCANNED = [(2_001_000, 2_000_000)]


def body_of(*requests: Request) -> bytes:
    return json.dumps({"requests": [*requests, CLOSE]}).encode()


class Load:
    def __init__(self, trio: Trio, seed: int) -> None:
        self.trio, self.random = trio, random.Random(seed)
        self.keys, self.proxies = itertools.count(1), itertools.cycle(trio.proxies)
        self.stopped = threading.Event()
        self.threads: list[threading.Thread] = []
        self.databases: list[str] = []
        self.faults: list[str] = []
        # Each request is listed with its kind, its outcome and the time of its end.
        self.requests: list[tuple[str, str, float]] = []
        # Each database and table has its keys, and whether they were acknowledged or refused.
        self.receipts: dict[tuple[str, str], dict[int, bool]] = defaultdict(dict)

    def post(self, path: str, *pieces: bytes, token: str = "") -> Reply:
        proxy = next(self.proxies)
        with Client(proxy.port, token=token or self.trio.token) as client:
            headers = client.headers | {"content-length": str(sum(map(len, pieces)))}
            # A refusal may arrive before the body has been sent.
            with suppress(BrokenPipeError, ConnectionResetError):
                client.connection.request("POST", path, pieces, headers)
            response = client.connection.getresponse()
            text = response.read()
        if not text.startswith(b"{"):
            raise SqlError(f"{proxy.name} {response.status}", repr(text[:80]))
        return Reply(response.status, json.loads(text))

    def send(self, database: str, *pieces: bytes) -> Any:
        return responses(self.post(f"/db/{database}/v3/pipeline", *pieces), {})[0]

    def run(self, database: str, sql: str) -> Rows:
        return rows_of(self.send(database, body_of(execute(sql)))["result"])

    def over_mysql(self, sql: str) -> None:
        trio = self.trio
        try:
            with pymysql.connect(
                host=HOST,
                port=trio.mysql_port,
                user="app",
                password=trio.token,
                database="tidegate",
                ssl_ca=trio.ca,
                autocommit=True,
                read_timeout=DEADLINE_SECONDS,
            ) as connection:
                connection.cursor().execute(sql)
        except pymysql.MySQLError as error:
            raise SqlError(error.args[0], error.args[-1]) from None

    def attempt(self, kind: str, request: Callable[[int], object], table: str = "", database: str = "default") -> bool:
        key, outcome = next(self.keys), "served"
        try:
            request(key)
        except (SqlError, OSError, HTTPException) as error:
            outcome = str(error.code) if isinstance(error, SqlError) else type(error).__name__
            if UNCONFIRMED in str(error):
                outcome = "unconfirmed"
            elif outcome not in REFUSALS:
                self.faults.append(f"{kind}: no clear refusal: {outcome}: {re.sub('[0-9]+', 'N', str(error))[:200]}")
        self.requests.append((kind, outcome, time.monotonic()))
        if table and (outcome in ("served", "unconfirmed") or outcome in REFUSALS):
            self.receipts[database, table][key] = outcome not in REFUSALS
        if outcome != "served":
            self.stopped.wait(0 if kind == "small" else BACK_OFF_SECONDS * (0.5 + self.random.random()))
        return outcome in ("served", "unconfirmed")

    def repeat(self, pause: float, work: Callable[..., object], *arguments: object) -> None:
        def loop() -> None:
            try:
                while not self.stopped.is_set():
                    work(*arguments)
                    self.stopped.wait(pause)
            except Exception as error:
                self.faults.append(repr(error))
                self.stopped.set()
                raise

        self.threads.append(threading.Thread(target=loop, daemon=True))
        self.threads[-1].start()

    def start_light(self, databases: int) -> None:
        for table in "small", "replaced", "blobs":
            self.run("default", f"CREATE TABLE {table}(id INTEGER PRIMARY KEY, v)")
        self.over_mysql("CREATE TABLE dumped(id INT, v VARCHAR(20))")
        self.over_mysql("CREATE TABLE pairs(id INT, v INT)")
        self.repeat(0.2, self.attempt, "small", partial(self.insert, "default", "small"), "small")
        self.repeat(0.05, self.fill, (f"shop{it}" for it in range(databases)))
        self.repeat(0.5, self.visit)

    def start_heavy(self) -> None:
        replaced = "".join(f",({it},'value-{it:05}')" for it in range(35_000))
        dumped = "".join(f",({it},'row-{it:05}')" for it in range(45_000))
        pairs = "".join(f",({it},{it % 1000})" for it in range(80_000))
        for clients, pause, kind, table, request in (
            (4, 0, "35,000 rows", "replaced", partial(self.replace, replaced)),
            (1, 10, "40 MiB", "blobs", partial(self.store_blob, 40)),
            (1, 10, "60 MiB", "blobs", partial(self.store_blob, 60)),
            (
                24,
                0,
                "45,000 rows",
                "dumped",
                lambda key: self.over_mysql(f"INSERT INTO dumped VALUES (-{key},''){dumped}"),
            ),
            (1, 0, "80,000 pairs", "pairs", lambda key: self.over_mysql(f"INSERT INTO pairs VALUES (-{key},0){pairs}")),
        ):
            for _ in range(clients):
                self.repeat(pause, self.attempt, kind, request, table)
        for _ in range(3):
            self.repeat(0.5, self.visit)

    def insert(self, database: str, table: str, key: int) -> None:
        self.run(database, f"INSERT INTO {table}(id) VALUES (-{key})")

    def replace(self, rows: str, key: int) -> None:
        self.run("default", f"REPLACE INTO replaced VALUES (-{key},''){rows}")

    def store_blob(self, mib: int, key: int) -> None:
        request = execute(f"REPLACE INTO blobs VALUES (-{key}, NULL), (1, ?)")
        request["stmt"]["args"] = [{"type": "blob", "base64": "@"}]
        head, tail = body_of(request).split(b"@")
        self.send("default", head, *[b"YmxvYmJ5" * (2**20 // 6)] * mib, tail)

    def fill(self, names: Iterator[str]) -> None:
        if not (name := next(names, "")):
            self.stopped.wait()
            return
        script = body_of({"type": "sequence", "sql": f"BEGIN IMMEDIATE; {TENANT} COMMIT"})
        for kind, request in (("create", lambda _: self.create(name)), ("fill", lambda _: self.send(name, script))):
            while not self.attempt(kind, request):
                if self.stopped.is_set():
                    return
        self.databases.append(name)

    def create(self, name: str) -> None:
        reply = self.post(
            "/admin/v1/databases/create", json.dumps({"name": name}).encode(), token=self.trio.admin_token
        )
        if reply.status != 200:
            raise SqlError(reply.body.get("code", reply.status), str(reply.body))

    def visit(self) -> None:
        if self.databases:
            name, table = (self.random.choice(self.databases), f"t{self.random.randrange(TABLES)}")
            self.attempt("tenant read", lambda _: self.scan(name))
            self.attempt("tenant write", partial(self.insert, name, table), table, name)

    def scan(self, name: str) -> None:
        found = self.run(name, SCAN)
        assert found == SCANNED, f"{name} has lost acknowledged rows: {found}"

    def outcomes(self) -> dict[str, Counter[str]]:
        found: dict[str, Counter[str]] = defaultdict(Counter)
        for kind, outcome, _ in self.requests:
            found[kind][outcome] += 1
        return found

    def check_rows(self) -> None:
        for name in self.databases:
            self.scan(name)
        for (name, table), keys in sorted(self.receipts.items()):
            live = {row[0] for row in self.run(name, f"SELECT -id FROM {table} WHERE id < 0")}
            for key, is_acknowledged in keys.items():
                if is_acknowledged != (key in live):
                    what = "was acknowledged, and is lost" if is_acknowledged else "was refused, and has taken effect"
                    self.faults.append(f"write {key} to {name}.{table} {what}")
        for table, each in ("dumped", 45_000), ("pairs", 80_000):
            [(rest,)] = self.run("default", f"SELECT coalesce(sum(iif(id < 0, -{each}, 1)), 0) FROM {table}")
            assert rest == 0, f"{table} holds a part of a statement: {rest} rows"
