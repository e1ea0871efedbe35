"""Planted faults prove that the counters and the comparison work on the daemon under test, in every position."""

from dataclasses import replace

from .cases import Case, Position, cases_of, parent_cases
from .contents import Contents
from .measuring import Job, Servers
from .shapes import searches
from .tables import Column, ForeignKey, Index, Key, Protocol, Spread, Table, Type
from .verdicts import Verdict

ROWS = 1000
COLUMNS = (
    Column("id", "INTEGER", Type.NUMBER, Spread.SERIAL),
    Column("thread", "INTEGER", Type.NUMBER, Spread.GROUPED),
    Column("org", "INTEGER", Type.NUMBER, Spread.TENANT),
)
INDEXES = (Index(Key.PRIMARY, ("id",)), Index(Key.PLAIN, ("thread",)))


def prove_oracle(servers: Servers, protocol: Protocol) -> None:
    plants = _searches(protocol) + _foreign_keys(protocol)
    for (fault, _, expected), outcomes in zip(plants, servers.measure([it for _, it, _ in plants]), strict=True):
        for it in outcomes:
            if it.verdict != expected:
                raise AssertionError(
                    f"with {fault}, the verdict must be `{expected}`, and is `{it.verdict}`: {it.kind}: "
                    f"{it.case.statement()}; the node has {it.ours}, and the reference {it.theirs}. {it.difference}"
                )
    print(f"{protocol}: the oracle finds the planted faults in all {len(Position)} positions", flush=True)


def _searches(protocol: Protocol) -> list[tuple[str, Job, Verdict]]:
    table = Table(protocol, "planted", "planted", COLUMNS, 1, INDEXES)
    contents, unindexed = Contents(table, ROWS), Contents(replace(table, indexes=INDEXES[:1]), ROWS)
    equality = next(it for it in searches(contents) if it.shape == "equality" and it.index == INDEXES[1])
    cases = list({it.position: it for it in cases_of(table, equality)}.values())
    assert {it.position for it in cases} == set(Position) - {Position.FOREIGN_KEY}
    drop = "DROP INDEX i1 ON t" if protocol == Protocol.MYSQL else "DROP INDEX i1"
    group = f"thread = {contents.value(COLUMNS[1], contents.middle)}"
    # As many rows match as before, so only the rows themselves show this fault in a write.
    renumber = f"UPDATE t SET id = -id WHERE {group}"
    updates = [it for it in cases if it.position in (Position.READ, Position.UPDATE, Position.JOINED_UPDATE)]
    return [
        ("no fault", Job(contents, cases[:1]), Verdict.FLAT),
        ("no index on the node", Job(contents, cases, [drop]), Verdict.GROWS),
        ("no index on the node, and parameters", Job(contents, _with_parameters(cases), [drop]), Verdict.GROWS),
        ("no index on either side", Job(unindexed, cases), Verdict.EXCUSED),
        ("rows missing on the node", Job(contents, cases, [f"DELETE FROM t WHERE {group}"]), Verdict.WRONG),
        ("other rows on the node", Job(contents, updates, [renumber]), Verdict.WRONG),
    ]


def _foreign_keys(protocol: Protocol) -> list[tuple[str, Job, Verdict]]:
    """In MySQL a foreign key always has an index, so its action is made to change most rows, unseen by MariaDB."""
    is_mysql = protocol == Protocol.MYSQL
    key = ForeignKey("parent1", ("org" if is_mysql else "thread",), "CASCADE", "CASCADE")
    contents = Contents(Table(protocol, "planted", "planted", COLUMNS, 1, INDEXES, (key,)), ROWS)
    cases = [it for it in parent_cases(contents, key, with_children=True) if "cascade" in it.shape or not is_mysql]
    job = Job(contents, cases + _with_parameters(cases), [] if is_mysql else ["DROP INDEX i1"])
    return [("a scan in a foreign key's action", job, Verdict.GROWS)]


def _with_parameters(cases: list[Case]) -> list[Case]:
    return [replace(it, has_parameters=True) for it in cases]
