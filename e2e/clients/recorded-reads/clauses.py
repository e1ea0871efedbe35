"""Finds the outermost clauses of a SELECT, and derives the statements that show what its ORDER BY and LIMIT leave open."""

import re

QUOTED = r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[^`]*`"""
COMMENT = r"/\*.*?\*/|--\s[^\n]*|#[^\n]*"
HEAD = r"\s*SELECT\s+(?:(?:DISTINCT|SQL_CALC_FOUND_ROWS)\s+)*"


class Select:
    """A statement in three parts: the `body`, the `keys` of its ORDER BY, and the `offset` and `limit` of its LIMIT."""

    def __init__(self, sql: str) -> None:
        self.body = re.sub(rf"(?s)({QUOTED})|{COMMENT}", lambda found: found[1] or " ", sql).rstrip("; \t\n")
        self.keys: list[str] = []
        self.offset = 0
        self.limit: int | None = None
        if found := search(r"\bLIMIT\s+(?:(\d+)\s*,\s*)?(\d+)(?:\s+OFFSET\s+(\d+))?", self.body):
            self.offset, self.limit = int(found[1] or found[3] or 0), int(found[2])
            self.body = self.body[: found.start()]
        if found := search(r"\bORDER\s+BY\b", self.body):
            self.keys = split(self.body[found.end() :])
            self.body = self.body[: found.start()]

    def ranked(self) -> str:
        """Returns the body with a last column that numbers its ties, so that the server's own collations decide them."""
        head, source = search(HEAD, self.body), search(r"\bFROM\b", self.body)
        if not head or not source or search(r"\bUNION\b", self.body):
            return f"SELECT *, DENSE_RANK() OVER (ORDER BY {', '.join(self.keys)}) FROM ({self.body}) AS unranked"
        items = split(self.body[head.end() : source.start()])
        keys = ", ".join(resolved(key, items) for key in self.keys)
        return f"{self.body[: source.start()]}, DENSE_RANK() OVER (ORDER BY {keys}) {self.body[source.start() :]}"


def resolved(key: str, items: list[str]) -> str:
    """Replaces a position or an alias with its expression, because a window cannot refer to the select list."""
    named = re.fullmatch(r"(?i)`?(\w+)`?(\s+(?:ASC|DESC))?", key)
    if not named:
        return key
    for position, item in enumerate(items, 1):
        aliased = re.fullmatch(r"(?is)(.*)\sAS\s+`?(\w+)`?", item)
        expression, name = aliased.groups() if aliased else (item, item.rpartition(".")[2].strip("`"))
        if named[1].lower() in (str(position), name.lower()):
            return f"({expression}){named[2] or ''}"
    return key


def outermost(text: str) -> str:
    """Hides what is quoted or in parentheses, and keeps every position."""
    depth, shown = 0, []
    for character in re.sub(rf"(?s){QUOTED}", lambda found: "?" * len(found[0]), text):
        depth += character == "("
        shown.append("?" if depth else character)
        depth -= character == ")"
    return "".join(shown)


def search(pattern: str, text: str) -> re.Match[str] | None:
    return re.search(pattern, outermost(text), re.IGNORECASE)


def split(text: str) -> list[str]:
    return [text[found.start() : found.end()].strip() for found in re.finditer("[^,]+", outermost(text))]
