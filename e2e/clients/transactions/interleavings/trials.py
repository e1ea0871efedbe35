"""Runs scripts on a node, judges them, and keeps the counts."""

from collections import Counter
from contextlib import ExitStack
from functools import cached_property
from http.client import HTTPException
from typing import NamedTuple, Self

from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import mariadb
from harness.servers import QUIET, shipped_limits
from harness.sizes import repeat
from pymysql import MySQLError

from .databases import SUSPENSION_SECONDS, InnoDB, Sqlite, Tidegate
from .grammar import CONSISTENT_SNAPSHOT, SERIALIZABLE
from .history import Event, Failure, History
from .innodb import Parted, differs_from_innodb
from .promises import broken_promises
from .script import Mode, Script
from .serial import Undecided, has_no_serial_order
from .shrinking import shrink, transcript
from .stepping import Stuck, play

NODE = (QUIET, "--synchronous=normal")
PATIENCE = ("--transaction-permit-idle=25s", "--permit-wait=100s", "--stream-idle=100s")
MARIADB = (
    "--innodb-log-file-size=16M",
    "--innodb-file-per-table=0",
    "--innodb-flush-method=nosync",
    "--innodb-stats-persistent=0",
    "--debug-no-sync",
)
UNDECIDED = "seeds with too many orders to judge"
BROKEN = "the node does not go on"
# A failure can depend on which of the node's pooled connections a session gets.
UNSTEADY_ATTEMPTS = 3
# The patience with which a failure is confirmed, if a wait in its history was only guessed.
CONFIRMATION_SECONDS = 2


class Trial(NamedTuple):
    history: History
    failure: Failure | None
    # Why the verdict is incomplete, if it is.
    caveat: str | None = None


class Trials:
    """Owns a pair, and MariaDB once a script needs it."""

    def __init__(self) -> None:
        self.stack = ExitStack()
        self.node_stack = self.stack.enter_context(ExitStack())
        self.counts: Counter[str] = Counter()
        self.extra_errors: Counter[str] = Counter()

    def __enter__(self) -> Self:
        self.start_node()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def start_node(self) -> None:
        # Only the limits on pinned and serial transactions are longer, because a busy machine would reach those.
        with shipped_limits():
            copies = self.node_stack.enter_context(checked_pair(*NODE, "--ack=0", *PATIENCE))
        self.tidegate = Tidegate(copies.primary, copies)

    @cached_property
    def innodb(self) -> InnoDB:
        return InnoDB(self.stack.enter_context(mariadb(*MARIADB)), self.stack)

    def judge(self, script: Script) -> Trial:
        history = History(script)
        try:
            play(self.tidegate, history)
        except (Stuck, RuntimeError, OSError, HTTPException, MySQLError) as error:
            failure = Failure(BROKEN, f"{error!r}\n{self.tidegate.node.log()[-1000:]}")
            # The exception keeps the broken pair from being checked.
            self.node_stack.__exit__(type(error), error, None)
            self.start_node()
            return Trial(history, failure)
        if broken := next(broken_promises(history), None):
            return Trial(history, broken)
        caveat = None
        try:
            try:
                is_followed = script.mode is Mode.MYSQL_CONCURRENT
                if is_followed and any(event.is_batched for event in history.events):
                    # A batch does not tell in which round each of its statements ran.
                    caveat = "seeds with batches, which are not followed on MariaDB"
                elif is_followed and (different := differs_from_innodb(history, self.innodb)):
                    return Trial(history, different)
            except Parted:
                caveat = "seeds followed on MariaDB only up to a wait that the node need not have"
            oracle = self.innodb if script.mode.is_mysql else Sqlite()
            return Trial(history, has_no_serial_order(history, oracle), caveat)
        except Undecided:
            return Trial(history, None, UNDECIDED)

    def run(self, script: Script) -> Trial:
        """Judges a script and counts its outcomes."""
        self.tidegate.has_guessed = False
        trial = self.judge(script)
        if trial.failure and self.tidegate.has_guessed and script.mode is Mode.MYSQL_CONCURRENT:
            # Only the judges of this mode rely on the round in which a statement takes effect.
            self.tidegate.patience = CONFIRMATION_SECONDS
            trial = self.judge(script)
            self.tidegate.patience = SUSPENSION_SECONDS
        history = trial.history
        errors = retryable_errors(history)
        self.counts.update(
            {
                "seeds": 1,
                "transactions": len(history.transactions),
                "statements": len(history.events),
                "statements that waited": sum(event.sent != event.answered for event in history.events),
                "transactions with a retryable error": len(errors),
            }
        )
        self.counts["skipped" if trial.caveat == UNDECIDED else "excused" if trial.caveat else "compared"] += 1
        if trial.caveat:
            self.counts[trial.caveat] += 1
        if errors and script.mode.is_mysql:
            self.count_extra_errors(script, errors)
        return trial

    def count_extra_errors(self, script: Script, errors: list[Event]) -> None:
        """MariaDB runs the script with its own waits. It may choose another victim, so only the excess counts."""
        reference = History(script)
        play(self.innodb, reference)
        theirs = [event.transaction for event in retryable_errors(reference)]
        self.counts["seeds with more retryable errors than on MariaDB"] += len(errors) > len(theirs)
        extra = sorted(errors, key=lambda event: event.transaction not in theirs)[len(theirs) :]
        # These two are serializable here, and not on MariaDB or by other locks.
        strict = {SERIALIZABLE, CONSISTENT_SNAPSHOT} & {one.begin for one in reference.transactions.values()}
        self.counts["of those, seeds without SERIALIZABLE or a consistent snapshot"] += bool(extra) and not strict
        for event in extra:
            cause = "deadlock" if "a deadlock was found" in event.answer.message else "conflict"
            kind = f"{event.answer.error} {cause}" if event.answer.is_conflict else str(event.answer.error)
            self.extra_errors[f"{kind} at {event.statement.feature}"] += 1

    def report(self, trial: Trial, seed: int) -> str:
        """The shortest script that was found to fail in the same way."""
        kind = trial.failure and trial.failure.kind

        attempts = 1

        def fails(script: Script) -> bool:
            nonlocal trial
            for _ in range(attempts):
                again = self.judge(script)
                if again.failure and again.failure.kind == kind:
                    trial = again
                    return True
            return False

        if kind != BROKEN:
            if not all(fails(trial.history.script) for _ in range(UNSTEADY_ATTEMPTS)):
                attempts = UNSTEADY_ATTEMPTS
            shrink(trial.history.script, fails)
        heading = f"{trial.history.script.mode.value}, {repeat(seed)}: {kind}"
        return f"-- {heading}\n{transcript(trial.history)}\n-- {trial.failure and trial.failure.detail}\n"

    def require_compared(self, mode: Mode) -> None:
        """A seed counts as excused if it has a serial order, but was not followed on MariaDB to its end."""
        excused = 55 if mode is Mode.MYSQL_CONCURRENT else 0
        require_compared(self.counts, skipped_percent_max=5, excused_percent_max=excused)

    def summary(self) -> str:
        lines = [f"{number:8} {what}" for what, number in self.counts.items()]
        if extra := self.extra_errors.total():
            total = self.counts["transactions"]
            lines.append(
                f"{extra:8} transactions ({extra / total:.2%}) with a retryable error that MariaDB does not have"
            )
            lines += [f"{number:12} ({number / total:.2%}) {kind}" for kind, number in self.extra_errors.most_common()]
        return "\n".join(lines)


def retryable_errors(history: History) -> list[Event]:
    """One for each transaction that has any."""
    return list({event.transaction: event for event in history.events if event.answer.is_retryable}.values())
