"""Runs a case in SQLite or on a node, and gives its answer in a form that can be compared. Writes are rolled back."""

from base64 import b64decode, b64encode
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache, partial
from typing import Any

import apsw
from harness.hrana import CLOSE, Client, Request, execute, responses
from harness.mysql import MySql
from harness.sessions import SqlError

from .statements import Case
from .tables import Value

# SQLite gives up a case after so many instructions, which keeps the largest joins from the nodes.
INSTRUCTIONS_MAX = 200_000


@dataclass
class Answer:
    error: str = ""
    names: list[str] = field(default_factory=list)
    rows: list[str] = field(default_factory=list)
    changed: int = 0
    contents: list[str] = field(default_factory=list)

    @staticmethod
    def of_error(error: SqlError) -> "Answer":
        return Answer(f"{error.code} {error.message}")

    def is_too_slow(self) -> bool:
        return self.error.startswith(("SQLITE_INTERRUPT", "3024"))

    def difference(self, expected: "Answer") -> str:
        """Returns the empty text if the answers agree."""
        for part, ours in vars(self).items():
            if ours != (theirs := getattr(expected, part)):
                if part not in ("rows", "contents"):
                    return f"{part}: {ours!r} instead of {theirs!r}"
                extra, missing = Counter(ours) - Counter(theirs), Counter(theirs) - Counter(ours)
                return f"{part}: {len(ours)} for {len(theirs)}, extra {list(extra)[:3]}, missing {list(missing)[:3]}"
        return ""


Result = Iterable[Sequence[object]]


def answer(case: Case, names: Iterable[str], rows: Result, changed: int, contents: Result) -> Answer:
    texts = [repr([folded(it) if case.is_folded else it for it in row]) for row in rows]
    stored = sorted(repr(list(row)) for row in contents)
    return Answer("", list(names), texts if case.is_ordered else sorted(texts), changed if case.check else 0, stored)


def folded(value: object) -> object:
    if isinstance(value, str):
        return value.lower().rstrip(" ")
    return float(value) if isinstance(value, int) else value


def open_sqlite() -> apsw.Connection:
    """Opens a reference in which a blob matches a pattern as its text does. APSW is built with an option against that."""
    connection, matcher = apsw.Connection(":memory:"), apsw.Connection(":memory:")

    @lru_cache(None, typed=True)
    def matches(sql: str, *values: Value) -> int | None:
        result: int | None = matcher.execute(sql, values).get
        return result

    for name, arity in ("like", 2), ("like", 3), ("glob", 2):
        sql = f"SELECT {name}({', '.join(['CAST(? AS TEXT)'] * arity)})"
        connection.create_scalar_function(name, partial(matches, sql), arity)
    return connection


def ask_sqlite(connection: apsw.Connection, case: Case) -> Answer:
    names: list[str] = []

    # A cursor describes no columns once its statement has ended.
    def note_names(cursor: apsw.Cursor, *_: object) -> bool:
        names.extend(it[0] for it in cursor.get_description())
        return True

    cursor = connection.cursor()
    cursor.exec_trace = note_names
    connection.execute("BEGIN")
    connection.set_progress_handler(lambda: True, INSTRUCTIONS_MAX)
    try:
        rows = list(cursor.execute(case.sql, case.values or None, can_cache=False))
        connection.set_progress_handler(None)
        changed = connection.changes()
        return answer(case, names, rows, changed, connection.execute(case.check) if case.check else [])
    except apsw.Error as error:
        return Answer(str(error))
    finally:
        connection.set_progress_handler(None)
        if connection.in_transaction:
            connection.execute("ROLLBACK")


def ask_hrana(client: Client, case: Case) -> Answer:
    statement: Request = {"sql": case.sql}
    if isinstance(case.values, dict):
        statement["named_args"] = [{"name": f":{name}", "value": encoded(it)} for name, it in case.values.items()]
    else:
        statement["args"] = [encoded(it) for it in case.values or ()]
    requests = [{"type": "execute", "stmt": statement}]
    if case.check:
        requests = [execute("BEGIN"), *requests, execute(case.check), execute("ROLLBACK")]
    try:
        replies = responses(client.call("/v3/pipeline", {"requests": [*requests, CLOSE]}), *requests)
    except SqlError as error:
        return Answer.of_error(error)
    result, *after = (it["result"] for it in (replies[1:3] if case.check else replies))
    rows, contents = ([list(map(decoded, row)) for it in part for row in it["rows"]] for part in ([result], after))
    return answer(case, (it["name"] for it in result["cols"]), rows, result["affected_row_count"], contents)


def encoded(value: Value) -> Request:
    if isinstance(value, bytes):
        return {"type": "blob", "base64": b64encode(value).decode()}
    if isinstance(value, float):
        return {"type": "float", "value": value}
    kind = "integer" if isinstance(value, int) else "text"
    return {"type": "null"} if value is None else {"type": kind, "value": str(value)}


def decoded(cell: dict[str, Any]) -> object:
    if cell["type"] == "blob":
        return b64decode(cell["base64"] + "==")
    return {"integer": int, "float": float, "text": str}[cell["type"]](cell["value"]) if "value" in cell else None


def ask_mysql(session: MySql, case: Case) -> Answer:
    session.run("BEGIN")
    try:
        rows = session.run(case.sql)
        names, changed = [it[0] for it in session.cursor.description or ()], session.cursor.rowcount
        return answer(case, names, rows, changed, session.run(case.check) if case.check else [])
    except SqlError as error:
        return Answer.of_error(error)
    finally:
        session.run("ROLLBACK")
