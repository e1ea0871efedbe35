"""A case is a search in one position of a statement, with literals or with parameters."""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import chain, zip_longest
from random import Random

from .contents import ABSENT, Contents, Value, of_rank
from .shapes import Search, constant, searches
from .tables import Column, ForeignKey, Protocol, Table, Type

CONSTANT = re.compile("«(.*?)»")
OUTER_ROWS = "p.probe_id IN («2», «8»)"
ACTIONS = ("CASCADE", "SET NULL")


class Position(StrEnum):
    READ = "read"
    UPDATE = "update"
    DELETE = "delete"
    JOIN = "join"
    LEFT_JOIN = "left join"
    BESIDE_JOIN = "beside a join"
    JOINED_UPDATE = "joined update"
    EXISTS = "exists"
    SCALAR = "scalar subquery"
    IN = "in a subquery"
    DERIVED = "derived table"
    FOREIGN_KEY = "foreign key"

    @property
    def is_single_table(self) -> bool:
        return self in (Position.READ, Position.UPDATE, Position.DELETE)


@dataclass(frozen=True)
class Case:
    shape: str
    position: Position
    # The search uses these columns of an index.
    columns: tuple[Column, ...]
    form: str
    has_parameters: bool = False
    is_ordered: bool = False

    @property
    def is_write(self) -> bool:
        return not self.form.startswith("SELECT")

    def statement(self) -> tuple[str, list[Value]]:
        if not self.has_parameters:
            return self.with_literals(), []
        texts = CONSTANT.findall(self.form)
        return CONSTANT.sub("?", self.form), [it[1:-1].replace("''", "'") if it[0] == "'" else int(it) for it in texts]

    def with_literals(self) -> str:
        return CONSTANT.sub(r"\1", self.form)


def sampled_cases(contents: Contents, number: int) -> list[Case]:
    """Returns at most so many cases. The positions take turns, so that those with few cases are not crowded out."""
    cases = list(dict.fromkeys(all_cases(contents)))
    Random(contents.table.name).shuffle(cases)
    by_position = defaultdict(list)
    for case in cases:
        by_position[case.position].append(case)
    return [it for it in chain.from_iterable(zip_longest(*by_position.values())) if it][:number]


def all_cases(contents: Contents) -> Iterator[Case]:
    table = contents.table
    cases = [case for search in searches(contents) for case in cases_of(table, search)]
    for key in table.foreign_keys:
        # MariaDB does not count the rows that an action changes, so their number must be the same at both sizes.
        has_few_children = any(table.column(it).spread.is_selective for it in key.columns)
        cases += parent_cases(contents, key, with_children=has_few_children)
    for case in cases:
        yield case
        if CONSTANT.search(case.form):
            yield replace(case, has_parameters=True)


def cases_of(table: Table, search: Search) -> Iterator[Case]:
    for position, form in chain(_reads(table, search), _correlated(table, search), _writes(table, search)):
        is_ordered = bool(search.order) and position in (Position.READ, Position.BESIDE_JOIN)
        yield Case(search.shape, position, search.columns, form, is_ordered=is_ordered)


def parent_cases(contents: Contents, key: ForeignKey, with_children: bool) -> Iterator[Case]:
    """Yields writes to a parent. They all succeed, because a node does not count the work of a statement that fails."""
    columns = tuple(map(contents.table.column, key.columns))
    unused = constant(of_rank(columns[-1], ABSENT - 1 if columns[-1].spread.is_selective else 0))
    writes = {
        "delete": (key.on_delete, f"DELETE FROM {key.parent}"),
        "update": (key.on_update, f"UPDATE {key.parent} SET {columns[-1].name} = {unused}"),
    }
    for verb, (action, write) in writes.items():
        parents = {f"{verb} of a childless parent": contents.childless(key)}
        if with_children and action in ACTIONS:
            parents[f"on {verb} {action.lower()}"] = tuple(contents.value(it, contents.middle) for it in columns)
        for shape, values in parents.items():
            conditions = tuple(f"{it.name} = {constant(value)}" for it, value in zip(columns, values, strict=True))
            yield Case(shape, Position.FOREIGN_KEY, columns, write + _where(conditions))


def _reads(table: Table, search: Search) -> Iterator[tuple[Position, str]]:
    # Rows that tie in the order may differ in their other columns.
    is_determined = not search.order or search.has_total_order()
    results = search.aggregate or ("t.*" if is_determined else ", ".join(f"t.{it.name}" for it in search.order))
    rest = _where(search.conditions) + _order(search, 5)
    yield Position.READ, f"SELECT {results} FROM t{rest}"
    if search.aggregate:
        yield Position.SCALAR, f"SELECT p.probe_id, (SELECT {results} FROM t{rest}) FROM probe p WHERE {OUTER_ROWS}"
        return
    yield Position.DERIVED, f"SELECT d.* FROM (SELECT {results} FROM t{rest}) d"
    if number := next((it for it in table.columns if it.type == Type.NUMBER), None):
        joined = f"t LEFT JOIN probe p ON p.probe_id = t.{number.name}"
        yield Position.BESIDE_JOIN, f"SELECT {results}{', p.probe_id' * is_determined} FROM {joined}{rest}"
    if not search.order:
        name = search.columns[-1].name
        yield Position.IN, f"SELECT p.probe_id FROM probe p WHERE p.{name} IN (SELECT t.{name} FROM t{rest})"


def _correlated(table: Table, search: Search) -> Iterator[tuple[Position, str]]:
    if not search.correlated:
        return
    result = search.aggregate or (f"t.{search.order[0].name}" if search.order else "count(*)")
    subquery = f"SELECT {result} FROM t{_where(search.correlated)}{_order(search, 1)}"
    yield Position.SCALAR, f"SELECT p.probe_id, ({subquery}) FROM probe p WHERE {OUTER_ROWS}"
    if search.aggregate or search.order:
        return
    on = " AND ".join(search.correlated)
    yield Position.JOIN, f"SELECT p.probe_id, t.* FROM probe p JOIN t ON {on} WHERE {OUTER_ROWS}"
    yield Position.LEFT_JOIN, f"SELECT p.probe_id, t.* FROM probe p LEFT JOIN t ON {on} WHERE {OUTER_ROWS}"
    for test in "EXISTS", "NOT EXISTS":
        yield (
            Position.EXISTS,
            f"SELECT p.probe_id FROM probe p WHERE {OUTER_ROWS} AND {test} (SELECT 1 FROM t WHERE {on})",
        )
    if table.notes and table.protocol == Protocol.MYSQL:
        yield Position.JOINED_UPDATE, f"UPDATE t JOIN probe p ON {on} SET t.note1 = «1» WHERE p.probe_id = «2»"
    elif table.notes:
        yield Position.JOINED_UPDATE, f"UPDATE t SET note1 = «1» FROM probe p WHERE {on} AND p.probe_id = «2»"


def _writes(table: Table, search: Search) -> Iterator[tuple[Position, str]]:
    if search.aggregate or (search.order and not search.has_total_order()):
        return
    rest = _where(search.conditions) + _order(search, 5)
    if search.order and table.protocol == Protocol.HRANA:
        # SQLite is usually built without LIMIT in writes, so applications select the keys first.
        key = ", ".join(it.name for it in table.primary_key()) or "rowid"
        rest = f" WHERE {f'({key})' if ',' in key else key} IN (SELECT {key} FROM t{rest})"
    yield Position.DELETE, f"DELETE FROM t{rest}"
    if table.notes:
        yield Position.UPDATE, f"UPDATE t SET note1 = «1»{rest}"


def _where(conditions: tuple[str, ...]) -> str:
    return f" WHERE {' AND '.join(conditions)}" if conditions else ""


def _order(search: Search, limit: int) -> str:
    terms = ", ".join(f"t.{it.name}{' DESC' * search.is_descending}" for it in search.order)
    return f" ORDER BY {terms} LIMIT {limit}" if terms else ""
