"""`tidegate check --mysql`."""

import gzip
import json
import os
import subprocess
import tempfile
import unittest

GOOD = b"""\xef\xbb\xbf/*M!999999\\- enable the sandbox mode */
-- It's a comment;
CREATE DATABASE /*!32312 IF NOT EXISTS*/ shop;
use shop
CREATE TABLE `a;b` (v BLOB); /* it's;
another */ INSERT INTO `a;b` VALUES (_binary '\xff\\';#'), (1--1); # it's
DELIMITER ;;
/*!50003 CREATE*/ /*!50003 TRIGGER g BEFORE INSERT ON `a;b` FOR EACH ROW BEGIN SET NEW.v = 1; END */;;
DELIMITER ;
SELECT 1"""

BAD = b"""CREATE TABLE `t` (
  id INT NOT NULL AUTO_INCREMENT,
  a INET6,
  PRIMARY KEY (id),
  KEY (a),
  KEY k (id) INVISIBLE
) /*!50100 PARTITION BY HASH (id) */;
LOCK TABLES t WRITE;
INSERT INTO t VALUES (1, '::1');
CREATE TABLE u (id INT PRIMARY KEY);
INSERT INTO u VALUES (1), (1);
INSERT INTO u VALUES (2), (2);
"""

# A comment gives the error of which the check must warn on its line.
PROGRAMS = b"""CREATE DATABASE shop;
USE shop;
CREATE TABLE t (id INT PRIMARY KEY, n INT(3) ZEROFILL, s TEXT);
INSERT INTO t VALUES (1, 1, 'a');
DELIMITER //
CREATE FUNCTION fresh() RETURNS TEXT RETURN UUID()//
CREATE FUNCTION endless(x INT) RETURNS INT BEGIN l: LOOP SET x = x + 0; END LOOP; RETURN x; END//
CREATE VIEW sound AS SELECT id FROM t//
CREATE VIEW drawn AS SELECT fresh() FROM t// -- 1235
CREATE PROCEDURE stage(id INT) BEGIN
  DROP TEMPORARY TABLE IF EXISTS staged;
  CREATE TEMPORARY TABLE staged SELECT id, 'x' AS s;
END//
CREATE PROCEDURE invoice(k INT) BEGIN
  DECLARE c CURSOR FOR SELECT ST_Buffer(s, 1) FROM staged; -- 1235
  DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;
  CALL stage(k);
  IF 0 AND EXISTS (SELECT absent FROM t) THEN -- 1054
    INSERT INTO t (id, s) SELECT id, fresh() FROM staged; -- 1235
    SET GLOBAL sql_mode = ''; -- 1227
  END IF;
  SET sql_mode = @saved;
  SET sql_mode = 'ORACLE'; -- 1231
  SELECT id, endless(k) INTO k, @k FROM staged LIMIT k;
  PREPARE fixed FROM 'CHECKSUM TABLE t';
  EXECUTE fixed; -- 1235
END//
CREATE PROCEDURE again() CALL again()// -- 1235
CREATE PROCEDURE lost() CALL nowhere()// -- 1305
CREATE PROCEDURE clear() TRUNCATE t//
CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW BEGIN
  SET NEW.s = CONCAT(OLD.n, NEW.n, '?');
  DELETE FROM elsewhere WHERE id = OLD.id; -- 1146
END//
"""


class Check(unittest.TestCase):
    def check(self, dump: bytes, code: int, *flags: str) -> str:
        with tempfile.TemporaryDirectory() as scratch:
            environment = os.environ | {
                "TMPDIR": scratch,
                "TIDEGATE_BACKUP_TO": f"{scratch}/archive",
            }
            command = [os.environ["TIDEGATE_BIN"], "check", "--mysql", "-", *flags]
            ran = subprocess.run(
                command,
                input=dump,
                env=environment,
                cwd=scratch,
                capture_output=True,
                check=False,
            )
            self.assertEqual(os.listdir(scratch), [])
        self.assertEqual(ran.returncode, code, ran)
        return (ran.stdout or ran.stderr).decode()

    def test_statements_end_where_the_client_ends_them(self) -> None:
        said = self.check(GOOD.replace(b"\n", b"\r\n"), 0)
        self.assertIn("all 6 statements pass", said)
        self.assertIn("tidegate db enable", said)

    def test_every_cause_is_listed_once(self) -> None:
        table, rows = json.loads(self.check(BAD, 1, "--output=json"))["refused"]
        self.assertEqual(
            [(it["line"], it["code"]) for it in table["causes"]],
            [(3, 1235), (6, 1235), (7, 1235)],
        )
        self.assertIn("PARTITION BY", table["causes"][2]["remedy"])
        self.assertEqual(
            (table["following"], rows["line"], rows["following"]), (2, 11, 1)
        )

    def test_a_truncated_dump_fails(self) -> None:
        self.assertIn("the file is complete", self.check(b"SELECT 'cut", 1))
        head = b"/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;"
        self.assertIn("take the dump again", self.check(head, 2))

    def test_commands_are_listed_and_not_run(self) -> None:
        dump = b"system touch made\nsource other.sql\nLOAD DATA LOCAL INFILE 'rows' INTO TABLE t;"
        report = json.loads(self.check(dump, 2, "--output=json"))
        self.assertEqual([it["line"] for it in report["unchecked"]], [1, 2, 3])

    def test_an_unreadable_file_is_named(self) -> None:
        for cause, dump in {
            "gzip": gzip.compress(BAD),
            "UTF-16": BAD.decode().encode("utf-16"),
            "empty": b"",
        }.items():
            self.assertIn(cause, self.check(dump, 3))

    def test_each_statement_of_each_program_is_tried(self) -> None:
        self.assertIn("The dump loads", self.check(PROGRAMS, 0, "--strict=false"))
        report = json.loads(self.check(PROGRAMS, 1, "--output=json"))
        lines = enumerate(PROGRAMS.decode().splitlines(), 1)
        expected = [(at, int(line.split("-- ")[1])) for at, line in lines if "-- " in line]
        self.assertEqual([(it["line"], it["code"]) for it in report["warnings"]], expected, report)
        self.assertEqual(report["needs_schema_role"], ["invoice", "stage"])
        self.assertEqual((report["programs"], report["views"]), (8, 2))

    def test_a_parameter_for_a_timestamp_is_named_in_a_dump_of_mariadb(self) -> None:
        dump = b"""-- Server version\t%s
CREATE TABLE t (id INT, at TIMESTAMP NOT NULL, maybe TIMESTAMP NULL);
CREATE PROCEDURE added(a DATETIME) INSERT INTO t (id, at, maybe) VALUES (1, a, a);
CREATE PROCEDURE changed(a DATETIME) UPDATE t SET at = a;
CREATE PROCEDURE careful(a DATETIME) UPDATE t SET at = IFNULL(a, at), maybe = a WHERE at < a;
"""
        report = json.loads(self.check(dump % b"10.11.6-MariaDB", 1, "--strict", "--output=json"))
        found = [(it["object"], it["code"]) for it in report["warnings"]]
        self.assertEqual(found, [("procedure added", 1048), ("procedure changed", 1048)])
        self.check(dump % b"8.4.3", 0, "--strict")

    def test_dynamic_sql_is_named_as_untried(self) -> None:
        dump = b"CREATE PROCEDURE p() PREPARE s FROM @text"
        self.assertIn("was not tried", self.check(dump, 0, "--strict=false"))
        self.check(dump, 2)
        self.check(GOOD, 0, "--strict")

    def test_a_foreign_key_that_mysql_discards_is_a_warning(self) -> None:
        dump = b"""CREATE TABLE a (id INT PRIMARY KEY, t TEXT) CHARSET latin1;
            CREATE TABLE b (a INT, FOREIGN KEY (a) REFERENCES a (id)) ENGINE = MyISAM"""
        [warning] = json.loads(self.check(dump, 0, "--strict=false", "--output=json"))["warnings"]
        self.assertEqual((warning["line"], warning["object"]), (2, "table b"))
        self.assertIn("MyISAM", self.check(dump, 1, "--strict"))
