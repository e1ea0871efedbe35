"""Cases run on a node and on a reference, each at two sizes.

Several tables are measured in step, each in databases of its own, so that one report of the node's usage has the
work of one case for each of them.
"""

import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from itertools import count

from harness.mysql import MySql, mariadb
from harness.servers import QUIET, Node, single_node
from harness.sessions import SqlError

from .cases import Case, Position
from .contents import Contents
from .databases import (
    Database,
    HranaDatabase,
    MariaDatabase,
    MeteredDatabase,
    Result,
    SqliteDatabase,
    Statement,
    Usage,
    order,
)
from .tables import Protocol, Table, Type
from .verdicts import Answer, Outcome, Work, difference

# Each table takes two connections to MariaDB, which allows 151.
TABLES_AT_ONCE = 24
# InnoDB's statistics are made once and from all pages, so that its plans are the same in every run.
MARIADB_FLAGS = ("--innodb-stats-auto-recalc=OFF", "--innodb-stats-persistent-sample-pages=100000")


@dataclass(frozen=True)
class Job:
    contents: Contents
    cases: Sequence[Case]
    # These statements run after the filling, on the node alone.
    planted: Sequence[str] = ()


class Servers:
    def __init__(self, node: Node, resources: ExitStack) -> None:
        self.node, self.usage = node, Usage(node)
        self._resources = resources
        self._mariadb_port = 0
        self._names = (f"costs{number}" for number in count())

    def measure(self, jobs: Sequence[Job]) -> list[list[Outcome]]:
        """Returns the outcomes of each job's cases."""
        outcomes = []
        for first in range(0, len(jobs), TABLES_AT_ONCE):
            with ExitStack() as stack:
                trials = [Trial(self, job, stack) for job in jobs[first : first + TABLES_AT_ONCE]]
                for at in range(max(len(it.job.cases) for it in trials)):
                    _run_in_step([it for it in trials if at < len(it.job.cases)], at)
                outcomes += [list(it.outcomes()) for it in trials]
            if len(jobs) > TABLES_AT_ONCE:
                print(f"{len(outcomes)} of {len(jobs)} tables are measured", file=sys.stderr)
        return outcomes

    def ours(self, protocol: Protocol) -> Database:
        name = next(self._names)
        return MeteredDatabase(self.usage, name) if protocol == Protocol.MYSQL else HranaDatabase(self.node, name)

    def reference(self, protocol: Protocol) -> Database:
        if protocol == Protocol.HRANA:
            return SqliteDatabase()
        return MariaDatabase(self.mariadb_port(), next(self._names))

    def mariadb_port(self) -> int:
        """Starts MariaDB when it is first needed."""
        if not self._mariadb_port:
            server = self._resources.enter_context(mariadb("--innodb-log-file-size=32M", *MARIADB_FLAGS))
            self._mariadb_port = server.mysql_port
            with MySql(server.mysql_port) as session:
                session.run("SET GLOBAL innodb_flush_log_at_trx_commit = 0")
        return self._mariadb_port


@contextmanager
def servers(*node_arguments: str) -> Iterator[Servers]:
    with single_node(QUIET, "--synchronous=normal", *node_arguments) as node, ExitStack() as resources:
        order(node, "enable")
        yield Servers(node, resources)


class Copy:
    """A copy is a filled database, with the answer and the work of each case that it has run."""

    def __init__(self, database: Database, table: Table, filling: list[str]) -> None:
        self.database = database
        self.answers: list[Answer] = []
        self.totals: list[int] = []
        database.script([*table.creation(), table.probe_creation(), *filling])
        if isinstance(database, MariaDatabase):
            database.script([f"ANALYZE TABLE {', '.join(['t', 'probe', *(it.parent for it in table.foreign_keys)])}"])

    def answer(self, case: Case, *checks: Statement) -> Answer:
        statement = Statement(*case.statement())
        try:
            return self.database.run_and_undo(statement, *checks) if case.is_write else self.database.run(statement)
        except SqlError as error:
            return error

    def remains(self, table: Table, case: Case) -> Answer:
        """Repeats a write, and returns the table's rows after it."""
        answer = self.answer(case, _listing(table, case))
        if isinstance(answer, SqlError):
            return answer
        listing = answer.rows[0][0] or ""
        rows = (listing.decode() if isinstance(listing, bytes) else listing).split(";")
        return Result([(it,) for it in sorted(rows)], 0)

    def work(self, at: int) -> int:
        return self.totals[at + 1] - self.totals[at]


class Trial:
    """A trial holds the four copies of one table. The small one comes first in each pair."""

    def __init__(self, servers: Servers, job: Job, stack: ExitStack) -> None:
        self.job, self.table = job, job.contents.table
        fillings = [list(job.contents.filling(is_large)) for is_large in (False, True)]
        self.ours, self.theirs = (
            [Copy(stack.enter_context(closing(create(self.table.protocol))), self.table, it) for it in fillings]
            for create in (servers.ours, servers.reference)
        )
        for copy in self.ours:
            copy.database.script(job.planted)

    def outcomes(self) -> Iterator[Outcome]:
        for at, case in enumerate(self.job.cases):
            pairs = [
                (ours.answers[at], theirs.answers[at]) for ours, theirs in zip(self.ours, self.theirs, strict=True)
            ]
            if case.is_write:
                pairs.append((self.ours[1].remains(self.table, case), self.theirs[1].remains(self.table, case)))
            found = next(filter(None, (difference(*it, case.is_ordered) for it in pairs)), "")
            is_rejected = any(isinstance(it.answers[at], SqlError) for it in self.theirs)
            ours, theirs = (Work(*(it.work(at) for it in side)) for side in (self.ours, self.theirs))
            yield Outcome(self.job.contents, case, ours, theirs, is_rejected, found)


def _run_in_step(trials: list[Trial], at: int) -> None:
    copies = [(copy, trial.job.cases[at]) for trial in trials for copy in trial.ours + trial.theirs]
    for copy, _ in copies:
        if not copy.totals:
            copy.totals.append(copy.database.work())
    for copy, case in copies:
        copy.answers.append(copy.answer(case))
    for copy, _ in copies:
        copy.totals.append(copy.database.work())


def _listing(table: Table, case: Case) -> Statement:
    """Returns a query that lists each row's identity, and what the write can change, in one value."""
    columns = [it for it in table.columns if it.spread.is_unique][:1] or list(table.columns)
    if case.position == Position.FOREIGN_KEY:
        columns += case.columns
    if table.protocol == Protocol.HRANA:
        cells = [f"quote({it.name})" for it in columns] + ["quote(note1)"] * bool(table.notes)
        return Statement(f"""SELECT group_concat({" || ',' || ".join(cells)}, ';') FROM t""")
    # Texts of different collations cannot be concatenated.
    cells = [f"hex({it.name})" if it.type in (Type.TEXT, Type.ENUM) else it.name for it in columns]
    cells += ["note1"] * bool(table.notes)
    return Statement(f"SELECT group_concat(concat_ws(',', {', '.join(cells)}) SEPARATOR ';') FROM t")
