"""Sessions that take turns, on servers that all test modules share."""

import atexit
import os
import subprocess
import tempfile
import unittest
from concurrent.futures import Future, wait
from contextlib import ExitStack
from functools import cache
from typing import Any

from harness.hrana import Client, Hrana
from harness.mysql import MySql, mariadb
from harness.servers import Node, Server, pair
from harness.sessions import Rows, Session, SqlError
from harness.waiting import DEADLINE_SECONDS, wait_for

RESOURCES = ExitStack()
atexit.register(RESOURCES.close)
ROLES = {"admin": "admin", "reader": "read", "other_reader": "read"}


@cache
def shared_mariadb() -> Server:
    return RESOURCES.enter_context(mariadb("--innodb-log-file-size=8M"))


@cache
def shared_pair(mode: str, *arguments: str) -> tuple[Node, Node]:
    return RESOURCES.enter_context(pair(f"--transactions={mode}", *arguments))


@cache
def tokens() -> tuple[str, dict[str, str]]:
    """The argument that makes a node ask for tokens, and a token for each name in ROLES."""
    file = f"{RESOURCES.enter_context(tempfile.TemporaryDirectory())}/tokens"

    def create(name: str, role: str) -> str:
        command = [os.environ["TIDEGATE_BIN"], "token", "create", name, f"--role={role}", f"--file={file}"]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()

    return f"--tokens-file={file}", {name: create(name, role) for name, role in ROLES.items()}


class Scenario(unittest.TestCase):
    """Each test starts without tables. `a` and `b` are connected to `server`, and `c` to `primary`."""

    primary: Server
    server: Server

    def setUp(self) -> None:
        self.sessions: list[Session] = []
        self.started: dict[Session, Future[Rows]] = {}
        self.addCleanup(self.disconnect)
        self.a, self.b, self.c = self.connect(), self.connect(), self.connect(self.primary)
        self.on_primary, self.on_server = self.connect(self.primary), self.connect()
        self.on_primary.run("SET foreign_key_checks = 0")
        self.on_primary.script(*(f"DROP TABLE {name}" for (name,) in self.c.run("SHOW TABLES") if name != "clock"))
        self.on_primary.script("CREATE TABLE IF NOT EXISTS clock (tick INT)", "SET foreign_key_checks = 1")

    def disconnect(self) -> None:
        """A session can be closed only when its statement has ended, so those that wait come last."""
        waiting = [session for session, statement in self.started.items() if not statement.done()]
        for session in [session for session in self.sessions if session not in waiting] + waiting:
            if session in waiting:
                wait([self.started[session]], DEADLINE_SECONDS)
            session.close()

    def login(self, user: str) -> tuple[str, str]:
        return "app", "secret"

    def connect(self, server: Server | None = None, user: str = "admin", found_rows: bool = False) -> MySql:
        user, password = self.login(user)
        session = MySql((server or self.server).mysql_port, user=user, password=password, found_rows=found_rows)
        self.sessions.append(session)
        return session

    def stream(self) -> Hrana:
        assert isinstance(self.server, Node)
        stream = Hrana(self.server.client_port)
        self.sessions.append(stream)
        return stream

    def given(self, *statements: str) -> None:
        """Runs the statements on the primary, and waits until `server` shows them and all earlier commits."""
        self.on_primary.script(*statements)
        if self.server is self.primary:
            return
        tick = self.on_primary.value("SELECT COUNT(*) + 1 FROM clock")
        self.on_primary.run(f"INSERT INTO clock VALUES ({tick})")
        wait_for("the replica", lambda: self.has_tick(tick), pause=0.002, rows=True)

    def has_tick(self, tick: int) -> bool:
        try:
            return bool(self.on_server.run(f"SELECT 1 FROM clock WHERE tick = {tick}"))
        except SqlError as error:
            # A replica may not have the table yet.
            if error.code != 1146:
                raise
            return False

    def column(self, sql: str) -> list[Any]:
        return [value for (value,) in self.c.run(sql)]

    def activity(self) -> Any:
        assert isinstance(self.primary, Node)
        return self.primary.call("/admin/v1/activity").body

    def somebody_waits(self) -> bool:
        """A wait for the write lock does not count: every write may have one, until its holder is suspended."""
        return any(session["waits_for"] not in (None, "the write lock") for session in self.activity()["sessions"])

    def has_to_wait(self, statement: Future[Rows]) -> bool:
        """No other statement may be waiting."""
        wait_for("a result or a wait", lambda: bool(wait([statement], 0.005).done) or self.somebody_waits(), pause=0)
        return not statement.done()

    def start(self, session: Session, sql: str) -> Future[Rows]:
        self.started[session] = session.start(sql)
        return self.started[session]

    def waits(self, session: Session, sql: str) -> Future[Rows]:
        statement = self.start(session, sql)
        if not self.has_to_wait(statement):
            self.fail(f"did not wait: {sql}: {statement.exception() or statement.result()}")
        return statement

    def passes(self, session: Session, *statements: str) -> Rows:
        """Runs the statements, none of which may wait. Returns the rows of the last."""
        for sql in statements:
            statement = self.start(session, sql)
            self.assertFalse(self.has_to_wait(statement), f"waits: {sql:.200}")
            rows = statement.result()
        return rows

    def fails(self, code: int, session: Session, sql: str) -> None:
        self.ends_with(code, self.start(session, sql))

    def ends_with(self, code: int, statement: Future[Rows]) -> None:
        with self.assertRaises(SqlError) as raised:
            statement.result()
        self.assertEqual(raised.exception.code, code, raised.exception)


class MariaDB(Scenario):
    @classmethod
    def setUpClass(cls) -> None:
        cls.primary = cls.server = shared_mariadb()

    def somebody_waits(self) -> bool:
        # INNODB_LOCK_WAITS is a cache, which frequent reads keep from being refreshed.
        ((_, rows),) = self.on_primary.run("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'")
        tables = "SELECT 1 FROM information_schema.PROCESSLIST WHERE state LIKE 'Waiting for % lock'"
        return int(rows) > 0 or bool(self.on_primary.run(tables))


class Primary(Scenario):
    mode = "concurrent"
    node = 0

    @classmethod
    def nodes(cls) -> tuple[Node, Node]:
        return shared_pair(cls.mode)

    @classmethod
    def setUpClass(cls) -> None:
        cls.primary, cls.server = cls.nodes()[0], cls.nodes()[cls.node]


class Replica(Primary):
    node = 1

    @classmethod
    def tearDownClass(cls) -> None:
        cls.nodes()[0].converge()


class SerialPrimary(Primary):
    mode = "serial"


class SerialReplica(Replica):
    mode = "serial"


class WithTokens(Primary):
    @classmethod
    def nodes(cls) -> tuple[Node, Node]:
        return shared_pair(cls.mode, tokens()[0])

    def login(self, user: str) -> tuple[str, str]:
        return user, tokens()[1][user]

    def activity(self) -> Any:
        with Client(self.nodes()[0].client_port, token=tokens()[1]["admin"]) as client:
            return client.call("/admin/v1/activity").body
