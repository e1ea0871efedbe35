"""Generates tables that foreign keys and triggers connect in many ways, with rows and with writes to them."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple

from .tables import Protocol

ROWS = 6


class Write(NamedTuple):
    sql: str
    # Otherwise the node may refuse it as too large.
    must_run: bool


@dataclass
class Graph:
    name: str
    # Each table has its columns.
    tables: dict[str, list[str]] = field(default_factory=dict)
    schema: list[str] = field(default_factory=list)
    rows: list[str] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)

    def add_table(self, name: str, columns: dict[str, str], constraints: list[str], suffix: str = "") -> None:
        self.tables[name] = list(columns)
        parts = [f"{column} {kind}" for column, kind in columns.items()] + constraints
        self.schema.append(f"CREATE TABLE {name} ({', '.join(parts)}){suffix}")

    def add_rows(self, name: str, rows: list[list[str]]) -> None:
        self.rows.append(f"INSERT INTO {name} VALUES " + ", ".join(f"({', '.join(it)})" for it in rows))


class Identity(NamedTuple):
    """A primary key has these columns, and these values in the row with a number."""

    columns: dict[str, str]
    forms: tuple[str, ...]

    def values(self, number: int) -> list[str]:
        return [it.format(number) for it in self.forms]


def identities(protocol: Protocol) -> list[Identity]:
    text = "VARCHAR(9)" if protocol == Protocol.MYSQL else "TEXT COLLATE NOCASE"
    number = Identity({"id": "INTEGER"}, ("{0}",))
    return [number, number, Identity({"id": text}, ("'k{0}'",)), Identity({"id": "INT", "part": "INT"}, ("{0}", "7"))]


def ladder(tables: int, parents: int) -> Graph:
    """Each table cascades from so many before it."""
    graph = Graph(f"{tables} tables with {parents} keys each")
    for at in range(tables):
        earlier = range(max(0, at - parents), at)
        keys = [f"FOREIGN KEY (p{it}) REFERENCES t{it} (id) ON DELETE CASCADE" for it in earlier]
        graph.add_table(f"t{at}", {"id": "INTEGER PRIMARY KEY"} | {f"p{it}": "INT" for it in earlier}, keys)
        graph.add_rows(f"t{at}", [[row] * (len(earlier) + 1) for row in "12"])
    graph.writes.append(Write("DELETE FROM t0 WHERE id = 1", must_run=True))
    return graph


def tangle(triggers: int) -> Graph:
    """Each trigger of one table updates that table, under a condition that is false."""
    graph = Graph(f"{triggers} triggers that update their table")
    graph.add_table("t0", {"id": "INTEGER PRIMARY KEY", "v": "INT"}, [])
    graph.add_rows("t0", [["1", "0"]])
    for at in range(triggers):
        body = f"WHEN NEW.v = -{at + 1} BEGIN UPDATE t0 SET v = 0 WHERE id = NEW.id; END"
        graph.schema.append(f"CREATE TRIGGER g{at} AFTER UPDATE ON t0 {body}")
    graph.writes.append(Write("UPDATE t0 SET v = 1 WHERE id = 1", must_run=triggers <= 6))
    return graph


def relay(tables: int) -> Graph:
    """The trigger of each table deletes from the next."""
    graph = Graph(f"{tables} triggers in a row")
    for at in reversed(range(tables)):
        graph.add_table(f"t{at}", {"id": "INTEGER PRIMARY KEY"}, [])
        graph.add_rows(f"t{at}", [["1"], ["2"]])
        if at + 1 < tables:
            body = f"BEGIN DELETE FROM t{at + 1} WHERE id = OLD.id; END"
            graph.schema.append(f"CREATE TRIGGER g{at} AFTER DELETE ON t{at} {body}")
    graph.writes.append(Write("DELETE FROM t0 WHERE id = 1", must_run=tables <= 200))
    return graph


def wide_views(columns: int) -> Graph:
    """Five triggers update their table, and read views whose stars stand for so many columns."""
    graph = tangle(5)
    graph.name = f"5 triggers that read {columns} columns"
    graph.writes = [graph.writes[0]._replace(must_run=columns <= 40)]
    graph.add_table("wide", {f"c{at}": "INT" for at in range(columns)}, [])
    queries = "SELECT * FROM wide", "SELECT * FROM v0 UNION ALL SELECT * FROM v0", "SELECT * FROM v1"
    graph.schema[1:] = [
        graph.schema[-1],
        *(f"CREATE VIEW v{at} AS {it}" for at, it in enumerate(queries)),
        *(it.replace("SET v = 0", "SET v = (SELECT c1 FROM v2)") for it in graph.schema[1:-1]),
    ]
    return graph


class Generator:
    """In an *orderless* graph, nothing can tell in which order a cascade deletes its rows."""

    def __init__(self, protocol: Protocol, seed: int) -> None:
        self.random, self.is_mysql = Random(seed), protocol == Protocol.MYSQL
        self.is_orderless = self.is_mysql or self.random.random() < 0.6
        self.graph = Graph(f"seed {seed}")
        count = self.random.randint(12, 32) if self.is_orderless else self.random.randint(5, 18)
        self.identities = [self.random.choice(identities(protocol)) for _ in range(count)]

    def generate(self) -> Graph:
        for at in range(len(self.identities)):
            self.add_table(at)
        self.add_guard()
        self.graph.add_table("log", {"id": "INTEGER PRIMARY KEY", "what": "TEXT"}, [])
        if not self.is_orderless:
            self.graph.schema += [self.trigger(at) for at in range(self.random.randint(0, 7))]
        self.graph.writes += self.random.sample(list(self.writes()), 6)
        return self.graph

    def parents(self, at: int) -> list[int]:
        earlier = range(max(0, at - 4), at)
        found = self.random.sample(earlier, min(len(earlier), self.random.randint(2, 3)))
        if self.random.random() < 0.15:
            found.append(at)
        # A key to the next table may close a cycle.
        if not self.is_mysql and at + 1 < len(self.identities) and at % 4 == 0 and self.random.random() < 0.3:
            found.append(at + 1)
        return found

    def action(self) -> str:
        rare = ["SET NULL"] if self.is_mysql else ["SET NULL", "SET NULL", "NO ACTION"]
        rare += [] if self.is_orderless else ["RESTRICT", "SET DEFAULT"]
        return self.random.choice(rare) if self.random.random() < 0.12 else "CASCADE"

    def add_table(self, at: int) -> None:
        own, name = self.identities[at], f"t{at}"
        columns, constraints = own.columns | {"v": "INT"}, [f"PRIMARY KEY ({', '.join(own.columns)})"]
        rows, indexes = [[*own.values(row), str(row % 3)] for row in range(1, ROWS + 1)], []
        for parent in self.parents(at):
            identity, action = self.identities[parent], self.action()
            named = {f"p{parent}_{column}": kind.split(" ")[0] for column, kind in identity.columns.items()}
            columns |= named
            clause = f"ON DELETE {action} ON UPDATE {self.random.choice(['CASCADE', 'CASCADE', 'SET NULL'])}"
            if not self.is_mysql and self.random.random() < 0.05:
                clause += " DEFERRABLE INITIALLY DEFERRED"
            listed = ", ".join(named)
            constraints.append(f"FOREIGN KEY ({listed}) REFERENCES t{parent} ({', '.join(identity.columns)}) {clause}")
            if self.random.random() < 0.5:
                indexes.append(f"CREATE INDEX {name}_{parent} ON {name} ({listed})")
            for row in rows:
                values = identity.values(self.random.randint(1, ROWS))
                if not self.is_mysql and self.random.random() < 0.3:
                    values = [it.upper() for it in values]
                is_null = self.random.random() < (0.45 if action in ("CASCADE", "SET NULL") else 0.85)
                row += ["NULL" if is_null else it for it in values]
        suffix = " WITHOUT ROWID" if not self.is_mysql and self.random.random() < 0.15 else ""
        self.graph.add_table(name, columns, constraints, suffix)
        self.graph.schema += indexes
        self.graph.add_rows(name, rows)

    def add_guard(self) -> None:
        """Adds a row that keeps one other from being deleted."""
        parent = self.random.randrange(len(self.identities))
        identity = self.identities[parent]
        listed = ", ".join(identity.columns)
        key = f"FOREIGN KEY ({listed}) REFERENCES t{parent} ({listed}) ON DELETE RESTRICT"
        self.graph.add_table("guard", identity.columns, [key])
        self.graph.add_rows("guard", [identity.values(self.random.randint(1, ROWS))])

    def trigger(self, number: int) -> str:
        table, other = (f"t{self.random.randrange(len(self.identities))}" for _ in range(2))
        event, row = self.random.choice([("DELETE", "OLD"), ("UPDATE", "NEW"), ("UPDATE OF v", "NEW")])
        bodies = [
            f"INSERT INTO log (what) VALUES ('{table} ' || {row}.id)",
            f"UPDATE {other} SET v = 2 WHERE id = {row}.id",
            f"UPDATE {table} SET v = 2 WHERE id = {row}.id",
            f"DELETE FROM {other} WHERE id = {row}.id AND v = 0",
        ]
        return f"CREATE TRIGGER g{number} AFTER {event} ON {table} BEGIN {self.random.choice(bodies)}; END"

    def writes(self) -> Iterator[Write]:
        for at in 0, self.random.randrange(1, 4):
            table, identity = f"t{at}", self.identities[at]
            one, other, new = (identity.values(it)[0] for it in (*self.random.sample(range(1, ROWS + 1), 2), 99))
            conditions = [f"WHERE id = {one}", f"WHERE id IN ({one}, {other})", "WHERE v > 0", ""]
            conditions.append(f"WHERE v IN (SELECT v FROM t{at + 1} WHERE v < 2)")
            if not self.is_mysql:
                conditions.append(f"WHERE id = {other} RETURNING id, v")
            yield from (Write(f"DELETE FROM {table} {it}", self.is_orderless) for it in conditions)
            yield Write(f"UPDATE {table} SET id = {new} WHERE id = {one}", self.is_orderless)
            yield Write(f"UPDATE {table} SET v = 1 WHERE id = {one}", self.is_orderless)
            if not self.is_mysql:
                values = ", ".join(identity.values(2))
                yield Write(f"REPLACE INTO {table} ({', '.join(identity.columns)}) VALUES ({values})", must_run=False)
