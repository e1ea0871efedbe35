"""Runs a script one request at a time. The steps of a session that waits are put off until it is answered."""

import time
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import ExitStack
from typing import NamedTuple

from harness.waiting import DEADLINE_SECONDS

from .connections import Connection
from .databases import Database, final_rows
from .history import Answer, Event, History
from .script import ROLLBACK, Role, Step

# Between looks at the server's list of statements. No verdict depends on these.
FIRST_PAUSE_SECONDS = 0.003
LAST_PAUSE_SECONDS = 0.05


class Stuck(Exception):
    """A statement neither ends nor waits for a session that could release it."""


class Pending(NamedTuple):
    step: Step
    sent: int


def request(connection: Connection, step: Step) -> list[Answer]:
    texts = [statement.sql for statement in step.statements]
    return connection.ask_batch(texts) if texts[1:] else [connection.ask(texts[0])]


class Stepper:
    def __init__(self, database: Database, history: History) -> None:
        self.database = database
        self.history = history
        self.steps = list(history.script.steps)
        self.connections: dict[str, Connection] = {}
        self.pending: dict[Future[list[Answer]], Pending] = {}
        self.round = 0

    def run(self) -> None:
        script = self.history.script
        with ExitStack() as stack:
            for name in script.sessions:
                self.connections[name] = stack.enter_context(self.database.session(script))
            threads = ThreadPoolExecutor(len(self.connections))
            stack.callback(threads.shutdown, wait=False)
            pauses = script.pauses
            while self.steps or self.pending:
                if pauses and self.pending:
                    pauses = False
                    self.database.pause()
                self.round += 1
                if step := self.next_step():
                    self.steps.remove(step)
                    sent = threads.submit(request, self.connections[step.session], step)
                    self.pending[sent] = Pending(step, self.round)
                self.settle()

    def next_step(self) -> Step | None:
        waiting = {pending.step.session for pending in self.pending.values()}
        return next((step for step in self.steps if step.session not in waiting), None)

    def settle(self) -> None:
        """Ends the round."""
        pause, deadline = FIRST_PAUSE_SECONDS, time.monotonic() + DEADLINE_SECONDS
        is_answered = False
        while self.pending:
            # Once the round's own request is answered, the others most likely still wait.
            done = wait(self.pending, 0 if is_answered else pause, FIRST_COMPLETED).done
            is_answered = bool(done)
            for future in [future for future in self.pending if future in done]:
                self.record(self.pending.pop(future), future.result())
            if not done:
                if self.next_step() and self.database.all_wait(len(self.pending)):
                    return
                pause = min(pause * 1.5, LAST_PAUSE_SECONDS)
            if time.monotonic() > deadline:
                raise Stuck(
                    ", ".join(f"{one.step.session}: {one.step.statements[0].sql}" for one in self.pending.values())
                )

    def record(self, pending: Pending, answers: list[Answer]) -> None:
        session, transaction, statements = pending.step
        is_open, is_batched = self.connections[session].is_open, len(statements) > 1
        for statement, answer in zip(statements, answers, strict=False):
            event = Event(session, transaction, statement, answer, pending.sent, self.round, is_open, is_batched)
            self.history.events.append(event)
        if is_open and (is_batched or statement == ROLLBACK):
            # The seed has failed. Others would wait for this transaction for ever.
            self.connections[session].finish([])
        has_more = any(step.transaction == transaction for step in self.steps)
        is_frame = statement.role in (Role.BEGIN, Role.END)
        is_lost = answer.is_conflict or (answer.error and (is_frame or is_open is False))
        if is_lost and not is_batched and statement != ROLLBACK and (has_more or is_frame):
            # As a client would, it gives the transaction up.
            self.steps = [step for step in self.steps if step.transaction != transaction]
            if is_open is not False:
                self.steps.insert(0, Step(session, transaction, (ROLLBACK,)))


def play_alone(database: Database, history: History) -> None:
    """Fills an empty history through one session, which sees its own writes also on a replica."""
    stepper = Stepper(database, history)
    with database.loaded(history.script) as connection:
        for number, step in enumerate(history.script.steps):
            stepper.connections[step.session], stepper.round = connection, number
            stepper.record(Pending(step, number), request(connection, step))
        history.final = final_rows(connection, history.script)


def play(database: Database, history: History) -> None:
    """Fills an empty history."""
    with database.loaded(history.script) as connection:
        Stepper(database, history).run()
        history.final = final_rows(connection, history.script)
