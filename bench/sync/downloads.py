#!/usr/bin/env python3
"""A first sync and a sync of one row, with each client, from a single node.

Rows have 1 kB and one index. The node restarts for each client, so each first sync includes building the mirror. Bytes
include HTTP's headers. A sync of one row is the median of nine.
"""

import statistics
from contextlib import suppress

from mirroring import (
    CLIENTS,
    SYNC,
    Application,
    Balancer,
    ClientError,
    Embedded,
    Node,
    prepare,
    run,
    seconds,
    single_node,
    usage,
)

ROWS_PER_MB = 960
INSERT = "INSERT INTO item (k, v) SELECT random(), hex(randomblob(490)) FROM generate_series(1, {})"
COUNT = "SELECT count(*) FROM item"


def measure(node: Node, application: Application, balancer: Balancer) -> str:
    pid, replica = node.process.pid, Embedded(application, balancer.url)
    # Waits until the library is loaded.
    with suppress(ClientError):
        replica.pull()
    usage.reset_peak(pid)
    memory, cpu = usage.memory_mib(pid), usage.cpu_seconds(pid)
    first = seconds(lambda: replica.open().pull())
    cpu, size, client_peak = usage.cpu_seconds(pid) - cpu, balancer.delivered, usage.peak_mib(application.process.pid)
    second = seconds(lambda: Embedded(application, balancer.url).open().pull())
    times, sizes = [], []
    for _ in range(9):
        run(node, "", INSERT.format(1))
        balancer.delivered = 0
        times.append(seconds(replica.pull))
        sizes.append(balancer.delivered)
    peak = usage.peak_mib(pid)
    assert replica.stored(COUNT) == run(node, "", COUNT)
    return (
        f"| `{replica.client}` | {size / 1e6:.1f} | {first:.1f} | {cpu:.2f} | {second:.1f} "
        f"| {1000 * statistics.median(times):.0f} | {statistics.median(sizes) / 1000:.1f} "
        f"| {memory:.0f}, {peak:.0f} | {client_peak:.0f} |"
    )


def main() -> None:
    arguments = prepare(__doc__, megabytes=10)
    print(
        "| Client | First sync, MB | Seconds | Node's CPU seconds | Seconds for the next client | One row, ms | kB "
        "| Node's MiB: before, peak | Client's peak MiB |\n|---|" + "--:|" * 8
    )
    with single_node(SYNC, program=arguments.program) as node:
        run(node, "", "CREATE TABLE item (id INTEGER PRIMARY KEY, k, v)", "CREATE INDEX by_k ON item (k)")
        for _ in range(arguments.megabytes):
            run(node, "", INSERT.format(ROWS_PER_MB))
        for client in CLIENTS:
            node.stop()
            node.start()
            node.wait_ready()
            with Application(client) as application, Balancer(node) as balancer:
                print(measure(node, application, balancer), flush=True)


if __name__ == "__main__":
    main()
