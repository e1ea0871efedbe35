"""Nodes of either release, with a client of each protocol. TIDEGATE_BIN is the daemon under test."""

import json
import os
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pymysql
from harness import servers

DAEMON = os.environ["TIDEGATE_BIN"]
LOGIN: dict[str, Any] = {"host": "127.0.0.1", "user": "app", "database": "tidegate", "autocommit": True}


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
    def __init__(self, stack: ExitStack, data: Path, program: str = DAEMON, primary: "Node | None" = None) -> None:
        super().__init__(data.name, *([f"--primary={primary.peer_url}"] if primary else []), program=program, data=data)
        stack.enter_context(self).wait_ready()

    def start_as(self, program: str) -> None:
        self.command[0] = program
        self.start()
        self.wait_ready()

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
