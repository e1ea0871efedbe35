"""The parts of RESULTS.md, in its order. Other pages link to their titles."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from excerpts import matches, records, sections, tables


@dataclass(frozen=True)
class Part:
    # A part without a title continues the section before it.
    title: str
    method: str
    # Bash runs this in the repository. The folder $BIN holds $DAEMON and leads the PATH, and $OUT is the part's own folder.
    command: str
    # One of these two replaces `{}` in the command.
    size: str = ""
    trial: str = ""
    # The programs that must be on the PATH, with spaces between them.
    needs: str = ""
    # The file in $OUT that has the figures, and the function that takes them from it.
    source: str = "stdout"
    take: Callable[[str], str] = tables
    # Markdown for a file in $OUT/plots that the excerpt does not show.
    image: str = ""


def suite(name: str, titles: list[str], method: str, size: str = "", trial: str = "") -> Part:
    command = f"tidegate-bench suite --only {name} --out $OUT --data-dir $TMPDIR {{}}"
    return Part(
        titles[0], method, command, size, trial, "tidegate-bench sqlite_lane", "report.md", partial(sections, titles)
    )


PARTS = {
    "requests": suite(
        "throughput",
        ["One durable INSERT per request", "One SELECT by key per request", "Targets"],
        "Here and in the next section, the servers take turns, and a figure is the median of the rounds. Every "
        "acknowledged INSERT is counted in the table afterwards.",
        "--rounds 3 --seconds 1",
        "--rounds 1 --seconds 0.1",
    ),
    "postgres": Part(
        "Replication, bulk changes and sysbench",
        "Each commit is synced on a primary and on one synchronous replica (`--ack 1`). The figures are medians of "
        "alternating rounds. [PEERS.md](PEERS.md#postgresql) describes the loads.",
        "bench/speed/speed.py $DAEMON --only postgres --plot $OUT/plots/postgres.svg {}",
        "--rounds 3 --seconds 3",
        "--rounds 1 --seconds 3",
        needs="tidegate-bench pgbench",
        image="![Synchronous INSERTs per second beside PostgreSQL](plots/postgres.svg)",
    ),
    "sysbench": Part(
        "",
        "The next figures are medians too. In a ratio to SQLite, a time under 2 ms counts as 2 ms.",
        "bench/speed/speed.py $DAEMON --only lag bulk sysbench dump trigger tpcc {}",
        "--rounds 3",
        "--rounds 1 --seconds 1 --rows 1000",
        needs="tidegate-bench sysbench mariadbd",
    ),
    "delays": Part(
        "Slow syncs and round trips",
        "Both sides get [equal delays](README.md#slow-disks-and-links), and a figure is the median of their turns. "
        "Tidegate has `--ack 1 --overlap-syncs`, and PostgreSQL a synchronous standby.",
        "bench/delays/run.py $DAEMON {}",
        "--rounds 3 --cases 'insert-*-1,insert-*-16,trans*'",
        "--rounds 1 --seconds 1 --cases insert-fast-1",
        needs="cc sysbench pgbench",
    ),
    "failover": Part(
        "Failover",
        "The primary of three nodes with `ack = 1` is killed under writes to four databases. A pause lasts until every "
        "database acknowledges writes again.",
        "bench/databases/failovers.py $DAEMON --replica-faults 0 --failovers {}",
        "7",
        "1",
        take=partial(
            records,
            {
                "Failovers": "failovers",
                "Median pause, s": "pause_seconds.failover.median",
                "Longest pause, s": "pause_seconds.failover.max",
                "Acknowledged rows": "rows.acknowledged",
                "Lost": "rows.lost",
            },
        ),
    ),
    "freshness": Part(
        "Freshness of reads",
        "Clients read one row from three nodes, beside 50 writes a second. Times are medians of one client, and rates "
        "are those of 16. On a real network, add a round trip for a replica's `0ms` and for the primary's "
        "`linearizable`, and two for a replica's `linearizable`.",
        "bench/databases/freshness.py $DAEMON --seconds {}",
        "2",
        "1",
        needs="wrk",
    ),
    "changes": suite("changes", ["The change feed"], ""),
    "mysql": Part(
        "MySQL statements",
        "PHP and `mariadb-slap` use one node and MariaDB in turns. Both sync each commit. The figures are medians.",
        "bench/mysql.sh $BIN",
        needs="php mariadbd mariadb-slap",
    ),
    "transactions": Part(
        "Interactive transactions",
        "Sixteen PyMySQL clients pause for 2 ms between statements, on MariaDB and then with "
        "[serial and concurrent transactions](../docs/transactions.md). Each figure is of one run.",
        "bench/transactions.py own_rows hot_row --seconds {}",
        "3",
        "1",
        needs="mariadbd",
        take=str,
    ),
    "triggers": Part(
        "MySQL triggers",
        "One client writes to a table with an audit trigger, on one node and on MariaDB in turns. The figures are medians.",
        "bench/move/triggers.py --seconds {}",
        "4",
        "0.2",
        needs="mariadbd",
    ),
    "queries": Part(
        "Queries beside SQLite",
        "A figure is the least CPU time of three turns. In a ratio, a time under 2 ms counts as 2 ms. The "
        "[rewrites](../docs/performance.md#query-rewrites) were written for the shapes of `freight`, not of `school`.",
        "bench/queries/run.py --plot $OUT/plots/queries.svg --rows {}",
        "500000",
        "10000",
        image="![CPU time of each query, as a multiple of SQLite's](plots/queries.svg)",
    ),
    "schema": Part(
        "Schema statements",
        "One node, SQLite and the bare engine take turns. The bare engine is the release of pyturso that the tests use.",
        "e2e/harness/prepare e2e/clients/embedded &&\n"
        "  e2e/clients/embedded/.venv/bin/python bench/queries/schema.py --tables {}",
        "1000",
        "2",
        needs="npm",
    ),
    "search": Part(
        "Full-text search",
        "One node and SQLite take turns. Elapsed times come first, then CPU times. Those of Tidegate include HTTP.",
        "bench/search.py $DAEMON --documents {}",
        "20000",
        "1000",
    ),
    "vectors": Part(
        "Vector search",
        "A figure is the median of five searches on one node.",
        "bench/search.py $DAEMON --vectors --vectors-max {}",
        "100000",
        "10000",
    ),
    "compaction": Part(
        "Compaction",
        "One node compacts a database under 16 writers, after nine tenths of its rows were deleted.",
        "bench/compaction.py $DAEMON {}",
        "300",
        "2",
    ),
    "scrub": Part(
        "Checksums and damage",
        "One client reads random rows of 500 MB, alone and beside a scrub.",
        "bench/checksums.py $DAEMON - {}",
        "500",
        "20",
        take=partial(matches, ["", "ms"], r"(p99 of point reads|beside a scrub.*): ([\d.]+) ms"),
    ),
    "500mb": Part(
        "A database larger than memory",
        "A pair with `--memory 256MiB` and `ack = 0` holds 500 MB, beside one light writer. CPU time is that of both "
        "nodes and the command, and the peak is that of the largest of them. Extra space is that of the whole volume. "
        "The DELETE runs in key ranges.",
        "bench/large.py $DAEMON {}",
        "500",
        "2",
        needs="mariadb-dump",
    ),
    "tenants": Part(
        "Tenants",
        "Three managed nodes hold [small databases](README.md#tenants). CPU time is that of all nodes and "
        "commands, and the peak is that of the largest node. [LIMITS.md](LIMITS.md#many-databases) has a run with 10,000.",
        "bench/tenants/customers.py $DAEMON --parts writes migrate rejoin replica capped \\\n  {}",
        "--writes 1000 --migrate 1000 --rejoin 1000 --replica 1000 --capped 1000 --seconds 10 --warm-up 5",
        "--writes 4 --migrate 60 --rejoin 60 --replica 60 --capped 60 --seconds 1 --warm-up 0",
    ),
    "moves": Part(
        "Shards",
        "A database [moves between two shards](README.md#shards) under transfers, none of which may be lost or repeated.",
        "bench/shards/moves.py $DAEMON --moves 0 --megabytes 100 --undisturbed {}",
        "15",
        "1",
        take=partial(
            records,
            {
                "Small: median duration, s": "undisturbed.seconds.median",
                "Small: longest pause, s": "undisturbed.pause.max",
                "100 MB: median duration, s": "undisturbed_100_mb.seconds.median",
                "100 MB: longest pause, s": "undisturbed_100_mb.pause.max",
            },
        ),
    ),
    "embedded": Part(
        "Embedded replicas",
        "Each client syncs from one node. A first sync includes building the mirror; one row is the median of nine.",
        "bench/sync/downloads.py $DAEMON --megabytes {}",
        "100",
        "1",
        needs="node npm",
    ),
}
