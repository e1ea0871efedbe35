"""A push has its net effect, and one that is refused can be delivered in the way that its error names."""

import itertools
import shutil
import unittest

from embedding import TURSO, ClientError
from harness.servers import single_node
from syncing import AUDIT, NOTES, SyncCase, command, new_note

LIBRARY = (
    "CREATE TABLE author (id TEXT COLLATE NOCASE PRIMARY KEY, name TEXT NOT NULL UNIQUE, best REFERENCES book, bio)",
    "CREATE TABLE Book (Id INTEGER PRIMARY KEY, author TEXT REFERENCES author ON DELETE CASCADE ON UPDATE SET NULL)",
    "CREATE TABLE page (n, book INT REFERENCES book (id) ON DELETE CASCADE, PRIMARY KEY (book, n))",
)
ROWS = (
    "DELETE FROM author",
    "INSERT INTO author VALUES ('a', 'Ann', NULL, 'x'), ('b', 'Bob', NULL, 'y')",
    "INSERT INTO book VALUES (1, 'a'), (2, 'b')",
    "INSERT INTO page VALUES (1, 1), (1, 2)",
)
TABLES = [f"SELECT * FROM {table} ORDER BY 1, 2" for table in ("author", "book", "page")]
AUTHOR = "INTO author (id, name) VALUES"
# Each of these local transactions ends in a state that satisfies all constraints.
SOUND = {
    "upsert": f"INSERT {AUTHOR} ('a', 'Anna') ON CONFLICT (id) DO UPDATE SET name = excluded.name",
    "replace": f"REPLACE {AUTHOR} ('a', 'Anna'); REPLACE INTO book VALUES (1, 'b')",
    "respelled key": f"REPLACE {AUTHOR} ('A', 'Anna')",
    "reload": f"DELETE FROM author; INSERT {AUTHOR} ('c', 'Ann'), ('b', 'Bob'), ('a', 'Anna')",
    "exchange": f"DELETE FROM author; INSERT {AUTHOR} ('a', 'Bob'), ('b', 'Ann')",
    "children first": f"INSERT INTO page VALUES (1, 3); INSERT INTO book VALUES (3, 'c'); INSERT {AUTHOR} ('c', 'Cy')",
    "corrected": "INSERT INTO book VALUES (3, 'nobody'); UPDATE book SET author = 'a' WHERE id = 3",
    "withdrawn": "INSERT INTO book VALUES (3, 'nobody'); DELETE FROM book WHERE id = 3",
    "adopted": "DELETE FROM author WHERE id = 'a'; UPDATE book SET author = 'b'",
    "new key": f"REPLACE {AUTHOR} ('c', 'Ann'); UPDATE book SET author = 'c' WHERE id = 1",
    "cycle": "INSERT INTO author VALUES ('c', 'Cy', 3, NULL); INSERT INTO book VALUES (3, 'c')",
}
NAME = "name TEXT COLLATE NOCASE"
BY_NAME = "FOREIGN KEY (name) REFERENCES {} (name)"
# The definitions of a parent and of its child.
FAMILIES = [
    (f"id INTEGER PRIMARY KEY, {NAME} UNIQUE, n", f"id INTEGER PRIMARY KEY, {NAME}, n, {BY_NAME}"),
    (f"id, {NAME} PRIMARY KEY, n", f"id, {NAME}, n, {BY_NAME}"),
    (f"id, {NAME} PRIMARY KEY, n", f"id, {NAME}, n, PRIMARY KEY (id, name), {BY_NAME}"),
    (f"id, {NAME} UNIQUE, n", f"id INTEGER PRIMARY KEY, {NAME}, n, {BY_NAME}"),
    (
        f"id INTEGER PRIMARY KEY, {NAME}, n, UNIQUE (name, n)",
        f"id INTEGER PRIMARY KEY, {NAME}, n, FOREIGN KEY (name, n) REFERENCES {{}} (name, n)",
    ),
]
# A script, whether its push fails, and the names of the parents and of the children afterwards.
MOVES = [
    ("UPDATE {c} SET name = 'z'; DELETE FROM {p} WHERE id = 1", True, "ab", "A"),
    ("UPDATE {c} SET name = 'z'; DELETE FROM {p} WHERE id = 2", True, "a", "A"),
    ("UPDATE {c} SET name = 'z'; CREATE UNIQUE INDEX i{c} ON {c} (id); DELETE FROM {p} WHERE id = 1", True, "ab", "A"),
    ("DELETE FROM {p} WHERE id = 1; UPDATE {c} SET name = 'z'", True, "ab", "A"),
    ("DELETE FROM {p} WHERE id = 1; UPDATE {c} SET name = 'b'", False, "b", "b"),
    ("DELETE FROM {p} WHERE id = 2; UPDATE {c} SET name = 'B'", True, "a", "A"),
    ("DELETE FROM {p} WHERE id = 1; INSERT INTO {c} VALUES (2, 'b', 0)", False, "b", "b"),
]


class Pushes(SyncCase):
    def devices(self):
        """A replica of each client, each with a database of its own. One goes through a replica node."""
        for client, node in zip(TURSO, self.nodes, strict=True):
            self.setUp()
            self.sql(*LIBRARY, *ROWS)
            yield self.synced([client], node.url)[0]

    def assert_kept_back(self, replica, message):
        for _ in range(2):
            self.assertRaisesRegex(ClientError, message, replica.push)

    def test_the_server_ends_with_the_rows_of_the_client(self):
        for replica in self.devices():
            for name, script in SOUND.items():
                with self.subTest(name, client=replica.client):
                    self.sql(*ROWS)
                    replica.pull().write(*script.split("; "))
                    if name == "upsert":
                        self.sql(new_note())
                        replica.pull()
                    local = [replica.read(sql) for sql in TABLES]
                    replica.push()
                    self.assertEqual([self.sql(sql) for sql in TABLES], local)

    def test_a_delete_cascades_and_a_later_child_is_refused(self):
        for replica in self.devices():
            replica.write("DELETE FROM author WHERE id = 'a'", "INSERT INTO book VALUES (3, 'a'), (4, 'b')")
            self.assertRaisesRegex(ClientError, "FOREIGN KEY", replica.push)
            replica.push()
            self.assertEqual([self.sql(sql) for sql in TABLES[1:]], [[(2, "b"), (4, "b")], [(1, 2)]])

    @unittest.skipUnless(shutil.which("mariadb"), "mariadb is not installed")
    def test_a_change_that_would_skip_a_mysql_trigger_is_refused(self):
        script = (
            "CREATE TABLE sale (id INT PRIMARY KEY, n INT NOT NULL); INSERT INTO sale VALUES (1, 1), (2, 2);"
            "CREATE TRIGGER doubling BEFORE INSERT ON sale FOR EACH ROW SET NEW.n = NEW.n * 2"
        )
        for replica in self.devices():
            command("mariadb", "--no-defaults", "-h127.0.0.1", f"-P{self.nodes[0].mysql_port}", self.name, "-e", script)
            replica.pull().write("REPLACE INTO sale VALUES (1, 5), (3, 5)", "UPDATE sale SET n = 7 WHERE id = 2")
            self.assertRaisesRegex(ClientError, "MySQL trigger doubling", replica.push)
            replica.push()
            self.assertEqual(self.sql("SELECT * FROM sale ORDER BY id"), [(1, 1), (2, 7)])

    def test_a_parent_stays_if_its_child_cannot_move(self):
        for replica in self.devices():
            self.sql("DELETE FROM author WHERE id = 'b'")
            before = [self.sql(sql) for sql in TABLES]
            replica.write("UPDATE book SET author = 'b' WHERE id = 1", "DELETE FROM author WHERE id = 'a'")
            self.assertRaisesRegex(ClientError, "FOREIGN KEY", replica.push)
            self.assertEqual([self.sql(sql) for sql in TABLES], before)
            replica.push().pull().write("DELETE FROM author", "REPLACE INTO book VALUES (1, 'nobody')")
            self.assertRaisesRegex(ClientError, "FOREIGN KEY", replica.push)
            self.assertEqual([self.sql(sql) for sql in TABLES], before)

    def test_a_child_outlasts_its_former_parent_under_any_keys(self):
        for replica in self.devices():
            for at, (parent, child) in enumerate(FAMILIES):
                self.sql(f"CREATE TABLE p{at} ({parent})", f"CREATE TABLE c{at} ({child.format(f'p{at}')} ON DELETE CASCADE)")
            for (at, family), (script, fails, parents, children) in itertools.product(enumerate(FAMILIES), MOVES):
                p, c = f"p{at}", f"c{at}"
                # A DELETE by row id runs in its place, and one of the clients sends no change of a primary key.
                if (script.startswith("DELETE") and "PRIMARY" not in family[0]) or (
                    "PRIMARY KEY (" in family[1] and replica.client != "pyturso"
                ):
                    continue
                with self.subTest(script, family=family, client=replica.client):
                    rows = f"INSERT INTO {p} VALUES (1, 'a', 0), (2, 'b', 0)", f"INSERT INTO {c} VALUES (1, 'A', 0)"
                    self.sql(f"DELETE FROM {c}", f"DELETE FROM {p}", *rows)
                    replica.pull().write(*script.format(p=p, c=c).split("; "))
                    if fails:
                        self.assertRaisesRegex(ClientError, "FOREIGN KEY", replica.push)
                    replica.push()
                    found = ["".join(name for (name,) in self.sql(f"SELECT name FROM {it} ORDER BY 1")) for it in (p, c)]
                    self.assertEqual(found, [parents, children])

    def test_a_new_parent_takes_over_the_unique_value_of_a_deleted_one(self):
        for replica in self.devices():
            self.sql("CREATE TABLE quote (id INTEGER PRIMARY KEY, name REFERENCES author (name) ON DELETE CASCADE)")
            self.sql("INSERT INTO quote VALUES (1, 'Ann'), (2, 'Bob')")
            replica.pull().write("DELETE FROM author WHERE id = 'a'", f"INSERT {AUTHOR} ('c', 'Ann')")
            replica.write("UPDATE quote SET name = 'Ann' WHERE id = 2", "INSERT INTO quote VALUES (3, 'Ann')").push()
            self.assertEqual(self.sql("SELECT * FROM quote ORDER BY id"), [(2, "Ann"), (3, "Ann")])

    def test_a_child_gets_the_parent_that_took_over_a_unique_value(self):
        for replica in self.devices():
            self.sql("CREATE TABLE p (id INTEGER PRIMARY KEY, code UNIQUE)")
            self.sql("CREATE TABLE c (id INTEGER PRIMARY KEY, code REFERENCES p (code) ON UPDATE CASCADE ON DELETE CASCADE)")
            for children in ([], ["INSERT INTO c VALUES (7, 'a')"]):
                self.sql("DELETE FROM c", "DELETE FROM p", "INSERT INTO p VALUES (1, 'a'), (2, 'b')", *children)
                replica.pull().write("DELETE FROM p WHERE id = 1", "UPDATE p SET code = 'a' WHERE id = 2")
                replica.write("INSERT INTO p VALUES (3, 'b')", "INSERT INTO c VALUES (1, 'b')").push()
                self.assertEqual(self.sql("SELECT c.id, p.id FROM c JOIN p USING (code)"), [(1, 3)])

    def test_a_child_that_could_not_move_is_followed_through_later_changes(self):
        moved = "UPDATE c SET p = 9; DELETE FROM g WHERE id = 3; UPDATE p SET g = 2; DELETE FROM g WHERE id = 2"
        merged = "UPDATE c SET n = 1 WHERE id = 1; DELETE FROM g WHERE id = 3; UPDATE c SET p = 9; DELETE FROM p"
        cases = [
            ("INT PRIMARY KEY", "UPDATE c SET p = 9 WHERE id = 1; UPDATE c SET id = 2 WHERE id = 1; DELETE FROM p"),
            ("INTEGER PRIMARY KEY", merged),
            ("UNIQUE", moved),
            ("UNIQUE", "REPLACE INTO c VALUES (1, 9, 0); DELETE FROM p"),
        ]
        for replica in self.devices():
            for key, script in cases:
                with self.subTest(script, client=replica.client):
                    self.sql(*(f"DROP TABLE IF EXISTS {it}" for it in "dcpg"))
                    replica.pull()
                    self.sql(
                        "CREATE TABLE g (id UNIQUE)",
                        "CREATE TABLE p (id UNIQUE, g REFERENCES g (id) ON DELETE CASCADE)",
                        f"CREATE TABLE c (id {key}, p REFERENCES p (id) ON DELETE CASCADE, n UNIQUE)",
                        "CREATE TABLE d (c REFERENCES c (id))",
                    )
                    self.sql("INSERT INTO g VALUES (1), (2), (3)", "INSERT INTO p VALUES (1, 1)", "INSERT INTO c VALUES (1, 1, 0)")
                    replica.pull().write(*script.split("; "))
                    self.sql("INSERT INTO c VALUES (5, NULL, 1)")
                    self.assertRaisesRegex(ClientError, "constraint", replica.push)
                    replica.push()
                    self.assertEqual(self.sql("SELECT count(*) FROM c WHERE p = 1"), [(1,)])

    def test_cycles_survive_beside_changes_that_are_dropped(self):
        for replica in self.devices():
            self.sql(f"INSERT {AUTHOR} ('d', 'Di')")
            replica.pull()
            self.sql(f"INSERT {AUTHOR} ('y', 'taken'), ('z', 'too')")
            replica.write(
                *f"{SOUND['exchange']}; {SOUND['cycle']}".split("; "),
                f"INSERT {AUTHOR} ('d', 'taken'), ('e', 'too')",
                "INSERT INTO book VALUES (4, 'e')",
                "INSERT INTO page VALUES (1, 4)",
            )
            self.assertRaisesRegex(ClientError, "UNIQUE", replica.push)
            names = dict(self.sql("SELECT id, name FROM author WHERE id < 'y'"))
            self.assertEqual(names, {"a": "Bob", "b": "Ann", "c": "Cy", "d": "Di"})
            self.assertEqual(self.sql(TABLES[1]), [(1, "a"), (2, "b"), (3, "c")])
            self.assertEqual(self.sql("PRAGMA foreign_key_check"), [])

    def test_an_early_child_outlasts_an_update_that_is_dropped(self):
        for replica in self.devices():
            replica.write("INSERT INTO book VALUES (3, 'c')", "UPDATE book SET author = 'nobody' WHERE id = 3")
            self.assertRaisesRegex(ClientError, "FOREIGN KEY", replica.write(f"INSERT {AUTHOR} ('c', 'Cy')").push)
            self.assertEqual(self.sql(TABLES[1])[2:], [(3, "c")])

    def test_a_parent_without_a_primary_key_keeps_its_children_with_its_value(self):
        for replica in self.devices():
            self.sql("CREATE TABLE tag (name UNIQUE, n)", "INSERT INTO tag VALUES ('x', 1), ('y', 1)")
            self.sql("CREATE TABLE link (tag REFERENCES tag (name) ON DELETE CASCADE)")
            self.sql("INSERT INTO link SELECT name FROM tag")
            replica.pull().write("REPLACE INTO tag VALUES ('x', 2)", "DELETE FROM tag WHERE name = 'y'")
            replica.write("INSERT INTO tag VALUES ('z', 3)").push()
            self.assertEqual(self.sql("SELECT * FROM tag ORDER BY 1"), [("x", 2), ("z", 3)])
            self.assertEqual(self.sql("SELECT * FROM link"), [("x",)])

    def test_a_replaced_row_fires_only_the_triggers_of_an_update(self):
        for replica in self.devices():
            self.sql("CREATE TRIGGER gone AFTER DELETE ON note BEGIN DELETE FROM audit; END")
            replica.write("REPLACE INTO note VALUES (0, 'new')").push()
            self.assertEqual((self.sql(NOTES), self.sql(AUDIT)), ([(0, "new")], [(0,), (0,)]))

    def test_changes_wait_for_a_pull_after_a_rename(self):
        for replica in self.devices():
            for change, rename in (
                (f"INSERT {AUTHOR} ('c', 'Cy')", "bio TO life"),
                ("UPDATE author SET life = 1", "id TO k"),
            ):
                local = replica.write(change).read(TABLES[0])
                self.sql(f"ALTER TABLE author RENAME {rename}")
                self.assert_kept_back(replica, "pull and push again")
                replica.pull().push()
                self.assertEqual(self.sql(TABLES[0]), local)

    def test_the_value_of_a_dropped_column_lands_in_no_other_column_or_row(self):
        for replica in self.devices():
            replica.write("UPDATE author SET name = 'Anna', bio = 'b' WHERE id = 'a'")
            for change, message in (("DROP bio", "has been dropped"), ("ADD role", "role has taken the place")):
                self.sql(f"ALTER TABLE author {change}")
                self.assertRaisesRegex(ClientError, message, replica.pull)
            self.assert_kept_back(replica, "restore the table or column")
            self.sql("ALTER TABLE author ADD bio")
            replica.push()
            self.assertEqual(self.sql("SELECT name, role FROM author ORDER BY id"), [("Anna", None), ("Bob", None)])

    def test_a_column_keeps_its_identity_through_renames_and_rebuilds(self):
        self.sql("CREATE TABLE t (id TEXT PRIMARY KEY, a, b)")
        replicas = [it.write(f"INSERT INTO t VALUES ('{it.client}', 1, 2)") for it in self.synced(TURSO)]
        self.sql(*(f"ALTER TABLE t RENAME {it}" for it in ("a TO c", "b TO a", "c TO b")))
        self.sql("CREATE TABLE n (id TEXT PRIMARY KEY, b NOT NULL, a)", "DROP TABLE t", "ALTER TABLE n RENAME TO t")
        for replica in replicas:
            replica.pull().push().pull()
        self.assertEqual(self.sql("SELECT b, a FROM t"), [(1, 2)] * 2)
        self.sql("ALTER TABLE t DROP a", "ALTER TABLE t ADD a")
        self.assertRaisesRegex(ClientError, "t.a has taken the place", replicas[-1].pull)

    def test_rows_wait_for_a_table_that_the_server_has_renamed(self):
        for replica in self.devices():
            replica.write("INSERT INTO page VALUES (2, 1)")
            self.sql("ALTER TABLE page RENAME TO leaf")
            self.assert_kept_back(replica, "restore the table or column")
            self.sql("ALTER TABLE leaf RENAME TO page")
            replica.push()
            self.assertEqual(self.sql("SELECT count(*) FROM page"), [(3,)])

    def test_a_rebuild_of_an_empty_copy_is_refused(self):
        for replica in self.devices():
            self.sql("DELETE FROM author")
            replica.pull().write("UPDATE note SET text = 'unsent'", LIBRARY[0].replace("author", "n"))
            replica.write("INSERT INTO n SELECT * FROM author", "DROP TABLE author", "ALTER TABLE n RENAME TO author")
            self.assert_kept_back(replica, "sends no rename")
            self.sql(*ROWS)
            self.assert_kept_back(replica, "delete the client.{1,2}s files")
            [(text,)] = replica.read("SELECT text FROM note")
            replica.application.kill()
            replica.delete()
            replica.application.start()
            replica.open().write(f"UPDATE note SET text = '{text}'").push()
            self.assertEqual((self.sql(NOTES), len(self.sql(TABLES[1]))), ([(0, "unsent")], 2))

    def test_a_table_that_the_client_has_renamed_is_not_changed_by_row_ids(self):
        for replica in self.devices():
            replica.write("DELETE FROM page", "ALTER TABLE page RENAME TO leaf")
            self.assert_kept_back(replica, "lacks the rename")
            self.assertEqual(self.sql("SELECT count(*) FROM page"), [(2,)])

    def test_a_client_drops_only_empty_tables(self):
        for replica in self.devices():
            replica.write("CREATE TABLE kept (k TEXT PRIMARY KEY)")
            replica.write("CREATE TABLE scratch (k TEXT PRIMARY KEY)", "INSERT INTO scratch VALUES ('k')")
            replica.write("DROP TABLE scratch", new_note(), "DROP TABLE page")
            self.assert_kept_back(replica, "drop the table on the server and push again")
            self.sql("DROP TABLE page", "CREATE TABLE unused (k)")
            replica.push().pull().write("CREATE TABLE other (a, b)", "DROP TABLE unused").push()
            self.assert_written_once(2)
            self.assertEqual(self.sql("SELECT name FROM sqlite_schema WHERE name IN ('scratch', 'unused')"), [])

    def test_a_deferred_key_keeps_a_push_back_until_it_holds(self):
        for replica in self.devices():
            self.sql("CREATE TABLE late (k TEXT PRIMARY KEY REFERENCES author DEFERRABLE INITIALLY DEFERRED)")
            self.assert_kept_back(replica.pull().write("INSERT INTO late VALUES ('c')"), "so that the constraint holds")
            self.sql(f"INSERT {AUTHOR} ('c', 'Cy')")
            replica.push()
            self.assertEqual(self.sql("SELECT * FROM late"), [("c",)])


class LargePushes(SyncCase):
    LIMIT = "--request-bytes-max=1MiB"

    @classmethod
    def start_nodes(cls):
        return [cls.enterClassContext(single_node(cls.LIMIT))]

    def test_a_push_is_bounded_only_by_a_setting_that_its_error_names(self):
        [node] = self.nodes
        self.sql("CREATE TABLE t (id INTEGER PRIMARY KEY)")
        [replica] = self.synced(["pyturso"])
        # Each row is a step of the push. The DROP spares the server from running them.
        replica.write("INSERT INTO t SELECT value FROM generate_series(1, 100000)", "DROP TABLE t", new_note())
        self.assertRaisesRegex(ClientError, "http.request_bytes_max", replica.push)
        node.stop()
        node.command.remove(self.LIMIT)
        node.start()
        node.wait_ready()
        replica.push()
        self.assert_written_once(2)
