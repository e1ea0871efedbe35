"""Each option of a statement reaches the primary through a replica, and each report comes back."""

import json

import pairs
import pymysql
from harness.hrana import Client
from harness.ports import HOST
from harness.servers import CONCURRENT
from harness.sessions import LOCK_WAIT_TIMEOUT, SqlError
from pymysql.constants import CLIENT

ROWS = 512
NO_REFERENCED_ROW, DATA_TOO_LONG = 1452, 1406


class Forwarded(pairs.OnPair):
    arguments = (*CONCURRENT, "--result-bytes-max=256KiB", "--streaming-bytes-max=1GiB")

    def reading_on_primary(self):
        """A session that holds a named lock runs all of its statements on the primary."""
        session = self.mysql(self.replica)
        self.assertEqual(session.value(f"SELECT GET_LOCK('{self.id()[-60:]}', 0)"), 1)
        return session

    def code_of(self, session, sql):
        with self.assertRaises(SqlError) as caught:
            session.run(sql)
        return caught.exception.code

    def test_foreign_keys_are_switched_inside_a_transaction_and_in_its_replay(self):
        session, other = self.mysql(self.replica), self.mysql(self.primary)
        session.script(
            "CREATE TABLE parent (id INT PRIMARY KEY)",
            "CREATE TABLE child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id))",
            "BEGIN",
            "INSERT INTO parent VALUES (1)",
            "SET foreign_key_checks = 0",
            "INSERT INTO child VALUES (7)",
            "SET foreign_key_checks = 1",
        )
        # This write suspends the transaction.
        other.run("INSERT INTO parent VALUES (2)")
        self.assertEqual(self.code_of(session, "INSERT INTO child VALUES (8)"), NO_REFERENCED_ROW)
        session.script("COMMIT", "SET foreign_key_checks = 0", "BEGIN", "INSERT INTO child VALUES (9)")
        session.run("SET foreign_key_checks = 1")
        self.assertEqual(self.code_of(session, "INSERT INTO child VALUES (10)"), NO_REFERENCED_ROW)
        session.run("COMMIT")
        self.assertEqual(other.run("SELECT id FROM child ORDER BY id"), [(7,), (9,)])

    def test_warnings_and_counts_come_back(self):
        session = self.reading_on_primary()
        session.run("CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(2))")
        too_long = "INSERT INTO w SELECT 1, CONCAT('ab', 'c')"
        self.assertEqual(self.code_of(session, too_long), DATA_TOO_LONG)
        session.script("SET sql_mode = ''", too_long)
        self.assertEqual([row[:2] for row in session.run("SHOW WARNINGS")], [("Warning", 1265)])
        self.assertEqual(session.run("SELECT s + 0 FROM w"), [(0,)])
        self.assertEqual(session.run("SHOW WARNINGS"), [("Warning", 1292, "Truncated incorrect DOUBLE value: 'ab'")])
        for sql, affected in [
            ("UPDATE w SET s = 'ab'", 0),
            ("REPLACE INTO w VALUES (1, 'x')", 2),
            ("INSERT INTO w VALUES (1, 'y') ON DUPLICATE KEY UPDATE s = 'y'", 2),
        ]:
            self.assertEqual(session.cursor.execute(sql), affected, sql)

    def test_a_whole_transaction_has_a_report_for_each_statement(self):
        self.mysql(self.replica).script("CREATE TABLE whole (id INT PRIMARY KEY)", "INSERT INTO whole VALUES (1)")
        login = {"user": "app", "database": "tidegate", "autocommit": True, "client_flag": CLIENT.MULTI_STATEMENTS}
        with pymysql.connect(host=HOST, port=self.replica.mysql_port, **login) as link:
            cursor = link.cursor()
            counts = [cursor.execute("BEGIN; REPLACE INTO whole VALUES (1); REPLACE INTO whole VALUES (2); COMMIT")]
            while cursor.nextset():
                counts.append(cursor.rowcount)
        self.assertEqual(counts, [0, 2, 1, 0])

    def test_locking_reads_fail_skip_and_share(self):
        holder, other = self.mysql(self.replica), self.mysql(self.replica)
        holder.script("CREATE TABLE job (id INT PRIMARY KEY)", "INSERT INTO job VALUES (1), (2), (3)", "BEGIN")
        holder.script("SELECT id FROM job WHERE id = 1 FOR UPDATE", "SELECT id FROM job WHERE id = 2 FOR SHARE")
        # Only NOWAIT can give the error of a timeout before the client gives up.
        other.script("SET innodb_lock_wait_timeout = 3600", "BEGIN")
        self.assertEqual(self.code_of(other, "SELECT id FROM job WHERE id = 1 FOR SHARE NOWAIT"), LOCK_WAIT_TIMEOUT)
        self.assertEqual(self.code_of(other, "SELECT id FROM job WHERE id = 2 FOR UPDATE NOWAIT"), LOCK_WAIT_TIMEOUT)
        self.assertEqual(other.run("SELECT id FROM job ORDER BY id FOR UPDATE SKIP LOCKED"), [(3,)])
        self.assertEqual(other.run("SELECT id FROM job ORDER BY id FOR SHARE SKIP LOCKED"), [(2,), (3,)])

    def test_large_results_are_streamed_to_both_protocols(self):
        session = self.reading_on_primary()
        session.script(
            "CREATE TABLE big (id INT PRIMARY KEY, body TEXT)",
            "INSERT INTO big VALUES (1, REPEAT('x', 8000))",
            *(f"INSERT INTO big SELECT id + {1 << n}, body FROM big" for n in range(ROWS.bit_length() - 1)),
        )
        for begin in ("DO 0", "START TRANSACTION WITH CONSISTENT SNAPSHOT"):
            session.run(begin)
            self.assertEqual(len(session.run("SELECT body, LEFT(body, 1) + 0 FROM big")), ROWS)
            self.assertEqual(session.cursor.warning_count, ROWS)
            session.run("COMMIT")
        statements = ["BEGIN", "SELECT body FROM big", "COMMIT"]
        with Client(self.replica.client_port) as client:
            body = {"batch": {"steps": [{"stmt": {"sql": sql}} for sql in statements]}}
            client.connection.request("POST", "/v3/cursor", json.dumps(body))
            kinds = [json.loads(line).get("type") for line in client.connection.getresponse()]
        self.assertEqual((kinds.count("row"), kinds.count("step_end")), (ROWS, len(statements)))

    def test_index_hints_choose_among_the_plans_of_one_text(self):
        session = self.reading_on_primary()
        session.run("CREATE TABLE h (id INT PRIMARY KEY, a INT, b INT, KEY ka (a), KEY kb (b))")
        for hint, key in [("FORCE INDEX (ka)", "ka"), ("FORCE INDEX (kb)", "kb"), ("IGNORE INDEX (kb)", "ka")]:
            (row,) = session.run(f"EXPLAIN SELECT * FROM h {hint} WHERE a = 1 AND b = 1")
            self.assertEqual(row[6], key, hint)

    def test_a_table_is_rebuilt(self):
        session = self.mysql(self.replica)
        session.script("CREATE TABLE r (id INT PRIMARY KEY, n INT)", "INSERT INTO r VALUES (1, 5)")
        session.run("ALTER TABLE r MODIFY n VARCHAR(5) FIRST")
        self.assertEqual(session.run("SELECT * FROM r"), [("5", 1)])

    def test_a_rebuild_that_has_lost_its_pragma_keeps_the_children(self):
        session = self.hrana(self.replica)
        session.script(
            "CREATE TABLE owner (id INTEGER PRIMARY KEY, a, b, c)",
            "CREATE TABLE pet (owner REFERENCES owner ON DELETE CASCADE)",
            "INSERT INTO owner (id) VALUES (1)",
            "INSERT INTO pet VALUES (1)",
        )
        with Client(self.replica.client_port) as client:
            requests = [{"type": "execute", "stmt": {"sql": "PRAGMA foreign_keys = OFF"}}, {"type": "close"}]
            client.connection.request("POST", "/v3/pipeline", json.dumps({"requests": requests}))
            client.connection.getresponse().read()
        session.script("CREATE TABLE other (k INTEGER PRIMARY KEY)", "INSERT INTO other SELECT id FROM owner")
        self.assertEqual(self.code_of(session, "DROP TABLE owner"), "SQLITE_CONSTRAINT_FOREIGNKEY")
        self.assertEqual(session.value("SELECT count(*) FROM pet"), 1)

    def test_pragmas_apply_only_to_their_stream(self):
        switched, plain = self.hrana(self.replica), self.hrana(self.replica)
        switched.script(
            "CREATE TABLE s (name UNIQUE)",
            "INSERT INTO s VALUES ('a'), ('A')",
            "CREATE TABLE loop (n)",
            "CREATE TRIGGER again AFTER INSERT ON loop WHEN new.n < 5 BEGIN INSERT INTO loop VALUES (new.n + 1); END",
            "CREATE TABLE of_s (name REFERENCES s (name))",
            "PRAGMA foreign_keys = OFF",
            *(f"PRAGMA {name} = ON" for name in ("case_sensitive_like", "recursive_triggers", "legacy_alter_table")),
        )
        matching = "UPDATE s SET name = name WHERE name LIKE 'a' RETURNING name"
        self.assertEqual([len(it.run(matching)) for it in (plain, switched, plain)], [2, 1, 2])
        plain.run("INSERT INTO loop VALUES (1)")
        self.assertEqual(self.code_of(switched, "INSERT INTO loop VALUES (1)"), "TIDEGATE_REFUSED")
        switched.run("ALTER TABLE s RENAME TO renamed")
        self.assertEqual(switched.value("SELECT \"table\" FROM pragma_foreign_key_list('of_s')"), "s")
