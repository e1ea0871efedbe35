"""A folder's format decides which files and which parts of them run, and with which foreign key setting."""

from migrating import BOOKS, MigrationCase, dbmate
from tenancy import trio

ADD = "INSERT INTO book (author) VALUES (1);"
REBUILD = """CREATE TABLE new_author (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
INSERT INTO new_author SELECT * FROM author; DROP TABLE author; ALTER TABLE new_author RENAME TO author;"""


def prisma(sql):
    return {"migration_lock.toml": 'provider = "sqlite"', "20250102030405_x/migration.sql": sql}


class Formats(MigrationCase):
    def test_an_unknown_undo_marker_stops_all_files(self):
        self.begin_migrated(BOOKS)
        for marker in (
            *("-- Down", "-- !Downs", "-- //@UNDO", "-- migrate: down", "--MIGRATE:DOWN", "/* Rollback */"),
            *("-- ==== DOWN MIGRATION ====", "-- Down: remove the books", "-- +tool Down", "-- Roll back"),
            *("# --- !Downs", "---- create above / drop below ----", "-- Down / rollback"),
        ):
            files = {"1.sql": ADD, "2.sql": f"{ADD}\n{marker}\nDELETE FROM book;"}
            self.assertIn("--plain-file 2", self.migrate(files, code=1), marker)
        body = {"name": self.name, "files": [{"name": "1", "sql": "-- Up\nSELECT 1;\n-- Down\nDROP TABLE book"}]}
        self.cluster.admin("databases/migrate", body, status=400)
        self.assertEqual(self.books(), 2)
        self.migrate(files, "--plain-file=2.sql")
        self.assertEqual(self.books(), 0)
        self.assertIn("1 already current", self.migrate(files))

    def test_ordinary_comments_run_in_a_plain_folder_and_stray_files_need_a_flag(self):
        self.begin_migrated(BOOKS)
        files = {
            "1.sql": f"-- Revert the prices\n{ADD} -- down\n{ADD}\n-- Rollback\n-- DELETE FROM book;",
            "2.sql": "CREATE TABLE votes (\n-- down\nn);\nINSERT INTO votes VALUES ('\n-- Down\n'); SELECT 1",
            "3.sql": f"-- Rollback:\n-- DELETE FROM book;\n{ADD}",
            "seed.sql": ADD,
            "2025/4.sql": "DELETE FROM book",
        }
        self.assertIn("2025/4.sql would be passed over", self.migrate(files, code=3))
        self.assertIn("--plain-file seed", self.migrate(files, "--format=plain", "--accept-history", code=1))
        self.assertEqual(self.books(), 2)
        said = self.migrate(files, "--format=plain", "--accept-history", "--plain-file=seed")
        self.assertIn("passed over: 2025/4.sql", said)
        self.migrate(files | {"5.sql": ADD}, "--format=plain")
        self.assertEqual(self.books(), 7)

    def test_a_copy_of_a_file_does_not_run(self):
        for files, copy in ((prisma(ADD), "20250102030405_x 2/migration.sql"), ({"2_add.sql": ADD}, "4_add.sql")):
            self.begin_migrated(BOOKS)
            self.migrate(files)
            self.assertIn("is a copy of", self.migrate(files | {copy: ADD}, code=1))
            self.assertEqual(self.books(), 3)
            self.migrate(files | {copy: ADD}, f"--plain-file={copy}")
            self.assertEqual(self.books(), 4)

    def test_no_numbered_file_is_passed_over_or_run_by_a_guess(self):
        self.begin_migrated(BOOKS)
        plain, marked = {"1_a.up.sql": ADD}, {"1_a.sql": dbmate(ADD)}
        for files, other in ((plain, "2_b.up.fizz"), (plain, "2_b"), (marked, "2_b.js"), (prisma(ADD), "20260102030405_y/up.sql")):
            self.assertIn(f"{other} would be passed over", self.migrate(files | {other: ADD}, code=3))
        self.assertIn("one dialect", self.migrate(plain | {"2_b.postgres.up.sql": ADD}, code=1))
        self.migrate(plain | {"2_orders.undo.up.sql": ADD, "2_orders.undo.down.sql": "DELETE FROM book", "3_notes.md": ""})
        self.assertEqual(self.books(), 4)

    def test_a_version_of_golang_migrate_that_no_file_has_is_refused(self):
        self.begin(f"{BOOKS} CREATE TABLE schema_migrations AS SELECT 20240103120000 version, 0 dirty")
        files = {"1_a.up.sql": BOOKS, "2_b.up.sql": ADD}
        self.assertIn("which no file has", self.migrate(files, code=1))
        self.cluster.sql(self.name, "UPDATE schema_migrations SET version = 1")
        self.migrate(files)
        self.assertEqual(self.books(), 3)

    def test_a_tool_chooses_its_files(self):
        for files in ({"1_revert_a.sql": dbmate(ADD)}, {"1-a.sql": f"-- Up\n{ADD}\n-- Down\nDROP TABLE book"}, prisma(ADD)):
            self.begin_migrated(BOOKS)
            self.assertIn("passed over: reset.sql", self.migrate(files | {"reset.sql": "DELETE FROM book"}))
            self.assertEqual(self.books(), 3)

    def test_a_doubtful_file_or_order_needs_the_format(self):
        clear = dbmate("DELETE FROM book;")
        for other, code in (("reset.sql", 3), ("10_b.sql", 1)):
            for flag, books in (("plain", 0), ("dbmate", 3 if code == 3 else 1)):
                self.begin_migrated(BOOKS)
                files = {"2_a.sql": dbmate(ADD), other: clear}
                self.assertIn(f"--format {flag}", self.migrate(files, code=code))
                self.migrate(files, f"--format={flag}", *[f"--plain-file={other}", "--accept-history"] * (flag == "plain"))
                self.assertEqual(self.books(), books)

    def test_up_markers_alone_put_an_unnumbered_file_in_doubt(self):
        self.begin_migrated(BOOKS)
        files = {"1-revert_prices.sql": f"-- Up\n{ADD}"}
        self.assertIn("--format npm-sqlite", self.migrate(files | {"reset.sql": "DELETE FROM book"}, code=3))
        self.migrate(files)
        self.assertEqual(self.books(), 3)

    def test_a_repeatable_file_runs_last(self):
        self.begin()
        self.migrate({"R__seed.sql": ADD, "V1__a.sql": BOOKS})
        self.assertEqual(self.books(), 3)

    def test_a_dry_run_shows_what_drops_or_deletes(self):
        self.begin_migrated(BOOKS)
        sql = f"{ADD}\n-- why\nDELETE\nFROM book; ALTER TABLE author DROP name;"
        said = self.migrate({"1.sql": dbmate(sql)}, "--dry-run")
        self.assertRegex(said, "1 drops or deletes:\n  DELETE FROM book;?\n  ALTER TABLE author DROP name;?\n0 migrated")
        self.assertEqual(self.books(), 2)


class ForeignKeys(MigrationCase):
    def test_a_setting_that_matters_must_be_chosen(self):
        replace = "INSERT OR REPLACE INTO author VALUES (1, 'b');"
        for files in (
            {"1.up.sql": replace},
            {"1.sql": dbmate(replace)},
            {"1.sql": dbmate(replace, "transaction:false")},
            {"1.sql": dbmate(f"BEGIN; {replace} COMMIT;", "transaction:false")},
            {"1.sql": dbmate("DELETE FROM author; INSERT INTO author VALUES (1, 'b') -- again")},
            prisma("DELETE FROM author"),
            prisma(f"PRAGMA foreign_keys=OFF; {REBUILD} PRAGMA foreign_keys=ON; DELETE FROM author"),
        ):
            for setting, books in (("on", 0), ("off", 2)):
                with self.subTest(files=files, setting=setting):
                    self.begin_migrated(BOOKS)
                    self.assertIn("--foreign-keys on|off", self.migrate(files, code=1))
                    self.assertEqual((self.books(), self.values("SELECT name FROM author")), (2, ["a"]))
                    self.migrate(files, f"--foreign-keys={setting}")
                    self.assertEqual(self.books(), books)

    def test_a_drop_cascades_only_if_the_operator_switches_the_keys_on(self):
        for sql in ("DROP TABLE author;", "PRAGMA foreign_keys = ON; DROP TABLE author;"):
            self.begin_migrated(BOOKS)
            self.assertIn("--foreign-keys on|off", self.migrate({"1.sql": sql}, code=1))
            self.assertEqual(self.books(), 2)
            self.migrate({"1.sql": sql}, "--foreign-keys=on")
            self.assertEqual(self.books(), 0)

    def test_a_setting_that_does_not_matter_needs_no_flag(self):
        redefine = "PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF;"
        redefine += f"{REBUILD} PRAGMA foreign_keys=ON; PRAGMA defer_foreign_keys=OFF;"
        for files, books in (
            ({"1.sql": dbmate("UPDATE author SET name = random();")}, 2),
            ({"1.sql": dbmate("DELETE FROM author; DELETE FROM book;")}, 0),
            ({"1.sql": dbmate("DROP TABLE author; DROP TABLE book; CREATE TABLE book (id);")}, 0),
            ({"1.sql": dbmate(f"CREATE TEMP TABLE n AS SELECT 1 v; {ADD} DROP TABLE n;")}, 3),
            ({"1.sql": dbmate(f"CREATE VIRTUAL TABLE f USING fts5 (v); INSERT INTO f VALUES ('a'); {ADD}")}, 3),
            ({"1.sql": dbmate(f"PRAGMA journal_mode = WAL; VACUUM; {ADD}", "transaction:false")}, 3),
            ({"1.sql": dbmate(f"CREATE TEMP TABLE n (v); BEGIN; {ADD} ROLLBACK; {ADD}", "transaction:false")}, 3),
            (prisma(ADD + redefine + ADD), 4),
        ):
            with self.subTest(files=files):
                self.begin_migrated(BOOKS)
                self.assertNotIn("orphans", self.migrate(files))
                self.assertEqual(self.books(), books)

    def test_only_new_orphans_are_named(self):
        for dialect, off in (("sqlite", "PRAGMA foreign_keys = OFF;"), ("mysql", "SET foreign_key_checks = 0;")):
            self.begin_migrated(BOOKS)
            files = {"1.sql": f"{off} DELETE FROM author"}
            self.assertIn("`book` has new orphans", self.migrate(files, f"--dialect={dialect}"))
            self.assertNotIn("orphans", self.migrate(files | {"2.sql": files["1.sql"]}, f"--dialect={dialect}"))


class ForeignKeysThroughAReplica(ForeignKeys):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(trio())
        cls.cluster.nodes["s1"] = sorted(cls.cluster.nodes["s1"], key=lambda it: not it.is_primary())
