"""libSQL's replicas search FTS5 tables in their files, beside Turso's, which cannot open such a file."""

from embedding import LIBSQL, TURSO, ClientError
from syncing import SyncCase, new_note

TABLES = (
    "create virtual table Doc using fts5(text, tokenize = 'porter unicode61', prefix = 2)",
    "CREATE VIRTUAL TABLE linked USING fts5(text, content = note, content_rowid = id)",
    "CREATE VIRTUAL TABLE \"no content\" USING fts5(text, content = '', tokenize = trigram)",
    "INSERT INTO linked (linked) VALUES ('rebuild')",
    """CREATE TRIGGER indexed AFTER INSERT ON note BEGIN
        INSERT INTO linked (rowid, text) VALUES (new.id, new.text);
        INSERT INTO "no content" (rowid, text) VALUES (new.id, new.text);
    END""",
    "INSERT INTO doc SELECT 'running word' || value FROM generate_series(1, 1000)",
)
SEARCHES = (
    "SELECT rowid, highlight(doc, 0, '[', ']') FROM doc WHERE doc MATCH 'runs word99*' ORDER BY rank, rowid",
    "SELECT rowid, text FROM linked('note OR first')",
    "SELECT rowid FROM \"no content\"('ote')",
)


class Search(SyncCase):
    def assert_found(self, replicas):
        for sql in SEARCHES:
            self.assertTrue(self.sql(sql))
            self.assert_equal_after_pull(replicas, sql)

    def test_searches_follow_the_writes_of_every_client(self):
        searching, others = self.synced(LIBSQL), self.synced(TURSO)
        self.sql(*TABLES, new_note())
        self.assert_found(searching)
        for replica in others:
            replica.write(new_note()).pull().push()
            self.assertRaisesRegex(ClientError, "no such table", replica.read, SEARCHES[0])
        self.assert_found(searching)
        for number, replica in enumerate(searching, 990):
            replica.write("INSERT INTO doc VALUES ('run word99x')", f"DELETE FROM doc WHERE rowid = {number}")
            self.assertEqual(replica.read(SEARCHES[0]), self.sql(SEARCHES[0]))
        self.sql("INSERT INTO doc (doc) VALUES ('optimize')", new_note())
        self.assert_found(searching + self.synced(LIBSQL))
        self.assert_equal_after_pull(others + self.synced(TURSO))
        with searching[0].inspected() as copy:
            copy.execute("INSERT INTO doc (doc) VALUES ('integrity-check')")

    def test_a_client_creates_and_renames_a_table(self):
        for replica in self.synced(LIBSQL):
            replica.pull().write(TABLES[0]).write("INSERT INTO doc VALUES ('cats')")
            self.assertEqual(replica.read("SELECT * FROM doc('cat')"), [("cats",)])
            replica.write("ALTER TABLE doc RENAME TO found")
            self.assertEqual(replica.read("SELECT * FROM found('cat')"), [("cats",)])
            replica.write("DROP TABLE found")
