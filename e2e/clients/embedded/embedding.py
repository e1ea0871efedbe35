"""One interface to the embedded replicas of four clients, each of which runs in a process of its own."""

import json
import os
import select
import shutil
import sqlite3
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Self

from harness.sessions import Rows
from harness.waiting import DEADLINE_SECONDS

HERE = Path(__file__).resolve().parent
PYTHON = str(HERE / ".venv/bin/python")
COMMANDS = {
    "@libsql/client": ["node", "application.js", "@libsql/client"],
    "libsql": [PYTHON, "application.py", "libsql"],
    "@tursodatabase/sync": ["node", "application.js", "@tursodatabase/sync"],
    "pyturso": [PYTHON, "application.py", "turso.sync"],
}
CLIENTS = tuple(COMMANDS)
LIBSQL, TURSO = CLIENTS[:2], CLIENTS[2:]


class ClientError(Exception):
    """What a client library has raised."""


class Application:
    """A process with any number of replicas, which does one thing at a time. Their files outlast a restart."""

    def __init__(self, client: str, **environment: str) -> None:
        self.client, self.environment = client, os.environ | environment
        self.directory = tempfile.TemporaryDirectory()
        self.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        self.directory.cleanup()

    def start(self) -> None:
        # Not its output, to which libraries log.
        ours, theirs = os.pipe()
        command = [*COMMANDS[self.client], str(theirs)]
        self.answers = os.fdopen(ours, "rb")
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, pass_fds=[theirs], cwd=HERE, env=self.environment
        )
        os.close(theirs)

    def kill(self) -> None:
        with suppress(BrokenPipeError), self.answers, self.process:
            self.process.kill()

    def call(self, *request: object) -> Any:
        """BrokenPipeError if the process has ended."""
        assert self.process.stdin
        self.process.stdin.write(json.dumps(request).encode() + b"\n")
        self.process.stdin.flush()
        if not select.select([self.answers], [], [], DEADLINE_SECONDS)[0]:
            raise TimeoutError(f"missed deadline: {self.client} does not answer {request}")
        if not (line := self.answers.readline()).endswith(b"\n"):
            raise BrokenPipeError(f"{self.client} has ended with {self.process.wait()}")
        if "error" in (answer := json.loads(line)):
            raise ClientError(f"{self.client}: {answer['error']}")
        return answer.get("value")


class Embedded:
    """A local file. `options` go to the client as they are."""

    def __init__(self, application: Application, url: str, token: str = "", **options: object) -> None:
        self.application, self.client = application, application.client
        self.url, self.token, self.options = url, token, options
        self.path = Path(tempfile.mkdtemp(dir=application.directory.name)) / "local.db"

    def call(self, *request: object) -> Any:
        return self.application.call(str(self.path), *request)

    def open(self) -> Self:
        self.call("open", self.url, self.token, self.options)
        return self

    def pull(self) -> Self:
        self.call("pull")
        return self

    def write(self, *statements: str) -> Self:
        """One transaction. A libSQL client sends it at once, and a Turso client with `push`."""
        self.call("write", *statements)
        return self

    def push(self) -> Self:
        self.call("push")
        return self

    def read(self, sql: str) -> Rows:
        return [tuple(row) for row in self.call("read", sql)]

    def contents(self) -> bytes:
        return b"".join(file.read_bytes() for file in self.path.parent.iterdir())

    def delete(self) -> None:
        for file in self.path.parent.iterdir():
            file.unlink()

    @contextmanager
    def inspected(self) -> Iterator[sqlite3.Connection]:
        """SQLite's own connection to a copy, which it has found sound."""
        with tempfile.TemporaryDirectory() as directory:
            shutil.copy(self.path, directory)
            with suppress(FileNotFoundError):
                shutil.copy(f"{self.path}-wal", directory)
            with closing(sqlite3.connect(Path(directory) / self.path.name)) as copy:
                copy.execute("PRAGMA synchronous = OFF")
                if (faults := copy.execute("PRAGMA integrity_check").fetchall()) != [("ok",)]:
                    raise AssertionError(f"the file of {self.client} is corrupt: {faults}")
                yield copy

    def stored(self, sql: str) -> Rows:
        with self.inspected() as copy:
            return copy.execute(sql).fetchall()
