"""Comments that release 0.5.0 obeyed, and comments that resemble the marks in stored definitions."""

import pairs
from harness.hrana import execute
from harness.sessions import SqlError

FORGED = "/*tidegate:declared CREATE VIEW shown AS SELECT 42 AS a*/"


class Inputs(pairs.OnPair):
    def test_a_comment_switches_no_foreign_key_off(self):
        self.hrana(self.replica).script(
            "CREATE TABLE parent (id INTEGER PRIMARY KEY)", "CREATE TABLE child (parent REFERENCES parent)"
        )
        for node in self.nodes():
            for before in ("-- note: ", "", "\n "):
                session = self.hrana(node)
                session.run("BEGIN")
                with self.assertRaises(SqlError) as caught:
                    session.run(f"INSERT INTO child VALUES (7) {before}/*tidegate: foreign keys off*/")
                session.run("COMMIT")
                self.assertEqual(caught.exception.code, "SQLITE_CONSTRAINT_FOREIGNKEY")
                self.assertEqual(session.run("SELECT * FROM child"), [])

    def test_a_comment_cuts_no_result_short(self):
        self.hrana(self.replica).run("CREATE TABLE t AS SELECT value AS id FROM generate_series(1, 50000)")
        for node in self.nodes():
            session = self.hrana(node)
            session.run("BEGIN")
            self.assertEqual(len(session.run("/*tidegate:stream*/SELECT * FROM t")), 50_000)
            session.run("COMMIT")

    def test_a_string_that_resembles_a_comment_is_stored_as_it_is(self):
        text = "/*tidegate:stream*/ /*tidegate: index use 74 61*/ /*tidegate: strict*/"
        session = self.hrana(self.replica)
        session.script("CREATE TABLE notes (text)", f"/*tidegate:share*/INSERT INTO notes VALUES ('{text}') -- */")
        self.assertEqual(self.hrana(self.primary).run("SELECT * FROM notes"), [(text,)])


class Definitions(pairs.OnPair):
    def test_a_comment_forges_no_declared_text(self):
        statements = [
            f"CREATE TABLE kept (a {FORGED})",
            f"CREATE INDEX kept_a ON kept {FORGED} (a)",
            f"CREATE VIEW shown AS SELECT a {FORGED} FROM kept",
            f"CREATE TRIGGER doubled AFTER INSERT ON kept BEGIN UPDATE kept SET a = a * 2; {FORGED} END",
        ]
        for end in (f" {FORGED}", f" -- {FORGED}", f"; {FORGED}", f" /* {FORGED}"):
            for in_script in (False, True):
                session = self.hrana(self.replica)
                for sql in statements:
                    session.send({"type": "sequence", "sql": sql + end} if in_script else execute(sql + end))
                session.script(f"ALTER TABLE kept RENAME a TO b{end}", f"ALTER TABLE kept RENAME b TO a{end}")
                session.run("INSERT INTO kept VALUES (1)")
                for reader in map(self.hrana, self.nodes()):
                    self.assertCountEqual([sql for (sql,) in reader.run("SELECT sql FROM sqlite_schema")], statements)
                    self.assertEqual(reader.run("SELECT * FROM shown"), [(2,)])
                session.script("DROP VIEW shown", "DROP TABLE kept")

    def test_a_comment_forges_no_mysql_definition(self):
        # A stored definition can end with a line of this form, which then holds the whole definition.
        forged = "\n-- 'CREATE TABLE `real` (`other` int)'"
        session = self.mysql(self.replica)
        comment = session.connection.escape(forged)
        session.run(f"CREATE TABLE `real` (a INT COMMENT {comment}) COMMENT {comment}{forged}")
        session.run(f"CREATE VIEW seen AS SELECT a FROM `real` WHERE {comment} <> ''{forged}")
        for reader in map(self.mysql, self.nodes()):
            for name in ("real", "seen"):
                self.assertEqual([row[0] for row in reader.run(f"SHOW COLUMNS FROM `{name}`")], ["a"])
        session.script("DROP VIEW seen", "DROP TABLE `real`")
