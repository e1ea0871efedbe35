"""Expressions that make a statement invalid. SQLite has the last word: a statement that it accepts is no case."""

from .dice import Dice
from .schemas import TWIN, Schema, is_column
from .scopes import Scope

# `{c}` is a column of the query, `{a}` the alias of its source, `{n}` a name that two sources have, and `{t}` a table.
COMMON = {
    "aggregate": ("max({c})", "min({c})", "sum({c})", "count({c})", "group_concat({c})", "avg({c})"),
    "nested aggregate": ("max(min({c}))", "sum(count({c}))", "count(1 + max({c}))"),
    "window": ("row_number() OVER ()", "max({c}) OVER ()", "rank() OVER (ORDER BY {c})"),
    "aggregate in a window": (
        "rank() OVER (ORDER BY max({c}))",
        "sum(count({c})) OVER ()",
        "count(*) OVER (PARTITION BY min({c}))",
    ),
    "nested window": ("max(rank() OVER ())", "sum(rank() OVER ()) OVER ()", "rank() OVER (ORDER BY rank() OVER ())"),
    "misused window": (
        "row_number()",
        "lag({c})",
        "abs({c}) OVER ()",
        "count(*) OVER absent",
        "count(DISTINCT {c}) OVER ()",
    ),
    "frame": (
        "count(*) OVER (ORDER BY {c} ROWS BETWEEN CURRENT ROW AND 1 PRECEDING)",
        "count(*) OVER (ORDER BY {c} ROWS BETWEEN UNBOUNDED FOLLOWING AND CURRENT ROW)",
        "count(*) OVER (RANGE 1 PRECEDING)",
    ),
    "unknown column": ("absent", "{a}.absent", "absent.id", "(SELECT absent FROM {t})"),
    "unknown table": ("(SELECT 1 FROM absent)", "EXISTS (SELECT absent.* FROM {t})"),
    "ambiguous column": ("{n}",),
    "unknown function": ("absent({c})",),
    "arguments": (
        "abs({c}, 1)",
        "lower()",
        "nullif({c})",
        "ifnull({c}, 1, 2)",
        "substr({c})",
        "length({c}, 1)",
        "replace({c}, 'a')",
    ),
    "aggregate's arguments": (
        "sum({c}, 1)",
        "count({c}, 1)",
        "max()",
        "sum(*)",
        "rank({c}) OVER ()",
        "lag() OVER ()",
        "ntile() OVER ()",
    ),
    "row value": (
        "(({c}, 1) + 1)",
        "(({c}, 1) = 1)",
        "(({c}, 1) < (1, 2, 3))",
        "({c} IN ((1, 2)))",
        "abs(({c}, 1))",
        "(({c}, 1) IN (1, 2))",
    ),
    "subquery's columns": (
        "(1 + (SELECT 1, 2))",
        "({c} IN (SELECT 1, 2 FROM {t}))",
        "(({c}, 1) IN (SELECT 1 FROM {t}))",
    ),
    "collation": ("({c} COLLATE absent = 'a')", "({c} COLLATE absent)"),
}
SQLITE_ONLY = {
    "quoted name": ('"absent"', '{a}."absent"', "[absent]"),
    "filter": ("abs({c}) FILTER (WHERE 1)", "count(*) FILTER (WHERE max({c}))", "rank() FILTER (WHERE 1) OVER ()"),
    "SQLite's rules": (
        "coalesce({c})",
        "RAISE(IGNORE)",
        "group_concat(DISTINCT {c}, '-')",
        "abs({c} ORDER BY 1)",
        "likelihood({c}, 2)",
    ),
}
# These are the mistakes that people make most.
WEIGHTS = {"aggregate": 8, "unknown column": 4, "window": 2}
# A rewrite may drop the fault from these without reading it.
DISGUISES = (
    "{}",
    "coalesce(1, {})",
    "CASE WHEN 0 THEN {} END",
    "(1 OR {})",
    "(0 AND {})",
    "({} IS NULL)",
    "(NULL = {})",
)


def faulty_expression(dice: Dice, scope: Scope, schema: Schema) -> tuple[str, str]:
    """Returns the description of a fault, and its expression."""
    columns = [it.sql for source in scope.sources for it in source.columns if is_column(it.sql)] or ["absent.id"]
    names = [it.partition(".")[2] for it in columns]
    faults = COMMON if schema.is_mysql else COMMON | SQLITE_ONLY
    name = dice.form(**{it: WEIGHTS.get(it, 1) for it in faults})
    column, ambiguous = dice.pick(columns), dice.pick([it for it in names if names.count(it) > 1] or ["absent"])
    sql = dice.pick(faults[name]).format(
        c=column, a=column.partition(".")[0], n=ambiguous, t=f"{schema.tables[0]}{TWIN}"
    )
    return f"{name} in {scope.clause}", dice.pick(DISGUISES).format(sql) if dice.chance(0.25) else sql
