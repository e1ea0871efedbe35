"""The report gives a reproduction for each shape that fails, and the shares of failing cases."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from harness.sessions import SqlError

from .cases import Position
from .databases import Statement
from .measuring import Servers
from .shrinking import shrunk
from .tables import Protocol
from .verdicts import Outcome, Verdict


def print_failures(servers: Servers, failures: list[Outcome], scripts: Path | None) -> None:
    """Prints the groups, the largest first. Each reproduction also goes to `scripts`, with its rows."""
    groups = defaultdict(list)
    for it in failures:
        groups[f"{it.table.protocol}: {it.case.shape}: {it.verdict}"].append(it)
    ordered = sorted(groups.items(), key=lambda it: -len(it[1]))
    examples = shrunk(servers, [min(group, key=_complexity) for _, group in ordered])
    for (title, group), example in zip(ordered, examples, strict=True):
        positions = Counter(it.case.position for it in group).most_common()
        print(f"\n-- {title}. Cases: {', '.join(f'{name} {number}' for name, number in positions)}.")
        print(*_reproduction(servers, example), sep="\n")
        if scripts:
            _write_script(scripts / (re.sub(r"\W+", "-", title) + ".sql"), example)


def print_shares(outcomes: list[Outcome]) -> None:
    """A share leaves out the cases that pass only because their work grows in the reference too."""
    _print_table("Position", outcomes, lambda it: f"{it.table.protocol}: {it.case.position}")
    _print_table("Shape", outcomes, lambda it: f"{it.table.protocol}: {it.case.shape}")
    _print_table("Schema", outcomes, lambda it: f"{it.table.protocol}: {it.table.schema}")
    _print_table("Protocol", outcomes, lambda it: it.table.protocol)
    print(_line("both", outcomes))


def _print_table(heading: str, outcomes: list[Outcome], key: Callable[[Outcome], str]) -> None:
    print(f"\n| {heading} | Failing, of single tables | Failing, of all |\n|---|--:|--:|")
    for name in sorted(set(map(key, outcomes))):
        print(_line(name, [it for it in outcomes if key(it) == name]))


def _line(name: str, outcomes: list[Outcome]) -> str:
    return f"| {name} | {_share([it for it in outcomes if it.case.position.is_single_table])} | {_share(outcomes)} |"


def _share(outcomes: list[Outcome]) -> str:
    verdicts = Counter(it.verdict for it in outcomes)
    failing = verdicts[Verdict.GROWS] + verdicts[Verdict.WRONG]
    total = failing + verdicts[Verdict.FLAT]
    return f"{failing} of {total}, {100 * failing / total:.1f} %" if total else ""


def _complexity(failure: Outcome) -> tuple[int, bool, int, int]:
    case = failure.case
    return list(Position).index(case.position), case.has_parameters, len(failure.table.indexes), len(case.form)


def _reproduction(servers: Servers, failure: Outcome) -> list[str]:
    table, (sql, values) = failure.table, failure.case.statement()
    lines = [f"-- From {table.name}. {'; '.join(f'{it.name}: {it.spread}' for it in table.columns)}."]
    lines += [f"{it};" for it in table.creation()]
    if "probe" in sql:
        lines.append(f"{table.probe_creation()}; -- 10 rows")
    lines.append(f"{sql};" + f" -- with {values}" * bool(values))
    if failure.difference:
        return [*lines, f"-- Difference: {failure.difference}."]
    ours, theirs = (f"{it.small} and {it.large}" for it in (failure.ours, failure.theirs))
    return [
        *lines,
        f"-- Work at the two sizes: {ours}; in the reference {theirs}.",
        f"-- Plan: {_plan(servers, failure)}",
    ]


def _plan(servers: Servers, failure: Outcome) -> str:
    """Returns the node's own account of its plan, as the case's protocol gives it."""
    is_mysql = failure.table.protocol == Protocol.MYSQL
    sql, values = (failure.case.with_literals(), []) if is_mysql else failure.case.statement()
    with closing(servers.ours(failure.table.protocol)) as database:
        database.script(_setup(failure))
        try:
            rows = database.run(Statement(f"EXPLAIN {'' if is_mysql else 'QUERY PLAN '}{sql}", values)).rows
        except SqlError as error:
            return error.message
    if is_mysql:
        return "; ".join(f"{row[2]}: type {row[4]}, key {row[6]}" for row in rows if row[2])
    return "; ".join(row[-1] for row in rows)


def _write_script(path: Path, failure: Outcome) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{it};\n" for it in [*_setup(failure), failure.case.with_literals()]))


def _setup(failure: Outcome) -> list[str]:
    return [*failure.table.creation(), failure.table.probe_creation(), *failure.contents.filling(is_large=True)]
