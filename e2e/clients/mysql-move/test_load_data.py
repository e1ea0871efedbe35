"""LOAD DATA LOCAL INFILE."""

import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

import pymysql
from harness.mysql import MySql
from harness.servers import CONCURRENT
from harness.shards import shards
from moving import Compared, OnPair, reference


def connect(port: int, packet_bytes: int = 16384, database: str = "tidegate") -> MySql:
    """The client sends files in packets of this size."""
    session = MySql(port)
    session.connection.close()
    session.connection = pymysql.connect(
        host="127.0.0.1",
        port=port,
        user="app",
        password="secret",
        database=database,
        autocommit=True,
        local_infile=True,
        max_allowed_packet=packet_bytes,
        read_timeout=60,
        ssl_disabled=True,
    )
    session.cursor = session.connection.cursor()
    return session


def begin_load(session: MySql, rest: bytes = b"") -> socket.socket:
    """Sends more rows than one INSERT takes, but not the end of the file."""
    link: socket.socket = vars(session.connection)["_sock"]
    query = b"\x03LOAD DATA LOCAL INFILE 'rows' INTO TABLE t"
    rows = b"".join(b"%d%s\n" % (n, rest) for n in range(600))
    link.sendall(len(query).to_bytes(4, "little") + query)
    assert link.recv(4096)[4] == 0xFB
    link.sendall(len(rows).to_bytes(3, "little") + b"\x02" + rows)
    return link


def end_load(link: socket.socket) -> int:
    """Sends one more row and the end of the file. Returns the number of the error, or 0."""
    link.sendall(b"\x04\0\0\x03600\n" + b"\0\0\0\x04")
    answer = link.recv(4096)
    return int.from_bytes(answer[5:7], "little") if answer[4] else 0


class PausedSender(OnPair):
    """A load that held a lock during its pause would be rolled back, or make the other writer fail."""

    openings: tuple[tuple[str, ...], ...] = ((), ("SET autocommit = 0",))

    def setUp(self) -> None:
        super().setUp()
        self.ours.script("DROP TABLE IF EXISTS t", "CREATE TABLE t (id INT PRIMARY KEY, a TEXT)")
        self.ours.run("SET innodb_lock_wait_timeout = 10")
        self.primary.converge()

    def test_others_write_while_a_file_arrives(self) -> None:
        for node in (self.primary, self.replica):
            for opening in self.openings:
                with connect(node.mysql_port) as session:
                    session.script(*opening)
                    link = begin_load(session, b"\t" + b"x" * 300)
                    self.ours.run("INSERT INTO t VALUES (0, 'first')")
                    self.assertEqual(end_load(link), 0)
                    self.assertEqual(session.run("SELECT count(*), sum(length(a)) FROM t"), [(601, 599 * 300 + 5)])
                    session.run("ROLLBACK")
                    self.assertEqual(self.ours.run("SELECT count(*) FROM t"), [(1 if opening else 601,)])
                    self.ours.run("DELETE FROM t")

    def test_a_kill_or_a_changed_table_fails_the_load_and_keeps_its_connection(self) -> None:
        session = self.enterContext(connect(self.primary.mysql_port))
        [(number,)] = session.run("SELECT CONNECTION_ID()")
        for sql, code in ((f"KILL QUERY {number}", 1317), ("ALTER TABLE t MODIFY a TEXT FIRST", 1412), ("DROP TABLE t", 1146)):
            self.assertEqual(session.run("SELECT count(*) FROM t"), [(0,)])
            link = begin_load(session)
            self.ours.run(sql)
            self.assertEqual(end_load(link), code)
        self.assertEqual(session.run("SELECT 1"), [(1,)])


class ConcurrentPausedSender(PausedSender):
    arguments = CONCURRENT
    openings = (*PausedSender.openings, ("BEGIN",), ("BEGIN", "SELECT * FROM t WHERE id = -1"))


class LoadData(Compared):
    def setUp(self) -> None:
        super().setUp()
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "t.txt"
        self.load = f"LOAD DATA LOCAL INFILE '{self.file}'"
        self.ours = self.enterContext(connect(self.replica.mysql_port))
        self.theirs = self.enterContext(connect(reference().mysql_port))
        self.same(
            "DROP TABLE IF EXISTS t",
            "CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(9) DEFAULT 'd', b VARBINARY(9), n INT)",
        )

    def test_formats_are_read_wherever_packets_end(self) -> None:
        bytewise = self.enterContext(connect(self.primary.mysql_port, 1))
        for data, clauses in (
            (b"", ""),
            (
                b"1\ta\\tb\t\xff\\0\t\\N\n1\tagain\t\t1\n2\n3\tNULL\t\\\\N\t4\tmore\n",
                "",
            ),
            (
                b'head\r\n1,"x""y",NULL,1\r\n2,"NULL","a,\r\nb",2\r\n3,"a"b",,"3"',
                "FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '\"' LINES TERMINATED BY '\\r\\n' IGNORE 1 LINES",
            ),
            (
                b"no\nx>>1||a|b\n>>2||\\n\n",
                "FIELDS TERMINATED BY 0x7c7c ESCAPED BY '' LINES STARTING BY '>>' (id, a)",
            ),
            (b"1\t\xe9\t\xe9\t1\n", "CHARACTER SET latin1"),
            (b"1\tx\t4\n2\t\t5\n", "(id, @a, @n) SET a = NULLIF(@a, ''), n = @n * id"),
        ):
            self.file.write_bytes(data)
            for session in (self.ours, bytewise):
                load = f"{self.load} INTO TABLE t {clauses}"
                self.same(
                    load,
                    "SELECT @@warning_count",
                    "SELECT * FROM t ORDER BY id",
                    "DELETE FROM t",
                    on=session,
                )

    def test_a_failed_load_leaves_no_rows_and_keeps_its_transaction(self) -> None:
        self.file.write_text(
            "".join("0\n" if n == 700 else f"{n}\ta\tb\t1\n" for n in range(5000))
        )
        load = f"{self.load} REPLACE INTO TABLE t"
        self.same(
            load,
            "BEGIN",
            "INSERT INTO t (id) VALUES (1)",
            load,
            "COMMIT",
            "SELECT * FROM t",
        )

    def test_a_load_replaces_rows_and_fires_triggers(self) -> None:
        self.file.write_text("1\ta\n2\tb\n1\tc\n")
        self.same(
            "CREATE TRIGGER doubled BEFORE INSERT ON t FOR EACH ROW SET NEW.n = 2 * NEW.id",
            f"{self.load} REPLACE INTO TABLE t (id, a)",
            "SELECT * FROM t ORDER BY id",
        )

    def test_a_load_has_one_time(self) -> None:
        self.file.write_text("".join(f"{n}\n" for n in range(300)))
        self.same(f"{self.load} INTO TABLE t (id) SET n = MICROSECOND(NOW(6))", "SELECT COUNT(DISTINCT n) FROM t")

    def test_refusals_of_rows_name_their_remedy(self) -> None:
        self.file.write_bytes(b"1\t\xe9\n")
        self.assertIn("CHARACTER SET", self.refused(f"{self.load} INTO TABLE t (id, a)", 1366))
        self.same("CREATE TRIGGER copies BEFORE INSERT ON t FOR EACH ROW SET NEW.b = @b")
        self.assertIn("in SET", self.refused(f"{self.load} INTO TABLE t (id, @B)"))
        self.same(f"{self.load} INTO TABLE t (id, @c)", "SELECT * FROM t")

    def test_a_client_that_vanishes_leaves_no_rows(self) -> None:
        link = begin_load(self.enterContext(connect(self.primary.mysql_port)))
        link.shutdown(1)
        self.assertEqual(link.recv(4096), b"")
        self.same("INSERT INTO t (id) VALUES (1)", "SELECT * FROM t")

    def test_mysqlimport_loads_a_file(self) -> None:
        self.file.write_text("1\té\tb\t2\n", encoding="utf-8")
        address = ["-h127.0.0.1", f"-P{self.replica.mysql_port}"]
        command = [
            "mariadb-import",
            "--no-defaults",
            *address,
            "--local",
            "--lock-tables",
            "tidegate",
            str(self.file),
        ]
        output = subprocess.check_output(command, text=True, timeout=60)
        self.assertIn("Records: 1  Deleted: 0  Skipped: 0  Warnings: 0", output)
        self.assertEqual(self.ours.run("SELECT * FROM t"), [(1, "é", b"b", 2)])

    def test_refusals_come_before_the_file(self) -> None:
        self.refused(f"LOAD DATA INFILE '{self.file}' INTO TABLE t", 1290)
        self.refused(f"{self.load} INTO TABLE absent", 1146)
        self.refused(f"{self.load} INTO TABLE t (absent)", 1054)
        self.ours.run("SET SESSION TRANSACTION READ ONLY")
        self.refused(f"{self.load} INTO TABLE t", 1792)
        self.ours = self.through_replica
        self.refused(f"{self.load} INTO TABLE t", 3948)


class Shards(unittest.TestCase):
    def test_a_load_passes_through_another_shard_and_a_stalled_one_leaves_no_rows(self) -> None:
        cluster = self.enterContext(shards("--body-timeout=2s"))
        cluster.create("shop", "s2")
        far, near = cluster.primary("s1"), cluster.primary("s2")
        session = self.enterContext(connect(far.mysql_port, database="shop"))
        session.run("CREATE TABLE t (id INT PRIMARY KEY, a TEXT)")
        for node in (far, near):
            link = begin_load(self.enterContext(connect(node.mysql_port, database="shop")))
            self.assertEqual(link.recv(4096), b"")
        file = far.directory / "rows"
        file.write_text("".join(f"{n}\t{'x' * 100}\n" for n in range(1000)))
        session.run(f"LOAD DATA LOCAL INFILE '{file}' INTO TABLE t")
        self.assertEqual(session.run("SELECT count(*), count(a) FROM t"), [(1000, 1000)])
