"""Writes that fire triggers or call stored functions."""

from concurrent.futures import ThreadPoolExecutor

from harness.mysql import MySql
from moving import Compared

STATE = ("SELECT s FROM log ORDER BY n", "SELECT * FROM t ORDER BY id", "DELETE FROM log")


class Writes(Compared):
    def setUp(self) -> None:
        super().setUp()
        self.same("DROP TABLE IF EXISTS t, log, other", "CREATE TABLE log (n int AUTO_INCREMENT PRIMARY KEY, s text)")

    def trigger(self, when: str, body: str) -> None:
        self.same(f"CREATE TRIGGER {when.replace(' ', '_')} {when} ON t FOR EACH ROW {body}")

    def check_each_write(self, *timings: str, on: MySql) -> None:
        self.same(
            "CREATE TABLE t (id int PRIMARY KEY, k varchar(9) UNIQUE, v decimal(6,2) NOT NULL DEFAULT 1)",
            "CREATE TABLE other (id int, w int)",
            "INSERT INTO other VALUES (1, 5), (1, 5), (30, 6)",
        )
        for timing in timings:
            for event, rows in {"INSERT": ["NEW"], "UPDATE": ["OLD", "NEW"], "DELETE": ["OLD"]}.items():
                values = ", ".join(f"{row}.id, {row}.k, {row}.v" for row in rows)
                self.trigger(f"{timing} {event}", f"INSERT log SET s = CONCAT_WS(' ', '{timing} {event}', {values})")
        for sql in [
            "INSERT INTO t VALUES (2, 'b', 2.5), (1, 'a', DEFAULT)",
            "INSERT INTO t SET id = 3, k = 'c'",
            "INSERT INTO t (id) SELECT w FROM other WHERE id = 30",
            "INSERT INTO t (id) VALUES (7), (1)",
            "INSERT IGNORE INTO t VALUES (1, 'x', 0), (4, 'd', 4)",
            "INSERT INTO t VALUES (9, 'A', 3), (5, 'e', 5) ON DUPLICATE KEY UPDATE v = v + VALUES(v)",
            "INSERT INTO t (id) VALUES (1) ON DUPLICATE KEY UPDATE v = v",
            "REPLACE INTO t VALUES (2, 'c', 8)",
            "UPDATE t SET v = 4",
            "UPDATE t SET v = v + 1, k = v WHERE id = 1",
            "UPDATE t SET id = id + 1 ORDER BY id DESC LIMIT 3",
            "UPDATE t SET v = NULL",
            "UPDATE t JOIN other USING (id) SET v = v + w",
            "DELETE t FROM t JOIN other USING (id)",
            "DELETE FROM t ORDER BY id DESC LIMIT 2",
            "DELETE IGNORE FROM t",
        ]:
            self.same(sql, *STATE, on=on)

    def test_each_write_fires_its_triggers_in_order(self) -> None:
        self.check_each_write("BEFORE", "AFTER", on=self.ours)

    def test_after_triggers_fire_through_a_replica(self) -> None:
        self.check_each_write("AFTER", on=self.through_replica)

    def test_a_before_trigger_completes_the_row(self) -> None:
        self.same(
            "SET time_zone = '+00:00', timestamp = 1700000000",
            "CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, a int NOT NULL, b int DEFAULT (2 + 3), "
            "g int AS (a + b) STORED, at datetime DEFAULT '2000-01-01' ON UPDATE CURRENT_TIMESTAMP)",
            "INSERT INTO log VALUES (100, '')",
        )
        self.trigger("BEFORE INSERT", "SET NEW.a = IFNULL(NEW.a, NEW.id + NEW.b)")
        self.trigger("AFTER INSERT", "INSERT log SET s = CONCAT(NEW.id, ' ', NEW.g)")
        self.trigger("BEFORE UPDATE", "SET NEW.b = NEW.a * 2")
        for sql in [
            "INSERT INTO t () VALUES ()",
            "INSERT INTO t (a) VALUES (NULL), (7)",
            "UPDATE t SET a = 9 WHERE id = 1",
            "INSERT INTO t (id) VALUES (3) ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id), a = 1",
        ]:
            self.same(sql, "SELECT ROW_COUNT(), LAST_INSERT_ID()", *STATE)

    def test_an_assignment_reads_the_final_value_of_another_column(self) -> None:
        self.same("CREATE TABLE t (id int PRIMARY KEY, a int NOT NULL, g int AS (a * 2) STORED, v int)")
        self.trigger("BEFORE INSERT", "SET NEW.a = NEW.a + 100")
        self.trigger("AFTER UPDATE", "INSERT log SET s = NEW.v")
        self.ours.script(
            "INSERT t (id, a) VALUES (1, 1), (1, 3) ON DUPLICATE KEY UPDATE v = VALUES(g)",
            "UPDATE IGNORE t SET a = NULL, v = a + 1",
        )
        self.assertEqual(self.ours.run(STATE[0]), [("206",), ("1",)])

    def test_a_write_seeks_the_text_at_the_end_of_its_key(self) -> None:
        for first, key in ("int", "PRIMARY KEY"), ("char(1)", "PRIMARY KEY"), ("char(1)", "UNIQUE"):
            self.same("DROP TABLE IF EXISTS t", f"CREATE TABLE t (a {first}, id varchar(9), {key} (a, id))")
            self.trigger("AFTER DELETE", "INSERT log SET s = OLD.id")
            sql = "DELETE FROM t WHERE a = '1' AND id = 'E'"
            self.assertRegex(self.ours.value(f"EXPLAIN FORMAT=TREE {sql}"), r'SEARCH .* AND .*"id"')
            self.same("INSERT t VALUES (1, 'd'), (1, 'é'), (1, 'ee'), (2, 'e')", sql, *STATE)

    def test_a_pattern_in_a_variable_uses_the_index(self) -> None:
        self.same("CREATE TABLE t (id varchar(9) PRIMARY KEY)", "INSERT t VALUES ('a'), ('Ab'), ('abc'), ('b')")
        for pattern in "p", "CONCAT(p, '%')":
            query = f"SELECT id FROM t WHERE id LIKE {pattern} ORDER BY id"
            self.same(f"CREATE OR REPLACE PROCEDURE find(p varchar(9)) {query}")
            self.same(*(f"CALL find({it})" for it in ("'ab'", "'a%'", "'%b'", "''", "NULL")))
            self.ours.run(f"CREATE OR REPLACE PROCEDURE find(p varchar(9)) EXPLAIN FORMAT=TREE {query}")
            self.assertIn("SEARCH t", self.ours.value("CALL find('a%')"))

    def test_a_failure_undoes_only_its_statement(self) -> None:
        self.same("CREATE TABLE t (id int PRIMARY KEY)")
        self.trigger("AFTER INSERT", "INSERT log VALUES (NEW.id % 10, NEW.id)")
        self.trigger("AFTER DELETE", "UPDATE t SET id = 0")
        self.same("BEGIN", "INSERT t VALUES (1)", "INSERT t VALUES (2), (11)", "DELETE FROM t", "COMMIT")
        self.same("INSERT t SELECT n + 5 FROM log", "LOCK TABLES t WRITE", "INSERT t VALUES (3)", "UNLOCK TABLES")
        self.ours.run("EXPLAIN DELETE FROM t")
        self.refused("DELETE t, log FROM t, log")
        self.same(*STATE)

    def test_a_long_insert_fires_in_each_piece(self) -> None:
        self.same(f"CREATE TABLE t (id int, {', '.join(f'c{n} char(1)' for n in range(100))})")
        self.trigger("AFTER INSERT", "INSERT log SET s = NEW.id")
        rest = ",'x'" * 100
        self.same("INSERT INTO t VALUES " + ",".join(f"({n}{rest})" for n in range(85)), *STATE)

    def test_a_write_calls_stored_functions(self) -> None:
        self.same(
            "CREATE TABLE t (id int PRIMARY KEY, v int)",
            "CREATE FUNCTION twice(x int) RETURNS int RETURN 2 * x",
            "CREATE FUNCTION drawn() RETURNS int BEGIN INSERT log SET s = 'x'; RETURN LAST_INSERT_ID(); END",
            "INSERT INTO t VALUES (drawn(), twice(1)), (drawn(), twice(2)), (9, 9)",
            "UPDATE t SET v = twice(v) WHERE twice(id) > 2",
            "DELETE FROM t WHERE v = twice(9)",
            *STATE,
        )

    def test_a_shadow_table_follows_concurrent_writers(self) -> None:
        self.same("CREATE TABLE t (id int PRIMARY KEY, v int)", "CREATE TABLE other LIKE t")
        copy = "REPLACE INTO other (id, v) VALUES (NEW.id, NEW.v)"
        remove = "DELETE IGNORE FROM other WHERE other.id <=> OLD.id"
        self.trigger("AFTER INSERT", copy)
        self.trigger("AFTER UPDATE", f"BEGIN {remove} AND !(OLD.id <=> NEW.id); {copy}; SET @n = @n + 1; END")

        def write(port: int) -> int:
            with MySql(port) as session:
                session.run("SET tidegate_transactions = 'concurrent', @n = 0")
                for n in range(15):
                    session.run(f"INSERT INTO t VALUES ({n % 5}, 1) ON DUPLICATE KEY UPDATE v = v + 1")
                return int(session.value("SELECT @n"))

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(sum(pool.map(write, [self.primary.mysql_port, self.replica.mysql_port] * 2)), 55)
        for table in ("t", "other"):
            self.assertEqual(self.ours.run(f"SELECT * FROM {table} ORDER BY id"), [(n, 12) for n in range(5)])
