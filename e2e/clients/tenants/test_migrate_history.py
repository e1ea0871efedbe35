"""A history must fit its folder, and an interrupted file goes on only as it would have without the interruption."""

from migrating import MigrationCase
from tenancy import node

FIRST = {"1_a.sql": "CREATE TABLE a (x); INSERT INTO a VALUES (5)"}
CENTS = "UPDATE a SET x = x * 100"
APPLIED = FIRST | {"2_cents.sql": CENTS}
MORE = "UPDATE a SET x = x + 1"
MYSQL = "--dialect=mysql"


class Histories(MigrationCase):
    def test_a_renamed_and_edited_file_does_not_run_again(self):
        self.begin()
        self.migrate(APPLIED)
        for name in ("2_to_cents", "02_cents", "1.5_b", "3_cents", "cents"):
            files = FIRST | {f"{name}.sql": f"-- edited\n{CENTS}"}
            self.assertIn("`2_cents`, which is applied", self.migrate(files, code=1))
        self.assertEqual(self.values("SELECT x FROM a"), ["500"])
        self.migrate(files, "--accept-history", "--plain-file=cents")
        self.assertEqual(self.values("SELECT x FROM a"), ["50000"])

    def test_a_squashed_folder_needs_a_baseline_once(self):
        self.begin()
        self.migrate(APPLIED)
        files = {"0_base.sql": "DROP TABLE IF EXISTS a; CREATE TABLE a (x)", "1_more.sql": MORE}
        self.assertIn("1 behind", self.migrate(files, "--baseline=0_base", "--dry-run"))
        self.assertIn("--baseline", self.migrate(files, code=1))
        self.assertIn("is not among", self.migrate(files, "--baseline=0", code=3))
        self.migrate(files, "--baseline=0_base.sql")
        self.migrate(files | {"2_again.sql": MORE})
        self.assertEqual(self.values("SELECT x FROM a"), ["502"])

    def test_old_files_may_go_and_are_named(self):
        self.begin()
        self.migrate(APPLIED)
        said = self.migrate(FIRST, "--status")
        self.assertIn("2_cents is not in the folder", said)
        self.assertIn("1  2_cents", said)
        self.migrate({"4_more.sql": MORE})
        self.migrate({"3_merged.sql": MORE, "4_more.sql": MORE})
        self.cluster.admin("databases/migrate", {"name": self.name, "files": [{"name": "0", "sql": f"{MORE}0"}]})
        self.assertEqual(self.values("SELECT x FROM a"), ["512"])

    def test_the_history_of_an_unknown_tool_is_noticed(self):
        for sql in ("CREATE TABLE migrations AS SELECT 2 n", "PRAGMA user_version = 2"):
            self.begin(f"{FIRST['1_a.sql']}; {sql}")
            self.assertIn("tables but no history", self.migrate({"2_cents.sql": CENTS}, code=1))
            self.migrate(APPLIED | {"3.sql": MORE}, "--baseline=2_cents")
            self.assertEqual(self.values("SELECT x FROM a"), ["6"])
        self.begin(FIRST["1_a.sql"])
        self.assertIn("tables but no history", self.migrate({"3.sql": MORE}, code=1))
        self.migrate({"3.sql": MORE}, "--accept-history")
        self.assertEqual(self.values("SELECT x FROM a"), ["6"])

    def test_a_customer_edits_the_history_only_if_a_setting_allows_it(self):
        for flags in ([], ["--databases-protect-migrations=false"]):
            with node(*flags, tokens=True) as c:
                token = c.command("db", "signup", "shop").strip()
                sql = "CREATE TABLE a (x); CREATE TABLE b (x);"
                sql += "CREATE TRIGGER t AFTER INSERT ON b BEGIN DELETE FROM tidegate_migrations; END"
                c.admin("databases/migrate", {"name": "shop", "files": [{"name": "1", "sql": sql}]})
                c.sql("shop", "INSERT INTO a VALUES (1)", token=token)
                for edit in ("DELETE FROM Tidegate_Migrations", "INSERT INTO b VALUES (1)"):
                    self.assertEqual("role `schema`" in str(c.execute("shop", edit, token=token).body), not flags)
                self.assertEqual(len(c.sql("shop", "SELECT 1 FROM tidegate_migrations", token=token)), 1 - len(flags))


def mysql_file(*parts):
    table = "CREATE TABLE a (id INT AUTO_INCREMENT PRIMARY KEY, x TEXT); INSERT INTO a (x) VALUES ('role')"
    return {"1.sql": ";\n".join([table, *filter(None, parts)])}


def store(value):
    return f"INSERT INTO a (x) VALUES ({value})"


class Resumed(MigrationCase):
    def interrupt(self, before, after):
        self.begin()
        self.assertIn("oops", self.migrate(mysql_file(before, "INSERT INTO oops VALUES (1)", after), MYSQL, code=1))

    def test_what_reads_lost_state_is_refused(self):
        trigger = "CREATE TRIGGER t BEFORE INSERT ON a FOR EACH ROW SET NEW.x = @r"
        for before, after in (
            ("SET @r = LAST_INSERT_ID()", store("@R")),
            ("SELECT max(id) INTO @r FROM a", store("@`r`")),
            ("SET @r = 1; SELECT @r := 7", store("@r")),
            ("SET @q = 1, @r = (SELECT count(*) FROM a); SET @s = @r + 1", store("@s")),
            ("SET @r = UUID()", f"SET @r = CONCAT(@r, 'x'); {store('@r')}"),
            ("", store("LAST_INSERT_ID()")),
            ("", store("ROW_COUNT()")),
            ("", f"INSERT INTO a SELECT * FROM a WHERE 0; {store('LAST_INSERT_ID()')}"),
            ("CREATE TEMPORARY TABLE n (x TEXT)", "INSERT INTO a (x) SELECT x FROM n"),
            ("CREATE PROCEDURE p() SET @r = 7; CALL p()", store("@r")),
            (f"{trigger}; SET @r = LAST_INSERT_ID()", store("1")),
            (f"PREPARE s FROM '{store(1)}'", "EXECUTE s"),
            ("SET @r = LAST_INSERT_ID()", f"PREPARE s FROM '{store('@r')}'; EXECUTE s"),
            ("SET time_zone = (SELECT '+02:00' FROM a)", store("FROM_UNIXTIME(0)")),
        ):
            with self.subTest(before=before, after=after):
                self.interrupt(before, after)
                self.assertIn("was lost", self.migrate(mysql_file(before, after), MYSQL, code=1))
                self.assertEqual(self.values("SELECT x FROM a"), ["role"])

    def test_a_program_of_an_earlier_file_counts(self):
        self.begin()
        first = mysql_file("CREATE TRIGGER t BEFORE INSERT ON a FOR EACH ROW SET NEW.x =\n@r")
        for value, why in (("oops", "oops"), ("1", "`@r`, which was lost")):
            files = first | {"2.sql": f"SELECT max(id) INTO @r FROM a; {store(value)}"}
            self.assertIn(why, self.migrate(files, MYSQL, code=1))

    def test_the_rest_gives_the_rows_of_an_uninterrupted_file(self):
        dump = "/*!40101 SET NAMES utf8mb4 */; /*!40103 SET @old = @@time_zone, time_zone = '+02:00' */"
        for before, after in (
            ("SET @r = 2; SET @s = CONCAT(@r, 'x')", store("@s")),
            (f"SET @r = LAST_INSERT_ID(); {store('@r')}", store("'@r'")),
            ("SET @r = LAST_INSERT_ID()", f"SET @r = 1; {store('@r')}"),
            ("SELECT max(id) INTO @r FROM a", f"SELECT count(*) INTO @r FROM a; {store('@r')}"),
            ("", f"{store(1)}; {store('LAST_INSERT_ID()')}"),
            (dump, f"{store('FROM_UNIXTIME(0)')}; SET time_zone = @old; {store('FROM_UNIXTIME(0)')}"),
        ):
            with self.subTest(before=before, after=after):
                self.begin()
                self.migrate(mysql_file(before, after), MYSQL)
                whole = self.values("SELECT x FROM a")
                self.interrupt(before, after)
                self.migrate(mysql_file(before, after), MYSQL)
                self.assertEqual(self.values("SELECT x FROM a"), whole)

    def test_a_file_writes_only_to_its_own_database(self):
        self.begin()
        self.migrate(mysql_file(f"CREATE PROCEDURE p() {store(1)}"), MYSQL)
        other = self.name
        for sql in (
            *(f"DELETE FROM {other}.a", f"DROP TABLE {other}.a", f"DROP DATABASE {other}", f"CALL {other}.p()"),
            *(f"PREPARE s FROM 'DELETE FROM {other}.a'; EXECUTE s", "CREATE TABLE `default`.t (v INT)"),
        ):
            with self.subTest(sql):
                self.begin()
                self.assertIn("only to its own database", self.migrate({"1.sql": sql}, MYSQL, code=1))
                self.assertEqual(self.cluster.sql(other, "SELECT x FROM a"), [("role",)])
        self.begin()
        self.migrate(mysql_file(f"SELECT x INTO @x FROM {other}.a", f"INSERT INTO {self.name}.a VALUES (2, @x)"), MYSQL)
        self.assertEqual(self.values("SELECT x FROM a"), ["role", "role"])
