#!/usr/bin/env python3
"""Measures a pair over a slow link and over a lossy one, and prints Markdown tables.

Needs TIDEGATE_BIN and PyMySQL, and nftables and iproute2. It runs in a network namespace of its own, which takes root
or unprivileged user namespaces. Delay comes from a relay, and loss from nftables in both directions of the peer port.
"""

import asyncio
import os
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

import pymysql
from harness.hrana import Hrana
from harness.ports import HOST
from harness.servers import Node, pair, single_node

INSIDE = "TIDEGATE_BENCH_NAMESPACE"
WRITERS = 16
SECONDS = 5


async def pass_on(source: asyncio.StreamReader, sink: asyncio.StreamWriter, delay: float) -> None:
    loop = asyncio.get_running_loop()
    with suppress(OSError):
        while data := await source.read(1 << 20):
            loop.call_later(delay, sink.write, data)
    loop.call_later(delay, sink.close)


def start_relay(port: int, round_trip: float) -> int:
    """Gives the port of a relay that runs until this program ends."""

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        back, forth = await asyncio.open_connection(HOST, port)
        await asyncio.gather(pass_on(reader, forth, round_trip / 2), pass_on(back, writer, round_trip / 2))

    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(asyncio.start_server(relay, HOST, 0))
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return int(server.sockets[0].getsockname()[1])


def seconds_to_ready(primary: Node, round_trip: float) -> float:
    source = f"--primary=http://{HOST}:{start_relay(primary.peer_port, round_trip)}"
    start = time.monotonic()
    with Node("replica", "--role=replica", source) as replica:
        replica.wait_ready()
        return time.monotonic() - start


def new_replicas() -> None:
    print("| A new replica of a million rows, s | round trip 0 | 40 ms | 150 ms |\n|---|--:|--:|--:|")
    for tables in (21, 201):
        with single_node() as primary:
            session = Hrana(primary.client_port)
            session.run("CREATE TABLE large(id INTEGER PRIMARY KEY, v TEXT)")
            for _ in range(10):
                session.run("INSERT INTO large(v) SELECT hex(value) FROM generate_series(1, 100000)")
            for table in range(tables - 1):
                session.run(f"CREATE TABLE small{table} AS SELECT 1 AS v")
            times = (f"{seconds_to_ready(primary, round_trip):.1f}" for round_trip in (0, 0.04, 0.15))
            print(f"| {tables} tables | {' | '.join(times)} |", flush=True)


def latencies(node: Node) -> list[float]:
    spent = []
    with pymysql.connect(host=HOST, port=node.mysql_port, user="app", autocommit=True, ssl_disabled=True) as link:
        until = time.monotonic() + SECONDS
        while (start := time.monotonic()) < until:
            link.query("INSERT INTO t(v) VALUES (1)")
            spent.append((time.monotonic() - start) * 1000)
    return spent


def lossy_writes() -> None:
    print(f"\n| {WRITERS} writers with `ack = 1` | writes/s | p50, ms | p99, ms |\n|---|--:|--:|--:|")
    with pair("--ack=1") as (primary, _):
        Hrana(primary.client_port).run("CREATE TABLE t(id INTEGER PRIMARY KEY, v INT)")
        for percent in (0, 1, 5):
            drop = f"{primary.peer_port} numgen random mod 100 ge {100 - percent} drop" if percent else "0 drop"
            chain = f"type filter hook input priority 0; tcp sport {drop}; tcp dport {drop};"
            rules = f"flush ruleset\ntable inet loss {{\nchain input {{ {chain} }}\n}}\n"
            subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
            with ThreadPoolExecutor(WRITERS) as pool:
                spent = [one for some in pool.map(latencies, [primary] * WRITERS) for one in some]
            cuts = statistics.quantiles(spent, n=100)
            print(f"| {percent} % loss | {len(spent) / SECONDS:,.0f} | {cuts[49]:.1f} | {cuts[98]:.1f} |", flush=True)


if __name__ == "__main__":
    if INSIDE not in os.environ:
        command = ["unshare", "--map-root-user", "--net", sys.executable, __file__]
        os.execvpe(command[0], command, {**os.environ, INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    new_replicas()
    lossy_writes()
