"""A word in double quotes is a name, as it is for `@libsql/client` on a local file. Stored strings keep their meaning."""

import itertools
import re
import sqlite3
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

from harness.sessions import SqlError
from harness.waiting import wait_for
from tenant_pair import PairTest, db, run

SCHEMA = [
    'CREATE TABLE t (id INTEGER PRIMARY KEY, name, "a`""b")',
    "CREATE TABLE u (k PRIMARY KEY, other) WITHOUT ROWID",
    "CREATE TABLE logged (n)",
    "CREATE VIRTUAL TABLE words USING fts5(body)",
    'CREATE VIEW good AS SELECT "name" FROM t',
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
# libSQL stores these, and fails when they are used.
WRONG_DEFINITIONS = [
    'CREATE VIEW bad AS SELECT "nick" AS n FROM t',
    'CREATE TRIGGER tr AFTER INSERT ON logged BEGIN UPDATE t SET name = "nick"; END',
]
STORED = '''
CREATE VIEW open_jobs AS SELECT id, state = "open" AS open FROM job;
CREATE TABLE job (id INTEGER PRIMARY KEY, state DEFAULT "open" CHECK (state IN ("open", "done")), note);
CREATE UNIQUE INDEX one_open ON job (note) WHERE state = "open";
CREATE TRIGGER noted AFTER INSERT ON job BEGIN UPDATE job SET note = "job " || id WHERE id = new.id; END;
INSERT INTO job (state) VALUES ('done');
'''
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


def shell(node, name, script):
    command = [node.command[0], "sql", node.url, "--database", name]
    return subprocess.run(command, input=script, capture_output=True, text=True, check=False)


def counted(node):
    return int(re.search(r"^tidegate_statements_quoted_string_total (\d+)", node.health("/metrics"), re.MULTILINE)[1])


class Strict(PairTest):
    maxDiff = None

    def test_statements_end_as_in_libsql(self):
        path = self.enterContext(tempfile.TemporaryDirectory()) + "/file.db"
        with closing(sqlite3.connect(path)) as file:
            file.executescript(";".join(SCHEMA))
        expected = outcomes(f"file:{path}")
        for node in self.nodes:
            self.assertEqual(outcomes(f"{node.url}/db/{self.create(*SCHEMA)}/"), expected)
            self.assertTrue(is_strict(node, "default"))

    def test_a_wrong_name_is_not_stored_and_the_error_names_the_setting(self):
        name = self.create(*SCHEMA)
        for node, sql in itertools.product(self.nodes, WRONG_DEFINITIONS + WRONG):
            with self.subTest(sql), self.assertRaisesRegex(SqlError, "no such column.*sql.strict_quotes = false"):
                run(node, name, sql)

    def test_a_migration_is_strict_also_if_it_begins_like_a_dump(self):
        name, node = self.create(*SCHEMA), self.nodes[1]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for sql in [WRONG[-1], *WRONG_DEFINITIONS]:
            script = f"PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nDROP TABLE u;\n{sql};\nCOMMIT;\n"
            (folder / "1_wrong.sql").write_text(script)
            self.assertIn("sql.strict_quotes", shell(node, name, script).stderr)
            with self.assertRaisesRegex(AssertionError, "sql.strict_quotes"):
                db(node, "migrate", str(folder), "--database", name, "--accept-history")
        self.assertEqual(run(node, name, "SELECT count(*) FROM t, u"), [(2,)])

    def assert_stored_strings_work(self, name):
        for node, number in zip(self.nodes, [2, 3], strict=True):
            run(node, name, "INSERT INTO job DEFAULT VALUES")
            last = f'SELECT "state", "note", "open" FROM job JOIN open_jobs USING (id) WHERE "id" = {number}'
            self.assertEqual(run(node, name, last), [("open", f"job {number}", 1)])
            for sql in ['SELECT "done" FROM open_jobs', 'INSERT INTO job (state) VALUES ("done")']:
                with self.assertRaisesRegex(SqlError, "no such column: done"):
                    run(node, name, sql)
            with self.assertRaisesRegex(SqlError, "CHECK"):
                run(node, name, "UPDATE job SET state = 'lost'")

    def test_imports_forks_and_dumps_keep_their_strings(self):
        node = self.nodes[1]
        path = self.enterContext(tempfile.TemporaryDirectory()) + "/file.db"
        with closing(sqlite3.connect(path)) as file:
            file.executescript(STORED)
        db(self.nodes[0], "import", "imported", path)
        db(self.nodes[0], "fork", "imported", "forked")
        dumps = [
            subprocess.check_output(["sqlite3", path, ".dump"], text=True),
            shell(self.nodes[0], "imported", ".dump").stdout,
        ]
        loaded = [self.create() for _ in dumps]
        for name, dump in zip(loaded, dumps, strict=True):
            self.assertEqual(shell(node, name, dump).stderr, "")
        for name in ["imported", "forked", *loaded]:
            with self.subTest(name):
                self.assert_stored_strings_work(name)

    def test_a_database_can_be_exempt(self):
        name, node = self.create(), self.nodes[0]
        for choice, expected in [("off", False), ("node", True)]:
            db(node, "set", name, "--strict-quotes", choice)
            self.assertEqual(is_strict(node, name), expected)


class Lenient(PairTest):
    arguments = ("--strict-quotes=false",)

    def test_statements_that_rely_on_it_are_counted_and_logged_without_their_values(self):
        name, node = self.create(*SCHEMA), self.nodes[0]
        for sql in RIGHT + WRONG_DEFINITIONS + WRONG:
            with self.subTest(sql):
                before = counted(node)
                run(node, name, sql)
                self.assertEqual(counted(node) - before, int(sql not in RIGHT))
        wait_for("the log line", lambda: re.search("names no column.*DELETE FROM t", node.log()))
        self.assertNotIn("nick", "".join(re.findall("names no column.*", node.log())))

    def test_drop_column_turns_no_name_into_a_string(self):
        with self.assertRaisesRegex(SqlError, "view good.*no such column: name"):
            run(self.nodes[0], self.create(*SCHEMA), "ALTER TABLE t DROP name")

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
