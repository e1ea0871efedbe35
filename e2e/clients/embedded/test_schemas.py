"""Definitions that the clients' own engines reject or misread as they were declared."""

from embedding import LIBSQL, TURSO, ClientError
from syncing import SyncCase, new_note

TABLES = {
    "quoted": '(id "INTEGER" PRIMARY KEY, a)',
    "sized": "(id INTEGER(10) PRIMARY KEY, a)",
    "twice": "(id INTEGER PRIMARY KEY, a, UNIQUE (a COLLATE NOCASE), UNIQUE (a))",
    "checked": "(id INTEGER PRIMARY KEY, a CHECK (iif(a > 0, 1)), CHECK (id < 1_000))",
    "floored": "(id INTEGER PRIMARY KEY, a, b AS (floor(id / 2.0)))",
    "weekly": "(id INTEGER PRIMARY KEY, a, b AS (strftime('%G-%V', a)) STORED, c AS (date(a, '+1 month', 'floor')))",
}
OTHERS = (
    "CREATE INDEX root ON quoted (sqrt(id))",
    "CREATE INDEX week ON weekly (b)",
    "CREATE INDEX small ON sized (lower(a)) WHERE id IN (7, 1_000)",
    "CREATE VIEW thousand AS SELECT 1_000 AS n",
)


class Schemas(SyncCase):
    def test_every_client_reads_the_rows_of_the_server(self):
        self.sql(*(f"CREATE TABLE {name} {body}" for name, body in TABLES.items()), *OTHERS)
        replicas = self.synced()
        self.sql(*(f"INSERT INTO {name} (id, a) VALUES (7, '2024-01-31')" for name in TABLES))
        for name in [*TABLES, "thousand"]:
            self.assert_equal_after_pull(replicas, f"SELECT * FROM {name}")
        indexes = replicas[0].read("SELECT name FROM sqlite_schema WHERE sql LIKE 'CREATE INDEX%' ORDER BY 1")
        self.assertEqual(indexes, [("small",), ("week",)])
        for replica in self.synced(TURSO):
            replica.write(f"UPDATE quoted SET a = '{replica.client}'").push()
            self.assertEqual(self.sql("SELECT * FROM quoted"), [(7, replica.client)])

    def test_a_descending_key_is_not_taken_for_the_row_id(self):
        for client in TURSO:
            self.sql("DROP TABLE IF EXISTS t", "CREATE TABLE t (id INTEGER PRIMARY KEY DESC, v)")
            self.sql("INSERT INTO t VALUES (2, 'two'), (1, 'one')")
            self.synced([client])[0].write("DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (77, 'new')").push()
            self.assertEqual(self.sql("SELECT * FROM t ORDER BY id"), [(2, "two"), (77, "new")])

    def test_unsent_changes_never_follow_a_position_to_another_column(self):
        self.sql("CREATE TABLE t (id TEXT PRIMARY KEY, a, b, c)", "INSERT INTO t VALUES ('1', 'a', 'b', 'c')")
        readers, writers = self.synced(LIBSQL), self.synced(TURSO)
        self.sql("ALTER TABLE t ADD d", "ALTER TABLE t RENAME c TO z")
        for writer in writers:
            writer.pull().write("UPDATE t SET b = 'B'")
        self.sql("ALTER TABLE t DROP a")
        for writer in writers:
            self.assertRaisesRegex(ClientError, "409", writer.pull)
            writer.push()
        self.assertEqual(self.sql("SELECT b, z FROM t"), [("B", "c")])
        self.assert_equal_after_pull(readers + self.synced(TURSO), "SELECT * FROM t")

    def test_a_client_destroys_no_rows_with_half_of_its_migration(self):
        self.sql("CREATE TABLE t (id TEXT PRIMARY KEY, a, b)", "INSERT INTO t VALUES ('1', 'a', 'b')")
        rebuild = ["CREATE TABLE n (id TEXT PRIMARY KEY, a, b)", "INSERT INTO n SELECT * FROM t", "DROP TABLE t"]
        drops = ("ALTER TABLE t DROP COLUMN a", '-- step 3\nalter table main.[T] /* now */ drop"a"')
        migrations = ([*rebuild, "ALTER TABLE n RENAME TO t"], *(["UPDATE t SET a = 'A'", drop] for drop in drops))
        for migration in migrations:
            for replica in self.synced(TURSO):
                replica.write(*migration)
                for _ in range(2):
                    self.assertRaises(ClientError, replica.push)
                self.assertEqual(self.sql("SELECT * FROM t"), [("1", "a", "b")])
        self.synced(TURSO)[0].write(new_note(), "ALTER TABLE t DROP COLUMN a").push()
        self.synced(TURSO)[0].write("UPDATE t SET b = 'B'", "ALTER TABLE t ADD hint DEFAULT 'or drop it'").push()
        self.assertEqual(self.sql("SELECT * FROM t"), [("1", "B", "or drop it")])
