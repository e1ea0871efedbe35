"""Runs a plan, and checks the server after each step."""

from collections import Counter
from contextlib import ExitStack

from control import Control
from devices import Database, Stage
from embedding import ClientError
from harness.cases import require_compared
from harness.evidence import scratch_directory
from harness.sessions import SqlError
from plans import Plan, Step, smaller
from states import Fault, require, require_equal, state_of
from users import OfflineUser, User
from versions import NAMES

ORPHAN = ("BEGIN", "INSERT INTO book (id, author, title) VALUES ('probe', 'nobody', 'probe')", "ROLLBACK")


class History:
    """A finished run. `fault` is the first rule that it broke, and `version` the schema that it reached."""

    def __init__(self, stage: Stage, plan: Plan) -> None:
        self.stage, self.plan = stage, plan
        self.log = [f"The schema is that after {NAMES[plan.version]}, in the dialect {plan.dialect}."]
        self.fault: Fault | None = None
        self.cases: Counter[str] = Counter()
        with ExitStack() as resources:
            directory = resources.enter_context(scratch_directory())
            control = Control(f"{directory}/control.db", plan.dialect, plan.version)
            resources.callback(control.db.close)
            try:
                self.run(resources, resources.enter_context(stage.database()), control)
            except Fault as fault:
                self.fault = fault
            except (ClientError, SqlError, BrokenPipeError, TimeoutError) as error:
                self.fault = Fault(f"unexpected {type(error).__name__}", error)
            self.version = control.version

    def __str__(self) -> str:
        return "\n".join([*self.log, f"Fault: {self.fault}"])

    def run(self, resources: ExitStack, server: Database, control: Control) -> None:
        [objects] = control.read("SELECT sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY type <> 'table'")
        rows = [sql for it in self.plan.rows if not control.attempt(sql := it.sql(control.schema))]
        self.log += [f"    {sql};" for sql in rows]
        server.read("BEGIN", *(sql for (sql,) in objects), *rows, "COMMIT")
        users = {}
        for number in sorted({step.device for step in self.plan.steps}):
            device = self.stage.device(self.plan.clients[number], server, self.plan.node)
            resources.callback(device.delete)
            users[number] = (OfflineUser if device.kind.pushes else User)(device, server, control, self.log)
        for step in [*self.plan.steps, *(Step(number, "settle") for number in users)]:
            self.log.append(
                f"Device {step.device} ({self.plan.clients[step.device]}): {step.action} {step.way}".strip()
            )
            user = users[step.device]
            user.case = "compared"
            getattr(user, step.action)(*([step] if step.way else []))
            self.cases[user.case] += 1
            require_equal(state_of(server, control.schema), state_of(control, control.schema), "the server")
            probe(server)
        [verdict] = server.read("PRAGMA integrity_check")
        require(verdict == [("ok",)], "the database is corrupt", verdict)
        if len(self.stage.nodes) > 1:
            server.converge()

    def shrunk(self) -> "History":
        """Returns a history with fewer steps that breaks the same rule."""
        assert self.fault
        best = self
        for size in (12, 4, 1):
            needed = 0
            while plans := list(smaller(best.plan, size))[needed:]:
                other = History(self.stage, plans[0])
                if other.fault and other.fault.args[0] == self.fault.args[0]:
                    best = other
                else:
                    needed += 1
        return best


def check_cases(cases: Counter[str]) -> None:
    require_compared(cases, skipped_percent_max=10, excused_percent_max=10)


def probe(server: Database) -> None:
    """Checks that the foreign keys of other sessions follow those sessions' own setting."""
    require(not accepts(server, *ORPHAN), "another session has lost its foreign keys")
    require(accepts(server, "PRAGMA foreign_keys = OFF", *ORPHAN), "another session cannot turn off foreign keys")


def accepts(server: Database, *statements: str) -> bool:
    try:
        server.read(*statements)
    except SqlError as error:
        if "FOREIGN KEY" not in error.message:
            raise
        return False
    return True
