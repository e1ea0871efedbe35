"""Turns a seed into a plan. A plan does not depend on any answer, so it remains valid when steps are removed."""

import itertools
import random
from collections.abc import Iterator
from typing import NamedTuple

from devices import JAVASCRIPT, KINDS
from states import Change, Key
from versions import DIALECTS, FIRST, INTEGERS, REFERENCES, UNIQUE, VERSIONS

STEPS = 30
KEYS = 4
COLUMNS = {table: sorted({column for it in VERSIONS for column in it[table].columns} - {"id"}) for table in FIRST}
SETTINGS = ("PRAGMA foreign_keys = OFF", "PRAGMA foreign_keys = ON", "PRAGMA defer_foreign_keys = ON", "ANALYZE")


class Step(NamedTuple):
    device: int
    action: str
    way: str = ""
    statements: tuple[Change | str, ...] = ()


class Plan(NamedTuple):
    dialect: str
    version: int
    clients: list[str]
    rows: list[Change]
    steps: list[Step]
    node: int = 0


class Planner:
    def __init__(self, seed: int) -> None:
        self.random, self.numbers = random.Random(seed), itertools.count(1)
        # Each history stresses other things, so that an early fault of one kind does not hide the other kinds.
        self.tables = [*FIRST, *self.random.choices(["author", "book", *FIRST], k=2) * 3]
        self.settings = self.random.choice([0, 0, 0.5])
        self.migrations = self.random.choice([0, 2, 5])
        self.local_migrations = self.random.choice([0, 0, 1])

    def plan(self) -> Plan:
        draw = self.random
        pushing = [name for name, kind in KINDS.items() if kind.pushes]
        clients = [draw.choice([name for name in KINDS if name not in pushing])]
        clients += draw.choices([*KINDS, *pushing * 3], k=draw.randint(1, 3))
        share = draw.choice([0, 0.7, 0.9, 0.9])
        rows = [self.change("insert", it, key) for it in FIRST for key in keys(it) if draw.random() < share]
        steps = [self.step(*draw.choice(list(enumerate(clients)))) for _ in range(STEPS)]
        version = max(0, draw.randrange(-1, len(VERSIONS) - 2))
        dialect, node = draw.choice(DIALECTS), draw.randrange(2)
        return Plan("plain" if draw.random() < 0.15 else dialect, version, clients, rows, steps, node)

    def step(self, device: int, client: str) -> Step:
        draw, kind = self.random, KINDS[client]
        weights = {"write": 10, "pull": 4 * kind.has_file, "push": 4 * kind.pushes, "reopen": 0.5}
        weights["enforce_keys"] = 0.5 * kind.pushes
        weights["migrate"] = self.local_migrations if kind.pushes else self.migrations
        [action] = draw.choices(list(weights), list(weights.values()))
        if action != "write":
            return Step(device, action, draw.choice(kind.migrations) if action == "migrate" else "")
        way = draw.choice(kind.writes)
        statements: list[Change | str] = [it for _ in range(draw.randint(1, 2)) for it in self.changes()]
        if way != "calls" and not kind.pushes and draw.random() < self.settings:
            statements.insert(draw.randint(0, len(statements)), draw.choice(SETTINGS))
        if kind != JAVASCRIPT:  # The native client refuses to send it.
            statements = [it for it in statements if it != "ANALYZE"]
        return Step(device, action, way, tuple(statements))

    def changes(self) -> list[Change]:
        """Returns one change, or a row and its new parent in either order."""
        draw = self.random
        table = draw.choice(self.tables)
        [verb] = draw.choices(["insert", "upsert", "replace", "update", "delete"], [2, 4, 1, 4, 2])
        is_new = verb == "insert" and draw.random() < 0.7
        changes = [self.change(verb, table, self.new_key(table) if is_new else draw.choice(keys(table)))]
        for parent in REFERENCES:
            if parent in changes[0].values and draw.random() < 0.2:
                key = changes[0].values[parent] = self.new_key(parent)
                changes.insert(draw.randrange(2), self.change("insert", parent, key))
        return changes

    def change(self, verb: str, table: str, key: Key) -> Change:
        columns = [] if verb == "delete" else COLUMNS[table]
        if verb == "update":
            columns = self.random.sample(columns, (len(columns) + 1) // 2)
        return Change(verb, table, key, {column: self.value(column) for column in columns})

    def value(self, column: str) -> Key | None:
        """A text names its column, so that a value in another column stands out."""
        if column in REFERENCES:
            return self.random.choice([None, *keys(column)])
        if column == "done" and self.random.random() < 0.6:
            return None
        if column in UNIQUE and self.random.random() < 0.25:
            return f"common {column}"
        return f"{column} {next(self.numbers)}"

    def new_key(self, table: str) -> Key:
        return key_of(table, KEYS + next(self.numbers))


def key_of(table: str, number: int) -> Key:
    return number if table in INTEGERS else f"{table[0]}{number}"


def keys(table: str) -> list[Key]:
    return [key_of(table, number + 1) for number in range(KEYS)]


def smaller(plan: Plan, size: int) -> Iterator[Plan]:
    """Yields the plan without each run of `size` steps or first rows, and for 1 also without each statement."""
    for at in reversed(range(0, len(plan.steps), size)):
        yield plan._replace(steps=plan.steps[:at] + plan.steps[at + size :])
    for at in reversed(range(0, len(plan.rows), size)):
        yield plan._replace(rows=plan.rows[:at] + plan.rows[at + size :])
    for at, step in enumerate(plan.steps):
        for place in range(len(step.statements) if size == 1 < len(step.statements) else 0):
            less = step._replace(statements=step.statements[:place] + step.statements[place + 1 :])
            yield plan._replace(steps=[*plan.steps[:at], less, *plan.steps[at + 1 :]])
