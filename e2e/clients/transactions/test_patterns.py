"""Eight clients run common patterns of applications. No transaction fails, and the tables agree with the commits."""

import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from random import Random

from harness.mysql import MySql, mariadb
from harness.servers import single_node
from harness.sessions import Rows
from harness.sizes import first_seed, sized

Run = Callable[[str], Rows]
# The statements between BEGIN and COMMIT, for the client of that number.
Work = Callable[[Run, int, Random], None]
THINK_SECONDS = 0.001
CLIENTS = 8
ROWS = 20
TRANSACTIONS = sized(5, 20, 300)


@dataclass
class Pattern:
    title: str
    # By name: the columns, and how many rows to insert with only their id.
    tables: dict[str, tuple[str, int]]
    work: Work
    # Each query counts violations of its condition. `{commits}` is the number of acknowledged commits of `work`.
    conditions: dict[str, str]
    isolation: str = "REPEATABLE READ"
    # If set, one client does the work and the others do this. Their commits do not count.
    beside: Work | None = None


def add_family(run: Run, _client: int, _random: Random) -> None:
    run("INSERT INTO parent (n) VALUES (0)")
    ((parent,),) = run("SELECT LAST_INSERT_ID()")
    for _ in range(3):
        run(f"INSERT INTO child (parent) VALUES ({parent})")
    run(f"UPDATE parent SET n = 3 WHERE id = {parent}")


def read_then_update(run: Run, _client: int, random: Random) -> None:
    counter = random.randint(1, ROWS)
    run(f"SELECT n FROM counter WHERE id = {counter}")
    run(f"UPDATE counter SET n = n + 1 WHERE id = {counter}")


def lock_then_update(run: Run, _client: int, random: Random) -> None:
    counter = random.randint(1, ROWS)
    ((n,),) = run(f"SELECT n FROM counter WHERE id = {counter} FOR UPDATE")
    run(f"UPDATE counter SET n = {n + 1} WHERE id = {counter}")


def take_job(run: Run, _client: int, _random: Random) -> None:
    for (job,) in run("SELECT id FROM job ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"):
        run(f"INSERT INTO done (job) VALUES ({job})")
        run(f"DELETE FROM job WHERE id = {job}")
        run("INSERT INTO job () VALUES ()")


def upsert(new_share: float, run: Run, _client: int, random: Random) -> None:
    name = random.getrandbits(60) if random.random() < new_share else random.randint(1, ROWS)
    run(f"INSERT INTO counter VALUES ('{name}', 1) ON DUPLICATE KEY UPDATE n = n + 1")


def insert_then_select(run: Run, client: int, _random: Random) -> None:
    run(f"INSERT INTO line (client, n) VALUES ({client}, 1)")
    run(f"INSERT INTO line (client, n) SELECT {client}, 2")


def update_then_join(run: Run, client: int, _random: Random) -> None:
    run(f"UPDATE counter SET n = n + 1 WHERE id = {client}")
    ((n,),) = run(f"SELECT c.n FROM counter c JOIN copy ON copy.id = c.id WHERE c.id = {client} FOR UPDATE")
    run(f"UPDATE copy SET n = {n} WHERE id = {client}")


def produce(run: Run, _client: int, _random: Random) -> None:
    run("INSERT INTO outbox () VALUES ()")


def relay(run: Run, _client: int, _random: Random) -> None:
    if ids := [str(event) for (event,) in run("SELECT id FROM outbox WHERE n = 0 ORDER BY id LIMIT 100 FOR UPDATE")]:
        run(f"UPDATE outbox SET n = n + 1 WHERE id IN ({', '.join(ids)})")
        run(f"INSERT INTO round (n) VALUES ({len(ids)})")


NUMBERED = "id INT AUTO_INCREMENT PRIMARY KEY, n INT NOT NULL DEFAULT 0"
NAMED = "id VARCHAR(20) PRIMARY KEY, n INT NOT NULL DEFAULT 0"
COUNTED = {"each commit has counted once": "SELECT SUM(n) - {commits} FROM counter"}
PATTERNS = {
    "family": Pattern(
        "Insert a parent, read its id, insert three children, update the parent",
        {"parent": (NUMBERED, 0), "child": (f"{NUMBERED}, parent INT, FOREIGN KEY (parent) REFERENCES parent (id)", 0)},
        add_family,
        {
            "each commit has added a parent": "SELECT COUNT(*) - {commits} FROM parent",
            "a parent has three children": "SELECT COUNT(*) FROM parent "
            "WHERE n <> 3 OR n <> (SELECT COUNT(*) FROM child WHERE child.parent = parent.id)",
        },
    ),
    "read": Pattern(f"Read, then update, on {ROWS} rows", {"counter": (NUMBERED, ROWS)}, read_then_update, COUNTED),
    "lock": Pattern("The same with `FOR UPDATE`", {"counter": (NUMBERED, ROWS)}, lock_then_update, COUNTED),
    "queue": Pattern(
        "Queue with `SKIP LOCKED`",
        {"job": (NUMBERED, 100), "done": (f"{NUMBERED}, job INT", 0)},
        take_job,
        {
            "no job ran twice": "SELECT COUNT(*) - COUNT(DISTINCT job) FROM done",
            "each commit has run a job": "SELECT COUNT(*) - {commits} FROM done",
            "each job was replaced by one": "SELECT COUNT(*) - 100 FROM job",
        },
    ),
    "upsert": Pattern("Upserts of existing counters", {"counter": (NAMED, ROWS)}, partial(upsert, 0), COUNTED),
    "upsert_new": Pattern("The same, one in five new", {"counter": (NAMED, ROWS)}, partial(upsert, 0.2), COUNTED),
    "insert_select": Pattern(
        "INSERT, then `INSERT … SELECT` into the same table",
        {"line": (f"{NUMBERED}, client INT", 0)},
        insert_then_select,
        {
            "each commit has added two rows": "SELECT COUNT(*) - 2 * {commits} FROM line",
            "one is of each kind": "SELECT SUM(n) - 3 * {commits} FROM line",
        },
    ),
    "join": Pattern(
        "UPDATE, then a join `FOR UPDATE`, on rows of its own",
        {"counter": (NUMBERED, CLIENTS), "copy": (NUMBERED, CLIENTS)},
        update_then_join,
        COUNTED | {"a copy is current": "SELECT COUNT(*) FROM counter c JOIN copy USING (id) WHERE c.n <> copy.n"},
    ),
    "outbox": Pattern(
        f"Outbox relay with `LIMIT 100 FOR UPDATE` at READ COMMITTED, beside {CLIENTS - 1} producers",
        {"outbox": (NUMBERED, 0), "round": (NUMBERED, 0)},
        relay,
        {
            "no event was relayed twice": "SELECT COUNT(*) FROM outbox WHERE n > 1",
            "the events that were read are marked": "SELECT (SELECT SUM(n) FROM outbox) "
            "- (SELECT COALESCE(SUM(n), 0) FROM round)",
        },
        isolation="READ COMMITTED",
        beside=produce,
    ),
}


def run_client(port: int, pattern: Pattern, client: int) -> None:
    work = pattern.beside if pattern.beside and client > 1 else pattern.work
    random = Random(first_seed(1) * CLIENTS + client)
    with MySql(port) as session:

        def run(sql: str) -> Rows:
            rows = session.run(sql)
            time.sleep(THINK_SECONDS)
            return rows

        # Tidegate tells a level that was asked for from its default.
        if pattern.isolation != Pattern.isolation:
            session.run(f"SET SESSION TRANSACTION ISOLATION LEVEL {pattern.isolation}")
        for _ in range(TRANSACTIONS):
            run("BEGIN")
            work(run, client, random)
            session.run("COMMIT")


class Patterns(unittest.TestCase):
    def test_no_concurrent_transaction_fails(self):
        self.run_all(single_node())

    def test_no_transaction_fails_on_mariadb(self):
        self.run_all(mariadb())

    def run_all(self, server):
        port = self.enterContext(server).mysql_port
        for name, pattern in PATTERNS.items():
            with self.subTest(f"{name}: {pattern.title}"), MySql(port) as session:
                for table, (columns, rows) in pattern.tables.items():
                    session.script(f"DROP TABLE IF EXISTS {table}", f"CREATE TABLE {table} ({columns})")
                    if rows:
                        session.run(f"INSERT INTO {table} (id) VALUES " + ", ".join(f"({n + 1})" for n in range(rows)))
                with ThreadPoolExecutor(CLIENTS) as pool:
                    list(pool.map(partial(run_client, port, pattern), range(1, CLIENTS + 1)))
                commits = TRANSACTIONS * (1 if pattern.beside else CLIENTS)
                for condition, sql in pattern.conditions.items():
                    self.assertEqual(session.value(sql.format(commits=commits)), 0, condition)
