"""One interface to a MySQL connection and to a Hrana stream."""

import json
from concurrent.futures import Future, ThreadPoolExecutor
from http.client import HTTPConnection
from typing import Any, Self

import pymysql
from servers import DEADLINE_SECONDS, HOST

Rows = list[tuple[Any, ...]]
LOCK_WAIT_TIMEOUT = 1205
DEADLOCK = 1213


class SqlError(Exception):
    def __init__(self, code: int | str, message: str) -> None:
        super().__init__(code, message)
        self.code = code

    def is_conflict(self) -> bool:
        """The transaction was rolled back in favor of another, and can be retried."""
        return self.code in (DEADLOCK, "SQLITE_BUSY_SNAPSHOT", "TIDEGATE_DEADLOCK")


class Session:
    def __init__(self) -> None:
        self.thread = ThreadPoolExecutor(1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def run(self, sql: str) -> Rows:
        raise NotImplementedError

    def close(self) -> None:
        self.thread.shutdown(wait=False, cancel_futures=True)

    def script(self, *statements: str) -> None:
        for sql in statements:
            self.run(sql)

    def value(self, sql: str) -> Any:
        ((value,),) = self.run(sql)
        return value

    def start(self, sql: str) -> Future[Rows]:
        """Sends a statement that may have to wait for a lock."""
        return self.thread.submit(self.run, sql)


class MySql(Session):
    def __init__(self, port: int, autocommit: bool = True) -> None:
        super().__init__()
        try:
            self.connection = pymysql.connect(
                host=HOST,
                port=port,
                user="app",
                password="secret",
                database="tidegate",
                autocommit=autocommit,
                connect_timeout=DEADLINE_SECONDS,
                read_timeout=DEADLINE_SECONDS,
                ssl_disabled=True,
            )
        except pymysql.MySQLError as error:
            raise SqlError(error.args[0], str(error)) from None
        self.cursor = self.connection.cursor()

    def run(self, sql: str) -> Rows:
        try:
            self.cursor.execute(sql)
        except pymysql.MySQLError as error:
            raise SqlError(error.args[0], f"{error.args[-1]} in {sql[:200]}") from None
        return list(self.cursor.fetchall())

    def close(self) -> None:
        super().close()
        if self.connection.open:
            self.connection.close()


class Hrana(Session):
    def __init__(self, port: int) -> None:
        super().__init__()
        self.port = port
        self.baton: str | None = None

    def run(self, sql: str) -> Rows:
        result = self.send({"type": "execute", "stmt": {"sql": sql, "want_rows": True}})
        return [tuple(map(decoded, row)) for row in result["result"]["rows"]]

    def close(self) -> None:
        super().close()
        if self.baton:
            self.send({"type": "close"})

    def send(self, request: dict[str, object]) -> Any:
        connection = HTTPConnection(HOST, self.port, timeout=DEADLINE_SECONDS)
        try:
            connection.request("POST", "/v3/pipeline", json.dumps({"baton": self.baton, "requests": [request]}))
            reply = json.load(connection.getresponse())
        finally:
            connection.close()
        self.baton = reply.get("baton")
        result = reply["results"][0] if "results" in reply else {"error": reply}
        if error := result.get("error"):
            raise SqlError(error.get("extended_code") or error["code"], f"{error['message']} in {request}")
        return result["response"]


def decoded(value: dict[str, Any]) -> object:
    return int(value["value"]) if value["type"] == "integer" else value.get("value")
