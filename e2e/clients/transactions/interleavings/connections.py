"""Sessions on a node, on MariaDB and on C SQLite, whose answers can be compared."""

import sqlite3
from typing import Any

import pymysql
from harness.hrana import CLOSE, Client, Request, execute, rows_of
from harness.ports import HOST
from harness.waiting import DEADLINE_SECONDS
from pymysql.constants import CLIENT, SERVER_STATUS

from .history import CONSTRAINT, Answer

# Which of two violated constraints is reported is not defined.
MYSQL_CONSTRAINTS = (1062, 1451, 1452, 1761, 1762)
GET_AUTOCOMMIT: Request = {"type": "get_autocommit"}


class Connection:
    # Whether the last request left a transaction open, where the protocol tells.
    is_open: bool | None = None

    def ask(self, sql: str) -> Answer:
        raise NotImplementedError

    def ask_batch(self, statements: list[str]) -> list[Answer]:
        """A whole transaction, up to its first error."""
        raise NotImplementedError

    def finish(self, temporary_tables: list[str]) -> None:
        """Ends what the session has open."""
        self.ask("ROLLBACK")
        for name in temporary_tables:
            self.ask(f"DROP TABLE IF EXISTS {name}")

    def close(self) -> None:
        raise NotImplementedError

    def must(self, *statements: str) -> None:
        for sql in statements:
            if (answer := self.ask(sql)).error:
                raise RuntimeError(f"{sql}: {answer}")


class MySqlConnection(Connection):
    def __init__(self, port: int, found_rows: bool = False, user: str = "app", password: str = "secret") -> None:
        self.connection = pymysql.connect(
            host=HOST,
            port=port,
            user=user,
            password=password,
            database="tidegate",
            autocommit=True,
            client_flag=CLIENT.MULTI_STATEMENTS | (CLIENT.FOUND_ROWS if found_rows else 0),
            connect_timeout=DEADLINE_SECONDS,
            read_timeout=DEADLINE_SECONDS,
            ssl_disabled=True,
        )
        self.cursor = self.connection.cursor()

    def ask(self, sql: str) -> Answer:
        self.is_open = None
        try:
            for part in sql.split("; "):
                self.cursor.execute(part)
        except pymysql.MySQLError as error:
            return mysql_error(error)
        return self.answer()

    def ask_batch(self, statements: list[str]) -> list[Answer]:
        answers: list[Answer] = []
        try:
            self.cursor.execute("; ".join(statements))
            for sql in statements:
                for _ in range(sql.count("; ")):
                    self.cursor.nextset()
                answers.append(self.answer())
                self.cursor.nextset()
        except pymysql.MySQLError as error:
            answers.append(mysql_error(error))
            self.must("ROLLBACK")
        return answers

    def answer(self) -> Answer:
        if self.cursor.description:
            return Answer(list(self.cursor.fetchall()))
        self.is_open = bool(vars(self.connection)["server_status"] & SERVER_STATUS.SERVER_STATUS_IN_TRANS)
        return Answer(changed=self.cursor.rowcount, generated_id=self.cursor.lastrowid)

    def close(self) -> None:
        if self.connection.open:
            self.connection.close()


def mysql_error(error: pymysql.MySQLError) -> Answer:
    code = error.args[0]
    return Answer(error=CONSTRAINT if code in MYSQL_CONSTRAINTS else code, message=str(error.args[-1]))


class HranaConnection(Connection):
    """One stream."""

    def __init__(self, port: int, token: str = "") -> None:
        self.client = Client(port, token=token)
        self.baton: str | None = None

    def send(self, *requests: Request) -> list[Any]:
        body = self.client.call("/v3/pipeline", {"baton": self.baton, "requests": requests}).body
        self.baton = body.get("baton")
        return list(body.get("results") or [{"error": body}] * len(requests))

    def note_state(self, state: Any) -> None:
        self.is_open = not state["response"]["is_autocommit"] if "response" in state else None

    def ask(self, sql: str) -> Answer:
        result, state = self.send(execute(sql), GET_AUTOCOMMIT)
        self.note_state(state)
        return hrana_answer(result.get("response", {}).get("result"), result.get("error"))

    def ask_batch(self, statements: list[str]) -> list[Answer]:
        # As libSQL's clients send it.
        steps = [{"stmt": execute(sql)["stmt"]} for sql in (*statements, "ROLLBACK")]
        for previous, step in enumerate(steps[1:]):
            step["condition"] = {"type": "ok", "step": previous}
        steps[-1]["condition"] = {"type": "not", "cond": steps[-1]["condition"]}
        (reply,) = self.send({"type": "batch", "batch": {"steps": steps}})
        self.note_state(*self.send(GET_AUTOCOMMIT))
        if "error" in reply:
            return [hrana_answer(None, reply["error"])]
        result = reply["response"]["result"]
        outcomes = list(zip(result["step_results"], result["step_errors"], strict=True))[:-1]
        return [hrana_answer(rows, error) for rows, error in outcomes if rows or error]

    def finish(self, temporary_tables: list[str]) -> None:
        self.send(*(execute(f"DROP TABLE IF EXISTS {name}") for name in temporary_tables), CLOSE)

    def close(self) -> None:
        self.client.close()


def hrana_answer(result: Any, error: Any) -> Answer:
    if error:
        code = error.get("extended_code") or error.get("code") or "unknown"
        return Answer(error=sqlite_error(code), message=error.get("message", ""))
    return Answer(rows_of(result), result["affected_row_count"], int(result.get("last_insert_rowid") or 0))


def sqlite_error(code: str) -> str:
    return CONSTRAINT if code.startswith("SQLITE_CONSTRAINT") else code


class SqliteConnection(Connection):
    """On an empty database of its own."""

    def __init__(self) -> None:
        self.connection = sqlite3.connect(":memory:", isolation_level=None, cached_statements=0)

    def ask(self, sql: str) -> Answer:
        try:
            cursor = self.connection.execute(sql)
            return Answer(cursor.fetchall(), max(cursor.rowcount, 0), cursor.lastrowid)
        except sqlite3.Error as error:
            return Answer(error=sqlite_error(error.sqlite_errorname), message=str(error))

    def close(self) -> None:
        self.connection.close()
