"""Replays the recorded SELECTs of an application on a node and on MariaDB, and compares their times and rows.

e2e/harness/python bench/queries/replay.py path/to/tidegate DUMP QUERIES

Statements have the same shape if only their literals and comments differ. A shape's time is the mean over its first,
middle and last statement, each at the best of several runs. Recorded SETs are run first, and writes are left out.
Without the two files, the script replays a small generated table.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from statistics import fmean, geometric_mean

import pymysql
from harness.mysql import MySql, mariadb
from harness.ports import HOST
from harness.servers import PATIENT, QUIET, Server, single_node
from harness.sessions import SqlError
from pymysql.cursors import SSCursor

FLOOR_MS = 1.0
# The runs of a statement end early once they have taken so long on both servers together.
ENOUGH_MS = 1000
TIMED_OUT = 3024
FOUND_ROWS = "SELECT FOUND_ROWS()"
LITERAL = r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|\b0x[0-9a-f]+|\b\d+(?:\.\d+)?\b"""


@dataclass
class Measured:
    """A statement, or the mean of a shape. Each pair has the node first and MariaDB second."""

    sql: str
    ms: list[float]
    fault: str = ""
    is_timed: bool = True
    plans: list[list[str]] = field(default_factory=list)

    def ratio(self, floor: float = FLOOR_MS) -> float:
        return max(self.ms[0], floor) / max(self.ms[1], floor)


def shape_of(sql: str) -> str:
    bare = re.sub(
        rf"(?is)({LITERAL})|/\*.*?\*/", lambda found: "?" if found[1] else " ", sql
    )
    return " ".join(re.sub(r"\?(\s*,\s*\?)+", "?", bare).split())


def samples(recorded: Sequence[str]) -> list[list[str]]:
    shapes: dict[str, list[str]] = {}
    for sql in dict.fromkeys(recorded):
        shape = shape_of(sql)
        if re.match(r"(?i)[( ]*(SELECT|WITH)\b", shape) and shape != FOUND_ROWS:
            shapes.setdefault(shape, []).append(sql)
    return [
        list(dict.fromkeys((same[0], same[len(same) // 2], same[-1])))
        for same in shapes.values()
    ]


def elapsed_ms(session: MySql, statements: Sequence[str]) -> float:
    """The rows are received but not decoded, because Python would take longer than either server."""
    began = time.perf_counter()
    for sql in statements:
        with session.connection.cursor(SSCursor) as cursor:
            cursor.execute(sql)
    return 1000 * (time.perf_counter() - began)


def measure(sessions: Sequence[MySql], sql: str, runs: int) -> Measured:
    statements = [sql, FOUND_ROWS] if "SQL_CALC_FOUND_ROWS" in sql else [sql]
    result, answers = Measured(sql, []), []
    for name, session in zip(("Tidegate", "MariaDB"), sessions, strict=True):
        began = time.perf_counter()
        try:
            answers.append([repr(row) for it in statements for row in session.run(it)])
        except SqlError as error:
            result.fault += f"{name} fails with {error.code}: {error.message} "
            result.is_timed &= error.code == TIMED_OUT
        result.ms.append(1000 * (time.perf_counter() - began))
    if result.fault:
        return result
    ours, theirs = answers
    if sorted(ours) != sorted(theirs):
        result.fault = f"The rows differ ({len(ours)} and {len(theirs)})."
    elif ours != theirs and "ORDER BY" in sql.upper():
        result.fault = "The order differs."
    spent = 0.0
    for _ in range(runs):
        # A statement near the time limit can exceed it in a later run.
        with suppress(pymysql.OperationalError):
            times = [elapsed_ms(session, statements) for session in sessions]
            result.ms = list(map(min, result.ms, times))
        spent += sum(result.ms)
        if spent > ENOUGH_MS:
            break
    return result


def plan(session: MySql, sql: str) -> list[str]:
    try:
        return [" | ".join(map(str, row)) for row in session.run(f"EXPLAIN {sql}")]
    except SqlError as error:
        return [error.message]


def load(server: Server, dump: Path, directory: Path, *, analyze: bool) -> None:
    """Loads the dump, unless an earlier run has finished doing so."""
    if (directory / "loaded").exists():
        return
    client = ["mariadb", "--no-defaults", f"-h{HOST}", f"-P{server.mysql_port}"]
    with dump.open() as source:
        subprocess.run(
            [*client, "-uapp", "-psecret", "tidegate"], stdin=source, check=True
        )
    if analyze:
        with MySql(server.mysql_port) as session:
            for (table,) in session.run("SHOW TABLES"):
                session.run(f"ANALYZE TABLE `{table}`")
    (directory / "loaded").touch()


def generate(directory: Path) -> tuple[Path, Path]:
    dump, queries = directory / "dump", directory / "queries"
    rows = ",".join(f"({n}, {n % 7})" for n in range(1000))
    dump.write_text(
        f"CREATE TABLE t (id INT PRIMARY KEY, kind INT, KEY (kind)); INSERT INTO t VALUES {rows};"
    )
    recorded = [f"SELECT * FROM t WHERE id = {n}" for n in range(5)]
    recorded += ["SELECT SQL_CALC_FOUND_ROWS id FROM t ORDER BY kind, id LIMIT 3"]
    queries.write_text("\n".join(map(json.dumps, recorded)))
    return dump, queries


def report(shapes: Sequence[Sequence[Measured]]) -> None:
    means = [
        Measured(
            max(timed, key=Measured.ratio).sql,
            [fmean(it.ms[side] for it in timed) for side in (0, 1)],
        )
        for shape in shapes
        if (timed := [it for it in shape if it.is_timed])
    ]
    print(f"{len(means)} of {len(shapes)} shapes were timed.")
    for name, floor in ("raw", 0.0), ("counting under 1 ms as 1 ms", FLOOR_MS):
        mean = geometric_mean(it.ratio(floor) for it in means)
        print(f"Geometric mean of Tidegate / MariaDB, {name}: {mean:.2f}")
    print(f"Shapes over 5 times: {sum(it.ratio() > 5 for it in means)}")
    print("\n| Ratio | Tidegate, ms | MariaDB, ms | Statement |\n|--:|--:|--:|---|")
    for it in sorted(means, key=Measured.ratio, reverse=True)[:10]:
        text = " ".join(it.sql.split())
        print(f"| {it.ratio():.1f} | {it.ms[0]:.2f} | {it.ms[1]:.2f} | {text:.200} |")
    faulty = [it for shape in shapes for it in shape if it.fault]
    print(f"\n{len(faulty)} statements fail or differ. Ties in an order may differ.")
    for it in faulty:
        print(f"- {it.fault} {' '.join(it.sql.split()):.200}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("daemon")
    add("dump", nargs="?", type=Path, help="the output of mysqldump for one database")
    add("queries", nargs="?", type=Path, help="a statement a line, as a JSON string")
    add("--keep", type=Path, help="a directory that keeps the loaded data for reuse")
    add("--runs", type=int, default=7, help="the most timed runs of a statement")
    add("--timeout", type=int, default=10, help="the seconds that a statement may take")
    add("--log", type=Path, help="a file for each statement's times and plans, in JSON")
    options = parser.parse_args()
    if options.dump and not options.queries:
        parser.error("a dump needs a file of queries")
    with ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        dump, queries = (
            (options.dump, options.queries) if options.dump else generate(scratch)
        )
        kept = (options.keep or scratch).resolve()
        ours, theirs = kept / "tidegate", kept / "mariadb"
        for directory in ours, theirs:
            directory.mkdir(parents=True, exist_ok=True)
        flags = QUIET, *PATIENT, "--cache=1GiB"
        node = stack.enter_context(
            single_node(*flags, program=options.daemon, data=ours / "data")
        )
        stack.callback(node.stop)
        reference = stack.enter_context(
            mariadb(f"--datadir={theirs}/data", "--innodb-buffer-pool-size=1G")
        )
        stack.callback(reference.stop)
        load(reference, dump, theirs, analyze=True)
        load(node, dump, ours, analyze=False)
        sessions = [
            stack.enter_context(MySql(it.mysql_port)) for it in (node, reference)
        ]
        recorded = [json.loads(line) for line in queries.read_text().splitlines()]
        for session in sessions:
            session.script(*(it for it in recorded if it.upper().startswith("SET ")))
        sessions[0].run(f"SET max_execution_time = {1000 * options.timeout}")
        shapes = [
            [measure(sessions, sql, options.runs) for sql in sample]
            for sample in samples(recorded)
        ]
        if options.log:
            for it in (it for shape in shapes for it in shape):
                it.plans = [plan(session, it.sql) for session in sessions]
            options.log.write_text(
                json.dumps([list(map(asdict, it)) for it in shapes], indent=1)
            )
    report(shapes)
    if not options.dump and any(it.fault for shape in shapes for it in shape):
        sys.exit("The generated queries must give the same rows on both servers.")


if __name__ == "__main__":
    main()
