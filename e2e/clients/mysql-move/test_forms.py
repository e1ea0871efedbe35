"""Computed defaults, CHECKs with MySQL's functions, invisible columns and renamed views."""

from harness.hrana import Hrana
from harness.sessions import SqlError
from moving import Compared


class Forms(Compared):
    def reload(self, table: str) -> None:
        """Makes the table anew on both servers, from Tidegate's text."""
        show = f"SHOW CREATE TABLE {table}"
        text = self.ours.run(show)[0][1]
        self.same(
            f"DROP TABLE {table}",
            text.replace("utf8mb4_0900_ai_ci", "utf8mb4_general_ci"),
        )
        self.assertEqual(
            self.ours.run(show)[0][1].split("ENGINE")[0], text.split("ENGINE")[0]
        )

    def test_each_kind_of_write_computes_defaults(self) -> None:
        self.same(
            "SET time_zone = '+00:00', timestamp = 1700000000",
            "CREATE TABLE d (id INT PRIMARY KEY, a INT DEFAULT 3, b INT DEFAULT (a + id), c INT DEFAULT `b`,"
            " day DATE DEFAULT curdate() NOT NULL, j JSON DEFAULT (JSON_ARRAY()), g INT AS (c * 2) STORED)",
        )
        self.reload("d")
        for write in (
            "INSERT INTO d (id) VALUES (1), (2)",
            "INSERT INTO d (id, a, b) VALUES (3, 10, DEFAULT), (4, 10, NULL), (5, 1, 7)",
            "INSERT INTO d (id) SELECT id + 10 FROM d",
            "UPDATE d SET a = 100, b = DEFAULT WHERE id = 1",
            "INSERT INTO d (id) VALUES (5) ON DUPLICATE KEY UPDATE b = DEFAULT",
            "ALTER TABLE d ADD e VARCHAR(9) DEFAULT concat(a, '-', id)",
            "ALTER TABLE d RENAME COLUMN a TO z",
            "ALTER TABLE d ALTER b SET DEFAULT (z * 2), ALTER c SET DEFAULT 1",
            "INSERT INTO d (id) VALUES (20)",
            "ALTER TABLE d DROP e",
        ):
            self.same(write, "SELECT * FROM d ORDER BY id")
        self.refused("ALTER TABLE d DROP z", 3766)
        self.refused("ALTER TABLE d ADD v INT DEFAULT (@v)", 1067)

    def test_defaults_take_the_type_of_their_column_and_load_again(self) -> None:
        self.same(
            "SET time_zone = '+00:00', timestamp = 1700000000",
            "CREATE TABLE clocks (a BIGINT DEFAULT (NOW()), b BIGINT DEFAULT current_timestamp(),"
            " c DATE DEFAULT (NOW()), d VARCHAR(30) DEFAULT current_timestamp(),"
            " e TEXT DEFAULT (CURRENT_TIMESTAMP), f BLOB DEFAULT (0xff00))",
        )
        self.reload("clocks")
        self.same("INSERT INTO clocks VALUES ()", "SELECT * FROM clocks")
        # MySQL 8 refuses these defaults without their parentheses.
        text = self.ours.run("SHOW CREATE TABLE clocks")[0][1]
        self.assertIn("date DEFAULT (NOW())", text)
        self.assertIn("blob DEFAULT (x'ff00')", text)

    def test_a_default_has_the_digits_that_it_asks_for(self) -> None:
        self.same(
            "SET time_zone = '+00:00', timestamp = 1700000000.015625",
            "CREATE TABLE digits (a DATETIME(6) DEFAULT (NOW(3)), b TIMESTAMP(6) NULL DEFAULT current_timestamp(1),"
            " c DATETIME(6) DEFAULT (NOW(6)))",
            "INSERT INTO digits VALUES ()",
            "SELECT * FROM digits",
        )
        self.reload("digits")

    def test_a_random_default_is_drawn_once_for_each_row(self) -> None:
        self.same(
            "CREATE TABLE r (u CHAR(36) DEFAULT (UUID()) PRIMARY KEY, v CHAR(36) DEFAULT (u))",
            "INSERT INTO r VALUES (), (), ()",
            "ALTER TABLE r ADD w CHAR(36) NOT NULL DEFAULT uuid()",
            "SELECT COUNT(DISTINCT u), COUNT(DISTINCT w) FROM r WHERE u = v",
            on=self.through_replica,
        )
        with Hrana(self.primary.client_port) as other:
            other.run("INSERT INTO r VALUES ('a', 'b', 'c')")
            with self.assertRaisesRegex(SqlError, r"r\.v"):
                other.run("INSERT INTO r (u, w) VALUES ('d', 'e')")

    def test_checks_with_functions_hold_for_all_clients(self) -> None:
        self.same(
            "CREATE TABLE c (id INT PRIMARY KEY, u VARCHAR(20), p DECIMAL(8,2), CHECK (u LIKE '%@%'),"
            r" CHECK (TRIM(u) <> ''), CHECK (u REGEXP '\\.org$'), CHECK (p * id >= 0))"
        )
        self.reload("c")
        self.same(
            "INSERT IGNORE INTO c VALUES (1, 'a@b.org', 1), (2, 'a@borg', 1), (3, NULL, -1), (4, NULL, 0)"
        )
        for write in (
            "INSERT INTO c VALUES (5, 'b.org', 1)",
            "UPDATE c SET p = -0.01",
            "INSERT INTO c (id) VALUES (1) ON DUPLICATE KEY UPDATE u = ''",
            "ALTER TABLE c ADD CHECK (u LIKE 'z%')",
        ):
            self.refused(write, 3819)
        self.refused("ALTER TABLE c RENAME COLUMN u TO v", 3959)
        self.refused("ALTER TABLE c ADD CHECK (p < RAND())")
        with (
            Hrana(self.primary.client_port) as other,
            self.assertRaisesRegex(SqlError, "CHECK"),
        ):
            other.run("UPDATE c SET u = 'none'")
        self.same("ALTER TABLE c DROP u", "SELECT * FROM c ORDER BY id")

    def test_an_invisible_column_has_to_be_named(self) -> None:
        self.same(
            "CREATE TABLE i (id INT NOT NULL AUTO_INCREMENT INVISIBLE PRIMARY KEY, a INT)"
        )
        self.reload("i")
        self.same(
            "INSERT INTO i VALUES (7), (7)",
            "SELECT *, i.*, id FROM i ORDER BY id",
            "SELECT * FROM i NATURAL JOIN i AS k",
        )
        self.refused("ALTER TABLE i ALTER a SET INVISIBLE", 4028)
        self.ours.run("ALTER TABLE i ALTER COLUMN id SET VISIBLE")
        self.assertEqual(self.ours.run("SELECT * FROM i ORDER BY id"), [(1, 7), (2, 7)])

    def test_a_view_and_a_table_swap_names(self) -> None:
        self.same(
            "CREATE TABLE t (a INT)",
            "CREATE VIEW v AS SELECT 5 AS b",
            "RENAME TABLE v TO t",
            "RENAME TABLE v TO w, t TO v, w TO t",
            "SELECT a FROM v",
            "RENAME TABLE t TO w",
            "SELECT b FROM w",
            "SELECT b FROM t",
        )
