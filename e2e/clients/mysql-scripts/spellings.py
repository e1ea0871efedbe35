"""Writes a generated query in equivalent spellings, and puts it into each position that a query can have.

In a generated query, `{…}` encloses an expression, `@t` is a table in FROM, `$t.a` is a column, `$t!a` is a column
that needs its table's name, and `~c` is an optional alias.
"""

import re
from collections.abc import Iterator
from random import Random

from random_queries import COLUMNS

STYLES = ["parentheses", "aliases", "qualification", "case", "quoting", "comments"]
MARKS = re.compile(r"'(?:[^']|'')*'|[{} ]|[@~]\w+|\$\w[.!]\w+|[A-Z_]+")


class Speller:
    """Writes one query in some of the styles."""

    def __init__(self, draw: Random, styles: list[str]) -> None:
        self.draw, self.styles = draw, styles
        self.aliases = {table: table + "1" * self.uses("aliases") for table in "tur"}
        self.closers: list[str] = []

    def spell(self, text: str) -> str:
        return MARKS.sub(lambda mark: self.word(mark[0]), text).replace("DISTINCT (", "DISTINCT(")

    def uses(self, style: str, chance: float = 0.5) -> bool:
        return style in self.styles and self.draw.random() < chance

    def name(self, name: str) -> str:
        return f"`{name}`" if self.uses("quoting") else name

    def alias(self, name: str) -> str:
        return self.draw.choice([" ", " AS "]) + self.name(name)

    def word(self, mark: str) -> str:
        match mark[0]:
            case "{":
                self.closers.append(")" * (self.uses("parentheses") + self.uses("parentheses", 0.1)))
                return "(" * len(self.closers[-1])
            case "}":
                return self.closers.pop()
            case " ":
                return self.draw.choice([" /* , */ ", "\n", "  ", " -- ')\n"]) if self.uses("comments", 0.2) else " "
            case "'":
                return '"' + mark[1:-1].replace("''", "'") + '"' if self.uses("quoting") else mark
            case "~":
                return self.alias(mark[1:]) if self.uses("aliases") else ""
            case "@":
                table, alias = "tidegate." * self.uses("qualification") + self.name(mark[1]), self.aliases[mark[1]]
                return table if alias == mark[1] else table + self.alias(alias)
            case "$":
                column = self.name(mark[3:].upper() if self.uses("case") else mark[3:])
                is_qualified = mark[2] == "!" or self.uses("qualification")
                return f"{self.name(self.aliases[mark[1]])}.{column}" if is_qualified else column
            case _:
                return mark.lower() if self.uses("case") else mark


def spellings(draw: Random, text: str) -> Iterator[str]:
    """The plain spelling, and two that share all styles between them."""
    styles, cut = draw.sample(STYLES, len(STYLES)), draw.randint(1, 3)
    for some in [], styles[:cut], styles[cut:]:
        yield Speller(draw, some).spell(text)


def quoted(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def positions(draw: Random, query: str, kinds: list[str], name: str) -> Iterator[list[str]]:
    """Lists of statements, each of which leaves the tables as they were. `name` is that of the query's first column."""
    table, derived = draw.choice("tw"), f"({query}) x"
    column = name if re.fullmatch(r"[a-zA-Z]\w*", name) else quoted(name)
    own = [f"{table}.{COLUMNS[kind][0]}" for kind in kinds]
    conditions = [
        *(f"{own[0]} {word} (SELECT {column} FROM {derived})" for word in ("IN", "NOT IN")),
        *(f"({', '.join(own)}) {word} ({query})" for word in ("IN", "NOT IN") if "LIMIT" not in query.upper()),
        f"EXISTS ({query})",
        f"NOT EXISTS (SELECT 1 FROM {derived} WHERE {column} = {own[0]})",
        f"{own[0]} = (SELECT MAX({column}) FROM {derived})",
    ]
    yield [f"SELECT * FROM {derived}"]
    yield [f"SELECT {table}.id FROM {table} NATURAL JOIN {derived}"]
    yield [f"SELECT {table}.id, x.* FROM {table} LEFT JOIN {derived} ON x.{column} = {own[0]}"]
    yield [f"WITH x AS ({query}) SELECT * FROM x WHERE {column} IS NOT NULL"]
    if len(kinds) == 1:
        yield [f"SELECT ({query}) AS v"]
    yield from ([f"SELECT id FROM {table} WHERE {condition}"] for condition in conditions)
    for kind in ["VIEW", "TABLE"][: draw.choice([1, 1, 1, 2])]:
        stored = draw.choice([query, query, f"SELECT * FROM {derived}"])
        yield [f"CREATE {kind} v AS {stored}", "SELECT * FROM v", f"DROP {kind} v"]
    for write in f"DELETE FROM {table}", f"UPDATE {table} SET a = a + 1, s = 'new'":
        for condition in draw.sample(conditions, 2):
            yield ["BEGIN", f"{write} WHERE {condition}", f"SELECT * FROM {table}", "ROLLBACK"]
    targets = ", ".join(f"{kind}{at}" for at, kind in enumerate(kinds))
    for rows in query, f"SELECT * FROM {derived}":
        yield ["BEGIN", f"INSERT INTO sink ({targets}) {rows}", f"SELECT {targets} FROM sink", "ROLLBACK"]
