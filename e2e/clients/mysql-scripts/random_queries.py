"""Generates tables, and queries of them with the marks that spellings.py reads."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

COLUMNS = {"number": ["a", "a", "b", "id"], "text": ["s"], "price": ["p"], "date": ["d"]}
# No two texts are equal under a collation, because a server may return either of two equal ones.
VALUES = {
    "number": ["0", "1", "2", "3", "5", "7", "-1"],
    "text": ["'x'", "'Yew'", "'oak'", "'it''s'", "'élm'", "'m.n'", "'?'", "''"],
    "price": ["0.00", "1.50", "2.00", "7.25", "-3.10"],
    "date": ["'2024-01-31'", "'2024-02-29'", "'1999-12-31'"],
}
FORMS = {
    "number": [
        *["(<number>+<number>)", "<number>*<number>", "ABS(<number> - <number>)", "(<condition>)", "YEAR(<date>)"],
        *["COALESCE(<number>, <number>)", "CHAR_LENGTH(<text>)", "IF(<condition>,<number>,<number>)"],
        *["CASE WHEN <condition> THEN <number> END", "NULLIF(<number>, <number>)", "(SELECT COUNT(*) <related>)"],
        "(SELECT MAX({$r!a}) <related>)",
    ],
    "text": [
        *["CONCAT(<text>,<text>)", "IFNULL(<text>, <text>)", "LEFT(<text>, {2})", "CONCAT(<text>, <number>)"],
        *["CASE <number> WHEN {1} THEN <text> ELSE <text> END", "DATE_FORMAT(<date>, {'%Y'})"],
    ],
    "price": ["(<price> + <number>)", "ROUND(<price>, {2})", "COALESCE(<price>, <price>)", "ABS(<price>*{2})"],
    "date": ["DATE_ADD(<date>, INTERVAL {1} DAY)", "LAST_DAY(<date>)", "COALESCE(<date>, <date>)"],
    "condition": [
        *["<number> = <number>", "<number>><number>", "<number> <=> <number>", "<text> <> <text>", "<text>=<text>"],
        *["<price> <= <price>", "<date> >= {'2024-02-01'}", "<text> LIKE {'%e%'}", "<text> IS NOT NULL"],
        *["<number> IN ({1}, {3}, <number>)", "<number> BETWEEN {1} AND <number>", "NOT (<condition>)"],
        *["(<condition> OR <condition>)", "<condition> AND <condition>", "EXISTS (SELECT {1} <related>)"],
        *["<number> IN (SELECT {$r!b} <related>)", "<number> NOT IN (SELECT {$r!a} <related>)"],
    ],
}
SOURCES = [
    *[("@t", ["t."]), ("@t", ["t."]), ("@u", ["u."]), ("@t JOIN @u USING (a)", ["t!", "u!"])],
    *[("@t LEFT JOIN @u ON {{$t!a} = {$u!b}}", ["t!", "u!"]), ("@t JOIN @u ON {$t!s}={$u!s}", ["t!", "u!"])],
]


@dataclass
class Query:
    text: str
    # The kind of each column's values.
    kinds: list[str]
    # Every plan of MySQL returns the rows in the same order.
    is_ordered: bool = False


def tables(draw: Random) -> Iterator[str]:
    """All tables have the same columns, so a name that a subquery lacks binds to the query around it."""
    collation = draw.choice(["", " COLLATE utf8mb4_general_ci", " COLLATE utf8mb4_bin"])
    for name in "turw":
        key = draw.choice(["", ", KEY (a)", ", KEY (s)", ", KEY (b, a)"])
        columns = "id INT AUTO_INCREMENT PRIMARY KEY, a INT, b BIGINT, s VARCHAR(200), p DECIMAL(12,2), d DATE"
        yield f"CREATE TABLE {name} ({columns}{key}){collation}"
        kinds = ["number", "number", "text", "price", "date"]
        rows = (", ".join(draw.choice([*VALUES[kind], "NULL"]) for kind in kinds) for _ in range(draw.randint(3, 8)))
        yield f"INSERT INTO {name} (a, b, s, p, d) VALUES " + ", ".join(f"({row})" for row in rows)
    targets = (f"number{at} BIGINT, text{at} TEXT, price{at} DECIMAL(12,2), date{at} DATE" for at in range(3))
    yield f"CREATE TABLE sink ({', '.join(targets)}){collation}"


def constant(draw: Random, kind: str) -> str:
    value = draw.choice(VALUES[kind])
    return f"{{DATE({value})}}" if kind == "date" else f"{{{value}}}"


def expression(draw: Random, kind: str, sources: list[str], depth: int) -> str:
    if kind == "related":
        return "FROM @r WHERE {$r!id} > " + draw.choice(["{2}", f"{{${draw.choice(sources)[0]}!a}}"])
    if kind != "condition" and (depth <= 0 or draw.random() < 0.55):
        column = f"{{${draw.choice(sources)}{draw.choice(COLUMNS[kind])}}}"
        return column if draw.random() < 0.8 else constant(draw, kind)
    form = draw.choice(FORMS[kind])
    return "{" + re.sub(r"<([a-z]+)>", lambda slot: expression(draw, slot[1], sources, depth - 1), form) + "}"


def select_list(items: list[str]) -> str:
    return ", ".join(f"{item}~c{at}" for at, item in enumerate(items))


def select(draw: Random, kinds: list[str]) -> str:
    shape = draw.choice(["plain", "plain", "distinct", "distinct", "groups", "totals", "constants"])
    if shape == "constants":
        return "SELECT " + select_list([constant(draw, kind) for kind in kinds])
    source, names = draw.choice(SOURCES)
    items = [expression(draw, kind, names, 2) for kind in kinds]
    rest = f" WHERE {expression(draw, 'condition', names, 2)}" if draw.random() < 0.6 else ""
    if shape in ("groups", "totals"):
        for at, kind in enumerate(kinds):
            function = draw.choice(["MIN", "MAX", *(["COUNT", "SUM"] if kind == "number" else [])])
            items[at] = f"{{{function}({items[at]})}}"
    if shape == "groups":
        items[0] = f"{{${names[0]}{draw.choice(COLUMNS[kinds[0]])}}}"
        rest += f" GROUP BY {draw.choice([items[0], '{1}'])}" + draw.choice(["", " HAVING {{COUNT(*)} < {3}}"])
    return f"SELECT {'DISTINCT ' * (shape == 'distinct')}{select_list(items)} FROM {source}{rest}"


def first_occurrences(draw: Random, kinds: list[str]) -> str:
    """A UNION or a DISTINCT of rows that arrive in a known order."""
    columns = [draw.choice(COLUMNS[kind]) for kind in kinds]
    if draw.random() < 0.5:
        items = select_list([f"{{{column}}}" for column in columns])
        return f"SELECT DISTINCT {items} FROM (SELECT * FROM @t ORDER BY {{$t.id}} DESC LIMIT 6) AS n"
    items = select_list([f"{{$t.{column}}}" for column in columns])
    parts = [f"SELECT {items} FROM @t WHERE {{$t.id}} = {draw.randint(1, 6)}" for _ in range(draw.randint(1, 3))]
    return " UNION ".join([*parts, "SELECT " + ", ".join(constant(draw, kind) for kind in kinds)])


def query(draw: Random) -> Query:
    kinds = draw.choices(list(COLUMNS), [5, 4, 1, 1], k=draw.choice([1, 1, 2, 3]))
    limit = draw.choice(["", " LIMIT 1", " LIMIT 3", " LIMIT 1, 2"])
    if draw.random() < 0.15:
        return Query(first_occurrences(draw, kinds) + limit, kinds, is_ordered=True)
    text = select(draw, kinds)
    for _ in range(draw.choice([0, 0, 0, 1, 1, 2])):
        part = draw.choice(["%s", "(%s)"]) % select(draw, kinds)
        text += f" {draw.choice(['UNION', 'UNION', 'UNION ALL', 'EXCEPT', 'INTERSECT'])} {part}"
    if draw.random() < 0.6:
        return Query(text, kinds)
    order = ", ".join(f"{{{at + 1}}}{draw.choice(['', ' DESC'])}" for at in range(len(kinds)))
    return Query(f"{text} ORDER BY {order}{limit}", kinds, is_ordered=True)
