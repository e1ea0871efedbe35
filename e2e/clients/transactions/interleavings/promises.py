"""The promises of docs/transactions.md that a history can break without an oracle."""

from collections.abc import Iterator
from itertools import permutations

from harness.sessions import LOCK_WAIT_TIMEOUT

from .grammar import SERIALIZABLE
from .history import CONSTRAINT, NAME_ERRORS, Event, Failure, History, Transaction
from .script import ROLLBACK, Role


def broken_promises(history: History) -> Iterator[Failure]:
    transactions = history.transactions
    for event in history.events:
        if kind := wrong_outcome(event, transactions[event.transaction], history):
            yield Failure(kind, f"{event} gives {event.answer}")
    for holder, other in permutations(transactions.values(), 2):
        # In a serial session, a locking read outside a transaction is a plain one.
        if other.begin or history.script.mode.is_concurrent:
            yield from shared_locks(holder, other)


def wrong_outcome(event: Event, transaction: Transaction, history: History) -> str | None:
    answer, statement = event.answer, event.statement
    if (statement == ROLLBACK and answer.error) or (event.is_open and (event.is_batched or statement == ROLLBACK)):
        return "ROLLBACK does not end the transaction"
    if answer.is_conflict:
        return needless_conflict(event, transaction, history)
    if answer.error == LOCK_WAIT_TIMEOUT and "NOWAIT" in statement.sql:
        return None
    if answer.error and (answer.error not in (CONSTRAINT, *NAME_ERRORS) or statement.role in (Role.BEGIN, Role.END)):
        return f"error {answer.error}"
    if transaction.begin and statement.role is not Role.END and event.is_open is False and not event.is_batched:
        return "a transaction ends by itself"
    return None


def needless_conflict(event: Event, transaction: Transaction, history: History) -> str | None:
    mode = history.script.mode
    has_turn = transaction.begin == SERIALIZABLE or any(one.statement.pins for one in transaction.events)
    if "while holding a lock" in event.answer.message and not has_turn:
        return "a lock is taken from its holder"
    if event.is_batched and not mode.is_mysql:
        is_upgrade = transaction.begin == "BEGIN" and not transaction.is_read_only
        return "conflict in a whole deferred batch" if is_upgrade else "conflict in a whole batch"
    is_snapshot = transaction.begin not in ("BEGIN IMMEDIATE", "BEGIN CONCURRENT") or not mode.is_concurrent
    if transaction.is_read_only and is_snapshot and not any(one.statement.pins for one in transaction.events):
        # A snapshot has an idle limit, also where locks have none.
        is_due = history.script.pauses or has_changed_tables(transaction, history)
        return None if is_due else "conflict in a snapshot whose tables are unchanged"
    # As in SQLite, a deferred transaction that has read may be unable to write after another's commit.
    is_deferred = transaction.begin == "BEGIN" and not mode.is_mysql
    return None if mode.is_concurrent or is_deferred else "conflict in a serial transaction"


def has_changed_tables(transaction: Transaction, history: History) -> bool:
    """Whether another session has changed the definition of a table that it reads, while it was open."""
    read = {word for event in transaction.events for word in event.statement.words}
    tables = read & {table.name for table in history.script.catalog}
    # An index is named after its table.
    names = tables | {f"{table}_v" for table in tables}
    return any(
        event.statement.role is Role.SCHEMA and event.statement.words & names and event.sent <= transaction.ended
        for other in history.transactions.values()
        if other.ended >= transaction.events[0].sent
        for event in other.in_effect()
    )


def shared_locks(holder: Transaction, other: Transaction) -> Iterator[Failure]:
    """Locking reads of `other` that return a row which `holder` has locked, and goes on to commit with."""
    if not holder.is_committed:
        return
    for event in other.body:
        if not event.granted or event.answered >= holder.ended:
            continue
        if event.is_batched and event.sent != event.answered:
            # The round in which the statement ran is unknown.
            continue
        for earlier in holder.in_effect(event.answered):
            pairs = ((held, key) for held in earlier.granted for key in event.granted)
            is_shared = any(held.conflicts_with(key) and held.condition == key.condition for held, key in pairs)
            if is_shared and earlier.answered < event.answered:
                is_pinned = any(one.statement.pins for one in other.body if one.sent <= event.sent)
                kind = "two holders of one lock" + (", one of them pinned" if is_pinned else "")
                yield Failure(kind, f"{event} returns a row that is locked by {earlier}")
