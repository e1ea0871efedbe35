"""What the tests share: three nodes behind one of the proxies."""

import os
import sqlite3
import subprocess
import tempfile
import unittest
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path

from harness.hrana import Client
from harness.proxies import Proxy
from harness.servers import Node, managed_cluster
from harness.waiting import DEADLINE_SECONDS, wait_for


class ProxyCase(unittest.TestCase):
    program: str

    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *flags: str, edits: Mapping[str, str] | None = None) -> None:
        self.nodes = self.enterContext(managed_cluster("--lease=4s", *flags))
        self.proxy = self.enterContext(Proxy(self.program, self.nodes, edits))
        self.settle()

    def settle(self) -> None:
        """Waits until the running nodes are in sync with a primary, and the proxy uses all of them."""
        running = [it for it in self.nodes if it.process.poll() is None]
        names = {it.name for it in running}

        def leads(node: Node) -> bool:
            members = node.status()["control"]["members"] if node.is_primary() else []
            return names <= {it["node"] for it in members if it["in_sync"] and it["votes"]}

        self.primary = wait_for("a settled primary", lambda: next(filter(leads, running), None), pause=0.1)
        self.replicas = [it for it in running if it is not self.primary]
        for node in running:
            node.wait_ready()
        wait_for("the proxy to use every node", lambda: {self.answerer() for _ in range(6)} == names, pause=0.2)

    def answerer(self) -> str | None:
        """Names the node to which the proxy sends the next request. The dashboard's session is never relayed."""
        with Client(self.proxy.port) as client:
            try:
                return str(client.call("/ui/api/session", {}).body["node"])
            except (ValueError, TypeError):
                return None

    def fail_over(self) -> Node:
        lost = self.primary
        lost.kill()
        self.settle()
        return lost

    def environment(self) -> dict[str, str]:
        return os.environ | {"TIDEGATE_URL": self.proxy.url}

    def command(self, *words: str, exit_code: int = 0) -> str:
        ran = subprocess.run(
            [os.environ["TIDEGATE_BIN"], *words],
            cwd=self.directory,
            env=self.environment(),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=DEADLINE_SECONDS,
            check=False,
        )
        self.assertEqual(ran.returncode, exit_code, f"{words}: {ran.stdout}")
        return ran.stdout

    def sqlite_file(self, name: str, size: int) -> str:
        with closing(sqlite3.connect(self.directory / name)) as file:
            file.executescript(f"CREATE TABLE t (a); INSERT INTO t VALUES (zeroblob({size}))")
        return name
