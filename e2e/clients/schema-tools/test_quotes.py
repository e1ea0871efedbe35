"""With strict quotes, `@libsql/client` gets the answers that it gets from a local file."""

import re
import sqlite3
import subprocess
import tempfile
from contextlib import closing

from harness.sessions import SqlError
from harness.waiting import wait_for
from tenant_pair import PairTest, db, run

SCHEMA = [
    'CREATE TABLE t (id INTEGER PRIMARY KEY, name, "a`""b")',
    "CREATE TABLE u (k PRIMARY KEY, other) WITHOUT ROWID",
    "CREATE TABLE logged (n)",
    "CREATE VIRTUAL TABLE words USING fts5(body)",
    'CREATE VIEW good AS SELECT "name" FROM t',
    'CREATE VIEW bad AS SELECT "nick" AS n FROM t',
    'CREATE TRIGGER tr AFTER INSERT ON logged BEGIN UPDATE t SET name = "nick"; END',
    "INSERT INTO t VALUES (1, 'a', 1), (2, 'b', 2)",
    "INSERT INTO u VALUES (1, 1)",
]
WRONG = [
    'SELECT "nick" FROM t',
    'SELECT "other" FROM t',
    'SELECT "name"',
    'SELECT "name" FROM (SELECT id FROM t)',
    'SELECT id FROM t ORDER BY "nick"',
    'SELECT count(*) FROM t GROUP BY "nick"',
    'SELECT id FROM t JOIN u ON "nick" = k',
    'SELECT id FROM t WHERE name IN ("nick", 1) OR name LIKE "nick"',
    'SELECT max("nick") OVER () FROM t',
    'SELECT date("now") IS NULL',
    'WITH w AS (SELECT "nick" FROM t) SELECT * FROM w',
    'SELECT * FROM words WHERE words MATCH "nick"',
    "SELECT * FROM bad",
    "INSERT INTO logged VALUES (1)",
    'INSERT INTO t (name) VALUES ("name")',
    'INSERT OR IGNORE INTO u SELECT id, "other" FROM t',
    'INSERT INTO u VALUES (1, 1) ON CONFLICT DO UPDATE SET other = "nick"',
    'INSERT INTO u VALUES (1, 1) ON CONFLICT DO UPDATE SET other = (SELECT "nick" FROM t)',
    'UPDATE u SET other = "nick"',
    'UPDATE t SET name = 1 RETURNING "nick"',
    'CREATE TABLE c AS SELECT "nick" FROM t',
    'CREATE TABLE d (n CHECK (n <> "nick"))',
    'CREATE INDEX i ON t (name) WHERE "nick" IS NULL',
    'DELETE FROM t WHERE "deleted_at" IS NOT NULL',
]
RIGHT = [
    'SELECT "id", "NAME", "rowid", "a`""b", \'"nick"\' FROM "t" /* "nick" */',
    'SELECT "id" + 1 AS "next" FROM t WHERE "next" > 0 ORDER BY "next"',
    'SELECT (SELECT "other" FROM u WHERE "k" = "id") FROM t',
    'SELECT "count(""id"")" FROM (SELECT count("id") FROM t)',
    'SELECT "value" FROM json_each(\'[1]\')',
    'SELECT "name" FROM good UNION SELECT "other" FROM u ORDER BY "name"',
    'SELECT "name" FROM "sqlite_master" WHERE "type" = \'view\' ORDER BY 1',
    'PRAGMA table_info("logged")',
    'INSERT INTO "words" ("body") VALUES (\'x\')',
    'SELECT "body" FROM "words" WHERE "words" MATCH \'x\' ORDER BY "rank"',
    'INSERT INTO u VALUES (1, 1) ON CONFLICT ("k") DO UPDATE SET "other" = "other" + 1 RETURNING "other"',
    'CREATE TABLE IF NOT EXISTS "e" ("n" DEFAULT "word" CHECK ("n" <> 1))',
    'CREATE TABLE IF NOT EXISTS "f" AS SELECT "name" FROM t',
]


def outcomes(url):
    return subprocess.check_output(["node", "quotes.js", url, *WRONG, *RIGHT], text=True).splitlines()


def is_strict(node, name):
    try:
        return run(node, name, 'SELECT "nick"') != [("nick",)]
    except SqlError as error:
        assert "no such column: nick" in error.message
        return True


def counted(node):
    return int(re.search(r"^tidegate_statements_quoted_string_total (\d+)", node.health("/metrics"), re.MULTILINE)[1])


class Strict(PairTest):
    arguments = ("--strict-quotes",)
    maxDiff = None

    def test_statements_end_as_in_libsql(self):
        path = self.enterContext(tempfile.TemporaryDirectory()) + "/file.db"
        with closing(sqlite3.connect(path)) as file:
            file.executescript(";".join(SCHEMA))
        expected = outcomes(f"file:{path}")
        for node in self.nodes:
            self.assertEqual(outcomes(f"{node.url}/db/{self.create(*SCHEMA)}/"), expected)
            self.assertTrue(is_strict(node, "default"))

    def test_a_database_can_be_exempt(self):
        name, node = self.create(), self.nodes[0]
        for choice, expected in [("off", False), ("node", True)]:
            db(node, "set", name, "--strict-quotes", choice)
            self.assertEqual(is_strict(node, name), expected)


class Lenient(PairTest):
    def test_statements_that_rely_on_it_are_counted_and_logged_without_their_values(self):
        name, node = self.create(*SCHEMA), self.nodes[0]
        for sql in RIGHT + WRONG:
            with self.subTest(sql):
                before = counted(node)
                run(node, name, sql)
                self.assertEqual(counted(node) - before, int(sql in WRONG))
        wait_for("the log line", lambda: re.search("names no column.*DELETE FROM t", node.log()))
        self.assertNotIn("nick", "".join(re.findall("names no column.*", node.log())))

    def test_an_upsert_takes_no_other_word_as_a_string(self):
        name, node = self.create(*SCHEMA), self.nodes[0]
        upsert = "INSERT INTO t (id) VALUES (1) ON CONFLICT DO UPDATE SET name = {} RETURNING name"
        for word in ["nick", "`Nick`", "[nick]", "1 WHERE nick IS NOT NULL"]:
            with self.assertRaisesRegex(SqlError, "no such column"):
                run(node, name, upsert.format(word))
        for word, value in [("true", 1), ("rowid + ID", 2), ('"nick"', "nick")]:
            self.assertEqual(run(node, name, upsert.format(word)), [(value,)])

    def test_the_setting_of_a_database_reaches_each_node_and_outlasts_a_restart(self):
        name, other = self.create(), self.create()
        self.assertFalse(any(is_strict(node, name) for node in self.nodes))
        db(self.nodes[1], "set", name, "--strict-quotes", "on")
        wait_for("the setting", lambda: all(is_strict(node, name) for node in self.nodes))
        self.nodes[1].stop()
        self.nodes[1].start()
        self.nodes[1].wait_ready()
        for node in self.nodes:
            self.assertEqual([is_strict(node, it) for it in (name, other, "default")], [True, False, False])
