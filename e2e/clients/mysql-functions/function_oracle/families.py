"""All forms, and the calls of a seed."""

import re
from collections.abc import Iterator
from random import Random

from .calls import Call, Row, make_call
from .forms import dates, documents, numbers, others, queries, strings
from .values import random_row

FAMILIES = {
    "dates": dates,
    "json": documents,
    "numbers": numbers,
    "others": others,
    "queries": queries,
    "strings": strings,
}


def rows_of(seed: int) -> list[Row]:
    random = Random(seed)
    return [random_row(random) for _ in range(4)]


def calls_of(seed: int, family: str | None = None, pattern: str = "") -> Iterator[Call]:
    """One for each form. A call does not depend on which others are selected."""
    for module in [FAMILIES[family]] if family else FAMILIES.values():
        for form in module.FORMS:
            if re.search(pattern, form):
                yield make_call(form, module.POOLS, Random(f"{seed} {form}"))
