"""A managed cluster of n1, n2 and n3, and further nodes that the three do not list and that a test starts."""

import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from http.client import HTTPException
from typing import Any, Self

from harness import waiting
from harness.hrana import Reply
from harness.servers import Node
from network import Network

FOUNDERS = ("n1", "n2", "n3")


def wait_for(what: str, condition: Callable[[], object], rows: bool = False) -> None:
    """Polls slowly: the relays share this interpreter."""
    waiting.wait_for(what, condition, pause=0.2, rows=rows)


class Member(Node):
    def is_running(self) -> bool:
        return hasattr(self, "process") and self.process.poll() is None

    def launch(self) -> None:
        if not self.is_running():
            self.start()
        wait_for(f"{self.name} to start", self.control)

    def kill(self) -> None:
        if hasattr(self, "process"):
            super().kill()

    def call(self, path: str, body: object = None, timeout: float = 60, token: str = "") -> Reply:
        """Status 0 if there is no response."""
        try:
            return super().call(path, body, timeout, token)
        except (OSError, HTTPException):
            return Reply(0, {})

    def execute(self, sql: str, timeout: float = 60) -> Reply:
        return self.call("/v1/execute", {"stmt": {"sql": sql}}, timeout)

    def control(self) -> dict[str, Any]:
        return self.call("/status")[1].get("control") or {}

    def members(self, having: str = "node") -> set[str]:
        return {member["node"] for member in self.control().get("members", []) if member[having]}

    def run(self, *arguments: str) -> tuple[int, str]:
        """The exit code and output of a command that is sent to this node."""
        command = [self.command[0], *arguments, f"--url={self.url}"]
        ran = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return ran.returncode, ran.stdout


class Cluster:
    def __init__(self, size: int, *arguments: str, has_relays: bool = False) -> None:
        self.has_relays = has_relays
        self.nodes = {f"n{n}": Member(f"n{n}", "--mode=managed", *arguments) for n in range(1, size + 1)}
        self.network = Network(lambda: {node.name: node.process.pid for node in self.running()})
        self.stack = ExitStack()

    def __enter__(self) -> Self:
        with ExitStack() as stack:
            stack.enter_context(self.network)
            for node in self.nodes.values() if self.has_relays else ():
                node.peer_url = self.network.relay(node.name, node.peer_port)
            for node in self.nodes.values():
                node.command += [f"--peer={name}={self[name].peer_url}" for name in FOUNDERS]
                stack.push(node)
                if node.name in FOUNDERS:
                    node.start()
            for name in FOUNDERS:
                wait_for(f"{name} to be ready", self[name].is_ready)
            self.write("CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY)")
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def __getitem__(self, name: str) -> Member:
        return self.nodes[name]

    def running(self) -> list[Member]:
        return [node for node in self.nodes.values() if node.is_running()]

    def primary(self) -> Member:
        found: list[Member] = []

        def look() -> bool:
            found.extend(node for node in self.running() if node.is_primary())
            return bool(found)

        wait_for("a primary", look)
        return found[0]

    def write(self, sql: str) -> None:
        """Repeats an idempotent statement until it is acknowledged."""
        wait_for(sql, lambda: self.primary().execute(sql)[0] == 200)

    def logs(self) -> str:
        return "\n".join(f"--- {node.name}: {node.control()}\n{node.log()[-1500:]}" for node in self.running())
