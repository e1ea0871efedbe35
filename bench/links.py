#!/usr/bin/env python3
"""Measures a pair over a slow link and over a lossy one, and prints Markdown tables.

Needs TIDEGATE_BIN and PyMySQL, and nftables and iproute2. It runs in a network namespace of its own, which takes root
or unprivileged user namespaces. Delay comes from a relay, and loss from nftables in both directions of the peer port.
"""

import argparse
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

INSIDE = "TIDEGATE_TEST_BENCH_NAMESPACE"
WRITERS = 16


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


def new_replicas(rows: int) -> None:
    print(f"| A new replica of {rows:,} rows, s | round trip 0 | 40 ms | 150 ms |\n|---|--:|--:|--:|")
    for tables in (21, 201):
        with single_node() as primary:
            session = Hrana(primary.client_port)
            session.run("CREATE TABLE large(id INTEGER PRIMARY KEY, v TEXT)")
            for _ in range(10):
                session.run(f"INSERT INTO large(v) SELECT hex(value) FROM generate_series(1, {rows // 10})")
            for table in range(tables - 1):
                session.run(f"CREATE TABLE small{table} AS SELECT 1 AS v")
            times = (f"{seconds_to_ready(primary, round_trip):.1f}" for round_trip in (0, 0.04, 0.15))
            print(f"| {tables} tables | {' | '.join(times)} |", flush=True)


def latencies(node: Node, seconds: float) -> list[float]:
    spent = []
    with pymysql.connect(host=HOST, port=node.mysql_port, user="app", autocommit=True, ssl_disabled=True) as link:
        until = time.monotonic() + seconds
        while (start := time.monotonic()) < until:
            link.query("INSERT INTO t(v) VALUES (1)")
            spent.append((time.monotonic() - start) * 1000)
    return spent


def lossy_writes(seconds: float) -> None:
    print(f"\n| {WRITERS} writers with `ack = 1` | writes/s | p50, ms | p99, ms |\n|---|--:|--:|--:|")
    with pair("--ack=1") as (primary, _):
        Hrana(primary.client_port).run("CREATE TABLE t(id INTEGER PRIMARY KEY, v INT)")
        acknowledged = 0
        for percent in (0, 1, 5):
            drop = f"{primary.peer_port} numgen random mod 100 ge {100 - percent} drop" if percent else "0 drop"
            chain = f"type filter hook input priority 0; tcp sport {drop}; tcp dport {drop};"
            rules = f"flush ruleset\ntable inet loss {{\nchain input {{ {chain} }}\n}}\n"
            subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
            with ThreadPoolExecutor(WRITERS) as pool:
                spent = [one for some in pool.map(latencies, [primary] * WRITERS, [seconds] * WRITERS) for one in some]
            acknowledged += len(spent)
            assert Hrana(primary.client_port).value("SELECT count(*) FROM t") == acknowledged, "rows are lost or repeated"
            cuts = statistics.quantiles(spent, n=100)
            print(f"| {percent} % loss | {len(spent) / seconds:,.0f} | {cuts[49]:.1f} | {cuts[98]:.1f} |", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000, help="that a new replica copies")
    parser.add_argument("--seconds", type=float, default=5, help="of writes at each rate of loss")
    options = parser.parse_args()
    if INSIDE not in os.environ:
        unshare = ["unshare", "--map-root-user", "--net"]
        if subprocess.call([*unshare, "true"]):
            print("this machine allows no network namespace")
            sys.exit(77)
        os.execvpe(unshare[0], [*unshare, sys.executable, *sys.argv], {**os.environ, INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    new_replicas(options.rows)
    lossy_writes(options.seconds)
