"""Triggers with rarer forms of writes, at their limits, and beside other sessions."""

import tempfile

from harness.mysql import MySql
from harness.servers import QUIET, single_node
from moving import Compared, outcome

TABLES = (
    "DROP TABLE IF EXISTS t, log, other",
    "CREATE TABLE log (n int AUTO_INCREMENT PRIMARY KEY, s text)",
    "CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v tinyint NOT NULL DEFAULT 0)",
    "INSERT t VALUES (1, NULL, 1), (2, 1, 2), (3, 2, 3)",
)
STATE = ("SELECT s FROM log ORDER BY n", "SELECT * FROM t ORDER BY id")


def trigger(when: str, body: str = "") -> str:
    row = "OLD" if "DELETE" in when else "NEW"
    body = body or f"INSERT log SET s = CONCAT_WS(' ', '{when}', {row}.id, {row}.u, {row}.v)"
    return f"CREATE TRIGGER {when.replace(' ', '_')} {when} ON t FOR EACH ROW {body}"


class Edges(Compared):
    def setUp(self) -> None:
        super().setUp()
        self.same(*TABLES)

    def test_a_handled_statement_keeps_no_orphan(self) -> None:
        self.ours.script(
            "CREATE TABLE parent (k varchar(20) PRIMARY KEY)",
            "CREATE TABLE child (id int PRIMARY KEY, k varchar(20), FOREIGN KEY (k) REFERENCES parent (k))",
            r"INSERT parent VALUES ('a\0b'), ('c')",
            "INSERT child VALUES (1, 'c')",
            "CREATE FUNCTION adopt(n int, p varchar(20)) RETURNS int BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0;"
            " INSERT child VALUES (2, p), (n, 'c'); RETURN 1; END",
        )
        for second_id in 1, 3:
            self.refused(rf"SET @x = adopt({second_id}, 'a\0c')", 1235)
            self.assertEqual(self.ours.run("SELECT id FROM child"), [(1,)])

    def test_a_handled_statement_keeps_its_earlier_rows(self) -> None:
        self.same(
            "CREATE TABLE other (id int)",
            trigger("AFTER DELETE", "SIGNAL SQLSTATE '45000'"),
            "CREATE FUNCTION fails() RETURNS int DETERMINISTIC BEGIN INSERT log SET s = 'called';"
            " SIGNAL SQLSTATE '45000'; RETURN 1; END",
        )
        for statement in (
            "INSERT t (id) VALUES (4), (1), (5)",
            "UPDATE t SET u = 7 ORDER BY id DESC",
            "UPDATE t SET v = v + 126 ORDER BY id",
            "DELETE FROM t ORDER BY id",
            "SET @x = fails()",
        ):
            # The first handler does not match, so the whole INSERT is undone.
            for caught in "1048", "SQLEXCEPTION":
                self.same(
                    "CREATE TRIGGER handles AFTER INSERT ON other FOR EACH ROW BEGIN"
                    f" DECLARE CONTINUE HANDLER FOR {caught} INSERT log SET s = 'caught'; {statement}; END",
                    "INSERT other VALUES (1)",
                    *STATE,
                    "DROP TRIGGER handles",
                )

    def test_a_foreign_key_tells_the_parent_from_the_child(self) -> None:
        self.addCleanup(self.same, "DROP TABLE other")
        self.same(
            "CREATE TABLE other (id int PRIMARY KEY, t int, up int,"
            " FOREIGN KEY (t) REFERENCES t (id), FOREIGN KEY (up) REFERENCES other (id))",
            "INSERT other VALUES (1, 2, NULL), (2, 2, 1)",
            "UPDATE other SET id = 9 WHERE t = 2 AND id = 1",
            "UPDATE other SET id = 9, t = t + 9 WHERE id = 2",
            "INSERT other VALUES (3, 9, NULL) ON DUPLICATE KEY UPDATE id = id",
        )
        writes = (
            "UPDATE t SET id = 9 WHERE id = 2",
            "UPDATE t SET id = id + 10 ORDER BY id DESC",
            "INSERT t (id) VALUES (2) ON DUPLICATE KEY UPDATE id = 9",
            "REPLACE t (id, u) VALUES (9, 1)",
        )
        self.same(*writes, trigger("BEFORE INSERT"), trigger("BEFORE UPDATE"), *writes, *STATE)

    def test_ignore_warns_of_each_row(self) -> None:
        self.same(trigger("AFTER INSERT"), trigger("AFTER UPDATE"))
        for sql in [
            "UPDATE IGNORE t SET v = v * 60",
            "UPDATE IGNORE t SET v = NULL WHERE id > 1",
            "INSERT IGNORE t VALUES (1, 7, 7), (4, 4, 999), (5, 5, NULL)",
        ]:
            self.same(sql)
            self.assertEqual(*(vars(it.cursor)["_result"].message for it in (self.ours, self.theirs)))
            self.assertEqual(*(sorted(row[1] for row in it.run("SHOW WARNINGS")) for it in (self.ours, self.theirs)))
            self.same(*STATE)
        # Unlike MariaDB, MySQL fires no AFTER trigger for a skipped row.
        self.ours.script("DELETE FROM log", "UPDATE IGNORE t SET u = 9")
        self.assertEqual(self.ours.run(STATE[0]), [("AFTER UPDATE 1 9 60",)])

    def test_a_row_alias_names_the_row_that_the_trigger_has_changed(self) -> None:
        self.ours.script(
            trigger("BEFORE INSERT", "SET NEW.v = NEW.v * 2"),
            "INSERT t VALUES (1, 8, 5) AS n ON DUPLICATE KEY UPDATE v = t.v + n.v",
            "INSERT t (id, v) VALUES (2, 7) AS n (id, v) ON DUPLICATE KEY UPDATE v = n.id + n.v",
        )
        self.refused("INSERT t (id, v) VALUES (3, 7) AS n (v, id) ON DUPLICATE KEY UPDATE v = n.v")
        self.assertEqual(self.ours.run("SELECT v FROM t ORDER BY id"), [(11,), (16,), (3,)])

    def test_a_row_that_a_cascade_removes_fires_nothing(self) -> None:
        self.same("ALTER TABLE t ADD FOREIGN KEY (u) REFERENCES t (id) ON DELETE CASCADE")
        self.same(trigger("BEFORE DELETE"), trigger("AFTER DELETE"), "DELETE FROM t", *STATE)

    def test_a_row_that_a_cascade_removes_does_not_count_towards_the_limit(self) -> None:
        self.same("ALTER TABLE t ADD FOREIGN KEY (u) REFERENCES t (id) ON DELETE CASCADE ON UPDATE CASCADE")
        self.same("INSERT t (id) VALUES (4), (5), (6)", trigger("AFTER DELETE"), trigger("AFTER UPDATE"))
        self.same("UPDATE t SET id = id + 10 WHERE u < 9", "UPDATE t SET id = 7 WHERE id = 6")
        self.same("DELETE FROM t ORDER BY id LIMIT 2", *STATE)

    def test_a_delete_is_refused_if_set_null_changes_which_rows_match(self) -> None:
        self.same("ALTER TABLE t ADD FOREIGN KEY (u) REFERENCES t (id) ON DELETE SET NULL", trigger("AFTER DELETE"))
        for where in "u IS NOT NULL", "u IS NULL", "id = 2 OR u = 2", "u + 0 > 0 LIMIT 2":
            self.assertIn("SET NULL", self.refused(f"DELETE FROM t WHERE {where}"))
        leaves = "id NOT IN (SELECT u FROM (SELECT DISTINCT u FROM t WHERE u > 0) parents)"
        for where in "id = 2", "u = 1", "v > 0", "u IS NULL OR v > 1", "id = 1 AND u IS NULL", leaves:
            self.same("BEGIN", f"DELETE FROM t WHERE {where}", *STATE, "ROLLBACK")

    def test_set_null_comes_back_through_another_table(self) -> None:
        self.addCleanup(self.same, "ALTER TABLE t DROP FOREIGN KEY back", "DROP TABLE other")
        self.same(
            "CREATE TABLE other (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)",
            "INSERT other SELECT id FROM t",
            "ALTER TABLE t ADD CONSTRAINT back FOREIGN KEY (u) REFERENCES other (id) ON DELETE SET NULL",
            trigger("BEFORE DELETE"),
        )
        self.refused("DELETE FROM t WHERE u > 0")
        self.same("DELETE FROM t WHERE u = 1", *STATE)

    def test_an_upsert_never_reads_null_for_a_generated_id(self) -> None:
        self.same("ALTER TABLE t MODIFY id int AUTO_INCREMENT", trigger("AFTER UPDATE"))
        upsert = "INSERT t (id, u) VALUES ({}) ON DUPLICATE KEY UPDATE v = COALESCE(VALUES(id), 0)"
        self.same(upsert.format("NULL, 7"), upsert.format("9, 1"))
        self.assertIn("VALUES(id)", self.refused(upsert.format("NULL, 1")))
        self.same(*STATE)

    def test_without_triggers_an_upsert_reads_the_id_that_it_omits(self) -> None:
        fresh = (*TABLES, "ALTER TABLE t MODIFY id int AUTO_INCREMENT")
        for row, update in (
            ("(u) VALUES (1)", "v = VALUES(id)"),
            ("(u) VALUES (7), (1)", "v = COALESCE(VALUES(t.ID), 0)"),
            ("(u) SELECT 1", "v = VALUES(id)"),
            ("SET u = 1", "id = VALUES(id)"),
            ("(u) VALUES (1)", "id = LAST_INSERT_ID(id), v = VALUES(id)"),
            ("(id, v) VALUES (2, 8), (9, 9)", "id = VALUES(id), v = VALUES(v)"),
        ):
            self.same(*fresh, f"INSERT t {row} ON DUPLICATE KEY UPDATE {update}", STATE[1])
        # MariaDB has no row alias.
        self.ours.script(*fresh, "INSERT t (u) VALUES (1) AS n ON DUPLICATE KEY UPDATE v = n.id")
        self.assertEqual(self.ours.run("SELECT v FROM t WHERE u = 1"), [(4,)])

    def test_without_triggers_a_delete_chooses_its_rows_before_set_null(self) -> None:
        self.same("ALTER TABLE t ADD FOREIGN KEY (u) REFERENCES t (id) ON DELETE SET NULL")
        for where, left in ("u = 1 OR id = 1", [3]), ("u IS NULL", [2, 3]), ("u IS NOT NULL", [1]):
            self.ours.script("BEGIN", f"DELETE FROM t WHERE {where}")
            self.assertEqual([row[0] for row in self.ours.run(STATE[1])], left)
            self.ours.run("ROLLBACK")
            # MariaDB too chooses all rows first if it has to sort them.
            self.same("BEGIN", f"DELETE FROM t WHERE {where} ORDER BY v", STATE[1], "ROLLBACK")

    def test_safe_updates_and_load_data(self) -> None:
        self.same(trigger("BEFORE INSERT"), trigger("AFTER UPDATE"), trigger("AFTER DELETE"))
        self.same("SET sql_safe_updates = 1", "UPDATE t SET v = 9 WHERE v = 1", "DELETE FROM t WHERE v = 1")
        self.same("UPDATE t SET v = 9 WHERE id > 2", "DELETE FROM t WHERE u = 1", *STATE)
        with tempfile.NamedTemporaryFile(buffering=0) as file, MySql(self.replica.mysql_port, local_infile=True) as on:
            file.write(b"1\t5\t5\n6\t6\t6\n")
            on.run(f"LOAD DATA LOCAL INFILE '{file.name}' REPLACE INTO TABLE t")
        self.theirs.run("REPLACE t VALUES (1, 5, 5), (6, 6, 6)")
        self.same(*STATE)

    def test_a_trigger_cannot_write_what_its_statement_reads_through_views(self) -> None:
        self.same(trigger("AFTER INSERT"), "CREATE VIEW v1 AS SELECT n FROM log", "CREATE VIEW v2 AS SELECT n FROM v1")
        self.same("CREATE VIEW v3 AS SELECT 9 AS log", "INSERT t (id) SELECT log FROM v3")
        self.refused("INSERT t (id) SELECT n + 20 FROM v2", 1442)
        self.same(*STATE)

    def test_a_trigger_cannot_update_its_table_even_without_a_change(self) -> None:
        self.same(trigger("AFTER DELETE", "UPDATE t SET v = v WHERE id = 3"), "DELETE FROM t WHERE id = 1", *STATE)

    def test_a_write_never_uses_the_former_value_of_a_variable(self) -> None:
        self.same(trigger("BEFORE UPDATE", "SET @n = @n + 1"), "SET @n = 5, @m = 7")
        self.same("UPDATE t SET v = @m", "UPDATE t SET v = @n WHERE id = 1", "SELECT @n")
        self.assertIn("@n", self.refused("UPDATE t SET v = @N"))
        self.same(*STATE)

    def test_triggers_nest_sixteen_deep(self) -> None:
        self.ours.script(*(f"CREATE TABLE d{n} (n int)" for n in range(18)))
        for n in range(17):
            self.ours.run(f"CREATE TRIGGER d{n} AFTER INSERT ON d{n} FOR EACH ROW INSERT d{n + 1} VALUES (NEW.n + 1)")
        self.refused("INSERT d0 VALUES (0)")
        self.through_replica.run("INSERT d1 VALUES (1)")
        self.assertEqual(self.ours.run("SELECT * FROM d1, d17"), [(1, 17)])

    def test_a_replica_that_lags_fires_the_primarys_triggers(self) -> None:
        for n in range(6):
            with self.replica.frozen():
                self.ours.run("DROP TRIGGER IF EXISTS BEFORE_UPDATE")
                if n % 3:
                    self.ours.run(trigger("BEFORE UPDATE", f"SET NEW.v = {n % 3}"))
                write = self.through_replica.start("UPDATE t SET v = 0")
            write.result()
            self.assertEqual(self.ours.run("SELECT DISTINCT v FROM t"), [(n % 3,)])

    def test_a_write_does_not_commit_the_outdated_result_of_a_subquery(self) -> None:
        self.ours.script(trigger("AFTER UPDATE"), "CREATE TABLE other (w int)", "INSERT other VALUES (10)")
        for session in self.ours, self.through_replica:
            session.run("SET tidegate_transactions = 'concurrent', innodb_lock_wait_timeout = 1")
        for rest in "(SELECT w FROM other)", "0 WHERE id IN (SELECT w - 9 FROM other)":
            self.ours.script("UPDATE other SET w = 10", "BEGIN", f"UPDATE t SET v = {rest}")
            ends = outcome(self.through_replica, "UPDATE other SET w = 11")[0] + outcome(self.ours, "COMMIT")[0]
            self.assertIn(ends, [["error 1205", 0], [1, "error 1213"]], rest)
        # Without a subquery, only the rows are locked.
        self.ours.script("BEGIN", "UPDATE t SET v = 5 WHERE id < 3")
        self.through_replica.run("UPDATE t SET v = 6 WHERE id = 3")
        self.ours.run("COMMIT")

    def test_a_running_trigger_is_not_idle_but_has_a_time_limit(self) -> None:
        limits = ("--transaction-permit-idle=1s", "--transaction-idle=1s", "--statement-timeout=2s")
        with single_node(QUIET, *limits) as node, MySql(node.mysql_port) as session:
            session.script(*TABLES, trigger("AFTER UPDATE", "DO SLEEP(NEW.v)"), "SET tidegate_transactions = 'serial'")
            ended, message = outcome(session, "UPDATE t SET v = 100")
            self.assertEqual(ended, ["error 3024"], message)
            session.run("UPDATE t SET v = 0 WHERE id = 3")
            self.assertEqual(session.run("SELECT v FROM t ORDER BY id"), [(1,), (2,), (0,)])
