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
