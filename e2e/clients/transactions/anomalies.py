"""Schedules that provoke the isolation anomalies of Adya's thesis, and the results that prove each.

Every schedule begins with the rows (1, 10), (2, 20) and (9, 90) in the table `item`.
"""

from collections.abc import Callable
from concurrent.futures import Future, wait
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field

from harness.sessions import Session, SqlError


@dataclass
class History:
    """What the transactions of a schedule read, which of them committed, and the values afterwards."""

    reads: dict[str, list[list[int]]] = field(default_factory=lambda: {"a": [], "b": [], "c": []})
    committed: set[str] = field(default_factory=set)
    aborted: set[str] = field(default_factory=set)
    final: list[int] = field(default_factory=list)

    def both_committed_after(self, read: list[int]) -> bool:
        return self.committed == {"a", "b"} and self.reads["a"] == self.reads["b"] == [read]


@dataclass
class Anomaly:
    name: str
    steps: list[tuple[str, str]]
    occurred: Callable[[History], bool]

    def has_locking_reads(self) -> bool:
        return any(sql.endswith("FOR UPDATE") for _, sql in self.steps)


def select(condition: str) -> str:
    return f"SELECT value FROM item WHERE {condition} ORDER BY id"


def read(row: int) -> str:
    return select(f"id = {row}")


def write(row: int, value: int) -> str:
    return f"UPDATE item SET value = {value} WHERE id = {row}"


def insert(row: int, value: int) -> str:
    return f"INSERT INTO item VALUES ({row}, {value})"


def read_then_write(name: str, query: str, seen: list[int], first: str, second: str) -> list[Anomaly]:
    """Two transactions act on the same result, although each write changes it. With and without FOR UPDATE."""
    return [
        Anomaly(
            name + title,
            [("a", query + lock), ("b", query + lock), ("a", first), ("b", second), ("a", "COMMIT"), ("b", "COMMIT")],
            lambda history: history.both_committed_after(seen),
        )
        for title, lock in (("", ""), (", with `FOR UPDATE`", " FOR UPDATE"))
    ]


def read_twice(name: str, queries: list[str], seen: list[list[int]], *changes: str) -> list[Anomaly]:
    """Another transaction commits between two reads. With and without an earlier write of an unrelated row."""
    steps = [("a", queries[0]), *(("b", sql) for sql in changes), ("b", "COMMIT"), ("a", queries[1]), ("a", "COMMIT")]
    return [
        Anomaly(name + title, before + steps, lambda history: history.reads["a"] == seen)
        for title, before in (("", []), (", after a write", [("a", write(9, 91))]))
    ]


ANOMALIES = [
    Anomaly(
        "G0, dirty write",
        [
            ("a", write(1, 11)),
            ("b", write(1, 12)),
            ("b", write(2, 22)),
            ("a", write(2, 21)),
            ("a", "COMMIT"),
            ("b", "COMMIT"),
        ],
        lambda history: history.final[:2] in ([12, 21], [11, 22]),
    ),
    Anomaly(
        "G1a, aborted read",
        [("a", write(1, 11)), ("b", read(1)), ("a", "ROLLBACK"), ("b", read(1)), ("b", "COMMIT")],
        lambda history: [11] in history.reads["b"],
    ),
    Anomaly(
        "G1b, intermediate read",
        [("a", write(1, 11)), ("b", read(1)), ("a", write(1, 12)), ("a", "COMMIT"), ("b", read(1)), ("b", "COMMIT")],
        lambda history: [11] in history.reads["b"],
    ),
    Anomaly(
        "G1c, circular information flow",
        [("a", write(1, 11)), ("b", write(2, 22)), ("a", read(2)), ("b", read(1)), ("a", "COMMIT"), ("b", "COMMIT")],
        lambda history: history.reads["a"] == [[22]] and history.reads["b"] == [[11]],
    ),
    Anomaly(
        "OTV, observed transaction vanishes",
        [
            ("a", write(1, 11)),
            ("a", write(2, 21)),
            ("b", write(1, 12)),
            ("a", "COMMIT"),
            ("c", read(1)),
            ("c", read(2)),
            ("b", write(2, 22)),
            ("b", "COMMIT"),
            ("c", "COMMIT"),
        ],
        lambda history: history.reads["c"] in ([[11], [20]], [[12], [20]], [[12], [21]]),
    ),
    *read_twice(
        "PMP, phantom read", [select("value = 30"), select("value BETWEEN 25 AND 35")], [[], [30]], insert(3, 30)
    ),
    *read_then_write("P4, lost update", read(1), [10], write(1, 11), write(1, 12)),
    *read_twice("G-single, read skew", [read(1), read(2)], [[10], [25]], write(1, 5), write(2, 25)),
    *read_then_write("G2-item, write skew", select("id IN (1, 2)"), [10, 20], write(1, 0), write(2, 0)),
    *read_then_write("G2, write skew on a predicate", select("value = 30"), [], insert(3, 30), insert(4, 30)),
]


@dataclass
class Level:
    """A way to run transactions on one server."""

    connect: Callable[[], Session]
    begin: list[str]

    def play(self, anomaly: Anomaly, pause_seconds: float) -> History:
        """Runs the steps in order. One that takes longer than the pause counts as blocked, and is overtaken."""
        history, names = History(), sorted({name for name, _ in anomaly.steps})
        with ExitStack() as stack:
            sessions = {name: stack.enter_context(self.connect()) for name in names}
            pending: dict[str, list[Future[None]]] = {name: [] for name in names}
            for name, sql in anomaly.steps:
                statements = [sql] if pending[name] else [*self.begin, sql]
                step = sessions[name].thread.submit(run_step, sessions[name], name, statements, history)
                pending[name].append(step)
                wait([steps[-1] for steps in pending.values() if steps], pause_seconds)
            for steps in pending.values():
                for step in steps:
                    step.result()
        return history


def run_step(session: Session, name: str, statements: list[str], history: History) -> None:
    if name in history.aborted:
        return
    try:
        for sql in statements:
            rows = session.run(sql)
            if sql.startswith("SELECT"):
                history.reads[name].append([value for (value,) in rows])
            elif sql == "COMMIT":
                history.committed.add(name)
    except SqlError as error:
        if not error.is_conflict():
            raise
        history.aborted.add(name)
        # A failed COMMIT has already ended the transaction.
        with suppress(SqlError):
            session.run("ROLLBACK")
