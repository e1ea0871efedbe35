"""The servers that run a script: how they are reset, and how they show that statements wait."""

import re
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from typing import Any

from harness.copies import Copies
from harness.hrana import Client
from harness.mysql import MariaDB
from harness.servers import Node

from .connections import Connection, HranaConnection, MySqlConnection, SqliteConnection
from .history import Answer
from .script import Script

FOREIGN_KEYS = "PRAGMA foreign_keys = ON"
# An idle transaction has the write lock until it is suspended. One that keeps it this long is taken to be pinned.
SUSPENSION_SECONDS = 0.02
# A check of the copies takes longer than a script, so it follows only one in so many.
SCRIPTS_OF_A_CHECK = 10
PAUSE_SECONDS = 31


class Database:
    def connect(self, script: Script) -> Connection:
        raise NotImplementedError

    def all_wait(self, statements: int) -> bool:
        """Whether so many statements are running, and each waits for a lock. Such a one has had no effect yet."""
        raise NotImplementedError

    def pause(self) -> None:
        """Waits for longer than the default limits on an idle transaction, if the server has any."""

    def before_drop(self) -> None:
        """Is called while the tables have a script's final rows."""

    @contextmanager
    def session(self, script: Script) -> Iterator[Connection]:
        with closing(self.connect(script)) as connection:
            yield connection
            # A server would clear these away in the background, during the next script.
            connection.finish(script.temporary_tables)

    @contextmanager
    def loaded(self, script: Script) -> Iterator[Connection]:
        """A session, while the script's tables exist."""
        with self.session(script) as connection:
            connection.must(*script.setup)
            yield connection
            connection.ask("ROLLBACK")
            self.before_drop()
            connection.must(*(f"DROP TABLE IF EXISTS {table.name}" for table in reversed(script.tables)))


def final_rows(connection: Connection, script: Script) -> list[Answer]:
    return [connection.ask(sql) for sql in script.views]


class Sqlite(Database):
    def connect(self, script: Script) -> Connection:
        connection = SqliteConnection()
        connection.must(FOREIGN_KEYS)
        return connection


class Tidegate(Database):
    def __init__(self, node: Node, copies: Copies | None = None) -> None:
        self.node, self.copies, self.scripts = node, copies, 0
        self.suspected: tuple[object, float] = (None, 0)
        # How long a statement runs beside an idle holder of the write lock before it is taken to wait for that.
        self.patience = SUSPENSION_SECONDS
        self.has_guessed = False

    def pause(self) -> None:
        time.sleep(PAUSE_SECONDS)

    def before_drop(self) -> None:
        if self.copies and self.scripts % SCRIPTS_OF_A_CHECK == 0:
            self.copies.check_nodes()
        self.scripts += 1

    def connect(self, script: Script) -> Connection:
        level = "concurrent" if script.mode.is_concurrent else "serial"
        connection: Connection
        if script.mode.is_mysql:
            connection = MySqlConnection(self.node.mysql_port, script.found_rows)
            level = "DEFAULT" if script.pauses else level
            connection.must(f"SET tidegate_transactions = {level}, innodb_lock_wait_timeout = 100")
        else:
            connection = HranaConnection(self.node.client_port)
            connection.must(FOREIGN_KEYS, f"PRAGMA tidegate_transactions = {level}")
        return connection

    def all_wait(self, statements: int) -> bool:
        with Client(self.node.client_port) as client:
            sessions = {one["id"]: one for one in client.call("/admin/v1/activity").body["sessions"]}
        # The node's own sweep of temporary tables has no client, and may wait beside the script's statements.
        clients = [one for one in sessions.values() if one["client"] or one["via"]]
        running = [one for one in clients if not one["state"].startswith("idle")]
        heads = [head_of_waits(one, sessions) for one in running]
        holder = next((one["id"] for one in sessions.values() if is_idle(one) and one["write_lock_ms"]), None)
        # A concurrent transaction that is queued behind a pinned one may be listed as running.
        unlisted = [one for one in heads if holder and one["state"] == "running"]
        if len(running) != statements or not all(is_idle(one) or one in unlisted for one in heads):
            return False
        queued = unlisted + [one for one in running if one["waits_for"] == "the write lock"]
        if not queued:
            return True
        suspects = holder, {(one["id"], one["statement"]) for one in queued}
        if suspects != self.suspected[0]:
            self.suspected = (suspects, time.monotonic())
        if time.monotonic() - self.suspected[1] < (self.patience if unlisted else SUSPENSION_SECONDS):
            return False
        self.has_guessed |= bool(unlisted)
        return True


def is_idle(session: Any) -> bool:
    return bool(session["state"] == "idle in transaction")


def head_of_waits(session: Any, sessions: dict[int, Any]) -> Any:
    """The end of its chain of waits. Unless that is an idle transaction, the wait ends by itself."""
    for _ in sessions:
        if session["state"] != "waiting for lock" or session["blocked_by"] not in sessions:
            break
        session = sessions[session["blocked_by"]]
    return session


class InnoDB(Database):
    def __init__(self, server: MariaDB, stack: ExitStack) -> None:
        self.port = server.mysql_port
        self.monitor = stack.enter_context(closing(MySqlConnection(self.port)))
        self.monitor.must("SET GLOBAL innodb_flush_log_at_trx_commit = 0")

    def connect(self, script: Script) -> Connection:
        return MySqlConnection(self.port, script.found_rows)

    def all_wait(self, statements: int) -> bool:
        # Unlike INNODB_TRX, this is not cached.
        status = self.monitor.ask("SHOW ENGINE INNODB STATUS").rows[0][2].partition("LIST OF TRANSACTIONS")[2]
        states = self.monitor.ask("SHOW PROCESSLIST").rows
        for_tables = sum(row[6] == "Waiting for table metadata lock" for row in states)
        return len(re.findall(r"^LOCK WAIT", status, re.MULTILINE)) + for_tables == statements
