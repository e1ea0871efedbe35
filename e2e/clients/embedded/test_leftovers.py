"""A new file gets no row that was deleted, and the server keeps what a push drops."""

import json
from urllib.request import urlopen

from embedding import TURSO, ClientError
from syncing import SyncCase


class Leftovers(SyncCase):
    def fetch(self, path):
        with urlopen(f"{self.nodes[-1].url}{self.prefix}{path}") as reply:
            return reply.read()

    def test_a_new_client_is_sent_no_deleted_row(self):
        self.sql("INSERT INTO note VALUES (-1, 'erased in the base')")
        old = self.synced()
        for sql in ("INSERT INTO note VALUES (-2, 'erased in the log')", "DELETE FROM note WHERE id = -1"):
            self.sql(sql)
            self.assert_equal_after_pull(old)
        self.sql("UPDATE note SET text = 'kept' WHERE id = -2")
        generation = json.loads(self.fetch("/info"))["current_generation"]
        for path in (f"/export/{generation}", f"/sync/{generation}/1/2"):
            pages = self.fetch(path)
            self.assertEqual((b"kept" in pages, b"erased" in pages), (True, False), path)
        self.assert_equal_after_pull(old + self.synced())

    def test_a_dropped_change_is_kept_on_the_server_alone(self):
        for replica in self.synced(TURSO):
            text = f"taken from {replica.client}"
            replica.write(f"INSERT INTO note VALUES (-7, '{text}')")
            self.sql(f"INSERT INTO note (text) VALUES ('{text}')")
            self.assertRaisesRegex(ClientError, "UNIQUE", replica.push)
            kept = "SELECT statement, arguments, error FROM tidegate_dropped_changes ORDER BY id DESC LIMIT 1"
            [(statement, arguments, error)] = self.sql(kept)
            self.assertEqual([it["value"] for it in json.loads(arguments)], ["-7", text])
            self.assertRegex(f"{statement} {error}", "INSERT.*note.*UNIQUE")
        for replica in self.synced():
            self.assertEqual(replica.read("SELECT name FROM sqlite_schema WHERE name LIKE 'tidegate%'"), [])
