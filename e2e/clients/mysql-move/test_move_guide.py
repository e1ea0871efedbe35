"""Runs the commands of docs/move-from-mysql.md."""

from harness import guides
from harness.mysql import MySql
from harness.ports import HOST
from moving import Compared, reference

PROGRAMS = """
mysql() { mariadb --no-defaults "$@"; }
mysqldump() { mariadb-dump --no-defaults "$@"; }
export MYSQL_PWD=secret TIDEGATE_SOURCE_PASSWORD=secret TIDEGATE_COPY_PASSWORD=secret
"""


class Guide(Compared):
    def test_there_and_back(self) -> None:
        self.addCleanup(
            self.theirs.script, "SET GLOBAL read_only = OFF, time_zone = DEFAULT", "DROP DATABASE shop"
        )
        self.theirs.script(
            "SET GLOBAL time_zone = '+02:00'",
            "CREATE DATABASE shop COLLATE utf8mb4_bin",
            "USE shop",
            "CREATE TABLE stores (id SERIAL, name TEXT, place POINT NOT NULL, SPATIAL KEY (place))",
            "CREATE TABLE audit (name TEXT)",
            "CREATE TRIGGER opened AFTER INSERT ON stores FOR EACH ROW INSERT INTO audit VALUES (NEW.name)",
            "CREATE PROCEDURE listing() BEGIN SELECT name FROM stores; END",
            "CREATE VIEW places AS SELECT id, place FROM stores",
            "INSERT INTO stores VALUES (1, 'Zürich', POINT(8.5, 47.4)), (2, NULL, POINT(0, 0))",
        )
        # The number of statements depends on the version of the client.
        replacements = {"http://new-db:8080": self.primary.url, "all 57": "all …"}
        # The administrator of the harness's MariaDB has another name.
        replacements |= {"-u root": "-u app", "root@": "app@"}
        for name, port in (
            ("old-db", reference().mysql_port),
            ("new-db", self.primary.mysql_port),
        ):
            replacements[f"-h {name}"] = f"-h {HOST} -P {port}"
            replacements[f"@{name}"] = f"@{HOST}:{port}"
        steps = guides.steps("move-from-mysql.md", replacements)
        self.assertEqual(len(steps), 5)
        for step in steps:
            step.run(self.primary.directory, PROGRAMS)
        moved = self.enterContext(MySql(self.replica.mysql_port))
        self.same("USE shop", "SELECT @@sql_mode, @@collation_database", on=moved)
        self.assertEqual(moved.value("SELECT HOUR(FROM_UNIXTIME(0))"), 2)
