"""The warnings of `tidegate compare`: an unedited dump gets none, and each edit gets its own."""

import json
import os
import subprocess

from harness.mysql import MySql
from harness.ports import HOST
from moving import Compared, reference

SCHEMA = [
    "CREATE TABLE owners (id INT(5) UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(200) NOT NULL DEFAULT 'it''s')",
    """CREATE TABLE pets (
        id BIGINT PRIMARY KEY, owner INT UNSIGNED, age TINYINT DEFAULT -1 CHECK (age < 90), cost DECIMAL(6,2) DEFAULT 1.5,
        tiny DOUBLE DEFAULT 1e-30, flags BIT(3) DEFAULT b'101', kind ENUM('Cat', 'dog') DEFAULT 'dog', doc JSON, born YEAR,
        note TEXT CHARACTER SET utf8 DEFAULT 'a\\\\b', code CHAR(36) DEFAULT (UUID()), months INT AS (age * 12) STORED,
        seen TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3), made DATETIME DEFAULT NOW(),
        since TIMESTAMP NULL DEFAULT '2020-01-01', raw VARBINARY(4) DEFAULT 'ab', hidden INT INVISIBLE, `check` INT,
        KEY by_age (age, cost DESC), KEY (note(9)), FULLTEXT (note), UNIQUE (code), CONSTRAINT paid CHECK (cost > 0 OR kind = 'Cat'),
        FOREIGN KEY (owner) REFERENCES owners (id) ON UPDATE SET NULL)""",
    "CREATE VIEW old AS SELECT p.id, LOWER(name) AS name, 'it''s' FROM pets p JOIN owners o ON o.id = owner WHERE age > 10",
    """CREATE FUNCTION twice(x INT, t VARCHAR(9)) RETURNS BIGINT DETERMINISTIC COMMENT 'a\\nb'
        BEGIN /* a remark */ RETURN x * 2 + LENGTH('it''s'); END""",
    "CREATE PROCEDURE greet(OUT t TEXT) SET t = 'Hello'",
    "CREATE TRIGGER one BEFORE INSERT ON pets FOR EACH ROW SET NEW.age = 1",
    "CREATE TRIGGER two BEFORE INSERT ON pets FOR EACH ROW PRECEDES one SET NEW.age = 2",
]

# Each has a part of the dump, its replacement, and the words of the only warning.
EDITS = [
    (" AUTO_INCREMENT,", ",", "column owners.id differs"),
    ("varchar(200)", "varchar(20)", "column owners.name differs"),
    ("DEFAULT 1.50", "DEFAULT 1.25", "column pets.cost differs"),
    ("DEFAULT b'101'", "DEFAULT b'100'", "column pets.flags differs"),
    (" ON UPDATE current_timestamp(3)", "", "column pets.seen differs"),
    ("* 12", "* 13", "column pets.months differs"),
    ("`born` year(4) DEFAULT NULL", "`born` year NOT NULL", "column pets.born differs"),
    (" CHECK (`age` < 90)", "", "lacks the check (age < 90) of pets"),
    ("KEY `by_age` (`age`,`cost` DESC),", "", "lacks the index (age, cost desc) of pets"),
    ("ON UPDATE SET NULL", "ON DELETE CASCADE ON UPDATE SET NULL", "foreign key (owner) references owners"),
    ("> 10", "> 11", "body of the view old differs"),
    ("x * 2", "x * 3", "body of the function twice differs"),
    ("'Hello'", "'hello'", "body of the procedure greet differs"),
    ("t VARCHAR(9)", "t VARCHAR(8)", "header of the function twice differs"),
    ("NEW.age = 2", "NEW.age = 3", "body of the trigger two differs"),
    ("ON pets FOR EACH ROW SET NEW.age = 1", "ON pets FOR EACH ROW PRECEDES two SET NEW.age = 1", "order of the triggers"),
]


class Definitions(Compared):
    def run_command(self, *words: str, given: str = "", code: int = 0) -> str:
        environment = os.environ | {"MYSQL_PWD": "secret", "TIDEGATE_SOURCE_PASSWORD": "secret"}
        environment |= {"TIDEGATE_COPY_PASSWORD": "secret", "TIDEGATE_URL": self.primary.url}
        ran = subprocess.run(words, input=given, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran.stdout

    def client(self, program: str, port: int, *words: str, given: str = "") -> str:
        return self.run_command(program, "--no-defaults", f"-h{HOST}", f"-P{port}", "-uapp", *words, given=given)

    def warnings(self, source: str, copy: str) -> list[str]:
        """A warning is a failure, or exit code 2 if the command cannot judge the difference."""
        command = [self.primary.command[0], "compare", f"mysql://app@{source}", f"mysql://app@{copy}"]
        found: list[str] = json.loads(self.run_command(*command, "--strict=false", "--output=json"))["warnings"]
        is_doubtful = all(any(word in it for word in ("body of", "the check", "one database")) for it in found)
        said = self.run_command(*command, code=0 if not found else 2 if is_doubtful else 1)
        self.assertEqual("The copy equals the source" in said, not found)
        self.assertIn("Not compared: AUTO_INCREMENT counters", said)
        return found

    def test_each_edit_of_a_dump_is_named(self) -> None:
        self.addCleanup(self.theirs.run, "DROP DATABASE zoo")
        self.theirs.script("CREATE DATABASE zoo COLLATE utf8mb4_bin", "USE zoo", *SCHEMA)
        self.run_command(self.primary.command[0], "db", "enable")
        ports = reference().mysql_port, self.primary.mysql_port
        source, copy = (f"{HOST}:{port}/zoo" for port in ports)
        dump = self.client("mariadb-dump", ports[0], "--routines", "--databases", "zoo")
        self.client("mariadb", ports[1], given=dump)
        self.ours.run("ALTER DATABASE zoo COLLATE utf8mb4_general_ci SET time_zone = 'Europe/London'")
        found = [it.split(" differs")[0] for it in self.warnings(source, copy)]
        self.assertEqual(found, [f"The default {it}" for it in ("collation of the database", "sql_mode", "time_zone")])
        mode = self.theirs.value("SELECT @@sql_mode")
        self.ours.run(f"ALTER DATABASE zoo COLLATE utf8mb4_bin SET time_zone = '+00:00', sql_mode = '{mode}'")
        self.assertEqual(self.warnings(source, copy), [])
        for old, new, words in EDITS:
            with self.subTest(words):
                self.assertIn(old, dump)
                self.client("mariadb", ports[1], given=dump.replace(old, new))
                found = self.warnings(source, copy)
                self.assertTrue(found and all(words in it for it in found), found)

    def test_one_database_under_two_addresses(self) -> None:
        self.same("CREATE TABLE alone (a INT)")
        self.primary.converge()
        theirs, primary, replica = (it.mysql_port for it in (reference(), self.primary, self.replica))
        for source, copy in (
            (f"{HOST}:{theirs}/tidegate", f"{HOST}:{theirs}/tide%67ate"),
            (f"{HOST}:{primary}/tidegate", f"{HOST}:{replica}/tidegate"),
        ):
            [warning] = self.warnings(source, copy)
            self.assertIn("one database", warning)
        self.run_command(self.primary.command[0], "db", "enable")
        for port in theirs, primary:
            with MySql(port) as session:
                for name in "one", "other":
                    session.script(f"CREATE DATABASE {name}", f"CREATE TABLE {name}.t (a INT)")
                self.assertEqual(self.warnings(f"{HOST}:{port}/one", f"{HOST}:{port}/other"), [])
                session.script("DROP DATABASE one", "DROP DATABASE other")
