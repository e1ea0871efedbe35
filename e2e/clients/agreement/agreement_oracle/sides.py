"""Runs statements in SQLite, or on a node over either protocol. Every write is rolled back."""

from abc import ABC, abstractmethod
from ast import literal_eval
from dataclasses import dataclass, field
from decimal import Decimal
from re import Match, sub
from typing import Any, NamedTuple

import apsw
from harness.hrana import CLOSE, Client, Request, execute
from harness.mysql import MySql
from harness.servers import Node
from harness.sessions import SqlError

from .expressions import PARAMETER
from .schemas import Value

# SQLite gives up a statement after so many instructions, which keeps the largest joins from the nodes.
INSTRUCTIONS_MAX = 100_000
# A line break precedes the WHERE of a write.
RESPELLINGS = (
    ("<=>", "IS"),
    (" DIV ", " / "),
    (r"[<>=]+ (ALL|ANY) \(", "IN ("),
    (r"DELETE (?:\w+ )?FROM", "SELECT 1 FROM"),
    (r"UPDATE (.*) SET (.*)\nWHERE", r"SELECT 1 FROM \1 WHERE (\2) AND"),
)

Row = tuple[Value, ...]


class Statement(NamedTuple):
    sql: str
    # This query reads the table that a write has changed.
    check: str = ""
    is_bound: bool = False

    def with_values(self) -> tuple[str, list[Value]]:
        """Returns the text and its parameters. Equal literals share a parameter, so equal terms stay equal."""
        literals: list[str] = []

        def parameter(found: Match[str]) -> str:
            if found[1] not in literals:
                literals.append(found[1])
            return f"?{literals.index(found[1]) + 1}"

        return PARAMETER.sub(parameter if self.is_bound else r"\1", self.sql), [literal_eval(it) for it in literals]


@dataclass
class Answer:
    error: str = ""
    rows: list[Row] = field(default_factory=list)
    changed: int = 0
    contents: list[Row] = field(default_factory=list)


class Side(ABC):
    @abstractmethod
    def ask(self, statements: list[Statement]) -> list[Answer]: ...


class Sqlite(Side):
    """For MySQL's dialect it only tells whether a statement is valid, and about how much work and rows it has."""

    def __init__(self, is_mysql: bool) -> None:
        self.connection, self.is_mysql = apsw.Connection(":memory:", statementcachesize=0), is_mysql
        self.connection.config(apsw.SQLITE_DBCONFIG_DQS_DML, 0)
        if is_mysql:
            self.connection.create_collation("utf8mb4_bin", lambda left, right: (left > right) - (left < right))
            for name, arity in ("year", 1), ("greatest", 2), ("least", 2):
                self.connection.create_scalar_function(name, lambda *values: values[0], arity, deterministic=True)

    def ask(self, statements: list[Statement]) -> list[Answer]:
        return [self.answer(it) for it in statements]

    def answer(self, statement: Statement) -> Answer:
        sql, values = statement.with_values()
        if self.is_mysql:
            sql = respelled(sql)
        if statement.check:
            self.connection.execute("BEGIN")
        self.connection.set_progress_handler(lambda: True, INSTRUCTIONS_MAX)
        try:
            rows = list(self.connection.execute(sql, values))
            if not statement.check:
                return Answer("", rows)
            return Answer("", rows, self.connection.changes(), list(self.connection.execute(statement.check)))
        except apsw.Error as error:
            return Answer(str(error))
        finally:
            self.connection.set_progress_handler(None)
            if self.connection.in_transaction:
                self.connection.execute("ROLLBACK")


def respelled(sql: str) -> str:
    """Turns MySQL's own syntax into a statement of SQLite that has the same names and clauses."""
    for pattern, replacement in RESPELLINGS:
        sql = sub(pattern, replacement, sql)
    return sql


class OverHrana(Side):
    def __init__(self, node: Node) -> None:
        self.client = Client(node.client_port)

    def ask(self, statements: list[Statement]) -> list[Answer]:
        requests: list[Request] = []
        places = []
        for statement in statements:
            sql, values = statement.with_values()
            request = {"type": "execute", "stmt": {"sql": sql, "args": [encoded(it) for it in values]}}
            places.append(len(requests) + bool(statement.check))
            requests += (
                [execute("BEGIN"), request, execute(statement.check), execute("ROLLBACK")]
                if statement.check
                else [request]
            )
        reply = self.client.call("/v3/pipeline", {"requests": [*requests, CLOSE]})
        if "results" not in reply.body:
            return [Answer(f"TIDEGATE_INTERNAL: status {reply.status}: {reply.body}") for _ in statements]
        results = reply.body["results"]
        return [decoded(results[at : at + 1 + bool(it.check)]) for at, it in zip(places, statements, strict=True)]


def encoded(value: Value) -> Request:
    if isinstance(value, float):
        return {"type": "float", "value": value}
    return {"type": "integer" if isinstance(value, int) else "text", "value": str(value)}


def decoded(replies: list[dict[str, Any]]) -> Answer:
    """Takes the reply to a statement, and after a write the reply to its check."""
    if errors := [it["error"] for it in replies if "error" in it]:
        return Answer(f"{errors[0].get('code')}: {errors[0]['message']}")
    results = [it["response"]["result"] for it in replies]
    types: dict[str, type] = {"integer": int, "float": float}
    rows, *contents = (
        [
            tuple(types.get(it["type"], str)(it["value"]) if "value" in it else it.get("base64") for it in row)
            for row in result["rows"]
        ]
        for result in results
    )
    return Answer("", rows, results[0]["affected_row_count"], contents[0]) if contents else Answer("", rows)


class OverMySql(Side):
    def __init__(self, session: MySql) -> None:
        self.session = session

    def ask(self, statements: list[Statement]) -> list[Answer]:
        return [self.answer(it) for it in statements]

    def rows(self, sql: str) -> list[Row]:
        """The type of a number follows the declared types, which are not the subject here."""
        return [
            tuple(
                None if it is None else float(it) + 0 if isinstance(it, int | float | Decimal) else str(it)
                for it in row
            )
            for row in self.session.run(sql)
        ]

    def answer(self, statement: Statement) -> Answer:
        if statement.check:
            self.session.run("BEGIN")
        try:
            rows = self.rows(statement.with_values()[0])
            return (
                Answer("", rows, self.session.cursor.rowcount, self.rows(statement.check))
                if statement.check
                else Answer("", rows)
            )
        except SqlError as error:
            return Answer(f"{error.code}: {error.message}")
        finally:
            if statement.check:
                self.session.run("ROLLBACK")
