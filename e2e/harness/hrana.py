"""Clients of a node's HTTP port: Hrana, and the other routes that speak JSON."""

import json
from email.message import Message
from http.client import HTTPConnection, HTTPSConnection
from ssl import SSLContext
from typing import Any, NamedTuple, Self

from .ports import HOST
from .sessions import Rows, Session, SqlError
from .waiting import DEADLINE_SECONDS

Request = dict[str, Any]
CLOSE: Request = {"type": "close"}


class Reply(NamedTuple):
    status: int
    body: Any


def execute(sql: str, *values: int | str) -> Request:
    arguments = [{"type": "integer" if isinstance(value, int) else "text", "value": str(value)} for value in values]
    return {"type": "execute", "stmt": {"sql": sql, "args": arguments, "want_rows": True}}


def rows_of(result: dict[str, Any]) -> Rows:
    return [
        tuple(int(cell["value"]) if cell["type"] == "integer" else cell.get("value") for cell in row)
        for row in result["rows"]
    ]


class Client:
    """One connection, which is opened on first use and then kept. `headers` go with every request."""

    def __init__(
        self, port: int, timeout: float | None = DEADLINE_SECONDS, tls: SSLContext | None = None, token: str = ""
    ) -> None:
        self.connection = (
            HTTPSConnection(HOST, port, timeout=timeout, context=tls) if tls else HTTPConnection(HOST, port, timeout)
        )
        self.headers = {"authorization": f"Bearer {token}"} if token else {}
        self.reply_headers: Message = Message()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self.connection.close()

    def call(self, path: str, body: object = None) -> Reply:
        """A POST, or without a body a GET."""
        content = None if body is None else json.dumps(body)
        self.connection.request("GET" if body is None else "POST", path, content, self.headers)
        response = self.connection.getresponse()
        self.reply_headers = response.headers
        return Reply(response.status, json.load(response))

    def send(self, *requests: Request) -> Any:
        """Runs the requests on a stream of their own, and returns the response to the last."""
        return responses(self.call("/v3/pipeline", {"requests": [*requests, CLOSE]}), *requests)[-1]

    def run(self, sql: str, *values: int | str) -> Rows:
        return rows_of(self.send(execute(sql, *values))["result"])


def responses(reply: Reply, *requests: Request) -> list[Any]:
    """Raises the first error."""
    results = reply.body.get("results") or [{"error": reply.body}]
    for request, result in zip(requests, results, strict=False):
        if "error" in result:
            error = result["error"]
            code = error.get("extended_code") or error.get("code") or reply.status
            raise SqlError(code, error.get("message", ""), request)
    return [result["response"] for result in results[: len(requests)]]


class Hrana(Session):
    """One stream. Each request has a connection of its own. `prefix` leads to a named database."""

    def __init__(self, port: int, prefix: str = "") -> None:
        super().__init__()
        self.port, self.prefix = port, prefix
        self.baton: str | None = None

    def run(self, sql: str) -> Rows:
        return rows_of(self.send(execute(sql))["result"])

    def close(self) -> None:
        super().close()
        if self.baton:
            self.send(CLOSE)

    def send(self, request: Request) -> Any:
        with Client(self.port) as client:
            reply = client.call(f"{self.prefix}/v3/pipeline", {"baton": self.baton, "requests": [request]})
        self.baton = reply.body.get("baton")
        return responses(reply, request)[0]
