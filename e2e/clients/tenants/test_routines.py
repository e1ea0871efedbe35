"""A tenant's stored programs have its caller's rights, stay in its database, and work through another shard."""

import unittest

import tenancy
from harness.mysql import MySql
from harness.sessions import SqlError

PROGRAMS = """CREATE TABLE t (v INT);
DELIMITER $$
CREATE PROCEDURE put(x INT) SQL SECURITY DEFINER BEGIN INSERT INTO t VALUES (x); END$$
CREATE FUNCTION added(x INT) RETURNS INT BEGIN CALL put(x); RETURN x; END $$
DELIMITER ;
CREATE FUNCTION total() RETURNS INT BEGIN RETURN (SELECT SUM(v) FROM t); END;
CREATE PROCEDURE run(q TEXT) BEGIN SET @q = q; PREPARE s FROM @q; EXECUTE s; END;
CALL put(7);
"""
DATABASES = {"mine": "s2", "neighbour": "s2", "stranger": "s1"}
DENIED = (1044, 1142, 1227, 1290)


class Routines(unittest.TestCase):
    cluster: tenancy.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = c = cls.enterClassContext(tenancy.two_shards(tokens=True))
        for name, shard in DATABASES.items():
            c.create(name, shard)
        folder = c.directory / "migrations"
        folder.mkdir()
        (folder / "1_programs.sql").write_text(PROGRAMS)
        c.command("db", "migrate", str(folder), "--dialect=mysql")

    def tearDown(self) -> None:
        for name in DATABASES:
            self.assertEqual(self.cluster.sql(name, "SELECT v FROM t"), [("7",)])

    def connect(self, role: str) -> MySql:
        made = self.cluster.admin("databases/tokens/create", {"name": "mine", "token": {"role": role, "label": role}})
        port = self.cluster.primary().mysql_port
        return self.enterContext(MySql(port, user=made["user"], password=made["token"], database="mine"))

    def refused(self, session: MySql, codes: tuple[int, ...], *statements: str) -> None:
        with self.subTest(statements):
            with self.assertRaises(SqlError) as caught:
                session.script(*statements)
            self.assertIn(caught.exception.code, codes, caught.exception)

    def test_a_reader_cannot_write(self) -> None:
        reader = self.connect("read")
        for sql in "CALL put(1)", "SELECT added(1)", "SET @a = added(1)", "CALL run('DELETE FROM t')":
            self.refused(reader, DENIED, sql)
        self.assertEqual(reader.value("CALL run('SELECT total()')"), 7)

    def test_a_writer_cannot_define(self) -> None:
        writer = self.connect("write")
        for sql in (
            "CREATE PROCEDURE more() DO 1",
            "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.v = 1",
            "ALTER PROCEDURE put COMMENT 'x'",
            "DROP FUNCTION total",
            "CALL run('DROP TABLE t')",
        ):
            self.refused(writer, DENIED, sql)
        writer.script("BEGIN", "DO added(1)")
        self.assertEqual(writer.value("SELECT total()"), 8)

    def test_other_tenants_are_out_of_reach(self) -> None:
        owner, codes = self.connect("schema"), (*DENIED, 1049, 1146, 1235)
        for other in "neighbour", "stranger":
            for form in "SELECT * FROM {}.t", "DELETE FROM {}.t", "CALL {}.put(1)", "DO {}.total()", "DROP DATABASE {}":
                sql = form.format(other)
                self.refused(owner, codes, f"CREATE OR REPLACE PROCEDURE p() {sql}", "CALL p")
                self.refused(owner, codes, f"PREPARE s FROM '{sql}'", "EXECUTE s")
                self.refused(owner, codes, f"CALL run('{sql}')")
            for form in "SHOW CREATE PROCEDURE {}.put", "DROP FUNCTION {}.total", "CREATE PROCEDURE {}.q() DO 1":
                self.refused(owner, codes, form.format(other))
        self.assertEqual(owner.run("SELECT DISTINCT ROUTINE_SCHEMA FROM information_schema.ROUTINES"), [("mine",)])

    def test_a_prepared_statement_keeps_its_database(self) -> None:
        c = self.cluster
        with MySql(c.primary().mysql_port, user="root", password=c.token, database="mine") as root:
            for name in DATABASES:
                root.script(f"USE {name}", f"PREPARE {name} FROM 'SELECT DATABASE(), total() + ? FROM t'", "SET @a = 1")
            for selected in DATABASES:
                root.run(f"USE {selected}")
                for name in DATABASES:
                    self.assertEqual(root.run(f"EXECUTE {name} USING @a"), [(name, 8)])
                    self.assertEqual(root.value(f"CALL {name}.run('SELECT DATABASE()')"), name)
