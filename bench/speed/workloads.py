"""The parts of the benchmark. Each yields one sample of each of its figures in every round."""

import itertools
import json
import os
import random
import re
import shutil
import sqlite3
import subprocess
import tempfile
import time
from argparse import Namespace
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any, TypeVar

from harness.hrana import Client
from harness.mysql import MySql, mariadb
from harness.servers import QUIET, Node, Server, single_node
from harness.sessions import Rows
from harness.usage import cpu_seconds, peak_mib
from harness.waiting import wait_for
from instructions import PATIENT
from instructions import measure as count_instructions
from postgres import Postgres
from tpcc import Database, Scale
from transactions import run_sysbench
from triggers import ROWS as AUDITED_ROWS
from triggers import check_audit, create_audited

Samples = Iterator[tuple[str, float]]
T = TypeVar("T")

CLIENTS = (1, 16, 64)
KEYS = {"append": "appended keys", "insert": "a range for each client"}
OLTP = ("oltp_read_only", "oltp_read_write")
WARMUP_SECONDS = 0.5
MEMORY_MIB = 512
LIMITED = f"--memory={MEMORY_MIB}MiB"
LARGE = """
    PRAGMA cache_size = -500000;
    CREATE TABLE mark (id INTEGER PRIMARY KEY);
    CREATE TABLE t (id INTEGER PRIMARY KEY, k INTEGER, n INTEGER, v TEXT);
    WITH RECURSIVE i(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM i WHERE i < {rows})
    INSERT INTO t SELECT i, i * 2654435761 % 1000000007, i, hex(randomblob(35)) FROM i;
    CREATE INDEX t_k ON t (k)
"""
UPDATE = "UPDATE t SET k = k + 999983 WHERE id <= {rows} / 100"
BULK = {"ADD COLUMN": "ALTER TABLE t ADD COLUMN a INTEGER NOT NULL DEFAULT 0", "DELETE": "DELETE FROM t"}
RUNS = itertools.count(1)
MODES = ("concurrent", "serial")
DUMP_TABLE = """CREATE TABLE sale (id BIGINT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(100) NOT NULL, at DATETIME NOT NULL,
    status VARCHAR(20), price DECIMAL(10, 2) NOT NULL, quantity INT, KEY (email))"""
DUMP_INSERTS, DUMP_INSERT_ROWS = 5, 2000


def by_turns(options: Namespace, sides: Iterable[T]) -> Iterator[T]:
    """Every other round is reversed, so that no side is always first."""
    order = list(sides)
    for _ in range(options.rounds):
        yield from order
        order.reverse()


def generator(options: Namespace, command: str, **flags: object) -> Any:
    arguments = [f"--{flag}={value}" for flag, value in flags.items()]
    return json.loads(subprocess.check_output([options.generator, command, *arguments]) or "null")


def load(options: Namespace, node: Node, shape: str, clients: int) -> Any:
    times = {"warmup": WARMUP_SECONDS, "seconds": options.seconds - WARMUP_SECONDS}
    result = generator(options, "run", port=node.client_port, shape=shape, clients=clients, run=next(RUNS), **times)
    if result["errors"]:
        raise RuntimeError(f"requests failed: {result['error_examples']}")
    return result


def lag_ms(options: Namespace, primary: Node, replica: Node) -> float:
    seconds = options.seconds - WARMUP_SECONDS
    result = generator(options, "lag", primary=primary.client_port, replica=replica.client_port, seconds=seconds)
    return float(result["acknowledged_to_applied"]["p50_us"] / 1e3)


def ask(node: Node, sql: str) -> Rows:
    with Client(node.client_port) as client:
        return client.run(sql)


def cpu(*servers: Server) -> float:
    return sum(cpu_seconds(server.process.pid) for server in servers)


def settle(primary: Node, *replicas: Node) -> None:
    """Returns when a further write is on every node, behind the work that earlier ones left."""
    mark = ask(primary, "INSERT INTO mark VALUES (NULL) RETURNING id")
    wait_for("the replicas", lambda: all(ask(replica, "SELECT max(id) FROM mark") == mark for replica in replicas))


def replica_of(primary: Node, *arguments: str, name: str = "replica") -> Node:
    return Node(name, "--role=replica", f"--primary={primary.peer_url}", QUIET, *arguments, program=primary.command[0])


@contextmanager
def cluster(options: Namespace, count: int, ack: int, *arguments: str) -> Iterator[list[Node]]:
    """A primary and so many replicas, with the tables of the load generator."""
    with single_node(QUIET, f"--ack={ack}", *arguments, program=options.daemon) as primary, ExitStack() as stack:
        others = [stack.enter_context(replica_of(primary, *arguments, name=f"r{number}")) for number in range(count)]
        for replica in others:
            replica.wait_ready()
        ask(primary, "CREATE TABLE mark (id INTEGER PRIMARY KEY)")
        generator(options, "prepare", port=primary.client_port)
        primary.converge()
        yield [primary, *others]


@contextmanager
def sqlite_file(rows: int) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "source.db")
        with closing(sqlite3.connect(file)) as database:
            database.executescript(LARGE.format(rows=rows))
        yield file


@contextmanager
def imported(options: Namespace, file: Path, *arguments: str) -> Iterator[Node]:
    node = Node("primary", "--role=primary", QUIET, *PATIENT, *arguments, program=options.daemon)
    subprocess.check_output([options.daemon, "import", file, f"--data-dir={node.data}"])
    with node:
        node.wait_ready()
        settle(node)
        yield node


def postgres(options: Namespace) -> Samples:
    with cluster(options, 1, 1) as (primary, replica), ExitStack() as stack:
        theirs = Postgres(stack)
        yield "version", int(theirs.ask("SHOW server_version_num")) // 10_000
        loads = [*itertools.product(KEYS, CLIENTS), ("read", 16)]
        for (shape, clients), side in by_turns(options, itertools.product(loads, ("ours", "theirs"))):
            if side == "ours":
                rate = load(options, replica if shape == "read" else primary, shape, clients)["rate"]
            else:
                rate = theirs.rate(shape, clients, options.seconds, WARMUP_SECONDS)
            yield f"{shape} {clients} {side}", rate
        yield "lag ours", lag_ms(options, primary, replica)
        yield "lag theirs", theirs.lag_ms()


def instructions(options: Namespace) -> Samples:
    counts = count_instructions(options.daemon)
    yield "workers", counts["batch"].workers + counts["apply"].workers
    yield "runtime", counts["batch"].runtime + counts["apply"].runtime


def replicas(options: Namespace) -> Samples:
    for ack in 0, 1:
        with cluster(options, 1, ack, LIMITED) as one, cluster(options, 4, ack, LIMITED) as four:
            for side, nodes in by_turns(options, [("theirs", one), ("ours", four)]):
                of_primary, of_all = cpu(nodes[0]), cpu(*nodes)
                rows = load(options, nodes[0], "insert", 16)["rows_stored"]
                settle(*nodes)
                yield f"primary {ack} {side}", (cpu(nodes[0]) - of_primary) * 1e6 / rows
                yield f"all {ack} {side}", (cpu(*nodes) - of_all) * 1e6 / rows
                yield "peak", max(peak_mib(node.process.pid) for node in nodes)


def lag(options: Namespace) -> Samples:
    with cluster(options, 1, 0) as (primary, replica), ThreadPoolExecutor(1) as thread:
        for _ in range(options.rounds):
            writers = thread.submit(load, options, primary, "insert", 16)
            time.sleep(WARMUP_SECONDS / 2)
            yield "p50", lag_ms(options, primary, replica)
            writers.result()


def ready(options: Namespace) -> Samples:
    with sqlite_file(500) as file:
        for _ in range(options.rounds):
            with imported(options, file) as primary:
                start = time.monotonic()
                with replica_of(primary) as replica:
                    replica.wait_ready()
                    yield "seconds", time.monotonic() - start


def bulk(options: Namespace) -> Samples:
    yield "rows", options.rows // 2
    with sqlite_file(options.rows // 2) as file:
        for _ in range(options.rounds):
            with imported(options, file) as node, closing(sqlite3.connect(shutil.copy(file, node.directory))) as theirs:
                # Debian's SQLite overwrites deleted pages unless it is told not to.
                theirs.executescript("PRAGMA journal_mode = WAL; PRAGMA cache_size = -8192; PRAGMA secure_delete = OFF")
                for name, sql in BULK.items():
                    start = time.thread_time()
                    theirs.executescript(sql)
                    yield f"{name} theirs", (time.thread_time() - start) * 1e3
                    start = cpu(node)
                    ask(node, sql)
                    yield f"{name} ours", (cpu(node) - start) * 1e3


def written_mb(node: Node) -> float:
    (count,) = re.findall(r"wchar: (\d+)", Path(f"/proc/{node.process.pid}/io").read_text())
    return int(count) / 1e6


def update(options: Namespace) -> Samples:
    yield "rows", options.rows
    with sqlite_file(options.rows) as file:
        for _ in range(options.rounds):
            with imported(options, file) as node:
                start = written_mb(node)
                ask(node, UPDATE.format(rows=options.rows))
                yield "acknowledged", written_mb(node) - start
                settle(node)
                yield "settled", written_mb(node) - start


def oltp(options: Namespace, server: Server, workload: str) -> tuple[int, float]:
    """The number of transactions, and their rate."""
    report = run_sysbench(server, "--threads=8", f"--time={options.seconds}", workload, "run")
    ((count, rate),) = re.findall(r"transactions: +(\d+) +\(([\d.]+)", report)
    return int(count), float(rate)


@contextmanager
def beside_mariadb(options: Namespace, *arguments: str) -> Iterator[dict[str, Server]]:
    with single_node(QUIET, *arguments, program=options.daemon) as ours, mariadb() as theirs:
        yield {"ours": ours, "theirs": theirs}


def sysbench(options: Namespace) -> Samples:
    with beside_mariadb(options) as sides:
        for server in sides.values():
            run_sysbench(server, "oltp_read_write", "prepare")
        for workload in OLTP:
            for side, server in by_turns(options, sides.items()):
                yield f"{workload} {side}", oltp(options, server, workload)[1]


def elapsed_ms(session: MySql, *statements: str) -> float:
    start = time.perf_counter()
    session.script(*statements)
    return (time.perf_counter() - start) * 1e3


def dump_inserts(first: int) -> Iterator[str]:
    """The rows have text, fractions and scattered NULLs. Each value of `first` gives other ones."""
    choices = random.Random(first)
    for start in range(first, first + DUMP_INSERTS * DUMP_INSERT_ROWS, DUMP_INSERT_ROWS):
        rows = (
            f"({key},'u{key}@example.org','2020-01-{key % 28 + 1:02} 12:00:00',{choices.choice(['NULL', repr('new')])},"
            f"{choices.randrange(100_000) / 100:.2f},{choices.choice(['NULL', key % 1000])})"
            for key in range(start, start + DUMP_INSERT_ROWS)
        )
        yield f"INSERT INTO sale VALUES {','.join(rows)}"


def dump(options: Namespace) -> Samples:
    yield "rows", DUMP_INSERTS * DUMP_INSERT_ROWS
    with beside_mariadb(options) as sides:
        for server in sides.values():
            with MySql(server.mysql_port) as session:
                session.run(DUMP_TABLE)
        for side, server in by_turns(options, sides.items()):
            with MySql(server.mysql_port) as session:
                before = session.value("SELECT COUNT(*) FROM sale")
                yield f"dump {side}", elapsed_ms(session, *dump_inserts(before + 1))
                if session.value("SELECT COUNT(*) FROM sale") != before + DUMP_INSERTS * DUMP_INSERT_ROWS:
                    raise RuntimeError(f"{server.name} has not stored each row once")


def trigger(options: Namespace) -> Samples:
    yield "rows", AUDITED_ROWS
    statements = ["UPDATE audited SET v = v + 1"] * 3
    with beside_mariadb(options) as sides, ExitStack() as stack:
        sessions = {side: stack.enter_context(MySql(server.mysql_port)) for side, server in sides.items()}
        for session in sessions.values():
            create_audited(session)
            session.run(statements[0])
        for side, session in by_turns(options, sessions.items()):
            yield f"trigger {side}", elapsed_ms(session, *statements) / len(statements)
        for session in sessions.values():
            check_audit(session, AUDITED_ROWS * (1 + options.rounds * len(statements)))


def tpcc(options: Namespace) -> Samples:
    with ExitStack() as stack:
        servers: dict[str, Server] = {
            mode: stack.enter_context(single_node(QUIET, f"--transactions={mode}", program=options.daemon))
            for mode in options.transactions
        }
        servers["theirs"] = stack.enter_context(mariadb())
        sides = {side: Database(server, Scale(options.warehouses, options.shrink)) for side, server in servers.items()}
        for database in sides.values():
            database.run(options.clients, 1)
        for side, database in by_turns(options, sides.items()):
            turn = database.run(options.clients, options.seconds)
            yield f"rate {side}", turn.rate
            yield f"cpu {side}", turn.cpu_seconds * 1e3 / turn.transactions
            yield f"retries {side}", turn.retries * 100 / turn.transactions
            if options.statements:
                for shape, (calls, seconds) in turn.shapes.items():
                    yield f"wait\t{shape}\t{side}", seconds * 1e6 / calls
                    yield f"calls\t{shape}\t{side}", calls / turn.transactions
        for database in sides.values():
            database.check()
    yield "clients", options.clients


def select(options: Namespace) -> Samples:
    # That release rejects the login of a thread while another one loads this plugin.
    os.environ["LIBMYSQL_PLUGINS"] = "caching_sha2_password"
    with single_node(QUIET, program=options.daemon) as ours, single_node(QUIET, program=options.released) as theirs:
        sides = {"ours": ours, "theirs": theirs}
        for node in sides.values():
            run_sysbench(node, "oltp_point_select", "prepare")
        for side, node in by_turns(options, sides.items()):
            start = cpu(node)
            count, _ = oltp(options, node, "oltp_point_select")
            yield f"cpu {side}", (cpu(node) - start) * 1e6 / count


def growth(options: Namespace) -> Samples:
    yield "rows", options.rows
    with sqlite_file(options.rows // 10) as small, sqlite_file(options.rows) as large:
        for side, file, rows in by_turns(options, [("theirs", small, options.rows // 10), ("ours", large, options.rows)]):
            with imported(options, file, LIMITED) as primary:
                start = cpu(primary)
                with replica_of(primary, LIMITED) as replica:
                    replica.wait_ready()
                    yield f"A new replica {side}", (cpu(primary, replica) - start) * 1e3
                    for name, sql in {"UPDATE": UPDATE.format(rows=rows), **BULK}.items():
                        start = cpu(primary, replica)
                        ask(primary, sql)
                        settle(primary, replica)
                        yield f"{name} {side}", (cpu(primary, replica) - start) * 1e3
                    yield "peak", max(peak_mib(node.process.pid) for node in (primary, replica))
                    primary.converge()


PARTS = {
    part.__name__: part
    for part in (postgres, replicas, lag, ready, bulk, update, sysbench, dump, trigger, tpcc, select, growth, instructions)
}
