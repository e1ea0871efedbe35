"""Each database gets each migration once."""

import json
import unittest

from tenancy import node, two_shards


class Migrations(unittest.TestCase):
    def test_a_failed_run_resumes_on_all_shards(self) -> None:
        with two_shards(tokens=True) as c:
            c.create("a", "s1")
            c.create("b", "s2")
            (c.directory / "2.sql").write_text("BEGIN;\r\nCREATE TABLE t (v);\r\nCOMMIT;", "utf-16")
            (c.directory / "10.sql").write_text("INSERT INTO t VALUES (1); CREATE TABLE u (v)", "utf-8-sig")
            migrate = ("db", "migrate", str(c.directory))
            self.assertIn("2 behind", c.command(*migrate, "--status", code=1))
            c.sql("b", "CREATE TABLE u (v)")
            self.assertIn("b: 10: statement 2", c.command(*migrate, "--accept-history", at=c.replica(), code=1))
            c.sql("b", "DROP TABLE u")
            self.assertEqual(json.loads(c.command(*migrate, "--output=json"))["migrated"], 1)
            for name in "ab":
                self.assertEqual(c.sql(name, "SELECT v FROM t"), [("1",)])
            self.assertEqual(len(c.admin("databases/migrations?name=b")["files"]), 2)
            (c.directory / "10.sql").write_text("SELECT 1")
            self.assertIn("has changed", c.command(*migrate, code=1))
            each = c.run("db", "each", f"--url={c.primary().url}", "--template=b", "--", "echo", "{name}")
            self.assertIn("b: b\na: a\n", each)

    def test_files_of_other_tools(self) -> None:
        with node() as c:
            c.create("a")
            for sql in (
                "CREATE TABLE p (id INTEGER PRIMARY KEY)",
                "CREATE TABLE c (p REFERENCES p ON DELETE CASCADE)",
                "CREATE TABLE __drizzle_migrations (id, hash, created_at)",
                "CREATE TABLE schema_migrations (version)",
                "INSERT INTO p VALUES (1)",
                "INSERT INTO c VALUES (1)",
                "INSERT INTO __drizzle_migrations VALUES (1, '', 1704067200123)",
                "INSERT INTO schema_migrations VALUES ('1')",
            ):
                c.sql("a", sql)
            for name, sql in {
                "1_old.sql": "-- migrate:up\nDROP TABLE c;",
                "2_new.sql": "-- migrate:up transaction:false\nCREATE TABLE d (v);\n-- migrate:down\nDROP TABLE c;",
                "20240101000000_old/migration.sql": "DROP TABLE c",
                "20240102000000_new/migration.sql": "CREATE TABLE n (id INTEGER PRIMARY KEY);--> statement-breakpoint\n"
                "INSERT INTO n SELECT * FROM p; DROP TABLE p; ALTER TABLE n RENAME TO p;",
            }.items():
                (c.directory / name).parent.mkdir(exist_ok=True)
                (c.directory / name).write_text(sql)
            self.assertIn("--foreign-keys on|off", c.command("db", "migrate", str(c.directory), code=1))
            self.assertIn("1 migrated", c.command("db", "migrate", str(c.directory), "--foreign-keys=off"))
            self.assertEqual(c.sql("a", "SELECT p FROM c"), [("1",)])

    def test_doubtful_files_and_histories_are_refused(self) -> None:
        with node() as c:
            c.create("a")
            migrate = ("db", "migrate", str(c.directory))
            for name in ("1_a_up", "1_a_down", "U1__a", "1.undo.a", "down"):
                (c.directory / f"{name}.sql").write_text("SELECT wrong")
            c.sql("a", "CREATE TABLE schema_migrations AS SELECT 1 version, 1 dirty")
            self.assertIn("is dirty", c.command(*migrate, code=1))
            c.sql("a", "UPDATE schema_migrations SET dirty = 0")
            self.assertIn("1 already current", c.command(*migrate))
            (c.directory / "2.sql").write_text(
                "PRAGMA foreign_keys = OFF; CREATE TABLE t (id INTEGER PRIMARY KEY, p REFERENCES t);"
                "INSERT INTO t VALUES (1, 2); PRAGMA foreign_key_check;"
            )
            self.assertIn("without its parent", c.command(*migrate, code=1))
            c.sql("a", "CREATE TABLE __drizzle_migrations AS SELECT 1 id, '' hash, 2000 created_at")
            body = {"name": "a", "files": [{"name": "b", "sql": "SELECT 1", "drizzle_time": 1000}]}
            self.assertIn("later files", c.admin("databases/migrate", body, status=400)["message"])
            c.sql("a", "CREATE TABLE goose_db_version AS SELECT 1 id")
            self.assertIn("goose_db_version", c.command(*migrate, code=1))
            (c.directory / "meta").mkdir(exist_ok=True)
            for name, why in (
                ("2 - Copy.sql", "same version"),
                ("3_rollback_b.sql", "may be an undo file"),
                ("meta/_journal.json", "is not in meta"),
            ):
                (c.directory / name).write_text('{"entries": []}')
                self.assertIn(why, c.command(*migrate, code=3))

    def test_a_mysql_file_resumes_at_its_failed_statement(self) -> None:
        with node() as c:
            c.create("a")
            for table, status in (("missing", 400), ("t", 200), ("t", 200)):
                sql = f"CREATE TABLE t (v INT) ENGINE=InnoDB; INSERT INTO {table} VALUES (1);"
                body = {"name": "a", "dialect": "mysql", "files": [{"name": "1", "sql": sql}]}
                c.admin("databases/migrate", body, status=status)
                look = c.admin("databases/migrate", body | {"dry_run": True})
                self.assertEqual("1 of its 2 statements have run" in str(look), status == 400, look)
            self.assertEqual(c.sql("a", "SELECT v FROM t"), [("1",)])
