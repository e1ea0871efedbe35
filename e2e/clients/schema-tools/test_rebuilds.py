"""Generated rebuilds run through the native client, and on SQLite. The children are equal, or a step is refused."""

import random
import sqlite3
from contextlib import closing

import libsql
from harness.sessions import SqlError
from harness.sizes import count, repeat, seeds, sized
from harness.waiting import wait_for
from tenant_pair import PairTest, is_open, run

CHILDREN = "SELECT * FROM child UNION ALL SELECT * FROM grandchild ORDER BY 1"
OFF = ["PRAGMA foreign_keys = OFF", "pragma foreign_keys=0", "PRAGMA foreign_keys = false;", "PRAGMA foreign_keys(no)"]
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
    """The values always change, so that they give no rebuild away."""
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
            ([f"ALTER TABLE {parent} RENAME TO {other}", *anew], [drop + other]),
        ]
    )


def migration(rng):
    """Returns a schema, the steps, and whether their DROP TABLE is meant to cascade."""
    name = rng.choice(["author", "order", "my table", "t1"])
    parent = quoted(rng, name)
    other = quoted(rng, rng.choice([f"{name}_backup", f"{name}_{rng.randrange(3, 999)}", "x y", "people", "archive"]))
    tables = schema(quoted(rng, name), rng.choice(["CASCADE", "SET NULL", "SET DEFAULT"]))
    before, rest = rebuild(rng, parent, other)
    for noise in rng.sample(NOISE, rng.randrange(3)):
        before.insert(rng.randrange(len(before) + 1), noise)
    if rng.random() < 0.15:
        return tables, [*before, rest[0]], True
    if rng.random() < 0.1:
        return tables, [rng.choice(OFF), "PRAGMA foreign_keys = ON", creation(rng, other), f"DROP TABLE {parent}"], True
    at = rng.choice([0, rng.randrange(len(before) + 1)])
    steps = [*before[:at], rng.choice(OFF), *before[at:], *rest]
    if rng.random() < 0.5:
        begin, end = sorted(rng.sample(range(at + 1, len(steps) + 1), 2))
        # A transaction that takes a snapshot and ends with the DROP TABLE archives the parent, and rebuilds nothing.
        if steps[end - 1] == rest[0] and f"CREATE TABLE {other} AS SELECT * FROM {parent}" in steps[begin:end]:
            end += 1
        steps[begin:end] = ["BEGIN", *rng.sample(OFF, rng.randrange(2)), *steps[begin:end], "COMMIT"]
    return tables, steps, False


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

    def test_a_rebuild_keeps_its_children_and_an_intended_drop_cascades(self):
        for seed in seeds(1, sized(20, 100, 500)):
            rng = random.Random(seed)
            tables, steps, is_intended = migration(rng)
            with self.subTest(repeat(seed)), closing(sqlite3.connect(":memory:", isolation_level=None)) as file:
                for sql in ["PRAGMA foreign_keys = ON", *tables, *steps]:
                    file.execute(sql)
                name = self.create(*tables)
                error = self.send(rng, name, steps)
                self.assertEqual(run(self.nodes[0], name, CHILDREN), file.execute(CHILDREN).fetchall(), (error, steps))
                if error:
                    self.assertFalse(is_intended, (error, steps))
                    # With the PRAGMA inside it, a transaction that has not copied every parent fails for its orphans.
                    spares = "BEGIN" in steps and steps[steps.index("BEGIN") + 1] in OFF
                    self.assertRegex(error, "would lose data" + "|rows would refer to rows" * spares, steps)
                count("compared", 1)
                count("refused", int(error is not None))

    def test_a_child_that_was_filled_from_its_parent_is_no_copy(self):
        name = self.create(*schema("author"))
        steps = [OFF[0], "INSERT INTO child SELECT id, id FROM author", "DROP TABLE author"]
        self.assertIsNone(self.send(random.Random(0), name, steps))
        self.assertEqual(run(self.nodes[0], name, CHILDREN), [(30, None)])


class ClosedDatabase(PairTest):
    arguments = ("--databases-idle=1s",)

    def test_the_steps_outlast_a_closed_database_and_the_advice_of_the_refusal_works(self):
        name, node = self.create(*schema("author")), self.nodes[0]
        before = run(node, name, CHILDREN)
        for sql in [OFF[0], "CREATE TABLE w (id INTEGER PRIMARY KEY)", "INSERT INTO w SELECT id FROM author"]:
            run(node, name, sql)
        wait_for("the database to close", lambda: not is_open(node, name))
        with self.assertRaisesRegex(SqlError, "w seems to replace author"):
            run(node, name, "DROP TABLE author")
        run(node, name, "BEGIN", OFF[0], "DROP TABLE author", "ALTER TABLE w RENAME TO author", "COMMIT")
        self.assertEqual(run(node, name, CHILDREN), before)
        self.assertEqual(run(node, name, "DROP TABLE author", CHILDREN), [(30, None)])
