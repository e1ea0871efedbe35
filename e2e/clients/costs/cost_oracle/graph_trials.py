"""Runs writes that set off many foreign keys and triggers on a node of 256 MiB, and compares the rows with SQLite's."""

import argparse
import os
import re
import sqlite3
import subprocess
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import NamedTuple
from unittest import SkipTest

from harness.cases import require_compared
from harness.hrana import CLOSE, Hrana, responses
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import Node
from harness.sessions import Rows, Session, SqlError
from harness.sizes import seeds, sized
from harness.usage import cpu_seconds, memory_mib, peak_mib, reset_peak

from .applications import SUFFIXES, schema_files
from .databases import order
from .graphs import Generator, Graph, Write, ladder, relay, tangle, wide_views
from .tables import Protocol

MEMORY_MIB = 256
# A refusal has one of these codes over Hrana or MySQL, and names a trigger or a key.
REFUSALS = ("TIDEGATE_TOO_LARGE", "TIDEGATE_OVERLOADED", 1105, 1205)
NAMED = re.compile(r"most often: (trigger|key) \w")


class Cost(NamedTuple):
    mib: float
    seconds: float
    sql: str

    def __str__(self) -> str:
        return f"{self.mib:5.0f} MiB {self.seconds:6.3f} s of CPU"


class Trials:
    def __init__(self, node: Node) -> None:
        self.node, self.names = node, (f"graph{number}" for number in count())
        self.counts: Counter[str] = Counter()
        self.cost = Cost(0, 0, "")

    @contextmanager
    def database(self, protocol: Protocol) -> Iterator[tuple[Session, str]]:
        name = next(self.names)
        order(self.node, "create", name=name)
        is_mysql = protocol == Protocol.MYSQL
        with MySql(self.node.mysql_port) if is_mysql else Hrana(self.node.client_port, f"/db/{name}") as session:
            session.run(f"USE {name}" if is_mysql else "SELECT 1")
            yield session, name
        order(self.node, "drop", name=name)

    @contextmanager
    def filled(self, protocol: Protocol, graph: Graph) -> Iterator[tuple[Session, sqlite3.Connection]]:
        with self.database(protocol) as (session, _), closing(sqlite3.connect(":memory:", isolation_level=None)) as own:
            session.script(switch_keys(protocol, on=False), *graph.schema, *graph.rows, switch_keys(protocol, on=True))
            own.executescript(";".join([*graph.schema, *graph.rows, switch_keys(Protocol.HRANA, on=True)]))
            yield session, own

    def measured(self, session: Session, sql: str) -> Rows:
        pid = self.node.process.pid
        reset_peak(pid)
        mib, seconds = memory_mib(pid), cpu_seconds(pid)
        try:
            return session.run(sql)
        finally:
            if self.node.process.poll() is not None:
                raise AssertionError(f"the node has ended with {self.node.process.poll()} at: {sql}")
            self.cost = Cost(peak_mib(pid) - mib, cpu_seconds(pid) - seconds, sql)

    def compare(self, protocol: Protocol, graph: Graph) -> str:
        """Rolls back each write but the last, and returns what became of that."""
        with self.filled(protocol, graph) as (session, reference):
            for write in graph.writes:
                around = ([], []) if write is graph.writes[-1] else (["BEGIN"], ["ROLLBACK"])
                for sql in around[0]:
                    session.run(sql), reference.execute(sql)
                outcome = self.write(session, reference, write)
                if outcome == "wrong" or contents(session.run, graph) != contents(fetching(reference), graph):
                    script = ";\n".join([*graph.schema, *graph.rows, write.sql])
                    raise AssertionError(f"{script};\n{protocol.value}, {graph.name}: SQLite differs at: {write.sql}")
                self.counts[outcome] += 1
                for sql in around[1]:
                    session.run(sql), reference.execute(sql)
        return outcome

    def write(self, session: Session, reference: sqlite3.Connection, write: Write) -> str:
        ours: Rows | None = None
        try:
            ours = sorted(self.measured(session, write.sql))
        except SqlError as error:
            if is_refusal(error) and not write.must_run:
                return "refused"
            if "foreign key constraint fail" not in error.message.lower():
                raise
        try:
            theirs = sorted(reference.execute(write.sql))
        except sqlite3.IntegrityError:
            return "violates a key" if ours is None else "wrong"
        return "answered" if ours == theirs else "wrong"

    def plant_wrong_rows(self) -> None:
        """Proves that the comparison notices a child that is left behind."""
        graph = ladder(3, 1)
        with self.filled(Protocol.HRANA, graph) as (session, reference):
            session.run(switch_keys(Protocol.HRANA, on=False))
            self.write(session, reference, graph.writes[0])
            if contents(session.run, graph) == contents(fetching(reference), graph):
                raise AssertionError("the oracle has missed a planted fault")

    def other_ways_to_compile(self) -> None:
        """The statement is kept from before the schema has grown, explained, described, or has a quoted word."""
        graph = tangle(9)
        update = graph.writes[0].sql
        with self.database(Protocol.HRANA) as (session, _):
            assert isinstance(session, Hrana)
            session.script(graph.schema[0], *graph.rows, update, "BEGIN", update, "COMMIT", *graph.schema[1:])
            for sql in update, f"EXPLAIN {update}", 'UPDATE t0 SET v = "one"':
                require_refusal(session.run, sql)
            require_refusal(lambda sql: session.send({"type": "describe", "sql": sql}), update)
            session.run("BEGIN")
            require_refusal(session.run, update)

    def follow_chain(self, protocol: Protocol) -> None:
        """Each row of one table is the child of the row before it."""
        key = "FOREIGN KEY (up) REFERENCES chain (id) ON DELETE CASCADE"
        rows = ", ".join(f"({it}, {it - 1})" for it in range(2, 20_001))
        with self.database(protocol) as (session, _):
            session.run(f"CREATE TABLE chain (id INTEGER PRIMARY KEY, up INT, {key})")
            session.script("CREATE INDEX ups ON chain (up)", f"INSERT INTO chain VALUES (1, NULL), {rows}")
            session.run("DELETE FROM chain WHERE id = 19001")
            dropping = ["DROP TABLE chain"] if protocol == Protocol.HRANA else []
            for sql in "DELETE FROM chain WHERE id = 1", *dropping:
                require_refusal(session.run, sql, re.compile("a chain of more than"))
                if session.value("SELECT count(*) FROM chain") != 19_000:
                    raise AssertionError(f"{protocol.value}: a stopped cascade has deleted rows")

    def keep_order(self) -> None:
        """SQLite deletes this child before a key sets its column to NULL, which a unique index would refuse."""
        graph = ladder(13, 2)
        graph.rows[2] = "INSERT INTO t2 VALUES (1, NULL, 1), (2, 2, 2)"
        keys = {"r": "REFERENCES t1 ON DELETE CASCADE", "q": "REFERENCES t2 ON DELETE SET NULL"}
        graph.add_table("child", keys | {"n": "INT"}, [])
        graph.schema.append("CREATE UNIQUE INDEX lone ON child (n) WHERE q IS NULL")
        graph.add_rows("child", [["1", "1", "5"], ["2", "NULL", "5"]])
        self.compare(Protocol.HRANA, graph)

    def delete_by_hand(self, protocol: Protocol) -> None:
        """Follows "Cascades and triggers" in docs/limits.md, for a cascade whose order a key can tell."""
        graph = ladder(24, 2)
        graph.schema[-1] = graph.schema[-1].replace("CASCADE", "RESTRICT", 1)
        graph.rows[-1] = "INSERT INTO t23 VALUES (1, NULL, 1), (2, 2, 2)"
        delete = graph.writes[0].sql
        with self.filled(protocol, graph) as (session, reference):
            require_refusal(session.run, delete)
            session.script(switch_keys(protocol, on=False), "BEGIN", delete)
            for table, (_, *keys) in graph.tables.items():
                for key in keys:
                    parents = f"SELECT 1 FROM t{key[1:]} AS parent WHERE parent.id = {table}.{key}"
                    session.run(f"DELETE FROM {table} WHERE {key} IS NOT NULL AND NOT EXISTS ({parents})")
            session.script("COMMIT", switch_keys(protocol, on=True))
            reference.execute(delete)
            if contents(session.run, graph) != contents(fetching(reference), graph):
                raise AssertionError(f"{protocol.value}: the manual's deletion leaves other rows than SQLite's cascade")

    def application(self, protocol: Protocol, file: Path) -> None:
        """Runs a DELETE and an UPDATE of the key for each table, in a transaction."""
        with self.database(protocol) as (session, name):
            keys = self.load_mysql(session, name, file) if protocol == Protocol.MYSQL else self.load(name, file)
            costs = []
            for table, columns in keys.items():
                # The MySQL listener would not compile an UPDATE that plainly changes nothing.
                sets, named = ", ".join(f"{it} = coalesce({it}, {it})" for it in columns), f"{columns[0]} IS NULL"
                for sql in f"DELETE FROM {table} WHERE {named}", f"UPDATE {table} SET {sets} WHERE {named}":
                    session.run("BEGIN")
                    try:
                        self.measured(session, sql)
                        costs.append(self.cost)
                    except SqlError as error:
                        # SQLite and MySQL 8.4 refuse a key to columns that are not unique as well.
                        if "foreign key mismatch" not in error.message:
                            raise
                        self.counts["skipped"] += 1
                    session.run("ROLLBACK")
        dearest = max(costs, key=lambda it: it.seconds)
        print(f"{file.name:26} {len(keys):4} tables, at most {dearest}: {dearest.sql:.60}", flush=True)
        self.counts["answered"] += len(costs)

    def load(self, name: str, file: Path) -> dict[str, list[str]]:
        """Returns the columns of each table's primary key, or its first column."""
        request = {"type": "sequence", "sql": file.read_text()}
        responses(self.node.call(f"/db/{name}/v3/pipeline", {"requests": [request, CLOSE]}), request)
        with closing(sqlite3.connect(":memory:")) as own:
            own.executescript(file.read_text())
            listed = "SELECT name FROM pragma_table_list WHERE type = 'table' AND name NOT LIKE 'sqlite%'"
            described = "SELECT name, pk FROM pragma_table_info(?)"
            return {f'"{it}"': key_among(own.execute(described, [it]).fetchall(), '"') for (it,) in own.execute(listed)}

    def load_mysql(self, session: Session, name: str, file: Path) -> dict[str, list[str]]:
        client = ["mariadb", "--no-defaults", f"--host={HOST}", f"--port={self.node.mysql_port}", "--user=app", name]
        with file.open() as script:
            subprocess.run(client, stdin=script, stdout=subprocess.DEVNULL, check=True)
        tables = [f"`{it}`" for it, kind in session.run("SHOW FULL TABLES") if kind == "BASE TABLE"]
        described = {it: [(row[0], row[3] == "PRI") for row in session.run(f"DESCRIBE {it}")] for it in tables}
        return {table: key_among(columns, "`") for table, columns in described.items()}


def key_among(columns: Rows, quote: str) -> list[str]:
    return [f"{quote}{it}{quote}" for it in [name for name, is_key in columns if is_key] or columns[0][:1]]


def switch_keys(protocol: Protocol, on: bool) -> str:
    return f"SET foreign_key_checks = {on:d}" if protocol == Protocol.MYSQL else f"PRAGMA foreign_keys = {on:d}"


def fetching(connection: sqlite3.Connection) -> Callable[[str], Rows]:
    return lambda sql: connection.execute(sql).fetchall()


def contents(run: Callable[[str], Rows], graph: Graph) -> dict[str, Counter[tuple[object, ...]]]:
    return {table: Counter(map(tuple, run(f"SELECT * FROM {table}"))) for table in graph.tables}


def is_refusal(error: SqlError, reason: re.Pattern[str] = NAMED) -> bool:
    return error.code in REFUSALS and bool(reason.search(error.message))


def require_refusal(run: Callable[[str], object], sql: str, reason: re.Pattern[str] = NAMED) -> None:
    try:
        run(sql)
    except SqlError as error:
        if is_refusal(error, reason):
            return
        raise
    raise AssertionError(f"the node has not refused: {sql}")


def fixed_graphs(protocol: Protocol) -> Iterator[Graph]:
    for factor in sized([1], [1, 10], [1, 10]):
        yield from (ladder(tables * factor, keys) for tables, keys in ((16, 2), (20, 2), (24, 2), (16, 4), (25, 1)))
        # A MySQL trigger cannot write its own table, and is interpreted.
        if protocol == Protocol.HRANA:
            yield from (tangle(6 * factor), tangle(7 * factor), relay(25 * factor), wide_views(40 * factor))


def generated(trials: Trials, protocol: Protocol, graphs: int) -> None:
    for graph in fixed_graphs(protocol):
        outcome = trials.compare(protocol, graph)
        print(f"{protocol.value:6} {graph.name:36} {outcome:9} {trials.cost}", flush=True)
    trials.delete_by_hand(protocol)
    trials.follow_chain(protocol)
    for seed in seeds(0, graphs):
        trials.compare(protocol, Generator(protocol, seed).generate())


def main() -> None:
    parser = argparse.ArgumentParser(prog="test --graphs", description=__doc__)
    parser.add_argument("--count", type=int, default=sized(10, 40, 1000), help="generate so many for each protocol")
    parser.add_argument("--schemas", nargs="+", help=f"take the files {' and '.join(SUFFIXES.values())} instead")
    options = parser.parse_args()
    with ExitStack() as stack:
        node = Node("primary", "--role=primary", f"--memory={MEMORY_MIB}MiB")
        # Without a cgroup the node has the same limit, which the kernel does not enforce.
        with suppress(SkipTest):
            node.contain(MEMORY_MIB)
        stack.enter_context(node).wait_ready()
        order(node, "enable")
        trials = Trials(node)
        if options.schemas:
            paths = [Path(os.environ.get("COSTS_CALLER", "."), it) for it in options.schemas]
            for protocol in Protocol:
                for file in schema_files(paths, protocol):
                    trials.application(protocol, file)
        else:
            trials.plant_wrong_rows()
            trials.other_ways_to_compile()
            trials.keep_order()
            for protocol in Protocol:
                generated(trials, protocol, options.count)
        print(dict(trials.counts))
        cases = {"excused": trials.counts.pop("refused", 0), "skipped": trials.counts.pop("skipped", 0)}
        require_compared(cases | {"compared": trials.counts.total()}, skipped_percent_max=2, excused_percent_max=15)


if __name__ == "__main__":
    main()
