"""Generated rebuilds and drops run through libSQL's clients. The children stay, unless the client has asked for the cascade."""

import json
import random
import sqlite3
import subprocess
from contextlib import closing

import libsql
from harness.sizes import count, repeat, seeds, sized
from tenant_pair import PairTest, run

CHILDREN = "SELECT * FROM child UNION ALL SELECT * FROM grandchild ORDER BY 1"
OFF = ["PRAGMA foreign_keys = OFF", "pragma foreign_keys=0", "PRAGMA foreign_keys = false;", "PRAGMA foreign_keys(no)"]
ON = "PRAGMA foreign_keys = ON"
CONCURRENT = "PRAGMA tidegate_transactions = 'concurrent'"
NOISE = ["SELECT count(*) FROM child", "CREATE TABLE IF NOT EXISTS notes (n)", "UPDATE grandchild SET id = id"]


def schema(parent, action="CASCADE"):
    return [
        f"CREATE TABLE {parent} (id INTEGER PRIMARY KEY, a, b)",
        f"CREATE TABLE child (id INTEGER PRIMARY KEY, p REFERENCES {parent} (id) ON DELETE {action})",
        "CREATE TABLE grandchild (id INTEGER PRIMARY KEY, c REFERENCES child ON DELETE CASCADE)",
        f"INSERT INTO {parent} VALUES (1, 1234, 'x'), (2, 5, NULL), (3, 6, 'z')",
        "INSERT INTO child VALUES (10, 1), (20, 2), (30, NULL)",
        "INSERT INTO grandchild VALUES (100, 10)",
    ]


def quoted(rng, name):
    return rng.choice(['"{}"', "`{}`", "[{}]"]).format(rng.choice([name, name.upper()]))


def creation(rng, table):
    columns = rng.choice(["a TEXT, b", "x, y", "b, a", "a NOT NULL, y BLOB"])
    return f"CREATE TABLE {rng.choice(['', 'IF NOT EXISTS '])}{table} (id INTEGER PRIMARY KEY, {columns})"


def filling(rng, target, source):
    """The values always change. In the last form, the client copies the rows itself."""
    values = "id, " + rng.choice(["a || '!', b", "a + 1, upper(b)", "0, NULL", "-a, coalesce(b, '')"])
    insert = f"{rng.choice(['INSERT', 'REPLACE', 'INSERT OR IGNORE'])} INTO {target} SELECT {values} FROM"
    return rng.choice(
        [
            [f"{insert} {source}"],
            [f"{insert} main.{source} WHERE id < 3"],
            [f"{insert} (SELECT 1), (SELECT * FROM {source})"],
            [f"WITH old AS (SELECT * FROM {source}) {insert} old"],
            [f"{insert} {source} WHERE id = 1", f"{insert} {source} WHERE id > 1"],
            [f"CREATE VIEW seen AS SELECT * FROM {source}", f"{insert} seen", "DROP VIEW seen"],
            [f"CREATE TABLE stage AS SELECT * FROM {source}", f"{insert} stage", "DROP TABLE stage"],
            [f"INSERT INTO {target} VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3)"],
        ]
    )


def rebuild(rng, parent, other):
    """Returns the steps before the DROP TABLE, and those from it on."""
    rename = f"ALTER TABLE {other} RENAME TO {parent}"
    anew = [creation(rng, parent), *filling(rng, parent, other)]
    drop = f"DROP TABLE {rng.choice(['', 'IF EXISTS '])}"
    return rng.choice(
        [
            ([creation(rng, other), *filling(rng, other, parent)], [drop + parent, rename]),
            (
                [creation(rng, "draft"), *filling(rng, "draft", parent), f"ALTER TABLE draft RENAME TO {other}"],
                [drop + parent, rename],
            ),
            ([f"CREATE TABLE {other} AS SELECT * FROM {parent}"], [drop + parent, *anew, drop + other]),
            ([], [drop + parent, creation(rng, parent), f"INSERT INTO {parent} VALUES (1, 1, 1), (2, 2, 2)"]),
            ([f"ALTER TABLE {parent} RENAME TO {other}", *anew], [drop + other]),
        ]
    )


def migration(rng):
    """Returns a schema, the steps of a rebuild before its DROP TABLE, and those from it on."""
    name = rng.choice(["author", "order", "my table", "t1"])
    parent = quoted(rng, name)
    other = quoted(rng, rng.choice([f"{name}_backup", f"{name}_{rng.randrange(3, 999)}", "x y", "people", "archive"]))
    tables = schema(quoted(rng, name), rng.choice(["CASCADE", "SET NULL", "SET DEFAULT"]))
    before, rest = rebuild(rng, parent, other)
    for noise in rng.sample(NOISE, rng.randrange(3)):
        before.insert(rng.randrange(len(before) + 1), noise)
    return tables, before, rest


def with_lost_pragma(rng, before, rest):
    """Returns the steps with a PRAGMA anywhere before the DROP TABLE, and perhaps a transaction around some of them."""
    at = rng.choice([0, rng.randrange(len(before) + 1)])
    steps = [*before[:at], rng.choice(OFF), *before[at:], *rest]
    if rng.random() < 0.5:
        begin, end = sorted(rng.sample(range(at + 1, len(steps) + 1), 2))
        steps[begin:end] = ["BEGIN", *rng.sample(OFF, rng.randrange(2)), *steps[begin:end], "COMMIT"]
    return steps


def sendings(rng, before, rest):
    """Returns the ways of `steps.js`, each with its statements and with what becomes of the children."""
    steps, drop, off = [*before, *rest], [*before, rest[0]], rng.choice(OFF)
    together = rng.choice(["batch", "transaction"])
    mode, begin = rng.sample([CONCURRENT], rng.randrange(2)), rng.choice(["BEGIN", "BEGIN IMMEDIATE"])
    inside = rng.sample([off], rng.randrange(2))
    return [
        ("calls", [off, *steps], "refused"),
        ("calls", [ON, *drop], "refused"),
        ("script", drop, "refused"),
        (together, steps, "refused"),
        # A rebuild that renames the old table is complete with its DROP TABLE.
        (together, [rng.choice([ON, off] if drop != steps else [ON]), *drop], "refused"),
        ("script", [*mode, ON, begin, *steps, "COMMIT"], "refused"),
        (together, [off, *steps], "kept"),
        ("script", [*mode, *rng.sample([ON], rng.randrange(2)), begin, off, *steps, "COMMIT"], "kept"),
        ("script", [off, *steps], "kept"),
        ("migrate", steps, "kept"),
        ("script", [ON, *drop], "cascaded"),
        ("script", [*mode, ON, *before, begin, *inside, rest[0], "COMMIT"], "cascaded"),
        (together, [*drop, "DROP TABLE child", "DROP TABLE grandchild"], "dropped"),
    ]


def in_sqlite(*statements):
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as file:
        for sql in [ON, *statements]:
            file.execute(sql)
        return file.execute(CHILDREN).fetchall()


class Rebuilds(PairTest):
    is_generated = True

    def send(self, rng, name, steps):
        """Returns the first error. Each statement outside a transaction goes to either node, as behind a balancer."""
        connections = [libsql.connect(f"{it.url}/db/{name}/fresh/0ms", isolation_level=None) for it in self.nodes]
        is_inside = False
        try:
            for sql in steps:
                if not is_inside:
                    rng.shuffle(connections)
                is_inside = (is_inside or sql == "BEGIN") and sql != "COMMIT"
                connections[0].execute(sql).fetchall()
        except ValueError as error:
            return str(error)
        return None

    def test_a_rebuild_through_the_native_client_keeps_its_children(self):
        for seed in seeds(1, sized(20, 100, 300)):
            rng = random.Random(seed)
            tables, before, rest = migration(rng)
            steps = with_lost_pragma(rng, before, rest)
            with self.subTest(repeat(seed)):
                name = self.create(*tables)
                error = self.send(rng, name, steps)
                self.assertEqual(run(self.nodes[0], name, CHILDREN), in_sqlite(*tables, *steps), (error, steps))
                if error:
                    # With the PRAGMA inside it, a transaction that has not copied every parent fails for its orphans.
                    spares = "BEGIN" in steps and steps[steps.index("BEGIN") + 1] in OFF
                    self.assertRegex(error, "would lose data" + "|rows would refer to rows" * spares, steps)
                count("compared", 1)
                count("refused", int(error is not None))

    def check(self, driver, node, tables, sending):
        way, steps, fate = sending
        name = self.create(*tables)
        print(json.dumps([f"{node.url}/db/{name}/fresh/0ms/", way, steps]), file=driver.stdin, flush=True)
        error = json.loads(driver.stdout.readline())
        if fate == "refused":
            self.assertIn("would lose data", str(error), sending)
        else:
            self.assertIsNone(error, sending)
        if fate == "dropped":
            self.assertEqual(run(self.nodes[0], name, "SELECT 1 FROM sqlite_schema WHERE name LIKE '%child'"), [])
        else:
            told = [sql for sql in steps if fate == "cascaded" and sql != CONCURRENT]
            self.assertEqual(run(self.nodes[0], name, CHILDREN), in_sqlite(*tables, *told), sending)
        count("compared", 1)

    def driver(self):
        command = ["node", "steps.js"]
        return self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def test_a_drop_through_libsql_client_cascades_only_if_asked(self):
        driver = self.driver()
        for seed in seeds(1, sized(26, 104, 300)):
            rng = random.Random(seed)
            tables, before, rest = migration(rng)
            ways = sendings(rng, before, rest)
            with self.subTest(repeat(seed)):
                self.check(driver, rng.choice(self.nodes), tables, ways[seed % len(ways)])

    def test_a_parent_that_is_dropped_and_filled_again_keeps_its_children(self):
        driver, tables = self.driver(), schema("author")
        for node in self.nodes:
            self.check(driver, node, tables, ("calls", [OFF[0], "DROP TABLE author", tables[0], tables[3]], "refused"))
