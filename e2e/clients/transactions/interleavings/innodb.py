"""Follows a history of concurrent MySQL transactions on MariaDB, statement by statement in the order of the answers.

MariaDB runs at READ COMMITTED, where it has next to no gap locks and reads the latest commit. The plain reads before a
transaction's first write or lock are compared with the moment of its snapshot instead, and later ones at REPEATABLE READ with
that snapshot and its own rows (`first_snapshot`). No statement waits there: one
that would have to fails at once. The node, which answered at this point, has then passed a lock. That is a failure if
the statement names a row that another transaction has changed, named or locked. Any other lock of InnoDB, such as on a
gap or on a row that a scan has only looked at, ends the comparison without a verdict.
"""

from contextlib import ExitStack
from itertools import groupby, islice, permutations, product
from math import factorial, prod

from harness.sessions import LOCK_WAIT_TIMEOUT, Rows

from .connections import Connection
from .databases import Database, final_rows
from .first_snapshot import FirstSnapshot
from .grammar import CONSISTENT_SNAPSHOT, READ_COMMITTED, SERIALIZABLE
from .history import Answer, Event, Failure, History, Transaction
from .script import Key, Role
from .serial import Undecided

ORDERS_MAX = 48
IMPATIENT = "SET innodb_lock_wait_timeout = 0, lock_wait_timeout = 0, tx_isolation = 'READ-COMMITTED'"


class Parted(Exception):
    """InnoDB waits where the node need not."""


class Follower:
    def __init__(self, history: History, oracle: Database, stack: ExitStack) -> None:
        self.history = history
        self.transactions = history.transactions
        self.outside = stack.enter_context(oracle.loaded(history.script))
        self.sessions: dict[str, Connection] = {}
        for name in history.script.sessions:
            self.sessions[name] = stack.enter_context(oracle.session(history.script))
            self.sessions[name].must(IMPATIENT)
        self.open: list[Transaction] = []
        # What the plain reads of a transaction gave at the moment of its snapshot.
        self.snapshots: dict[Event, Answer] = {}
        # For each committed state since a transaction's first plain read, what all those reads give there.
        self.moments: dict[Transaction, list[dict[Event, Answer]]] = {}
        # Each read has shown these rows of others, and perhaps nothing else.
        self.seen: dict[Transaction, list[tuple[Event, Rows, bool]]] = {}
        self.first: dict[Transaction, FirstSnapshot] = {}
        # The node has answered one of their reads with the newest commit, so their moment has moved.
        self.moved: set[Transaction] = set()
        # These reads after a write must give exactly the first snapshot with the own rows.
        self.exact: set[Event] = set()
        self.round = 0

    def follow(self, events: list[Event]) -> Failure | None:
        for event in events:
            self.round = event.answered
            if failure := self.step(event):
                return failure
            if event.statement.role is Role.END or not self.transactions[event.transaction].begin:
                for transaction in self.moments.keys() & self.open:
                    self.moments[transaction].append(self.plain_reads(transaction))
        self.round += 1
        difference = self.history.final_difference(final_rows(self.outside, self.history.script))
        return Failure("other final rows than on MariaDB", difference) if difference else None

    def step(self, event: Event) -> Failure | None:
        transaction, session = self.transactions[event.transaction], self.sessions[event.session]
        role = event.statement.role
        if role is Role.BEGIN:
            session.must("BEGIN")
            self.open.append(transaction)
            if transaction.begin == CONSISTENT_SNAPSHOT:
                self.take_snapshot(transaction)
        elif role is Role.END or event.answer.is_conflict:
            session.must("COMMIT" if transaction.is_committed else "ROLLBACK")
            self.open = [one for one in self.open if one is not transaction]
        elif not event.answer.is_retryable:
            answers = self.read(event, transaction) if role is Role.READ else [session.ask(event.mirror)]
            if answers[0].error == LOCK_WAIT_TIMEOUT:
                return self.passed_lock(event, transaction)
            if role is Role.WRITE and transaction.begin in ("BEGIN", CONSISTENT_SNAPSHOT):
                self.first_of(transaction).note_write(event, session)
            if not any(event.agrees_with(answer) for answer in answers):
                detail = f"{event} gives {event.answer}, on MariaDB {answers[0]}"
                return Failure(f"another answer than on MariaDB ({event.statement.feature})", detail)
            if role is Role.READ and transaction.begin == "BEGIN" and not self.has_one_moment(event, transaction):
                return Failure("reads of two moments", f"{event} gives {event.answer}")
        return None

    def plain_reads(self, transaction: Transaction) -> dict[Event, Answer]:
        return {it: self.outside.ask(it.mirror) for it in transaction.body if it.statement.role is Role.READ}

    def take_snapshot(self, transaction: Transaction) -> None:
        self.snapshots |= self.plain_reads(transaction)
        self.first_of(transaction).take()

    def first_of(self, transaction: Transaction) -> FirstSnapshot:
        if transaction not in self.first:
            self.first[transaction] = FirstSnapshot(transaction, self.outside)
        return self.first[transaction]

    def has_one_moment(self, event: Event, transaction: Transaction) -> bool:
        """Notes what a read has shown of the rows of others, and returns whether one state fits all such notes."""
        if transaction not in self.moments:
            self.moments[transaction] = [self.plain_reads(transaction)]
        committed = self.outside.ask(event.mirror)
        earlier = transaction.body[: transaction.body.index(event)]
        has_written = any(one.statement.role is Role.WRITE for one in earlier)
        if has_written and event in self.exact:
            # The moment is known to be the first one. The own rows may make the answer equal to a later commit's by chance.
            committed = self.moments[transaction][0][event]
        is_foreign = not has_written or event.agrees_with(committed)
        if not (event.answer.error or committed.error):
            rows = [row for row in event.answer.rows if is_foreign or row in committed.rows]
            self.seen.setdefault(transaction, []).append((event, rows, is_foreign))
        return any(
            all(
                state[one].rows == rows if is_whole else all(row in state[one].rows for row in rows)
                for one, rows, is_whole in self.seen.get(transaction, [])
            )
            for state in self.moments[transaction]
        )

    def read(self, event: Event, transaction: Transaction) -> list[Answer]:
        """The answers that a plain read may have."""
        session = self.sessions[event.session]
        earlier = transaction.body[: transaction.body.index(event)]
        attempts = [one for one in earlier if one.statement.role in (Role.WRITE, Role.LOCK)]
        has_snapshot = transaction.begin not in ("", READ_COMMITTED, SERIALIZABLE)
        if has_snapshot and not attempts:
            if event not in self.snapshots:
                self.take_snapshot(transaction)
            return [self.snapshots[event]]
        if not attempts:
            # Outside the transaction, it takes no metadata lock.
            return [self.outside.ask(event.mirror)]
        newest = session.ask(event.mirror)
        if not has_snapshot:
            return [newest]
        first = self.first_of(transaction)
        first.take()
        answers = first.answers(event, session)
        if answers and transaction not in self.moved and not self.may_lose_snapshot(transaction):
            self.exact.add(event)
            return answers
        if not any(event.agrees_with(answer) for answer in answers):
            self.moved.add(transaction)
        if event in self.snapshots and not any(one.answer.changed for one in transaction.in_effect(event.answered)):
            answers.append(self.snapshots[event])
        return [newest, *answers]

    def may_lose_snapshot(self, transaction: Transaction) -> bool:
        """Returns whether the manual lets its moment move. `has_one_moment` then still applies."""
        first = self.first_of(transaction)
        read = {word for one in transaction.body if one.statement.role is Role.READ for word in one.statement.words}
        tables = read & {table.name for table in self.history.script.catalog}
        return (
            self.history.script.pauses
            or first.has_collided
            or any(one.statement.feature == "large" for one in transaction.body)
            or any(
                one.statement.role is Role.SCHEMA and one.statement.words & tables and one.sent <= self.round
                for other in self.transactions.values()
                if other.ended >= transaction.events[0].sent
                for one in other.events
            )
        )

    def passed_lock(self, event: Event, transaction: Transaction) -> Failure:
        others = [one for one in self.open if one is not transaction]
        statement = event.statement
        if statement.role is Role.SCHEMA:
            tables = statement.words & {table.name for table in self.history.script.tables}
            for held in (one for other in others for one in other.in_effect(self.round)):
                if held.answer.changed and any(key.table in tables and key.is_exclusive for key in held.statement.keys):
                    return Failure("no wait (schema)", f"{event} does not wait for {held}")
            raise Parted
        # A pinned transaction may end the holders of its rows instead of waiting for them.
        has_pinned = any(one.statement.pins and one.sent <= self.round for one in self.history.events)
        if has_pinned and not all(other.is_committed for other in others):
            raise Parted
        for key in (*statement.keys, *event.granted):
            if reason := self.holder_of(key, self.sessions[event.session], others):
                detail = f"{event} does not wait for {key.table} ({key.condition}), {reason}"
                is_serial = transaction.begin in (SERIALIZABLE, CONSISTENT_SNAPSHOT)
                return Failure(f"no wait ({'serial transaction' if is_serial else statement.feature})", detail)
        raise Parted

    def holder_of(self, key: Key, session: Connection, others: list[Transaction]) -> str | None:
        """Why the row has to be waited for."""
        rows = f"FROM {key.table} WHERE {key.condition}"
        clause = "FOR UPDATE" if key.is_exclusive else "LOCK IN SHARE MODE"
        if session.ask(f"SELECT 1 {rows} {clause}").error != LOCK_WAIT_TIMEOUT:
            return None
        if session.ask(f"SELECT * {rows}").rows != self.uncommitted(f"SELECT * {rows}").rows:
            return "which another transaction has changed"
        for held in (one for other in others for one in other.in_effect(self.round)):
            # A write has locked a parent only if it has changed a child. CLIENT_FOUND_ROWS does not tell that.
            counts_found = self.history.script.found_rows and held.statement.feature == "key update"
            has_changed = held.answer.changed and not counts_found
            named = [one for one in held.statement.keys if one.is_kept and (one.is_exclusive or has_changed)]
            for other in (*named, *held.granted):
                if other.conflicts_with(key) and self.uncommitted(f"SELECT 1 {rows} AND {other.condition}").rows:
                    return f"which is locked by {held}"
        return None

    def uncommitted(self, sql: str) -> Answer:
        return self.outside.ask(f"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; {sql}")


def likely_order(event: Event) -> tuple[bool, bool]:
    """Within a round: the victims of deadlocks, the round's request, and those that it has released."""
    return not event.answer.is_conflict, event.sent != event.answered


def differs_from_innodb(history: History, oracle: Database) -> Failure | None:
    """The failure that comes latest, if every order within the rounds has one. Raises `Parted`."""
    rounds = [sorted(events, key=likely_order) for _, events in groupby(history.events, lambda one: one.answered)]
    latest: tuple[int, Failure] | None = None
    tried: list[list[Event]] = []
    for order in islice(product(*map(permutations, rounds)), ORDERS_MAX * 100):
        events = [event for some in order for event in some]
        if any(events[: len(prefix)] == prefix for prefix in tried):
            continue
        if len(tried) == ORDERS_MAX:
            raise Undecided
        with ExitStack() as stack:
            follower = Follower(history, oracle, stack)
            try:
                failure = follower.follow(events)
            except Parted:
                break
        if not failure:
            return None
        tried.append([event for event in events if event.answered <= follower.round])
        if latest is None or follower.round > latest[0]:
            latest = (follower.round, failure)
    else:
        if latest is None or prod(factorial(len(some)) for some in rounds) > ORDERS_MAX * 100:
            raise Undecided
        return latest[1]
    raise Parted
