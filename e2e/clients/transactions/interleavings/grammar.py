"""The script of a seed. It has few tables, few keys and a random share of the features, so that statements collide."""

from dataclasses import replace
from functools import cache
from itertools import count
from math import ceil
from random import Random
from string import Template

from .forms import TERMS, catalog, forms
from .script import COMMIT, ROLLBACK, Key, Mode, Role, Script, Statement, Step

GROUPS = [{"item", "item_2"}, {"tag", "tag_2"}, {"pair", "pair_2"}, {"counter", "counter_2"}, {"parent", "child"}]
SEARCH_GROUPS = [{"doc", "ext"}, {"ft", "ask"}]
# The share of the seeds that have a feature, where that does not depend on the seed.
SHARES = {
    "read": 1,
    "match": 0.9,
    "for update": 0.6,
    "insert": 0.6,
    "delete": 0.6,
    "ignore": 0.5,
    "update": 0.5,
    "pin": 0.3,
    "log": 0.15,
    "insert select": 0.15,
    "locking write": 0.1,
    "joined delete": 0.3,
    "own schema": 0.12,
    "other schema": 0.12,
    "temporary": 0.12,
    "random": 0.05,
    "large": 0.005,
}
# Transactions of a script, for Hrana and for MySQL. MariaDB cannot follow a long one to its end as often.
LENGTHS = [(12, 28), (8, 16)]
# One seed in so many has a pause, which takes as long as all the others.
PAUSING_SEED = 200
SAVEPOINTS = ["SAVEPOINT s", "ROLLBACK TO SAVEPOINT s", "RELEASE SAVEPOINT s"]

READ_COMMITTED = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN"
SERIALIZABLE = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; BEGIN"
CONSISTENT_SNAPSHOT = "START TRANSACTION WITH CONSISTENT SNAPSHOT"
# The first is the usual one.
WRITING = {
    Mode.HRANA_SERIAL: ["BEGIN IMMEDIATE", "BEGIN", "BEGIN EXCLUSIVE"],
    Mode.HRANA_CONCURRENT: ["BEGIN IMMEDIATE", "BEGIN CONCURRENT", "BEGIN", "BEGIN EXCLUSIVE"],
    Mode.MYSQL_SERIAL: ["BEGIN", READ_COMMITTED],
    Mode.MYSQL_CONCURRENT: ["BEGIN", READ_COMMITTED, SERIALIZABLE, CONSISTENT_SNAPSHOT],
}
HRANA_READING = ["BEGIN", "BEGIN READONLY"]
MYSQL_READING = ["BEGIN", "START TRANSACTION READ ONLY", CONSISTENT_SNAPSHOT]


@cache
def forms_with_words(mode: Mode) -> list[tuple[Statement, set[str]]]:
    return [(form, form.words) for form in forms(mode)]


class Grammar:
    def __init__(self, mode: Mode, seed: int) -> None:
        self.mode = mode
        self.random = random = Random(f"{mode.value} {seed}")
        self.numbers = count()
        groups = GROUPS if mode.is_mysql else GROUPS + SEARCH_GROUPS
        absent = set().union(*random.sample(groups, len(groups) - random.choice([1, 1, 1, 1, 2, 3])))
        usable = [form for form, words in forms_with_words(mode) if not words & absent]
        self.features: dict[str, list[Statement]] = {}
        usual = random.choice([0.2, 0.35, 0.6])
        for feature in sorted({form.feature for form in usable}):
            if self.happens(SHARES.get(feature, usual)):
                self.features[feature] = [form for form in usable if form.feature == feature]
        # Few forms of each feature meet each other more often.
        most = random.choice([1, 2, 99])
        for feature, some in self.features.items():
            if feature not in ("read", "temporary", "other schema", "own schema"):
                self.features[feature] = random.sample(some, min(most, len(some)))
        self.ids = random.choice([[1], [1, 4], [1, 4], [1, 2], [1, 2, 3, 4]])
        self.parts = random.choice([[1], [1], [1, 2]])
        self.words = random.choice([["a", "b"], ["a", "b"], ["a", "A", "b", "B"], ["a", "b", "e", "É"], ["o", "Ó"]])
        self.begins = [begin for begin in WRITING[mode][1:] if self.happens(0.25)] + WRITING[mode][:1]
        self.savepoints = random.choice([0, 0, 0.5])
        self.batches = random.choice([0, 0, 0.4])
        self.last_reads = random.choice([0, 0.7])
        self.longest = random.choice([2, 3, 5])
        self.readers = random.choice([0, 0, 0.1, 0.4])
        # Serial transactions take turns. Only a session that begins none can keep passing them.
        self.passers = "" if mode.is_concurrent else random.choice(["", "A", "A"])
        self.singles = random.choice([0.1, 0.4, 0.7])
        self.rereads = mode is Mode.MYSQL_CONCURRENT and seed % 3 == 1

    def happens(self, share: float) -> bool:
        return self.random.random() < share

    def statement(self, session: str, roles: set[Role]) -> Statement:
        pick = self.random.choice
        features = [[form for form in some if form.role in roles] for some in self.features.values()]
        form = pick(pick([some for some in features if some]))
        values = {name: pick(self.ids) for name in "iju"} | {
            "a": pick(self.parts),
            "b": pick([1, 2]),
            "n": pick([0, 1, 2]),
        }
        texts = {"w": pick(self.words), "t": pick(TERMS), "s": session.lower()}

        def fill(text: str) -> str:
            return Template(text).substitute(values, **texts)

        keys = tuple(Key(key.table, fill(key.condition), key.is_exclusive, key.is_kept) for key in form.keys)
        return replace(form, sql=fill(form.sql), keys=keys, mirror=form.mirror and fill(form.mirror))

    def transaction(self, session: str) -> list[Step]:
        random, number = self.random, next(self.numbers)
        roles = {Role.READ, Role.LOCK, Role.WRITE, Role.SCHEMA}
        if session in self.passers or self.happens(self.singles):
            lone = self.statement(session, roles)
            # Outside a transaction, the subquery of a SET is a plain read: it can keep no lock for a later write.
            return [Step(session, number, (replace(lone, keys=()) if lone.feature == "set" else lone,))]
        begin = random.choice(self.begins)
        if self.mode.is_mysql:
            # There a schema statement commits.
            roles.remove(Role.SCHEMA)
        if self.happens(self.readers):
            begin, roles = random.choice(MYSQL_READING if self.mode.is_mysql else HRANA_READING), {Role.READ}
        body = [self.statement(session, roles) for _ in range(random.randint(1, self.longest))]
        if roles == {Role.READ}:
            # Only a text that comes again is read inline.
            body += body[:2]
        if self.happens(self.last_reads):
            # It shows what a replay has made of the transaction.
            body.append(self.statement(session, {Role.READ}))
        if self.rereads and roles != {Role.READ}:
            # The same query before and after its writes shows whether it has kept its moment.
            body = [query := self.statement(session, {Role.READ}), *body, query]
        if self.happens(self.savepoints):
            places = sorted(random.randint(0, len(body)) for _ in SAVEPOINTS)
            for place, sql in reversed(list(zip(places, SAVEPOINTS, strict=True))):
                if sql == SAVEPOINTS[0] or self.happens(0.7):
                    body.insert(place, Statement("savepoint", Role.SAVEPOINT, sql))
        opening = Statement("begin", Role.BEGIN, begin)
        if self.happens(self.batches):
            return [Step(session, number, (opening, *body, COMMIT))]
        return [Step(session, number, (one,)) for one in (opening, *body, ROLLBACK if self.happens(0.12) else COMMIT)]

    def script(self) -> Script:
        random = self.random
        # A slow session has few transactions, each of which spans several of the others.
        speeds = {session: random.choice([1, 1, 4]) for session in "ABCD"[: random.randint(2, 4)]}
        length = random.randint(*LENGTHS[self.mode.is_mysql]) / sum(speeds.values())
        programs = {
            session: [step for _ in range(ceil(length * speed)) for step in self.transaction(session)]
            for session, speed in speeds.items()
        }
        steps: list[Step] = []
        burst = random.choice([1, 2, 2, 5])
        # Sessions that pause after a write or a lock, and the step at which they go on.
        paused: dict[str, int] = {}
        pauses = random.choice([0, 0.3, 0.6])
        while sessions := [session for session, program in programs.items() if program]:
            sessions = [one for one in sessions if paused.get(one, 0) <= len(steps)] or [
                min(sessions, key=paused.__getitem__)
            ]
            (session,) = random.choices(sessions, [len(programs[session]) for session in sessions])
            program = programs[session]
            for _ in range(min(random.randint(1, burst), len(program))):
                steps.append(step := program.pop(0))
                is_inside = program and program[0].transaction == step.transaction
                if is_inside and step.statements[0].role in (Role.WRITE, Role.LOCK) and self.happens(pauses):
                    paused[session] = len(steps) + random.randint(3, 12)
                    break
        return Script(self.mode, catalog(self.mode, random), tuple(steps), self.mode.is_mysql and self.happens(0.5))


def generate_batches(mode: Mode, seed: int) -> Script:
    """Returns a script in which one session sends only whole transactions."""
    grammar = Grammar(mode, seed)
    grammar.batches, grammar.singles, grammar.passers = 1, 0, ""
    script = grammar.script()
    return replace(script, steps=tuple(step._replace(session="A") for step in script.steps))


def generate(mode: Mode, seed: int) -> Script:
    pauses = mode is Mode.MYSQL_CONCURRENT and seed % PAUSING_SEED == PAUSING_SEED - 1
    return replace(Grammar(mode, seed).script(), pauses=pauses)
