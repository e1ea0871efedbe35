"""Calls that are made from forms, and the statements that run them."""

import re
from dataclasses import dataclass, field
from random import Random
from typing import NamedTuple

from .values import COLUMNS, CONSTANTS, TARGETS, random_constant

PLACES = ("select", "strict", "lax")
Row = dict[str, str]


# An answer has no warning, only notes and notices of deprecation, or a warning about a value.
SILENT, NOTED, WARNED = range(3)


class Answer(NamedTuple):
    """The number of an error, or else a value as the text protocol sends it."""

    error: int
    value: str | None
    warns: int


@dataclass
class Call:
    form: str
    sql: str = ""
    # The column of `w` that a write stores it in.
    target: str = "w_text"
    is_update: bool = False
    # What the slots were filled with.
    arguments: list[str] = field(default_factory=list)

    def columns(self) -> list[str]:
        return re.findall(r"\bc_\w+", self.sql)

    def statement(self, place: str) -> str:
        source = " FROM a" if self.columns() else ""
        if place == "select":
            return f"SELECT {self.sql} AS v{source}"
        if self.is_update:
            return f"UPDATE a SET {self.target} = {self.sql}"
        rows = f"SELECT 1, {self.sql}{source}" if source else f"VALUES (1, {self.sql})"
        return f"REPLACE INTO w (id, {self.target}) {rows}"


@dataclass
class Difference:
    call: Call
    place: str
    verdict: str
    # The values of the columns of `a` that the call reads.
    row: Row
    ours: Answer
    mariadb: Answer
    mysql: Answer


def make_call(form: str, pools: dict[str, list[str]], random: Random) -> Call:
    target = random.choices(list(TARGETS), [weight for _, weight in TARGETS.values()])[0]
    call = Call(form, target="w_bytes" if form[0] == "?" else target, is_update=random.random() < 0.5)

    def fill(text: str) -> str:
        return re.sub(r"\{([a-z][a-z_.]*!?|[^{}]*\|[^{}]*)\}", lambda slot: choose(slot[1]), text)

    def choose(slot: str) -> str:
        if "|" in slot:
            return random.choice(slot.split("|"))
        chosen = fill(random.choice(pools[slot])) if slot in pools else argument(slot, random)
        call.arguments.append(chosen)
        return chosen

    call.sql = fill(form.lstrip("~?"))
    return call


def argument(slot: str, random: Random) -> str:
    table, dot, kind = slot.rstrip("!").rpartition(".")
    if kind == "any" or (not slot.endswith("!") and random.random() < 0.15):
        kind = random.choice(list(CONSTANTS))
    if table or random.random() < 0.45:
        return table + dot + random.choice([name for name, column in COLUMNS.items() if column[0] == kind])
    return "NULL" if random.random() < 0.04 else random_constant(kind, random)
