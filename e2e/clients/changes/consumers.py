"""Clients of the change feed, and what they are compared with."""

import base64
import json
import os
import re
import sqlite3
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from email.message import Message
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from harness.hrana import Client, execute
from harness.ports import HOST
from harness.servers import Node
from harness.waiting import DEADLINE_SECONDS

Event = dict[str, Any]
# Rows by rowid, by table. Values are given by their repr, which tells 1 from 1.0.
Tables = dict[str, dict[int, dict[str, str]]]

PAGE = Path(__file__).resolve().parents[3] / "docs/changes.md"


def quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def from_page(language: str, path: Path) -> Path:
    """Saves the consumer that the manual prints in this language."""
    [code] = re.findall(rf"^```{language}\n(.*?)^```", PAGE.read_text(), re.DOTALL | re.MULTILINE)
    path.write_text(code)
    return path


def tidegate(*arguments: object) -> subprocess.CompletedProcess[str]:
    command = [os.environ["TIDEGATE_BIN"], *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=DEADLINE_SECONDS)


def sql(node: Node, *statements: str, token: str = "") -> Any:
    """Runs the statements on one stream, and returns the result of the last."""
    with Client(node.client_port, token=token) as client:
        return client.send(*map(execute, statements))["result"]


def database(node: Node) -> Tables:
    """All tables, read with SQL."""

    def decode(cell: dict[str, Any]) -> object:
        if cell["type"] == "blob":
            return base64.b64decode(cell["base64"] + "==")
        kinds: dict[str, Any] = {"integer": int, "float": float, "text": str, "null": lambda _: None}
        return kinds[cell["type"]](cell.get("value"))

    listed = "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT IN ('sqlite_sequence', 'mysql_schema')"
    tables: Tables = {}
    for [name] in sql(node, listed)["rows"]:
        result = sql(node, f"SELECT _rowid_, * FROM {quote(name['value'])}")
        columns = [column["name"] for column in result["cols"][1:]]
        tables[name["value"].lower()] = {
            int(rowid["value"]): dict(zip(columns, (repr(decode(cell)) for cell in row), strict=True))
            for rowid, *row in result["rows"]
        }
    return tables


def mirrored(file: Path) -> Tables:
    """All tables of the manual's copy in C SQLite, in one transaction."""
    tables: Tables = {}
    with closing(sqlite3.connect(file, isolation_level=None, timeout=DEADLINE_SECONDS)) as db:
        db.execute("BEGIN")
        for (name,) in db.execute("SELECT name FROM sqlite_schema WHERE name != '_tidegate_feed'").fetchall():
            rows = db.execute(f"SELECT * FROM {quote(name)}")
            columns = [column[0] for column in rows.description[1:]]
            tables[name.lower()] = {rowid: dict(zip(columns, map(repr, row), strict=True)) for rowid, *row in rows}
    return tables


class Copy:
    """Applies each event as it comes."""

    def __init__(self) -> None:
        self.tables: Tables = {}
        self.resets: list[str] = []
        self.position = ""

    def apply(self, event: Event) -> None:
        def decode(value: object) -> object:
            if not isinstance(value, dict):
                return value
            [(kind, text)] = value.items()
            kinds: dict[str, Any] = {"integer": int, "real": float, "base64": base64.b64decode}
            return kinds[kind](text)

        table = event.get("table", "").lower()
        match event["type"]:
            case "put":
                row = {name: repr(decode(value)) for name, value in event.get("row", {}).items()}
                self.tables.setdefault(table, {})[int(event["rowid"])] = row
            case "gone":
                self.tables.get(table, {}).pop(int(event["rowid"]), None)
            case "schema" if event["sql"]:
                self.tables[table] = {}
            case "schema":
                self.tables.pop(table, None)
            case "reset":
                self.tables = {}
                self.resets.append(event["reason"])
            case "position":
                self.position = event["position"]


class Feed:
    """One request for the change feed."""

    def __init__(self, node: Node, query: str = "", headers: dict[str, str] | None = None) -> None:
        self.connection = HTTPConnection(HOST, node.client_port, timeout=DEADLINE_SECONDS)
        self.connection.request("GET", f"/v1/changes?{query}", headers=headers or {})
        self.response = self.connection.getresponse()

    def close(self) -> None:
        self.connection.close()

    def batch(self) -> list[Event]:
        """The events up to the next `position` or `end`."""
        events = []
        for line in self.response:
            if len(line.decode().splitlines()) != 1:
                raise AssertionError(f"more than one line: {line!r}")
            if line.startswith(b"data: "):
                events.append(json.loads(line[6:]))
                if events[-1]["type"] in ("position", "end"):
                    return events
        raise AssertionError(f"the stream with status {self.response.status} broke off after {events[-3:]}")

    def end(self) -> Event:
        while (last := self.batch()[-1])["type"] != "end":
            pass
        return last

    def catch_up(self, copy: Copy, primary: Node) -> list[Event]:
        """Applies events until the copy has the primary's position, and returns them."""
        head = int(sql(primary, "SELECT 1")["replication_index"])
        events: list[Event] = []
        while not events or int(copy.position.split(":")[2]) < head:
            for event in self.batch():
                if event["type"] == "end":
                    raise AssertionError(event)
                copy.apply(event)
                events.append(event)
        return events


class Receiver(ThreadingHTTPServer):
    """A webhook that applies what it is sent by the manual's rule, and then answers with `status`."""

    def __init__(self) -> None:
        super().__init__((HOST, 0), Hook)
        self.url = f"http://{HOST}:{self.server_port}/hook/?key=1"
        self.lock = threading.Lock()
        self.copy = Copy()
        self.status = 200
        self.headers: dict[str, str] = {}
        self.requests: list[tuple[str, str | None, int]] = []
        self.sequence = 0
        # Answers in place of `status`, without applying the request, if it returns a status.
        self.reject: Callable[[Message, bytes], int | None] = lambda _headers, _body: None

    def apply(self, headers: Message, body: bytes) -> None:
        # Releases up to 0.2.0 send no number.
        sequence = int(headers.get("tidegate-sequence", self.sequence))
        with self.lock:
            if sequence >= self.sequence:
                self.sequence = sequence
                for event in json.loads(body):
                    self.copy.apply(event)

    def tables(self) -> Tables:
        with self.lock:
            return {name: dict(rows) for name, rows in self.copy.tables.items()}

    def handle_error(self, request: object, client_address: object) -> None:
        """Its client is killed at any moment."""


class Hook(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Receiver

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        status = self.server.reject(self.headers, body)
        if status is None:
            self.server.apply(self.headers, body)
        self.server.requests.append((self.path, self.headers["authorization"], len(body)))
        self.send_response(status or self.server.status)
        for name, value in self.server.headers.items():
            self.send_header(name, value)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


@contextmanager
def receiver() -> Iterator[Receiver]:
    with Receiver() as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield server
        finally:
            server.shutdown()


class Program:
    """A consumer that runs as a process. Its standard error goes to `log`."""

    def __init__(self, log: Path, *command: object) -> None:
        self.log, self.command = log, list(map(str, command))
        self.start()

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def close(self) -> None:
        ended = self.process.poll()
        self.process.kill()
        self.process.wait()
        if ended is not None and ended >= 0:
            raise AssertionError(f"{self.command} exited with {ended}: {self.log.read_text()[-2000:]}")
