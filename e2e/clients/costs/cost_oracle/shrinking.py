"""A failing case is reduced to the indexes, foreign keys and columns without which it would pass."""

import re
from dataclasses import replace

from .contents import Contents
from .measuring import Job, Servers
from .tables import ForeignKey, Index, Key, Table
from .verdicts import Outcome


def shrunk(servers: Servers, failures: list[Outcome]) -> list[Outcome]:
    """Removes one part after another from each table, and keeps the removals after which the verdict is the same."""
    smallest = list(failures)
    untried = [_removable(it) for it in failures]
    while active := [at for at, parts in enumerate(untried) if parts]:
        jobs = [
            Job(Contents(_without(smallest[at], untried[at].pop()), smallest[at].contents.rows), [smallest[at].case])
            for at in active
        ]
        for at, (outcome,) in zip(active, servers.measure(jobs), strict=True):
            if outcome.verdict == smallest[at].verdict:
                smallest[at] = outcome
    return smallest


def _removable(failure: Outcome) -> list[Index | ForeignKey | None]:
    """The parts are tried from the end. None stands for the columns that nothing uses."""
    indexes = [it for it in failure.table.indexes if it.key != Key.PRIMARY]
    keys = [it for it in failure.table.foreign_keys if not re.search(rf"\b{it.parent}\b", failure.case.form)]
    return [None, *indexes, *keys]


def _without(failure: Outcome, part: Index | ForeignKey | None) -> Table:
    table = failure.table
    indexes = tuple(it for it in table.indexes if it != part)
    keys = tuple(it for it in table.foreign_keys if it != part)
    if part is not None:
        return replace(table, indexes=indexes, foreign_keys=keys)
    used = {name for it in indexes for name in it.columns} | {name for it in keys for name in it.columns}
    columns = tuple(it for it in table.columns if it.name in used or f".{it.name}" in failure.case.form)
    return replace(table, columns=columns, notes=min(table.notes, 1))
