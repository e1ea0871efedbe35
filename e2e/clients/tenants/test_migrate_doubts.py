"""What could run wrongly is refused with a way out, and what only resembles it runs without a flag."""

from migrating import BOOKS, MigrationCase, dbmate

FIRST = {"1_a.sql": "CREATE TABLE t (v INT); INSERT INTO t VALUES (5);"}
CENTS = "UPDATE t SET v = v * 100;"
MORE = "UPDATE t SET v = v + 1;"
CLEAR = "DELETE FROM t;"
APPLIED = FIRST | {"2_cents.sql": CENTS}
MYSQL = "--dialect=mysql"


class Doubts(MigrationCase):
    def setUp(self):
        self.begin()

    def assert_rows(self, *values):
        self.assertEqual(self.values("SELECT v FROM t ORDER BY rowid"), [str(it) for it in values])

    def test_an_undo_part_in_the_words_of_its_author_is_refused(self):
        self.migrate(FIRST)
        headings = (
            *("-- Rollback: remove the rows", "-- ROLLBACK (run manually if needed)", "-- Down migration for 002_b"),
            *("-- To undo, run:", "-- Undo 2_b", "/* If it fails, revert with:\n*/", "-- Down\n-- Up to here"),
        )
        mentions = ("-- Revert everything", "-- Use these to roll back", "-- Rollback:\n-- DROP TABLE u;")
        for undo in [f"{it}\n{CENTS}" for it in headings] + [f"{it}\n{CLEAR}" for it in mentions]:
            for up in ("", "-- UP\n"):
                with self.subTest(up + undo):
                    said = self.migrate(FIRST | {"2_b.sql": f"{up}{MORE}\n{undo}"}, "--format=plain", code=1)
                    self.assertIn("--plain-file 2_b", said)
        self.assert_rows(5)

    def test_comments_about_undoing_need_no_flag(self):
        texts = (
            f"SELECT 1;\n-- Rollback:\n-- DROP TABLE u;\n{MORE}",
            f"-- Rollback:\n--   DROP TABLE u\n{MORE}",
            f"-- Rollback: restore a backup\nDROP TABLE IF EXISTS u; {MORE}",
            f"-- Undo 2_b\n{MORE}",
            f"SELECT 1;\n--rollback DROP TABLE u;\n{MORE}",
            f"SELECT 1;\n/* Rollback:\n DROP TABLE u; */\n{MORE}",
            f"SELECT 1;\n-- Revert the discount\n{MORE}",
            f"{MORE}\n-- It slows down writes\nDROP INDEX IF EXISTS i;",
            f"{MORE}\n-- There is no rollback for this\nDROP TABLE IF EXISTS u;",
        )
        self.migrate(FIRST | {f"{number}.sql": text for number, text in enumerate(texts, 2)})
        self.assert_rows(5 + len(texts))

    def test_a_name_of_an_undo_file_is_refused_while_it_is_pending(self):
        files = {"V1__a.sql": FIRST["1_a.sql"], "V2__revert_prices.sql": MORE, "V3__add_undo_log.sql": MORE}
        self.migrate(files)
        for name in ("rollback/migration.sql", "V3_1__b_rollback_script.sql", "V4__undo_a.sql"):
            self.assertIn("--plain-file", self.migrate(files | {name: CENTS}, code=1))
        self.migrate(files | {name: CENTS}, f"--plain-file={name}")
        self.migrate(files | {name: CENTS})
        self.assert_rows(700)

    def test_a_hole_in_the_folder_is_accepted_once(self):
        self.migrate(APPLIED)
        self.assertIn("`2_cents`", self.migrate(FIRST | {"3_to_cents.sql": f"-- 3\n{CENTS}"}, code=1))
        files = FIRST | {"3_c.sql": MORE}
        self.migrate(APPLIED | files)
        self.assertIn("--accept-history", self.migrate(files | {"4_cents.sql": f"-- 4\n{CENTS}"}, code=1))
        files["4_d.sql"] = MORE
        self.migrate(files)
        self.migrate(files, "--accept-history")
        self.migrate(files | {"5_more_cents.sql": MORE})
        self.assertIn("1 already current", self.migrate(APPLIED | files))
        self.assert_rows(503)

    def test_a_baseline_does_not_hide_what_a_database_lacks(self):
        self.assertIn("has no tables", self.migrate({"0_base.sql": CLEAR}, "--baseline=0_base", code=1))
        self.migrate(FIRST)
        for base in ("0_base.sql", "2_base.sql"):
            said = self.migrate({base: CLEAR, "3_c.sql": MORE}, f"--baseline={base}", code=1)
            self.assertIn("ends with `1_a`", said)
        self.migrate(APPLIED)
        for name in ("2_money.sql", "1_to_cents.sql"):
            files = {"0_base.sql": CLEAR, name: f"-- 2\n{CENTS}"}
            self.assertIn("could run twice", self.migrate(files, "--baseline=0_base", code=1))
        self.migrate({"0_base.sql": CLEAR, "3_c.sql": MORE}, "--baseline=0_base")
        self.assert_rows(501)

    def test_a_baseline_compares_the_databases_with_each_other(self):
        self.migrate(APPLIED)
        flags = ("--baseline=0_base", f"--database={self.name}")
        self.begin()
        self.migrate(FIRST)
        self.assertIn(f"but not in {self.name}", self.migrate({"0_base.sql": CLEAR}, *flags, code=1))
        self.migrate(APPLIED)
        self.assertIn("2 migrated", self.migrate({"0_base.sql": CLEAR}, *flags))
        self.assert_rows(500)

    def test_half_of_a_statement_is_not_repeated(self):
        program = f"DELIMITER //\nCREATE PROCEDURE p() BEGIN {CENTS} DELETE FROM oops; END//\nDELIMITER ;\n"
        check = "v INT NOT NULL ON CONFLICT FAIL"
        update = "t SET v = nullif(v, 6) * 100;"
        for column, sql, flags in (
            ("v INT", f"{program}CALL p();", [MYSQL]),
            ("v INT NOT NULL", dbmate(f"UPDATE OR FAIL {update}", "transaction:false"), []),
            (check, dbmate(f"UPDATE {update}", "transaction:false"), []),
        ):
            with self.subTest(sql):
                self.begin_migrated(f"CREATE TABLE t ({column}); INSERT INTO t VALUES (5), (6)")
                self.assertIn("may have taken effect", self.migrate({"1.sql": sql}, *flags, code=1))
                self.assertIn("was interrupted", self.migrate({"1.sql": sql}, *flags, code=1))
                self.assertEqual(self.values("SELECT v FROM t WHERE rowid = 1"), ["500"])

    def test_a_resumed_file_keeps_its_foreign_key_setting(self):
        self.begin_migrated(BOOKS)
        self.migrate({"1.sql": "SELECT 1; DELETE FROM oops"}, MYSQL, "--foreign-keys=off", code=1)
        files = {"1.sql": "SELECT 1; DELETE FROM author"}
        for flags in ([], ["--foreign-keys=on"]):
            self.assertIn("begun with --foreign-keys off", self.migrate(files, MYSQL, *flags, code=1))
        self.migrate(files, MYSQL, "--foreign-keys=off")
        self.assertEqual(self.books(), 2)

    def test_both_settings_are_tried_with_the_state_of_the_session(self):
        copy = "CREATE TEMP TABLE z (id, name); INSERT INTO z SELECT * FROM author;"
        replace = "REPLACE INTO author VALUES (1, 'b');"
        for text, code in (
            (dbmate(copy), 0),
            (dbmate(f"{copy} DROP TABLE z;", "transaction:false"), 0),
            (dbmate("UPDATE book SET id = id; CREATE TEMP TABLE book (v); DELETE FROM book;"), 0),
            (dbmate(f"{copy} REPLACE INTO author SELECT * FROM z;"), 1),
            (dbmate(f"PRAGMA recursive_triggers = ON; {replace}"), 1),
            (dbmate(f"PRAGMA legacy_alter_table = ON; {replace}"), 1),
            (f"-- Up\n{replace}", 1),
        ):
            with self.subTest(text):
                self.begin_migrated(BOOKS)
                self.assertEqual("--foreign-keys on|off" in self.migrate({"1.sql": text}, code=code), bool(code))
                self.assertEqual(self.books(), 2)

    def test_an_undo_part_in_comments_leaves_a_folder_plain(self):
        marked = f"-- Up\n{FIRST['1_a.sql']}\n-- Down\n"
        letter = {"2_b.sql": "INSERT INTO t VALUES ('a\n-- The team\nb');"}
        seed = {"seed.sql": "INSERT INTO t VALUES (7)"}
        for other in (letter, seed):
            self.assertIn("--format plain", self.migrate({"1_a.sql": marked} | other, code=3))
        self.migrate({"1_a.sql": f"{marked}-- drop table t;\n"} | letter | seed, "--plain-file=seed")
        self.assert_rows(5, "a\n-- The team\nb", 7)

    def test_a_numbered_file_beside_those_of_prisma_needs_the_format(self):
        files = {"migration_lock.toml": "", "20240101000000_a/migration.sql": FIRST["1_a.sql"]}
        files["20240201000000_fix.sql"] = CENTS
        for flag, value in (("prisma", 5), ("plain", 500)):
            self.assertIn(f"--format {flag}", self.migrate(files, code=3))
            self.migrate(files, f"--format={flag}")
            self.assert_rows(value)
