"""Tidegate and PostgreSQL behind their delays, and sysbench as the client of both."""

import statistics
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from harness.hrana import Client
from harness.ports import HOST
from harness.servers import PATIENT, Node
from harness.waiting import DEADLINE_SECONDS, wait_for
from postgres import USER, Postgres

from delays.delaying import Delays

BANK = {"account": 20_000, "teller": 1000, "branch": 100}
WARMUP_SECONDS = 1


class Load(NamedTuple):
    """Delays are in ms. `distance` is the round trip of a client, and `mode` applies to Tidegate alone."""

    shape: str
    clients: int
    sync: int = 50
    trip: int = 20
    distance: int = 0
    mode: str = "serial"


class Figures(NamedTuple):
    rate: float
    median_ms: float


class Side:
    def __init__(self, delays: Delays, port: int, driver: str, user: str, database: str) -> None:
        self.delays, self.port, self.driver = delays, port, driver
        self.distant_port = delays.link(delays.clients, port)
        self.login = [f"--{driver}-host={HOST}", f"--{driver}-user={user}", f"--{driver}-db={database}"]

    def measure(self, load: Load, seconds: int) -> Figures:
        command = ["sysbench", str(Path(__file__).with_name("load.lua")), f"--db-driver={self.driver}", *self.login]
        command += [f"--{self.driver}-port={self.distant_port if load.distance else self.port}"]
        command += [f"--shape={load.shape}", f"--threads={load.clients}", f"--time={WARMUP_SECONDS + seconds}"]
        if self.driver == "mysql":
            command += [f"--setup=SET tidegate_transactions = {load.mode}"]
        self.delays.set(load.sync, load.trip, load.distance)
        with tempfile.TemporaryDirectory() as logs:
            command += [f"--logs={logs}", "run"]
            ran = subprocess.run(command, capture_output=True, text=True, check=False, timeout=seconds + DEADLINE_SECONDS)
            if ran.returncode != 0 or "FATAL" in ran.stdout:
                raise RuntimeError(f"sysbench failed:\n{ran.stdout}{ran.stderr}")
            clients = [latencies(log) for log in Path(logs).iterdir()]
        # A count over a fixed time would vary by a whole group of commits.
        rate = sum(len(client) / sum(client) for client in clients if client)
        return Figures(rate, 1000 * statistics.median(took for client in clients for took in client))


class Tidegate(Side):
    def __init__(self, stack: ExitStack, program: str, *, overlap: bool) -> None:
        delays = Delays(stack)
        flags = ["--mode=managed", "--ack=1", "--lease=5s", "--priority=primary=1", "--switch-back-after=1s", *PATIENT]
        data_flags = [*flags, "--overlap-syncs"] if overlap else flags
        self.primary, self.replica = (Node(name, *data_flags, program=program) for name in ("primary", "replica"))
        nodes = [self.primary, self.replica, Node("witness", "--role=witness", *flags, program=program)]
        peers = [f"--peer={node.name}=http://{HOST}:{delays.link(delays.peers, node.peer_port)}" for node in nodes]
        for node in nodes:
            node.command = [*delays.disk(node.name), *node.command, *peers]
            stack.enter_context(node)
        self.primary.wait_ready()
        wait_for("the preferred primary", self.primary.is_primary)
        self.replica.wait_ready()
        with Client(self.primary.client_port) as client:
            for sql in tables("INTEGER"):
                client.run(sql)
        super().__init__(delays, self.primary.mysql_port, "mysql", "root", "tidegate")


def start_postgres(stack: ExitStack) -> Side:
    delays = Delays(stack, USER)
    servers = Postgres(stack, delays.disk, lambda port: delays.link(delays.peers, port))
    for sql in (*tables("BIGSERIAL"), "VACUUM ANALYZE"):
        servers.ask(sql)
    return Side(delays, servers.primary, "pgsql", servers.ask("SELECT current_user"), "postgres")


def tables(generated_key: str) -> Iterator[str]:
    yield f"CREATE TABLE history (id {generated_key} PRIMARY KEY, note TEXT)"
    for name, size in BANK.items():
        yield f"CREATE TABLE {name} (id INTEGER PRIMARY KEY, balance INTEGER DEFAULT 0, pad TEXT DEFAULT '{'-' * 84}')"
        yield f"INSERT INTO {name} (id) SELECT value FROM generate_series(0, {size - 1}) AS value"


def latencies(log: Path) -> list[float]:
    return [float(took) for end, took in map(str.split, log.read_text().splitlines()) if float(end) > WARMUP_SECONDS]
