"""Results that are too large to be held whole, and dumps that outlast writers and a reader that pauses."""

import json
import re
import shutil
import subprocess
import unittest
from functools import cache

import pymysql
import scenario
from harness.hrana import Client
from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import pair, single_node
from harness.sessions import SqlError
from harness.usage import peak_mib, reset_peak
from harness.waiting import wait_for

SMALL = ("--result-bytes-max=256KiB", "--streaming-bytes-max=1000GiB")
SHORT_LOG = ("--checkpoint-bytes=64KiB", "--wal-bytes-max=256KiB")
ROWS = 2048
ALL = "SELECT id, body FROM big"
ENDLESS = "SELECT a.id, a.body FROM big a, big b"
PREPARED = """
$db = new mysqli($argv[1], 'admin', $argv[3], 'tidegate', (int) $argv[2]);
$query = $db->prepare('SELECT id, body FROM big WHERE id > ?');
$query->execute([1]);
$query->bind_result($id, $body);
for ($ids = $bytes = 0; $query->fetch(); $ids += $id) $bytes += strlen($body);
echo "$ids $bytes";
"""


def fill(session, rows=ROWS):
    """With the default number of rows, `big` is larger than the buffers of a socket. A dump reads `later` after it."""
    session.script(
        "CREATE TABLE big (id INT PRIMARY KEY, n INT, body MEDIUMTEXT)",
        "INSERT INTO big VALUES (1, 0, REPEAT('x', 8000))",
        *(f"INSERT INTO big SELECT id + {1 << n}, n, body FROM big" for n in range(rows.bit_length() - 1)),
        "CREATE TABLE later (id INT PRIMARY KEY, n INT)",
        "INSERT INTO later VALUES (1, 0)",
    )


def write(session):
    """Far more than SHORT_LOG allows."""
    for _ in range(60):
        session.run("UPDATE later SET n = n + 1")


def unbuffered(session, sql):
    cursor = session.connection.cursor(pymysql.cursors.SSCursor)
    cursor.execute(sql)
    return cursor


def wal_bytes(node):
    return float(re.search(r"^tidegate_wal_bytes\S* (\S+)", node.health("/metrics"), re.MULTILINE)[1])


@cache
def filled_pair():
    limits = (*SMALL, *SHORT_LOG, "--streaming-wal-max=1GiB", "--ack=1", "--ack-timeout=100s", scenario.tokens()[0])
    nodes = scenario.RESOURCES.enter_context(pair(*limits))
    session = MySql(nodes[1].mysql_port, user="admin", password=scenario.tokens()[1]["admin"])
    fill(session)
    session.close()
    return nodes


class Case(unittest.TestCase):
    def connect(self, node):
        session = MySql(node.mysql_port, user="admin", password=scenario.tokens()[1]["admin"])
        self.addCleanup(session.close)
        return session

    def fails_midway(self, cursor, message):
        self.assertIsNotNone(cursor.fetchone())
        with self.assertRaisesRegex(pymysql.MySQLError, message):
            for _ in range(20 * ROWS):
                cursor.fetchone()


class OnPrimary(Case):
    index = 0

    def setUp(self):
        self.node = filled_pair()[self.index]
        self.session, self.other = self.connect(self.node), self.connect(self.node)

    def dump(self, user, *options):
        before = self.other.value("SELECT n FROM later")
        login = [f"-h{HOST}", f"-P{self.node.mysql_port}", f"-u{user}", f"-p{scenario.tokens()[1][user]}"]
        command = ["mysqldump", "--no-defaults", *login, *options, "tidegate"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as dump:
            text = dump.stdout.read(100_000)
            write(self.other)
            text += dump.stdout.read()
        self.assertEqual(dump.returncode, 0)
        self.assertEqual(re.findall(r"\((\d+),0,'x{8000}'\)", text), [str(n + 1) for n in range(ROWS)])
        self.assertRegex(text[-2000:], rf"`later` VALUES\s*\(1,{before}\)")
        wait_for("a checkpoint", self.has_short_logs)

    def has_short_logs(self):
        """An idle replica tries its next checkpoint behind a batch."""
        self.other.run("UPDATE later SET n = n + 1")
        return all(wal_bytes(node) < 256 << 10 for node in filled_pair())

    def test_a_paused_dump_outlasts_a_writer(self):
        self.dump("admin", "--single-transaction")

    def test_a_paused_dump_with_table_locks_and_the_role_read_outlasts_a_writer(self):
        self.dump("reader")

    def test_a_paused_dump_of_a_shared_snapshot_outlasts_a_writer(self):
        self.dump("reader", "--lock-all-tables")

    def test_a_streamed_result_is_of_one_moment_and_leaves_no_transaction(self):
        before = self.other.value("SELECT n FROM later")
        cursor = unbuffered(self.session, "SELECT n, body FROM big UNION ALL SELECT n, '' FROM later")
        write(self.other)
        self.other.script("CREATE TABLE passing (n INT)", "DROP TABLE passing")
        self.assertEqual(cursor.fetchall()[ROWS:], [(before, "")])
        self.assertEqual(self.session.value("SELECT FOUND_ROWS()"), ROWS + 1)
        self.assertGreater(self.session.value("SELECT n FROM later"), before)

    def test_a_transaction_streams_until_it_writes(self):
        self.session.script("SET tidegate_transactions = 'concurrent'", "BEGIN")
        self.assertEqual(len(self.session.run(f"{ALL} LIMIT 200")), 200)
        self.session.run("UPDATE later SET n = n + 1")
        self.assertRaisesRegex(SqlError, "result is larger than", self.session.run, ALL)
        self.session.run("COMMIT")

    def test_a_kill_ends_a_streamed_result_with_an_error(self):
        for begin in ["DO 1", "START TRANSACTION WITH CONSISTENT SNAPSHOT"]:
            self.session.run(begin)
            cursor = unbuffered(self.session, ENDLESS)
            self.other.run(f"KILL QUERY {self.session.connection.thread_id()}")
            self.fails_midway(cursor, "1317")
            self.session.run("ROLLBACK")
            self.assertEqual(self.session.value("SELECT COUNT(*) FROM later"), 1)

    @unittest.skipUnless(shutil.which("php"), "PHP is not installed")
    def test_a_prepared_statement_streams(self):
        command = ["php", "-r", PREPARED, HOST, str(self.node.mysql_port), scenario.tokens()[1]["admin"]]
        self.assertEqual(subprocess.check_output(command, text=True), f"{sum(range(2, ROWS + 1))} {8000 * (ROWS - 1)}")


class OnReplica(OnPrimary):
    index = 1


class Limits(Case):
    def start(self, *arguments):
        self.node = self.enterContext(single_node(*arguments))
        self.session, self.other = self.connect(self.node), self.connect(self.node)
        fill(self.other, 256)

    def test_a_result_larger_than_the_memory_needs_no_setting(self):
        self.start("--memory=256MiB")
        reset_peak(self.node.process.pid)
        self.assertEqual(sum(1 for _ in unbuffered(self.session, f"{ENDLESS} LIMIT 36000")), 36000)
        self.assertLess(peak_mib(self.node.process.pid), 256)

    def test_limits_that_an_operator_has_set_hold(self):
        self.start("--result-bytes-max=256KiB", *SHORT_LOG)
        self.assertRaisesRegex(pymysql.MySQLError, "larger than 262144", unbuffered, self.session, ALL)
        self.session.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        write(self.other)
        self.assertRaisesRegex(SqlError, "blocked a checkpoint", self.session.run, "SELECT n FROM later")

    def test_a_stalled_client_does_not_let_the_log_grow(self):
        self.start(*SMALL, "--checkpoint-bytes=64KiB", "--streaming-wal-max=256KiB")
        cursor = unbuffered(self.session, ENDLESS)
        write(self.other)
        wait_for("a checkpoint", lambda: wal_bytes(self.node) < 256 << 10)
        self.fails_midway(cursor, "streaming_wal_max")
        self.assertEqual(self.session.value("SELECT n FROM later"), 60)

    def test_a_stalled_client_loses_its_result(self):
        self.start(*SMALL, *SHORT_LOG, "--streaming-wal-max=1GiB", "--streaming-idle=500ms")
        cursor = unbuffered(self.session, ENDLESS)
        write(self.other)
        wait_for("a checkpoint", lambda: wal_bytes(self.node) < 256 << 10)
        self.fails_midway(cursor, "streaming_idle")

    def test_a_dump_outlasts_writers_only_for_its_time(self):
        self.start(*SHORT_LOG, "--streaming-wal-max=1GiB", "--dump-timeout=1ms")
        self.session.run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        write(self.other)
        self.assertRaisesRegex(SqlError, "dump_timeout", self.session.run, "SELECT n FROM later")

    def test_a_result_that_fails_midway_ends_with_its_error(self):
        self.start("--result-bytes-max=256KiB", "--streaming-bytes-max=4MiB")
        self.fails_midway(unbuffered(self.session, ENDLESS), "streaming_bytes_max")
        client = self.enterContext(Client(self.node.client_port))
        client.connection.request("POST", "/v3/cursor", json.dumps({"batch": {"steps": [{"stmt": {"sql": ENDLESS}}]}}))
        kinds = [json.loads(line).get("type") for line in client.connection.getresponse()]
        self.assertEqual(kinds[-3:], ["row", "step_error", "replication_index"])
        client.run("CREATE TABLE loose (n INTEGER, body TEXT)")
        client.run("INSERT INTO loose SELECT iif(id = 256, 'text', id), body FROM big")
        self.fails_midway(unbuffered(self.session, "SELECT * FROM loose"), "column 'n'")
        self.session.run("DELETE FROM loose")

    def test_a_stalled_client_does_not_keep_the_node_from_stopping(self):
        self.start(*SMALL)
        command = ["mariadb", "--no-defaults", f"-h{HOST}", f"-P{self.node.mysql_port}", "-qe", ENDLESS, "tidegate"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as client:
            client.stdout.read(1)
            self.node.stop()
            self.assertIn(b"ERROR", client.communicate()[1])
        self.assertEqual(self.node.process.returncode, 0)

    def test_only_a_copying_alter_is_exempt_from_the_statement_timeout(self):
        self.start("--statement-timeout=300ms", "--write-timeout=100s")
        self.session.run("CREATE TABLE many (n INT, KEY (n))")
        self.session.run("INSERT INTO many SELECT a.id FROM big a, big b")
        self.session.run("ALTER TABLE many MODIFY n VARCHAR(10)")
        endless = "CREATE TABLE sums SELECT SUM(a.n + b.n) AS n FROM many a, many b"
        self.assertRaisesRegex(SqlError, "time limit", self.session.run, endless)
