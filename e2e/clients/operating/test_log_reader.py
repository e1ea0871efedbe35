"""A node whose standard error is a pipe."""

import json
import os
import re
import subprocess
import unittest

from harness.hrana import Client, execute
from harness.servers import Node
from harness.waiting import DEADLINE_SECONDS, wait_for


class Piped(Node):
    """Only `log` reads the pipe."""

    def start(self):
        self.process = subprocess.Popen(
            self.command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, env=self.environment()
        )
        self.resources.enter_context(self.process.stderr)
        os.set_blocking(self.process.stderr.fileno(), False)
        self.heard = b""

    def log(self):
        self.heard += self.process.stderr.read() or b""
        return self.heard.decode()


class LogReader(unittest.TestCase):
    def setUp(self):
        self.node = Piped("n1", "--role=primary")
        tokens = self.node.directory / "tokens"
        create = [self.node.command[0], "token", "create", "ops", "--role=admin", f"--file={tokens}"]
        self.token = subprocess.run(create, capture_output=True, text=True, check=True).stdout.strip()
        self.node.command.append(f"--tokens-file={tokens}")
        self.enterContext(self.node).wait_ready()

    def order(self, count):
        """Leaves numbered audit lines of about 2 KiB."""
        with Client(self.node.client_port, token=self.token) as client:
            for number in range(count):
                client.call(f"/admin/v1/order-{number}-{'x' * 2000}", {})

    def orders(self):
        return [int(it) for it in re.findall(r"/order-(\d+)-", self.node.log())]

    def dropped(self):
        return int(re.search(r'log_lines_dropped_total\{kind="audit"\} (\d+)', self.node.health("/metrics"))[1])

    def reported(self):
        return sum(json.loads(line).get("audit", 0) for line in self.node.log().split("\n")[:-1])

    def test_a_stalled_reader_stops_nothing_and_learns_what_it_has_missed(self):
        self.order(800)
        self.assertIsNotNone(self.node.health("/livez"))
        with Client(self.node.client_port, token=self.token) as client:
            client.send(execute("CREATE TABLE t (a)"))
        dropped = self.dropped()
        self.assertGreater(dropped, 0)
        wait_for("the kept lines", lambda: len(self.orders()) >= 800 - dropped and self.reported())
        self.assertEqual((self.orders(), self.reported()), (list(range(800 - dropped)), dropped))

    def test_a_stalled_reader_does_not_prevent_an_exit(self):
        self.order(100)
        self.node.stop()
        self.assertEqual(self.node.process.returncode, 0)

    def test_an_exit_writes_the_queued_lines(self):
        self.order(100)
        self.node.process.terminate()
        wait_for("the probes to end", lambda: self.node.health("/livez") is None)
        self.node.heard += self.node.process.communicate(timeout=DEADLINE_SECONDS)[1]
        self.assertEqual(self.node.heard.count(b"/order-"), 100)
        self.assertIn(b'"stopped"', self.node.heard)

    def test_the_lines_of_a_closed_pipe_are_counted(self):
        self.node.process.stderr.close()
        self.order(3)
        wait_for("the count", lambda: self.dropped() == 3)
        self.assertTrue(self.node.is_ready())
