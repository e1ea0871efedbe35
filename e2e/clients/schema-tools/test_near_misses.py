"""The guards for names, rebuilds and transactions hold for the less usual forms of each, and let their look-alikes pass."""

import itertools
import sqlite3
import subprocess
from contextlib import closing

from harness.hrana import CLOSE, execute, responses
from harness.sessions import SqlError
from tenant_pair import PairTest, db, run
from test_quotes import counted

COUNTERS = [
    "CREATE TABLE t (id INTEGER PRIMARY KEY, n, twice AS (n * 2))",
    "CREATE TABLE u (k PRIMARY KEY, other) WITHOUT ROWID",
    "INSERT INTO t VALUES (1, 500)",
    "INSERT INTO u VALUES (1, 7)",
]
UPSERT = "INSERT INTO t VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET "
PLACES = [
    "n = {} + 1",
    "n = 3 WHERE {} IS NOT NULL",
    "(id, n) = (1, upper({}))",
    "n = {} IN (SELECT k FROM u)",
]
TRIGGER = "CREATE TRIGGER tr AFTER UPDATE ON u BEGIN " + UPSERT + "n = {}; END"
FIRE = "UPDATE u SET other = 8"


class Names(PairTest):
    def assert_missing(self, name, sql):
        with (
            self.subTest(sql),
            self.assertRaisesRegex(SqlError, "no such column: .?hits"),
        ):
            run(self.nodes[0], name, sql)

    def test_an_upsert_with_an_unknown_name_fails(self):
        name = self.create(*COUNTERS)
        for place, word in itertools.product(PLACES, ["hits", "`hits`", "[hits]"]):
            self.assert_missing(name, UPSERT + place.format(word))
        self.assert_missing(name, UPSERT + "n = 1 ON CONFLICT DO UPDATE SET n = hits")
        self.assertEqual(run(self.nodes[0], name, "SELECT n FROM t"), [(500,)])

    def test_such_a_trigger_is_stored_and_opened_and_fails_until_the_column_exists(
        self,
    ):
        name, node = (
            self.create(
                *COUNTERS,
                TRIGGER.format("hits").replace("t VALUES", "t (id, n) VALUES"),
            ),
            self.nodes[1],
        )
        node.stop()
        node.start()
        node.wait_ready()
        self.assertEqual(run(node, name, "SELECT n FROM t"), [(500,)])
        self.assert_missing(name, FIRE)
        self.assertEqual(
            run(
                node, name, "ALTER TABLE t ADD hits DEFAULT 4", FIRE, "SELECT n FROM t"
            ),
            [(4,)],
        )

    def test_an_unknown_name_in_double_quotes_is_refused_or_counted(self):
        tables = [*COUNTERS, "CREATE TABLE o (a, b UNIQUE)"]
        strict, lenient, node = (
            self.create(*tables),
            self.create(*tables),
            self.nodes[0],
        )
        db(node, "set", lenient, "--strict-quotes", "off")
        for sql in [
            *(UPSERT + place.format('"hits"') for place in PLACES),
            TRIGGER.format('"hits"'),
            'ALTER TABLE o ALTER COLUMN a TO a CHECK ("hits" > 0)',
            'ALTER TABLE o ALTER COLUMN b TO b UNIQUE CHECK ("hits" > 0)',
        ]:
            self.assert_missing(strict, sql)
            before = counted(node)
            run(node, lenient, sql)
            self.assertEqual(counted(node) - before, 1, sql)
        run(node, strict, 'ALTER TABLE o ALTER COLUMN a TO a CHECK ("a" > "b")')

    def test_valid_upserts_give_the_rows_of_sqlite(self):
        name, node = self.create(*COUNTERS), self.nodes[0]
        values = [
            "rowid + OID + _rowid_",
            "true - false",
            '"N" + [n] + t.n',
            "twice",
            "n + (SELECT other FROM u)",
        ]
        with closing(sqlite3.connect(":memory:")) as file:
            file.executescript(";".join(COUNTERS))
            for sql in [
                *(f"{UPSERT}n = {value}" for value in values),
                UPSERT
                + "n = CAST(n AS text) COLLATE nocase WHERE current_date IS NOT NULL",
                "INSERT INTO T AS x VALUES (1, 2) ON CONFLICT (rowid) DO UPDATE SET n = n + x.n + excluded.n",
                "INSERT INTO u VALUES (1, 2) ON CONFLICT DO UPDATE SET other = other + k",
            ]:
                file.execute(sql)
                rows = "SELECT * FROM t, u"
                self.assertEqual(
                    run(node, name, sql, rows), file.execute(rows).fetchall(), sql
                )


FAMILY = [
    "CREATE TABLE a (id INTEGER PRIMARY KEY, n)",
    "CREATE TABLE b (a REFERENCES a (id) ON DELETE CASCADE)",
    "INSERT INTO a VALUES (1, 'x'), (2, 'y')",
    "INSERT INTO b VALUES (1), (2)",
]
OFF, ON, DROP = "PRAGMA foreign_keys = OFF", "PRAGMA foreign_keys = ON", "DROP TABLE a"
NEW, FILL = (
    "CREATE TABLE w (id INTEGER PRIMARY KEY, n)",
    "INSERT INTO w SELECT id, upper(n) FROM a",
)
SNAPSHOT = "CREATE TABLE s AS SELECT * FROM a"
TWIN = "CREATE TABLE twin (id INTEGER PRIMARY KEY REFERENCES a ON DELETE CASCADE, n); INSERT INTO twin SELECT * FROM a"


class Drops(PairTest):
    def check(self, cases, children):
        """Each script has its own stream. The last is refused if children are to remain."""
        for node, scripts in itertools.product(self.nodes, cases):
            with self.subTest(node=node.name, scripts=[it[:120] for it in scripts]):
                name, errors = self.create(*FAMILY), []
                for sql in scripts:
                    reply = node.call(
                        f"/db/{name}/v3/pipeline",
                        {"requests": [{"type": "sequence", "sql": sql}, CLOSE]},
                    )
                    errors.append(reply.body["results"][0].get("error"))
                self.assertEqual(
                    run(self.nodes[0], name, "SELECT count(*) FROM b"), [(children,)]
                )
                if children:
                    self.assertIn("would lose data", errors.pop()["message"])
                self.assertFalse(any(errors), errors)

    def test_a_drop_is_refused_wherever_its_pragma_ends(self):
        cases = [
            [f"{OFF}; {NEW}; {FILL}", DROP],
            [f"{OFF}; UPDATE a SET n = n", NEW, FILL, DROP],
            [f"BEGIN; {OFF}; {NEW}; {FILL}; COMMIT", DROP],
            [f"BEGIN; {OFF}; {NEW}; COMMIT", FILL, DROP],
            [NEW, f"BEGIN; {OFF}; {FILL}; COMMIT", DROP],
            [DROP],
            [ON, DROP],
            [f"BEGIN; {ON}; {DROP}; COMMIT"],
            [f"BEGIN; {OFF}; {DROP}; COMMIT"],
            [f"{ON}; BEGIN; {DROP}; {FAMILY[0]}; COMMIT"],
            [OFF, f"BEGIN; {SNAPSHOT}; {DROP}; {FAMILY[0]}; COMMIT"],
            [OFF, ON, SNAPSHOT, DROP],
        ]
        self.check(cases, 2)

    def test_a_drop_cascades_on_a_stream_that_has_asked_for_it(self):
        cases = [
            [f"{ON}; {DROP}"],
            [OFF, NEW, FILL, f"{ON}; {DROP}"],
            [f"{OFF}; {SNAPSHOT}; {ON}; {DROP}"],
            [f"{ON}; {TWIN}; {DROP}"],
            [f"{ON}; BEGIN; {SNAPSHOT}; {DROP}; COMMIT"],
            [f"{ON}; BEGIN; {OFF}; {SNAPSHOT}; {DROP}; COMMIT"],
            [f"DELETE FROM a; {DROP}"],
        ]
        self.check(cases, 0)


ACCOUNTS = [
    "CREATE TABLE acct (id INTEGER PRIMARY KEY, eur)",
    "INSERT INTO acct VALUES (1, 100), (2, 100)",
]
BALANCES = "SELECT eur FROM acct ORDER BY id"
PROGRAM = """
import Database from "libsql";
const db = new Database(process.argv[1]);
const add = (eur, id) => db.prepare("UPDATE acct SET eur = eur + ? WHERE id = ?").run(eur, id);
const transfer = db.transaction((step) => { add(-30, 1); db.exec("SAVEPOINT x"); step(); add(30, 2); });
try { STEPS } catch (error) { console.log(error.message); }
"""
BETWEEN = ["SAVEPOINT y", "ROLLBACK TO x", "RELEASE x", "SELECT 1", "PRAGMA user_version"]


class Closes(PairTest):
    def outcome(self, node, steps):
        name = self.create(*ACCOUNTS)
        command = [
            "node",
            "--input-type=module",
            "-e",
            PROGRAM.replace("STEPS", steps),
            f"{node.url}/db/{name}",
        ]
        return subprocess.check_output(command, text=True), run(
            self.nodes[0], name, BALANCES
        )

    def test_no_statement_prepared_before_begin_commits_half_a_transfer(self):
        for node, sql in itertools.product(self.nodes, BETWEEN):
            with self.subTest(sql, node=node.name):
                told, balances = self.outcome(
                    node, f"const it = db.prepare('{sql}'); transfer(() => it.run());"
                )
                self.assertEqual(balances, [(100,), (100,)])
                self.assertIn("prepare it inside the transaction", told)

    def test_statements_that_leave_the_stream_open_still_run(self):
        for steps in [
            f"transfer(() => {BETWEEN}.forEach((sql) => db.prepare(sql).run()));",
            "const it = db.prepare('SELECT 1'); transfer(() => [it.get(), it.all()]);",
        ]:
            self.assertEqual(self.outcome(self.nodes[0], steps), ("", [(70,), (130,)]))

    def test_a_query_before_the_first_write_does_not_leave_that_write_alone(self):
        steps = "const it = db.prepare('SELECT 1'); db.transaction(() => { it.run(); add(-30, 1); throw Error(); })();"
        for node in self.nodes:
            told, balances = self.outcome(node, steps)
            self.assertEqual(balances, [(100,), (100,)])
            self.assertIn("prepare it inside the transaction", told)

    def test_the_native_client_begins_no_transaction_with_a_savepoint(self):
        for node, (begin, advice) in itertools.product(
            self.nodes,
            [
                ("db.exec('SAVEPOINT x')", "send BEGIN before"),
                ("db.prepare('SAVEPOINT x').run()", "send BEGIN before"),
                ("db.exec('SAVEPOINT x; SAVEPOINT y; DELETE FROM acct; RELEASE y')", "send BEGIN before"),
                ("db.prepare('SAVEPOINT x').get(); db.exec('SELECT 1; SELECT 2')", "could never commit"),
            ],
        ):
            with self.subTest(begin, node=node.name):
                told, balances = self.outcome(node, f"{begin}; add(-30, 1); db.exec('ROLLBACK TO x');")
                self.assertEqual(balances, [(100,), (100,)])
                self.assertIn(advice, told)

    def test_a_script_that_releases_its_own_savepoint_commits(self):
        steps = "db.exec('SAVEPOINT x; UPDATE acct SET eur = 1; SAVEPOINT x; RELEASE x; RELEASE x');"
        self.assertEqual(self.outcome(self.nodes[1], steps), ("", [(1,), (1,)]))

    def test_a_lone_begin_of_the_http_client_is_refused(self):
        steps = """const { createClient } = await import("@libsql/client");
            const client = createClient({ url: process.argv[1] + "/" });
            for (const sql of ["BEGIN", "DELETE FROM acct", "ROLLBACK"]) await client.execute(sql);"""
        told, balances = self.outcome(self.nodes[1], steps)
        self.assertEqual(balances, [(100,), (100,)])
        self.assertIn("use `transaction()`", told)

    def test_the_outermost_release_commits_and_closes(self):
        for node in self.nodes:
            name = self.create(*ACCOUNTS)
            path, requests = (
                f"/db/{name}/v3/pipeline",
                [execute("RELEASE x"), {"type": "get_autocommit"}, CLOSE],
            )
            begun = node.call(
                path,
                {"requests": [execute("SAVEPOINT x"), execute("DELETE FROM acct")]},
            )
            reply = node.call(
                path, {"baton": begun.body["baton"], "requests": requests}
            )
            responses(reply, *requests)
            self.assertIsNone(reply.body["baton"])
            self.assertEqual(run(self.nodes[0], name, BALANCES), [])
