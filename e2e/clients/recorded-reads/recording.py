"""Fills an application on MySQL 8.4, and records its data, its reads and the answers to them."""

import os
import re
import subprocess
import sys
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

from answers import Expected, connect, expect
from harness.evidence import scratch_directory
from harness.mysql import MYSQL8, MySql, MySql8
from harness.ports import HOST

RUN = Path(__file__).resolve().parent / "applications/run"
# The reference's data is thrown away, so it need not be durable.
QUICK = ["--skip-log-bin", "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF", "--performance-schema=OFF"]

# The SET statements that a session has run before a read.
Settings = tuple[str, ...]


@dataclass
class Recording:
    seed: int
    dump: bytes
    reads: dict[Settings, list[Expected]]


def record(application: str, seed: int) -> Recording:
    server = MySql8()
    server.command += [*QUICK, "--log-output=TABLE"]
    with server, scratch_directory(application) as site:
        server.admit_app()
        port = server.mysql_port
        run_step(port, application, "fill", site, str(seed))
        with MySql(port, user="root", password="") as root:
            root.run("SET GLOBAL general_log = ON")
            run_step(port, application, "browse", site, str(seed))
            root.run("SET GLOBAL general_log = OFF")
            logged = logged_reads(root)
        reads = {}
        for settings, statements in logged.items():
            with connect(port, settings) as reference:
                reads[settings] = [expect(reference, sql) for sql in statements]
        dump = subprocess.check_output([*client("mysqldump", port), "--hex-blob"])
    return Recording(seed, dump, reads)


def client(program: str, port: int) -> list[str | Path]:
    login = [f"--host={HOST}", f"--port={port}", "--user=root", "--default-character-set=utf8mb4"]
    return [MYSQL8 / program, "--no-defaults", *login, "tidegate"]


def run_step(port: int, *arguments: str) -> None:
    """Ends this process with the status of a step that fails, because 77 means that the application is not available."""
    environment = os.environ | {"TIDEGATE_MYSQL_PORT": str(port)}
    if status := subprocess.run(["bash", RUN, *arguments], env=environment, check=False).returncode:
        sys.exit(status)


def logged_reads(root: MySql) -> dict[Settings, list[str]]:
    """Returns each distinct read once for each kind of session, in the order of the log."""
    settings: dict[int, Settings] = defaultdict(tuple)
    reads: dict[Settings, dict[str, None]] = defaultdict(dict)
    log = "SELECT thread_id, argument FROM mysql.general_log WHERE command_type IN ('Query', 'Execute')"
    for thread, argument in root.run(log):
        sql = argument.decode().strip()
        if re.match(r"(?i)SET\s+(?!AUTOCOMMIT)", sql):
            settings[thread] += (sql,)
        elif re.match(r"(?is)(\(|\s|/\*.*?\*/|--[^\n]*\n)*(SELECT|WITH)\b", sql):
            reads[settings[thread]][sql] = None
    return {key: list(statements) for key, statements in reads.items()}
