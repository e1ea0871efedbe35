"""`tidegate members scale` on nodes that differ only in a number, as the pods of a StatefulSet do."""

import json
import signal
import subprocess
import unittest
from contextlib import ExitStack

from harness.ports import reserve_port

from cluster import Member, wait_for


class Scale(unittest.TestCase):
    def setUp(self):
        stack = self.enterContext(ExitStack())
        peer = f"127.0.0.1{{}}:{reserve_port(stack)}"
        founders = [f"--peer=n{n}=http://{peer.format(n)}" for n in range(3)]
        self.nodes = [Member(f"n{n}", "--mode=managed", "--ack=1", "--lease=3s", *founders) for n in range(5)]
        links = self.nodes[0].directory
        for n, node in enumerate(self.nodes):
            node.command = [it for it in node.command if not it.startswith("--peer-addr")]
            node.command.append(f"--peer-addr={peer.format(n)}")
            (links / str(n)).symlink_to(node.data)
            stack.push(node)
        self.patterns = "--name=n{}", f"--peer-url=http://{peer}", f"--client-url=unix:{links}/{{}}/local.sock"

    def command(self, count, *options):
        return [self.nodes[0].command[0], "members", "scale", str(count), *self.patterns, *options]

    def scale(self, count, *options):
        """What was changed, or the exit code and the messages."""
        command = self.command(count, *options, "--drain=0s", "--output=json")
        ran = subprocess.run(command, capture_output=True, text=True, check=False)
        return f"{ran.returncode}: {ran.stderr}" if ran.returncode else json.loads(ran.stdout)

    def test_members_follow_the_number_unless_one_that_stays_is_down(self):
        n0, n1, n2, n3, n4 = self.nodes
        patient = "--timeout=60s"
        self.assertRegex(self.scale(2), "^3: ")
        for node in (n0, n1, n2, n3):
            node.start()
        self.assertEqual(self.scale(5, "--if-running", patient), {"added": [], "removed": []})
        n4.start()
        self.assertEqual(self.scale(5, patient), {"added": ["n3", "n4"], "removed": []})
        wait_for("n4 to lead", lambda: n0.run("switchover", "--to=n4")[0] == 0)
        wait_for("a write", lambda: n4.execute("CREATE TABLE IF NOT EXISTS t (a)")[0] == 200)

        n1.kill()
        self.assertRegex(self.scale(3, "--timeout=3s"), "(?s)^1: .*not finished")
        self.assertEqual(len(n4.members("votes")), 5)
        self.assertFalse(n3.status()["draining"])

        n1.start()
        with subprocess.Popen(self.command(3, patient, "--drain=1h"), stderr=subprocess.PIPE, text=True) as interrupted:
            wait_for("the drain", lambda: n3.status()["draining"] and n4.status()["draining"])
            interrupted.terminate()
            self.assertIn("n4 can become the primary", interrupted.communicate()[1])
        self.assertEqual(interrupted.returncode, 1)
        self.assertFalse(n3.status()["draining"] or n4.status()["draining"])

        # The terminal is closed. `env` undoes a `nohup` of the tests.
        command = ["env", "--default-signal=HUP", *self.command(3, patient, "--drain=1h")]
        with subprocess.Popen(command, stderr=subprocess.PIPE) as hung_up:
            wait_for("the drain", lambda: n3.status()["draining"] and n4.status()["draining"])
            hung_up.stderr.close()
            hung_up.send_signal(signal.SIGHUP)
        self.assertEqual(hung_up.returncode, 1)
        self.assertFalse(n3.status()["draining"] or n4.status()["draining"])

        self.assertEqual(self.scale(3, patient), {"added": [], "removed": ["n4", "n3"]})
        self.assertEqual(self.scale(3, patient), {"added": [], "removed": []})
        wait_for("a write", lambda: n0.execute("INSERT INTO t VALUES (1)")[0] == 200)

        # One returns with its old data, and the other has kept running.
        n3.kill()
        n3.start()
        self.assertEqual(self.scale(5, patient), {"added": ["n3", "n4"], "removed": []})
        wait_for("all to be ready", lambda: all(node.is_ready() for node in self.nodes))
        next(node for node in self.nodes if node.is_primary()).converge()
