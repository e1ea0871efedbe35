"""Operations as a node is deployed: under the unit's system call filter, in a sandbox, and with linked files."""

import os
import re
import signal
import subprocess
import sys
import unittest
from contextlib import suppress
from pathlib import Path

from confined import UNIT
from harness.evidence import scratch_directory
from harness.mysql import MySql
from harness.servers import Node, single_node

DAEMON = os.environ["TIDEGATE_BIN"]
CONFINED = [sys.executable, str(Path(__file__).with_name("confined.py"))]
ROWS = "CREATE TABLE t (a); INSERT INTO t SELECT randomblob(1000) FROM generate_series(1, 500); DELETE FROM t WHERE rowid > 7"


def run(*command):
    ran = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    return ran.returncode, ran.stdout


class Deployed(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(scratch_directory()))

    def succeed(self, *command):
        code, said = run(*command)
        self.assertEqual(code, 0, f"{command}: {said}")
        return said

    def confined(self, name, *arguments):
        node = Node(name, *arguments)
        node.command[:0] = CONFINED
        self.enterContext(node).wait_ready()
        return node

    def test_no_operation_makes_a_call_outside_the_units_filter(self):
        owner = f"{os.getuid()}:{os.getgid()}"
        self.assertEqual(run(*CONFINED, "chown", owner, self.directory)[0], -signal.SIGSYS)
        archive = f"{self.directory}/archive"
        primary = self.confined("n1", "--role=primary", f"--backup-to={archive}")
        self.succeed(DAEMON, "sql", primary.url, "-c", ROWS)
        replica = self.confined("n2", "--role=replica", f"--primary={primary.peer_url}")
        changes = "changes", primary.url, "--once", "--since=start", f"--position-file={self.directory}/position"
        for command in (
            ("compact", primary.url),
            ("compact", replica.url),
            ("converge", "--url", primary.url),
            changes,
            ("sql", replica.url, "-c", "INSERT INTO t SELECT a FROM t ORDER BY random()"),
            changes,
            ("backup", primary.url, f"--to={self.directory}/copies"),
            ("backup", primary.url, f"--file={self.directory}/plain.db"),
            ("restore", f"{self.directory}/copies", f"--data-dir={self.directory}/restored"),
        ):
            self.succeed(*CONFINED, DAEMON, *command)
        for node in (replica, primary):
            node.stop()
            self.assertEqual(node.process.returncode, 0, node.log())

    def test_named_databases_lower_their_priority_only_under_a_unit_that_allows_it(self):
        of_unit = re.findall(r"^Environment=(.*)$", UNIT.read_text(), re.MULTILINE)
        usual = os.getpriority(os.PRIO_PROCESS, 0)
        for variables, expected in (([], usual), (of_unit, min(usual + 5, 19))):
            node = Node("n1", "--role=primary")
            node.command[:0] = ["env", "INVOCATION_ID=1", *variables, *CONFINED]
            with node:
                node.wait_ready()
                self.succeed(DAEMON, "db", "enable", "--url", node.url)
                self.succeed(DAEMON, "db", "create", "shop", "--url", node.url)
                self.succeed(DAEMON, "sql", f"{node.url}/db/shop", "-c", ROWS)
                found = set()
                for thread in Path(f"/proc/{node.process.pid}/task").iterdir():
                    with suppress(ProcessLookupError):
                        found.add(os.getpriority(os.PRIO_PROCESS, int(thread.name)))
                self.assertNotIn("SETPRIORITY", node.log())
                self.assertEqual(found, {usual, expected})

    def test_a_file_that_outgrows_its_spool_is_loaded(self):
        (volume := self.directory / "volume").mkdir()
        # The reserve and the margin leave about 2 MiB to spools.
        self.succeed("mount", "-t", "tmpfs", "-o", "size=77m", "tmpfs", volume)
        self.addCleanup(run, "umount", volume)
        rows = [(n, f"{n:05}" * 1000) for n in range(800)]
        (file := self.directory / "rows").write_text("".join(f"{n}\t{text}\n" for n, text in rows))
        with single_node(data=volume / "data") as node, MySql(node.mysql_port, local_infile=True) as session:
            session.run("CREATE TABLE t (id INT PRIMARY KEY, a TEXT)")
            session.run(f"LOAD DATA LOCAL INFILE '{file}' INTO TABLE t")
            self.assertTrue(session.run("SELECT * FROM t ORDER BY id") == rows)
            self.assertIn("the spool is at its limit", node.log())

    def test_a_statement_is_stopped_at_the_memory_limit_where_no_page_faults_are_counted(self):
        node = Node("n1", "--role=primary", "--memory=256MiB")
        node.command[:0] = [*CONFINED, "--without=getrusage"]
        self.enterContext(node).wait_ready()
        joined = "SELECT length(group_concat(printf('%.1000c', 'x'))) FROM generate_series(1, {})"
        code, said = run(DAEMON, "sql", node.url, "-c", joined.format(400_000))
        self.assertEqual((code, "node.memory" in said), (1, True), said)
        self.assertIn("4003999", self.succeed(DAEMON, "sql", node.url, "-c", joined.format(4000)))

    def test_a_compaction_never_moves_linked_data_to_another_volume(self):
        (volume := self.directory / "volume").mkdir()
        (data := self.directory / "data").symlink_to(volume)
        with single_node(data=data) as node:
            self.succeed(DAEMON, "sql", node.url, "-c", ROWS)
            self.succeed(DAEMON, "compact", node.url)
            node.stop()
        self.assertTrue(data.is_symlink())

        elsewhere = (data / "tidegate.db").rename(self.directory / "elsewhere.db")
        (data / "tidegate.db").symlink_to(elsewhere)
        with single_node(data=data) as node:
            code, said = run(DAEMON, "compact", node.url)
            self.assertEqual((code, "symbolic link" in said), (1, True), said)
            self.assertIn("7", self.succeed(DAEMON, "sql", node.url, "-c", "SELECT count(*) FROM t"))
        self.assertEqual((data / "tidegate.db").readlink(), elsewhere)
