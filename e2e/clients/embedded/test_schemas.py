"""Definitions that the clients' own engines reject or misread as they were declared."""

from embedding import TURSO
from syncing import SyncCase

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
