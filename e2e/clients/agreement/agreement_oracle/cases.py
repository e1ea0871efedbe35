"""Generates a case: a query with the other ways to ask it, a write, or an invalid statement."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from .queries import Queries, Query
from .schemas import TWIN, Column, Expression, Kind, Table
from .scopes import Scope, Source

# This number moves a key beyond those of all rows.
SHIFT = 1000
SINK = Table("sink", (Column("n", Kind.INTEGER, "BIGINT"), Column("s", Kind.TEXT, "TEXT")), (), ())


@dataclass
class Case:
    sql: str
    views: dict[str, str] = field(default_factory=dict)
    query: Query | None = None
    # This query reads the table that a write changes.
    check: str = ""
    fault: str = ""
    is_bound: bool = False
    # These are the query without its last condition, and with that condition true, false and NULL.
    partitions: list[str] = field(default_factory=list)
    # This is the query with that condition as its last result, where no index can serve it.
    flagged: str = ""
    # One twin lacks the index of this name.
    index: str = ""

    def view_creation(self) -> list[str]:
        return [f"CREATE VIEW {name} AS {sql}" for name, sql in self.views.items()]

    def used(self, tables: Iterable[Table]) -> list[Table]:
        text = self.text()
        return [it for it in tables if f"{it}{TWIN}" in text]

    def text(self) -> str:
        return " ".join([*self.views.values(), self.sql])


class Cases(Queries):
    def case(self) -> Case:
        self.theme = self.dice.form(
            none=1, groups=3, joins=2, subqueries=2, derived=2, windows=1.5, limits=1.5, sets=1.5
        )
        self.ornament = self.dice.pick((0.05, 0.05, 0.3, 0.3, 1.0))
        case = self.write() if self.dice.chance(0.18) else self.read()
        is_bound = not self.is_mysql and self.dice.chance(0.3)
        return replace(case, views=self.views, fault=self.fault, is_bound=is_bound)

    def read(self) -> Case:
        query = self.query(Scope("results"))
        case = Case(self.with_common_tables(str(query)), query=query)
        if case.sql.count("SELECT") == 1 and not re.search(r"JOIN|\ba9\b", case.sql) and self.dice.chance(0.5):
            case.sql = re.sub(r"\ba0\.| AS a0\b", "", case.sql)
        condition = query.having if query.is_grouped else query.where
        if condition and not query.has_windows and not query.tail:
            whole = replace(query, order="", limit="")

            def asked(test: str, of: Query = whole) -> str:
                return self.with_common_tables(
                    str(replace(of, having=test) if of.is_grouped else replace(of, where=test))
                )

            case.partitions = [asked(it) for it in ("", condition, f"NOT ({condition})", f"({condition}) IS NULL")]
            # A result cannot name another.
            inlined = re.sub(r"(?<![.\w])x\d\b", lambda it: f"({whole.results[it[0]]})", condition)
            flag = Expression(f"CASE WHEN {inlined} THEN 1 ELSE 0 END", Kind.INTEGER)
            case.flagged = asked("", replace(whole, results=whole.results | {"flag": flag}))
        return case

    def write(self) -> Case:
        table = self.dice.pick(self.tables)
        form = self.dice.form(delete=4, update=5, insert=3)
        if form == "insert":
            return self.insertion(table)
        name = f"{table}{TWIN}"
        target = Source.of(table, name, name, self.is_mysql)
        rows = Scope("WHERE").over(target)
        everything, others = self.tables, [it for it in self.tables if it is not table]
        # MySQL lets a write read its own table only in a subquery in FROM.
        self.tables = others if self.is_mysql else everything
        joins = ""
        if self.dice.chance(0.25 * (self.is_mysql or form == "update")):
            if self.is_mysql:
                joins, rows = self.joined(rows, target)
            else:
                source, inner = self.joined(rows)
                joins, rows = f" FROM {source}", rows.over(target, *inner.sources)
        where = self.selection(rows.at("WHERE"), target, everything)
        if joins and not self.is_mysql:
            link, is_lookup = self.link(rows, target, rows.sources[1])
            where = f"{link} AND {where}"
            rows = rows.over(target, replace(rows.sources[1], determined_by=name * is_lookup), *rows.sources[2:])
        # SQL leaves open whether a subquery in SET or RETURNING sees the rows that the statement has changed.
        self.tables, self.may_share = others, False
        if form == "delete":
            sql = f"DELETE {name} FROM {joins}" if joins else f"DELETE FROM {name}"
        else:
            assignment = self.assignment(self.determined(rows, {name}).at("SET"), table)
            sql = (
                f"UPDATE {joins or name} SET {name}.{assignment}"
                if self.is_mysql
                else f"UPDATE {name} SET {assignment}{joins}"
            )
        sql += f"\nWHERE {where}"
        own = Scope("ORDER BY", has_subqueries=False).over(target)
        if self.dice.chance(0.2 * (self.is_mysql and not joins and bool(own.identity))):
            sql += f" ORDER BY {self.term(own)}{self.direction()}, {', '.join(own.identity)} LIMIT 2"
        if self.dice.chance(0.25 * (not self.is_mysql)):
            # SQLite can return a whole real of the changed row as an integer.
            values = tuple(it for it in own.values if it.kind != Kind.REAL)
            sql += f" RETURNING {self.any_value(Scope('RETURNING', values, sources=(target,), has_subqueries=False))}"
        return Case(self.with_common_tables(sql), check=f"SELECT * FROM {name}")

    def selection(self, rows: Scope, target: Source, tables: list[Table]) -> str:
        """Returns the condition of a write, which often takes its rows from a whole query."""
        if not self.dice.chance(0.5):
            return self.condition(rows)
        value = self.dice.pick([*(it[0] for it in target.keys), *target.indexed] or target.columns)
        self.tables = tables
        query = self.query(rows.inner(is_correlated=False), [value.kind])
        listing = f"SELECT {next(iter(query.results))} FROM ({query}) AS chosen" if self.is_mysql else query
        return f"{value} {'NOT ' * self.dice.chance(0.25)}IN ({listing})"

    def assignment(self, scope: Scope, table: Table) -> str:
        """No assignment violates a key, which the twin without keys would not notice."""
        keyed = {name for key in table.keys for name in key}
        columns = {
            it.name: it
            for it in table.stored()
            if it.kind == Kind.INTEGER or not (it.name in keyed or it.kind == Kind.JSON)
        }
        if self.dice.is_faulty("assignment"):
            self.fault = "assignment"
            return self.dice.pick(
                ("absent = 1", f"{table.columns[0].name} = (1, 2)", f"{table.columns[0].name} = (SELECT 1, 2)")
            )
        if not columns:
            return f"{table.columns[0].name} = {table}{TWIN}.{table.columns[0].name}"
        column = columns[self.dice.pick(list(columns))]
        if column.name in keyed:
            return f"{column.name} = {table}{TWIN}.{column.name} + {SHIFT}"
        value = self.value(scope, column.kind)
        value = f"substr({value}, 1, 20)" if self.is_mysql and column.kind == Kind.TEXT else value
        return f"{column.name} = {value if column.is_nullable else f'coalesce({value}, {self.constant(column.kind)})'}"

    def insertion(self, table: Table) -> Case:
        name, names = f"{SINK}{TWIN}", ["n", "s"]
        shifted = {
            it.name for it in table.stored() if it.kind == Kind.INTEGER and any(it.name in key for key in table.keys)
        }
        if all(shifted & set(key) for key in table.keys) and self.dice.chance(0.3):
            # The statement reads the table that it fills.
            name, names = f"{table}{TWIN}", [it.name for it in table.stored()]
            rows = Scope("WHERE").over(Source.of(table, "a0", "", self.is_mysql))
            results = ", ".join(f"a0.{it}" + f" + {SHIFT}" * (it in shifted) for it in names)
            query = f"SELECT {results} FROM {name} AS a0 WHERE {self.condition(rows)}"
        else:
            query = str(self.query(Scope("results", level=1), [Kind.INTEGER, Kind.TEXT]))
        if self.dice.is_faulty("INSERT"):
            self.fault, names = "columns of INSERT", self.dice.pick((names[1:], [*names[1:], "absent"]))
        return Case(
            f"INSERT INTO {name} ({', '.join(names)}) {self.with_common_tables(query)}", check=f"SELECT * FROM {name}"
        )
