"""Programs parse these messages, which are those of MySQL 8.4."""

import unittest

from harness.mysql import MySql
from harness.servers import pair
from harness.sessions import SqlError

KEY = "(`tidegate`.`c`, CONSTRAINT `up` FOREIGN KEY (`p`) REFERENCES `p` (`id`))"
MESSAGES = {
    "DELETE FROM p": f"Cannot delete or update a parent row: a foreign key constraint fails {KEY}",
    "UPDATE p SET id = 2": f"Cannot delete or update a parent row: a foreign key constraint fails {KEY}",
    "INSERT INTO c VALUES (9)": f"Cannot add or update a child row: a foreign key constraint fails {KEY}",
    "INSERT INTO p VALUES (1, 'b')": "Duplicate entry '1' for key 'p.PRIMARY'",
    "INSERT INTO p VALUES (2, 'a')": "Duplicate entry 'a' for key 'p.mail'",
}


class ErrorTexts(unittest.TestCase):
    def test_a_violation_names_its_key(self) -> None:
        primary, replica = self.enterContext(pair())
        with MySql(primary.mysql_port) as session:
            session.run("CREATE TABLE p (id INT PRIMARY KEY, mail VARCHAR(9) UNIQUE)")
            session.run("CREATE TABLE c (p INT, CONSTRAINT up FOREIGN KEY (p) REFERENCES p (id))")
            session.script("INSERT INTO p VALUES (1, 'a')", "INSERT INTO c VALUES (1)")
        for node in primary, replica:
            for statement, message in MESSAGES.items():
                with self.subTest(statement), MySql(node.mysql_port) as session:
                    with self.assertRaises(SqlError) as refused:
                        session.run(statement)
                    self.assertIn(message, str(refused.exception))
