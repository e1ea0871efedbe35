"""Measures how `tidegate compare` finds three differences between MariaDB and a node.

TIDEGATE_BIN=target/dist/tidegate e2e/harness/python bench/move/compare.py [MEGABYTES]
"""

import json
import os
import subprocess
import sys
import time
from contextlib import suppress

from harness.mysql import MySql, mariadb
from harness.ports import HOST
from harness.servers import QUIET, single_node
from harness.usage import peak_mib

ROW_BYTES = 2000
ROWS_PER_MB = 1_000_000 // ROW_BYTES


def fill(port: int, rows: int) -> None:
    """The server makes the values, which saves sending and parsing them."""
    with MySql(port) as session:
        session.script(
            "CREATE TABLE seed (n INT PRIMARY KEY)",
            "INSERT INTO seed VALUES "
            + ",".join(f"({n})" for n in range(1, ROWS_PER_MB + 1)),
            "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v BLOB)",
        )
        for at in range(0, rows, ROWS_PER_MB):
            session.run(
                f"INSERT INTO t SELECT n + {at}, REPEAT(SHA1(n + {at}), {ROW_BYTES // 40}) FROM seed"
            )


def main(megabytes: int) -> None:
    rows = megabytes * ROWS_PER_MB
    with (
        mariadb("--innodb-doublewrite=0") as source,
        single_node(QUIET, "--synchronous=normal") as copy,
    ):
        command = [copy.command[0], "compare", "--table=t", "--output=json"]
        for server in (source, copy):
            fill(server.mysql_port, rows)
            command.append(f"mysql://app@{HOST}:{server.mysql_port}/tidegate")
        planted = {"changed": rows // 2, "missing": rows // 3, "extra": rows + 1}
        with MySql(copy.mysql_port) as session:
            session.script(
                f"UPDATE t SET v = CONCAT('x', SUBSTR(v, 2)) WHERE id = {planted['changed']}",
                f"DELETE FROM t WHERE id = {planted['missing']}",
                f"INSERT INTO t VALUES ({planted['extra']}, '')",
            )
        report, environment = (
            copy.directory / "report",
            os.environ | {"TIDEGATE_SOURCE_PASSWORD": "secret"},
        )
        started, peak = time.monotonic(), 0.0
        with (
            report.open("w") as output,
            subprocess.Popen(command, env=environment, stdout=output) as process,
        ):
            while process.poll() is None:
                with suppress(KeyError):
                    peak = peak_mib(process.pid)
                time.sleep(0.02)
        seconds = time.monotonic() - started
        [table] = json.loads(report.read_text())["tables"]
    if sorted((row["kind"], int(row["key"][0])) for row in table["rows"]) != sorted(
        planted.items()
    ):
        sys.exit(f"expected {planted}, found {table}")
    print(
        f"{megabytes} MB, {rows} rows: found all three differences in {seconds:.1f} s with {peak:.0f} MiB"
    )


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 1000)
