"""`tidegate doctor` on nodes whose archive, disk, clock or network is not fit for production."""

import shutil
import socket
import subprocess
import time
import unittest
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread

from harness.evidence import scratch_directory
from harness.ports import HOST
from harness.servers import Node, single_node
from harness.waiting import wait_for
from reviewing import Review, review, setup_of, tidegate, wait_scrubbed

DAY_MS = 86_400_000


def wait_finding(node: Node, check: str, problem: str) -> Review:
    def look() -> Review | None:
        found = review(node.url)
        return found if problem in found.problems(check) else None

    return wait_for(f"the finding {problem!r}", look, pause=0.2)


def wait_archived(node: Node) -> None:
    wait_for("a base backup", lambda: (node.status()["backup"] or {}).get("proven_ms"))


def restart(node: Node, *flags: str, days_later: int = 0) -> None:
    node.stop()
    clock = f"TIDEGATE_TEST_CLOCK_OFFSET_MS={days_later * DAY_MS}"
    if node.command[0] == "env":
        del node.command[:2]
    node.command = ["env", clock, *node.command, *flags]
    node.start()
    node.wait_ready()


def fill(node: Node, megabytes: int) -> None:
    rows = "INSERT INTO t VALUES (zeroblob(1000000));" * megabytes
    tidegate("sql", node.url, "-c", f"CREATE TABLE t (b BLOB); {rows}", check=True)


@contextmanager
def distant(port: int, seconds: float) -> Iterator[str]:
    """Yields a URL that leads to a port, and whose answers are at least so late."""

    def pump(source: socket.socket, sink: socket.socket, delay: float) -> None:
        with suppress(OSError):
            while source.recv(1, socket.MSG_PEEK):
                time.sleep(delay)
                sink.sendall(source.recv(1 << 20))
            sink.shutdown(socket.SHUT_RDWR)

    class Link(BaseRequestHandler):
        def handle(self) -> None:
            with suppress(OSError), socket.create_connection((HOST, port)) as far:
                Thread(target=pump, args=(self.request, far, 0), daemon=True).start()
                pump(far, self.request, seconds)

    with ThreadingTCPServer((HOST, 0), Link) as server:
        server.daemon_threads = True
        Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{HOST}:{server.server_address[1]}"
        finally:
            server.shutdown()


class Archives(unittest.TestCase):
    def setUp(self) -> None:
        self.archive = Path(self.enterContext(scratch_directory()))
        flags = f"--backup-to={self.archive}", "--backup-every=1s"
        self.node = self.enterContext(single_node(*flags))
        wait_archived(self.node)

    def test_a_restore_passes_only_while_it_is_proven(self) -> None:
        found = review(self.node.url)
        self.assertIn("No restore has been proven yet", found.problems("restore"))
        self.assertIn("backup.exam_every", found.of("restore")[0]["remedy"])

        restart(self.node, "--backup-exam-every=2s")
        wait_for("a verification", lambda: list(self.archive.glob("*/exam/*")))
        wait_for("a proof", lambda: "restore" in review(self.node.url).body["passed"])

        # A file in the place of the base backups also prevents a repair.
        (bases,) = self.archive.glob("*/base")
        with self.node.frozen():
            shutil.rmtree(bases)
            bases.touch()
        found = wait_finding(self.node, "backup", "alarm")
        self.assertIn("a restore may fail", found.problems("restore"))

    def test_a_verification_that_nobody_runs_becomes_overdue(self) -> None:
        restart(self.node, "--backup-uploader=absent", days_later=30)
        found = wait_finding(self.node, "restore", "for 30 days")
        self.assertIn("warning restore", found.ranks())

    def test_plain_text_on_the_volume_of_the_data_is_found(self) -> None:
        found = review(self.node.url)
        self.assertIn("plain text", found.problems("encryption"))
        self.assertIn("volume of the data", found.problems("backup"))


class Machines(unittest.TestCase):
    def test_a_scrub_that_falls_behind_is_overdue(self) -> None:
        with single_node("--scrub-rate=1MiB") as node:
            fill(node, 30)
            restart(node, days_later=3)
            found = wait_finding(node, "scrub", "not been scrubbed for 3 days")
        self.assertIn("warning scrub", found.ranks())

    def test_a_ready_node_may_lack_room_for_a_compaction(self) -> None:
        enter = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*enter, "true"], check=False).returncode:
            self.skipTest("a small volume needs a mount namespace")
        node = Node("n1")
        node.data.mkdir()
        mount = 'mount -t tmpfs -o size=200m,mode=700 none "$0" && exec "$@"'
        node.command[:0] = [*enter, "sh", "-c", mount, str(node.data)]
        with node:
            wait_scrubbed(node)
            fill(node, 20)
            (only,) = review(node.url).of("disk")
            self.assertIn("tmpfs", only["problem"])
            volume = Path(f"/proc/{node.process.pid}/root{node.data}")
            spare = (
                shutil.disk_usage(volume).free - setup_of(node)["disk_free_min_bytes"]
            )
            (volume / "ballast").write_bytes(bytes(spare - (5 << 20)))
            found = wait_finding(node, "disk", "a compaction needs")
        self.assertIn("nodes", found.body["passed"])

    def test_a_distant_member_does_not_fit_the_lease(self) -> None:
        nodes = [Node(f"n{n}", "--mode=managed", "--lease=1500ms") for n in (1, 2, 3)]
        urls = {it.name: it.peer_url for it in nodes}
        urls["n3"] = self.enterContext(distant(nodes[2].peer_port, 0.7))
        for node in nodes:
            node.command += [f"--peer={name}={url}" for name, url in urls.items()]
            self.enterContext(node)
        nodes[0].wait_ready()
        found = wait_finding(nodes[0], "lease", "A round trip takes")
        self.assertIn("warning lease", found.ranks())

    def test_a_slow_disk_does_not_fit_the_lease(self) -> None:
        if not shutil.which("strace"):
            self.skipTest("a slow disk needs strace")
        syncs = "fsync,fdatasync"
        slow = f"strace -D -f --seccomp-bpf -o /dev/null -e trace={syncs} -e inject={syncs}:delay_exit=400ms"
        nodes = [Node(f"n{n}", "--mode=managed", "--lease=1s") for n in (1, 2, 3)]
        nodes[2].command[:0] = slow.split()
        for node in nodes:
            node.command += [f"--peer={it.name}={it.peer_url}" for it in nodes]
            self.enterContext(node)
        nodes[0].wait_ready()
        found = wait_finding(nodes[0], "lease", "A sync takes")
        self.assertIn("warning lease", found.ranks())

    def test_a_damaged_node_passes_no_check_that_counts_on_its_copy(self) -> None:
        with single_node() as node:
            fill(node, 1)
            restart(node)
            (file,) = node.data.glob("*.db")
            with file.open("r+b") as pages:
                pages.seek(file.stat().st_size // 2)
                pages.write(b"damage")
            tidegate("scrub", node.url)
            found = wait_finding(node, "nodes", "damage")
        self.assertFalse({"scrub", "disk"} & set(found.body["passed"]))
