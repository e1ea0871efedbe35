"""Runs a part of a library's tests on a node or on MySQL 8.4, and compares its failures with the expected ones."""

import argparse
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from harness.evidence import scratch_directory
from harness.mysql import MYSQL8, MySql, MySql8
from harness.ports import HOST
from harness.servers import single_node
from outcomes import read_report, surprises
from parts import ADAPTERS, PARTS, command


@contextmanager
def tidegate() -> Iterator[int]:
    with single_node() as node:
        subprocess.run([node.command[0], "db", "enable", "--url", node.url], check=True)
        yield node.mysql_port


@contextmanager
def mysql() -> Iterator[int]:
    if not (MYSQL8 / "mysqld").exists():
        print("MySQL 8.4 is not installed; run .ci/install")
        sys.exit(77)
    server = MySql8()
    server.command += ["--local-infile", "--skip-log-bin", "--mysql-native-password=ON"]
    # These are MySQL's defaults, but not those of conda-forge's build.
    server.command += ["--character-set-server=utf8mb4", "--collation-server=utf8mb4_0900_ai_ci"]
    with server:
        server.wait_ready()
        # Django skips its tests of time zones on a server that knows none.
        zones = subprocess.run([MYSQL8 / "mysql_tzinfo_to_sql", "/usr/share/zoneinfo"], capture_output=True, check=True)
        client = [f"{MYSQL8}/mysql", "--no-defaults", f"--host={HOST}", f"--port={server.mysql_port}", "--user=root"]
        subprocess.run([*client, "mysql"], input=zones.stdout, check=True)
        yield server.mysql_port


def run_tests(part: str, sources: Path, port: int, report: Path) -> None:
    with closing(MySql(port, user="root", password="")) as session:
        session.run("CREATE DATABASE test")
        session.run("CREATE DATABASE test_schema")
    # With another home, no driver reads the user's .my.cnf.
    variables = {"HOME": str(report.parent), "PYTHONPATH": str(ADAPTERS), "TZ": "UTC", "LC_ALL": "C.UTF-8"}
    variables |= {"TIDEGATE_MYSQL_PORT": str(port), "TIDEGATE_TEST_REPORT": str(report)}
    with report.with_name("log").open("w") as log:
        arguments = command(part, sources, port, report)
        subprocess.run(arguments, cwd=sources, env=os.environ | variables, stdout=log, stderr=log, check=False)
    if not report.exists():
        sys.exit(f"{report.with_name('log').read_text(errors='replace')[-4000:]}\nError: the tests wrote no report")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=PARTS)
    parser.add_argument("--sources", type=Path, required=True, help="the unpacked library")
    parser.add_argument("--mysql", action="store_true", help="run on MySQL 8.4")
    options = parser.parse_args()
    server = mysql if options.mysql else tidegate
    with scratch_directory(options.part) as directory:
        report = Path(directory) / "report.xml"
        with server() as port:
            run_tests(options.part, options.sources, port, report)
        outcomes = read_report(report)
    for test, messages in sorted(outcomes.failures.items()):
        print(f"{test}\n    {messages[0][:300]!r}")
    print(f"{len(outcomes.ran) - len(outcomes.failures)} of {len(outcomes.ran)} tests passed")
    sys.exit("\n".join(f"Error: {it}" for it in surprises(options.part, server.__name__, outcomes)) or None)


if __name__ == "__main__":
    main()
