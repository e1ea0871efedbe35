"""What the server says of itself, and dumps with the clients of both makers."""

import re
import shutil
import subprocess
import unittest

from harness.mysql import MYSQL8, MySql, MySql8
from harness.ports import HOST
from harness.waiting import DEADLINE_SECONDS
from moving import OnPair, reference


def client(program: str, port: int, *arguments: str, text: str = "") -> str:
    command = [program, "--no-defaults", f"-h{HOST}", f"-P{port}", *arguments]
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=DEADLINE_SECONDS, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


class Description(OnPair):
    def shown(self, name: str) -> str:
        return str(self.through_replica.run(f"SHOW CREATE TABLE {name}")[0][1])

    def test_a_comment_is_no_empty_query(self) -> None:
        for text in ("-- nothing to undo", "--", "# a", "/* a */;"):
            self.assertEqual(self.ours.run(text), [])
        self.refused(" ", 1065)

    def test_unimplemented_settings_are_refused(self) -> None:
        self.assertEqual(self.ours.run("SELECT @@socket, @@secure_file_priv, @@profiling"), [(None, None, 0)])
        self.assertEqual(self.ours.run("SELECT LEFT(VERSION(), 2), @@identity"), [("8.", 0)])
        self.ours.run("SET profiling = OFF, myisam_sort_buffer_size = 4096")
        for setting in ("insert_id = 5", "last_insert_id = 0", "innodb_ft_enable_stopword = 0"):
            self.refused(f"SET {setting}", 1238)

    def test_the_questions_of_operators_tools_are_answered(self) -> None:
        self.assertEqual(self.ours.run("SHOW GLOBAL STATUS LIKE 'Opened_tables'"), [("Opened_tables", "0")])
        self.assertEqual(self.ours.run("SHOW COLLATION LIKE 'latin1_swedish_ci'")[0][1:4], ("latin1", 8, "Yes"))
        for sql in (
            "SELECT page_size FROM information_schema.innodb_cmp",
            "SHOW SLAVE HOSTS",
            "SHOW BINARY LOG STATUS",
        ):
            self.assertEqual(self.ours.run(sql), [])

    def test_errors_name_the_next_step(self) -> None:
        self.assertIn("tidegate db enable", self.refused("CREATE DATABASE shop", 1044))
        self.assertIn("tidegate db enable", self.refused("DROP SCHEMA IF EXISTS shop"))
        self.assertIn("tidegate compare", self.refused("CHECKSUM TABLE t"))

    def test_the_schema_mysql_is_empty(self) -> None:
        self.ours.script("CREATE TABLE kept (a INT)", "BEGIN", "INSERT INTO kept VALUES (1)")
        self.refused("USE mysql")
        self.ours.script("COMMIT", "USE mysql")
        self.assertEqual(self.ours.run("SHOW TABLES"), [])
        self.assertEqual(self.ours.run("SELECT a FROM tidegate.kept"), [(1,)])
        self.refused("DROP TABLE kept", 1044)
        self.refused("CREATE TABLE other (a INT)", 1044)

    def test_safe_updates_need_a_key_or_a_limit(self) -> None:
        self.ours.script("CREATE TABLE s (id INT PRIMARY KEY, a INT)", "INSERT INTO s VALUES (1, 1), (2, 2), (3, 3)")
        self.ours.run("SET sql_safe_updates = 1, max_join_size = 5")
        for sql in ("DELETE FROM s", "DELETE FROM s WHERE 1", "UPDATE s SET a = 0", "UPDATE s SET a = 0 WHERE a = 1"):
            self.refused(sql, 1175)
        self.refused("SELECT * FROM s, s t", 1104)
        self.ours.script("UPDATE s SET a = 9 WHERE id = 1", "DELETE FROM s WHERE a = 2 LIMIT 1")
        self.assertEqual(self.ours.run("SELECT a FROM s ORDER BY id"), [(9,), (3,)])

    def test_a_descending_part_follows_its_column(self) -> None:
        self.through_replica.run("CREATE TABLE d (a INT, b INT, c INT, KEY k (a, b DESC, c))")
        for change in ("DROP a", "CHANGE b e INT", "RENAME KEY k TO l"):
            self.through_replica.run(f"ALTER TABLE d {change}")
        self.assertIn("KEY `l` (`e` DESC,`c`)", self.shown("d"))
        self.assertEqual([row[5] for row in self.ours.run("SHOW INDEX FROM d")], ["D", "A"])

    def test_a_view_has_a_column_list_only_if_it_needs_one(self) -> None:
        self.through_replica.script("CREATE TABLE b (a INT)", "CREATE VIEW v AS SELECT * FROM b")
        self.assertEqual(self.shown("v"), "CREATE ALGORITHM=UNDEFINED SQL SECURITY DEFINER VIEW `v` AS SELECT * FROM b")
        self.through_replica.run("ALTER TABLE b ADD c INT")
        self.assertIn("`v` (`a`) AS", self.shown("v"))


class Makers(OnPair):
    def round_trip(self, theirs: MySql, shell: str, dump: str, *login: str) -> None:
        theirs.script(
            "DROP DATABASE tidegate",
            "CREATE DATABASE tidegate COLLATE utf8mb4_general_ci",
            "USE tidegate",
            "CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(9), KEY k (s(3) DESC, id))",
            "INSERT INTO t VALUES (1, 'a')",
            "CREATE ALGORITHM=MERGE DEFINER=root@localhost SQL SECURITY DEFINER VIEW v AS SELECT id, s FROM t",
        )
        questions = ("SHOW CREATE VIEW v", "SELECT * FROM v")
        before = [theirs.run(sql)[0][:2] for sql in questions]
        here, there = self.primary.mysql_port, theirs.connection.port
        for source, target in ((there, here), (here, there)):
            text = client(dump, source, *login, "--routines", "--databases", "tidegate")
            theirs.script("DROP VIEW IF EXISTS v", "DROP TABLE IF EXISTS t")
            client(shell, target, *login, text=text)
        self.assertEqual([theirs.run(sql)[0][:2] for sql in questions], before)
        self.assertIn("(`s`(3) DESC,`id`)", str(theirs.run("SHOW CREATE TABLE t")))
        self.assertEqual(client(shell, here, *login, "--safe-updates", "-Ne", "SELECT s FROM tidegate.t"), "a\n")
        system = client(dump, here, *login, "--events", "--databases", "mysql")
        self.assertLessEqual(set(re.findall(r"CREATE TABLE [^`]*`(\w+)", system)), {"general_log", "slow_log"})
        self.narrow_text_is_never_lost(theirs, shell, dump, *login)

    def narrow_text_is_never_lost(self, theirs: MySql, shell: str, dump: str, *login: str) -> None:
        here, there = self.primary.mysql_port, theirs.connection.port

        def copy_to(port: int) -> None:
            text = client(dump, self.replica.mysql_port, *login, "--single-transaction", "tidegate", "n")
            client(shell, port, *login, "tidegate", text=text)
            self.primary.converge()

        def change(*statements: str) -> None:
            self.ours.script(*statements)
            self.primary.converge()

        self.addCleanup(self.ours.run, "DROP TABLE n")
        table = "CREATE TABLE n (id SERIAL, l MEDIUMTEXT, a TEXT CHARSET ascii, u TEXT CHARSET utf8) CHARSET latin1"
        # The last row is beyond the first piece of a streamed result.
        rows = "(REPEAT('x', 500000), '', NULL), " * 5 + "('é€', '?', '日')"
        change(table, f"INSERT INTO n (l, a, u) VALUES {rows}")
        copy_to(there)
        for column in "ual":
            change(f"UPDATE n SET {column} = '😀' WHERE id = 6")
            with self.assertRaisesRegex(AssertionError, f"1064.*Convert n to utf8mb4 and dump again: {column} has"):
                copy_to(there)
        copy_to(here)
        self.assertRegex(self.ours.run("SHOW CREATE TABLE n")[0][1], r"CHARSET=latin1[ =\w]*$")
        change("ALTER TABLE n CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci")
        copy_to(there)
        self.assertEqual(theirs.run("SELECT l, a, u FROM n WHERE id = 6"), [("😀",) * 3])

    def compare_sees_values_and_rights(self, theirs: MySql) -> None:
        theirs.script("CREATE USER reader", "GRANT SELECT ON tidegate.* TO reader", "SET GLOBAL sql_select_limit = 1")
        self.addCleanup(self.ours.run, "DROP TABLE j")
        for session in self.ours, theirs:
            session.script("CREATE TABLE j (a INT, d JSON)", """INSERT INTO j VALUES (1, '[1.50, 1e2, "1.0"]')""")
        command = [self.primary.command[0], "compare", "--strict=false"]
        command += [f"mysql://reader@{HOST}:{it.connection.port}/tidegate" for it in (theirs, self.ours)]
        for code, document in enumerate(('[1.50, 1e2, "1.0"]', '[1.50, 1e2, "1.00"]')):
            self.ours.run(f"UPDATE j SET d = '{document}'")
            ran = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_SECONDS, check=False)
            self.assertEqual(ran.returncode, code, ran)
            self.assertIn("may hide triggers", ran.stdout)

    @unittest.skipUnless(shutil.which("mariadbd"), "mariadbd is not installed")
    def test_a_dump_of_mariadb_comes_back(self) -> None:
        with MySql(reference().mysql_port) as theirs:
            self.round_trip(theirs, "mariadb", "mariadb-dump", "-uapp", "-psecret")

    @unittest.skipUnless(MYSQL8.exists(), "MySQL 8.4 is not installed: run .ci/install")
    def test_mysql_has_the_same_names_and_its_dump_comes_back(self) -> None:
        server = self.enterContext(MySql8())
        server.wait_ready()
        theirs = self.enterContext(MySql(server.mysql_port, user="root", password=""))
        for sql in ("SHOW VARIABLES", "SHOW STATUS", "SHOW COLLATION LIKE 'utf8%'"):
            self.assertEqual({row[0] for row in theirs.run(sql)} - {row[0] for row in self.ours.run(sql)}, set())
        for (table,) in theirs.run("SHOW TABLES FROM information_schema"):
            names = []
            for session in (self.ours, theirs):
                session.run(f"SELECT * FROM information_schema.{table} LIMIT 0")
                names.append([column[0] for column in session.cursor.description])
            self.assertEqual(names[0], names[1], table)
        self.round_trip(theirs, f"{MYSQL8}/mysql", f"{MYSQL8}/mysqldump", "-uroot")
        self.compare_sees_values_and_rights(theirs)
