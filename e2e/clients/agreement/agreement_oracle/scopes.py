"""What an expression may read at its place in a statement."""

from dataclasses import dataclass, replace

from .schemas import ROW, Expression, Table


@dataclass(frozen=True)
class Source:
    """A table, view or subquery in FROM."""

    alias: str
    sql: str
    columns: tuple[Expression, ...]
    # These are the terms of its keys and indexes, and the conditions of its partial indexes.
    indexed: tuple[Expression, ...] = ()
    conditions: tuple[str, ...] = ()
    keys: tuple[tuple[Expression, ...], ...] = ()
    table: Table | None = None
    # These are the first terms of its keys and indexes, which a plan can search.
    leading: tuple[Expression, ...] = ()
    # Each row of the source with this alias is joined to one row of this source at most.
    determined_by: str = ""

    def __str__(self) -> str:
        return self.alias

    @staticmethod
    def of(table: Table, alias: str, sql: str, is_mysql: bool) -> "Source":
        columns = tuple(it.of(alias) for column in table.columns for it in column.readings(is_mysql))
        kinds = {it.name: it.kind for it in table.columns}
        keys = tuple(tuple(Expression(f"{alias}.{it}", kinds[it]) for it in key) for key in table.keys)
        terms = [it.of(alias) for index in table.indexes for it in index.terms]
        conditions = tuple(it.condition.replace(ROW, f"{alias}.") for it in table.indexes if it.condition)
        firsts = tuple(it[0] for it in keys)
        leading = (*firsts, *(it.terms[0].of(alias) for it in table.indexes))
        return Source(alias, sql, columns, (*firsts, *terms), conditions, keys, table, leading)


@dataclass(frozen=True)
class Scope:
    clause: str
    # Each of these values is determined for each row, or for each group.
    values: tuple[Expression, ...] = ()
    indexed: tuple[Expression, ...] = ()
    conditions: tuple[str, ...] = ()
    outer: tuple[Expression, ...] = ()
    sources: tuple[Source, ...] = ()
    # No two rows or groups are equal in all of these terms. It is empty if no such terms are known.
    identity: tuple[str, ...] = ()
    # An aggregate reads its argument from this scope. There is none where aggregates are not allowed.
    rows: "Scope | None" = None
    has_windows: bool = False
    has_subqueries: bool = True
    # The number of queries that enclose this place.
    level: int = 0

    def at(self, clause: str, has_windows: bool = False) -> "Scope":
        return replace(self, clause=clause, has_windows=has_windows)

    def local(self) -> "Scope":
        return replace(self, outer=())

    def over(self, *sources: Source) -> "Scope":
        """Returns the scope of the joined rows of the sources."""
        return replace(
            self,
            values=tuple(it for source in sources for it in source.columns),
            indexed=tuple(it for source in sources for it in source.indexed),
            conditions=tuple(it for source in sources for it in source.conditions),
            sources=sources,
            identity=tuple(it.sql for one in sources for it in one.keys[0]) if all(it.keys for it in sources) else (),
        )

    def inner(self, is_correlated: bool) -> "Scope":
        """Returns the scope in which a subquery begins."""
        outer = (*self.values, *self.indexed, *self.outer) if is_correlated else ()
        return Scope(self.clause, outer=outer, level=self.level + 1)
