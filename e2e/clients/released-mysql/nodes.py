"""Nodes on the data of a release, with a client of each protocol. TIDEGATE_BIN is the daemon under test."""

import json
import os
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pymysql
from harness import servers
from harness.evidence import scratch_directory

DAEMON = os.environ["TIDEGATE_BIN"]
LOGIN: dict[str, Any] = {"host": "127.0.0.1", "user": "app", "database": "tidegate", "autocommit": True}


def unpack_case(stack: ExitStack, name: str) -> Path:
    """Returns the folder of a case of e2e/released/cases, which has its data directory `n1`."""
    scratch = Path(stack.enter_context(scratch_directory()))
    shutil.unpack_archive(Path(__file__).resolve().parents[2] / "released/cases/data.tar.xz", scratch)
    return scratch / name


def recorded(case: Path) -> Any:
    """Returns the answers that the release gave."""
    return json.loads((case / "recorded.json").read_text())


def versions(released: list[str]) -> list[tuple[str, str]]:
    """Returns the programs of a primary and its replica: each mixture with a released daemon, and then today's."""
    return [*(pair for old in released for pair in ((old, DAEMON), (DAEMON, old))), (DAEMON, DAEMON)]


def tidegate(*words: str, stdin: str | None = None) -> tuple[int, str]:
    done = subprocess.run([DAEMON, *words], input=stdin, capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stdout + done.stderr


def succeeds(*words: str, stdin: str | None = None) -> str:
    code, output = tidegate(*words, stdin=stdin)
    assert code == 0, (words, output)
    return output


class Node(servers.Node):
    def __init__(self, stack: ExitStack, data: Path, *flags: str, primary: "Node | None" = None) -> None:
        super().__init__(data.name, *flags, *([f"--primary={primary.peer_url}"] if primary else []), data=data)
        stack.enter_context(self).wait_ready()

    def mysql(self, *statements: str) -> tuple[Any, ...] | list[Any]:
        """The rows of the last statement, or the number and the message of the first error."""
        with pymysql.connect(port=self.mysql_port, **LOGIN) as link:
            cursor = link.cursor()
            try:
                for statement in statements:
                    cursor.execute(statement)
            except pymysql.MySQLError as error:
                return error.args
            return list(cursor.fetchall())

    def sqlite(self, statement: str) -> list[tuple[Any, ...]]:
        rows = json.loads(succeeds("sql", "--url", self.url, "--mode", "json", "-c", statement) or "[]")
        return [tuple(row.values()) for row in rows]

    def converge(self) -> None:
        succeeds("converge", "--url", self.url)
