"""Stored programs are defined, listed, carried with their tables, and dumped."""

import subprocess

from moving import Compared, reference

TRIGGERS = """SELECT trigger_name, event_object_table, event_manipulation, action_timing, action_order, action_statement
    FROM information_schema.triggers WHERE trigger_schema = DATABASE() ORDER BY 1"""
ROUTINES = """SELECT routine_name, routine_type, data_type, routine_definition, is_deterministic, sql_data_access,
    security_type, routine_comment FROM information_schema.routines WHERE routine_schema = DATABASE() ORDER BY 1, 2"""
PARAMETERS = """SELECT specific_name, routine_type, ordinal_position, parameter_mode, parameter_name, data_type,
    character_maximum_length, numeric_scale FROM information_schema.parameters
    WHERE specific_schema = DATABASE() ORDER BY 1, 2, 3"""


def appending(name: str, table: str, place: str = "") -> str:
    return f"TRIGGER {name} BEFORE INSERT ON {table} FOR EACH ROW {place} SET NEW.s = CONCAT(NEW.s, '{name}')"


class Catalogue(Compared):
    def test_triggers_keep_their_order(self) -> None:
        self.same("CREATE TABLE ordered (s TEXT)")
        for sql in (
            "CREATE " + appending("b", "ordered"),
            "CREATE " + appending("c", "ordered", "PRECEDES b"),
            "CREATE " + appending("a", "ordered", "FOLLOWS c"),
            "CREATE " + appending("a", "ordered"),
            "CREATE OR REPLACE " + appending("c", "ordered"),
            "DROP TRIGGER `tidegate`.`a`",
        ):
            self.same(
                sql,
                TRIGGERS,
                "INSERT INTO ordered VALUES ('')",
                "SELECT s FROM ordered",
                on=self.through_replica,
            )
        self.refused("CREATE " + appending("d", "ordered", "FOLLOWS absent"), 3011)

    def test_triggers_follow_their_table(self) -> None:
        self.same(
            "CREATE TABLE one (s TEXT)",
            "CREATE " + appending("carried", "one"),
            "CREATE TABLE two LIKE one",
        )
        for sql in (
            "ALTER TABLE one ADD id INT AUTO_INCREMENT PRIMARY KEY FIRST",
            "TRUNCATE one",
            "RENAME TABLE one TO three, two TO one, three TO two",
            "CREATE OR REPLACE TABLE two (s TEXT)",
            "CREATE " + appending("carried", "one"),
            "DROP TABLE one",
        ):
            self.same(sql, TRIGGERS)
            for table in ("one", "two"):
                self.same(
                    f"INSERT INTO {table} (s) VALUES ('')", f"SELECT s FROM {table}"
                )

    def test_routines_are_listed_and_altered(self) -> None:
        for sql in (
            "CREATE PROCEDURE r(a INT UNSIGNED, OUT b DECIMAL(5,2), INOUT c VARCHAR(3) CHARSET latin1) SET b = a",
            "CREATE FUNCTION tidegate.r(d DATE) RETURNS CHAR(2) DETERMINISTIC NO SQL COMMENT 'it''s' RETURN 'x'",
            "CREATE PROCEDURE IF NOT EXISTS r() DO 1",
            "CREATE PROCEDURE R() DO 1",
            "ALTER FUNCTION r READS SQL DATA SQL SECURITY INVOKER COMMENT 'new'",
            "DROP PROCEDURE r",
        ):
            self.same(sql, ROUTINES, PARAMETERS)

    def test_errors(self) -> None:
        self.same(
            "CREATE VIEW seen AS SELECT 'x' AS s",
            "CREATE TEMPORARY TABLE brief (s TEXT)",
            *(
                "CREATE " + appending("wrong", table)
                for table in ("seen", "brief", "absent")
            ),
            "CREATE PROCEDURE wrong(a INT, A INT) DO 1",
            "CREATE PROCEDURE wrong(a INT NOT NULL) DO 1",
            f"CREATE PROCEDURE {'n' * 65}() DO 1",
            "ALTER PROCEDURE wrong NO SQL",
            "SHOW CREATE FUNCTION wrong",
            "DROP TRIGGER wrong",
        )
        self.refused("CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO SELECT 1")

    def test_a_definition_commits(self) -> None:
        self.same(
            "CREATE TABLE kept (a INT)",
            "BEGIN",
            "INSERT INTO kept VALUES (1)",
            "CREATE PROCEDURE commits() DO 1",
        )
        self.same("ROLLBACK", "SELECT a FROM kept")


class Dumps(Compared):
    def test_mysqldump_8_finds_no_histograms(self) -> None:
        query = """SELECT COLUMN_NAME, JSON_EXTRACT(HISTOGRAM, '$."number-of-buckets-specified"')
            FROM information_schema.COLUMN_STATISTICS WHERE SCHEMA_NAME = 'tidegate' AND TABLE_NAME = 't'"""
        self.assertEqual(self.ours.run(query), [])

    def test_dumps_of_both_servers_load(self) -> None:
        self.theirs.script(
            "CREATE TABLE t (s TEXT)",
            "CREATE " + appending("a", "t"),
            "CREATE " + appending("b", "t", "PRECEDES a"),
            "CREATE FUNCTION f(a VARCHAR(3)) RETURNS TEXT DETERMINISTIC COMMENT 'é' RETURN CONCAT(a, ';')",
            "SET sql_mode = 'ANSI'",
            "CREATE PROCEDURE p() BEGIN INSERT INTO t VALUES (f('x') || 'y'); SELECT \"s\" FROM t; END",
        )
        login = ["--no-defaults", "--host=127.0.0.1", "--user=app", "--password=secret"]
        for source in (reference().mysql_port, self.primary.mysql_port):
            dump = subprocess.check_output(
                ["mariadb-dump", *login, f"--port={source}", "--routines", "tidegate"],
                timeout=60,
            )
            self.ours.script(
                "DROP TABLE IF EXISTS t",
                "DROP PROCEDURE IF EXISTS p",
                "DROP FUNCTION IF EXISTS f",
            )
            subprocess.run(
                ["mariadb", *login, f"--port={self.primary.mysql_port}", "tidegate"],
                input=dump,
                check=True,
                timeout=60,
            )
            self.same(TRIGGERS, ROUTINES, PARAMETERS)
        self.assertEqual(self.ours.value("CALL p()"), "x;yba")
