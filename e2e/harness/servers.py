"""Tidegate nodes on loopback ports, alone, in pairs and in managed clusters."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, Self

from .cgroups import Cgroup
from .evidence import scratch_directory
from .hrana import Client, Reply
from .ports import HOST, reserve_port
from .waiting import DEADLINE_SECONDS, wait_for

CONCURRENT = ("--transactions", "concurrent")
QUIET = "--log-level=error"
HARNESS = Path(__file__).resolve().parent
LONG_LIMITS = dict(line.split("=") for line in (HARNESS / "long-limits").read_text().splitlines() if line[0] != "#")
# Only the client suites get the long limits. Benchmarks measure the shipped ones.
IS_SUITE = Path(sys.path[0]).resolve().is_relative_to(HARNESS.with_name("clients"))
# Released daemons would warn about these variables.
TEST_VARIABLES = ("TIDEGATE_BIN", "TIDEGATE_SEED", "TIDEGATE_SIZE")
# With these flags, no transaction of a benchmark is rolled back because the machine is slow.
PATIENT = ("--transaction-permit-idle=100s", "--transaction-idle=100s", "--transaction-total=200s")


@contextmanager
def shipped_limits() -> Iterator[None]:
    """Nodes that start in this block have the default limits, also in a suite."""
    longer = LONG_LIMITS.copy()
    LONG_LIMITS.clear()
    try:
        yield
    finally:
        LONG_LIMITS.update(longer)


class Server:
    """A process with a MySQL port and a temporary directory. `with` starts it and removes it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.resources = ExitStack()
        self.directory = Path(self.resources.enter_context(scratch_directory(name)))
        self.mysql_port = reserve_port(self.resources)
        self.command: list[str] = []
        self.cgroup: Cgroup | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        # The directory may be kept, and a node's reserve of 32 MiB is no evidence.
        with suppress(OSError):
            (self.directory / "data/tidegate.db.reserve").unlink()
        self.resources.close()

    def contain(self, memory_mib: int, cpus: float | None = None) -> Cgroup:
        """Every later start has these limits. It raises SkipTest where no cgroup can be made."""
        self.cgroup = self.resources.enter_context(Cgroup(memory_mib, cpus))
        return self.cgroup

    def start(self) -> None:
        command = self.cgroup.around(self.command) if self.cgroup else self.command
        with (self.directory / "log").open("ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=log, stderr=log, env=self.environment()
            )

    def environment(self) -> dict[str, str]:
        return {name: value for name, value in os.environ.items() if name not in TEST_VARIABLES}

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        if self.process.stdin:
            self.process.stdin.close()

    def stop(self) -> None:
        """Lets it shut down in order."""
        self.process.terminate()
        wait_for(f"{self.name} to stop", lambda: self.process.poll() is not None)
        self.kill()

    @contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def log(self) -> str:
        return (self.directory / "log").read_text(errors="replace")

    def is_ready(self) -> bool:
        raise NotImplementedError

    def wait_ready(self) -> None:
        wait_for(f"{self.name} to be ready", lambda: self.process.poll() is not None or self.is_ready())
        if self.process.poll() is not None:
            raise RuntimeError(f"{self.name} has exited:\n{self.log()[-2000:]}")


class Node(Server):
    """A Tidegate node, which ends with this process at the latest. The default program is TIDEGATE_BIN."""

    def __init__(self, name: str, *arguments: str, program: str | None = None, data: Path | None = None) -> None:
        super().__init__(name)
        self.data = data or self.directory / "data"
        self.client_port, self.peer_port, self.health_port = (reserve_port(self.resources) for _ in range(3))
        self.url = f"http://{HOST}:{self.client_port}"
        self.peer_url = f"http://{HOST}:{self.peer_port}"
        self.command = [
            program or os.environ["TIDEGATE_BIN"],
            "serve",
            "--until-stdin-closes",
            f"--node-id={name}",
            f"--data-dir={self.data}",
            f"--client-addr={HOST}:{self.client_port}",
            f"--peer-addr={HOST}:{self.peer_port}",
            f"--health-addr={HOST}:{self.health_port}",
            f"--mysql-addr={HOST}:{self.mysql_port}",
            *arguments,
        ]

    def environment(self) -> dict[str, str]:
        """Tests of failovers run with the shipped lease, and keep the other shipped limits too."""
        has_shipped_lease = "--mode=managed" in self.command and not any("--lease" in str(it) for it in self.command)
        return (LONG_LIMITS if IS_SUITE and not has_shipped_lease else {}) | super().environment()

    def call(self, path: str, body: object = None, timeout: float = DEADLINE_SECONDS, token: str = "") -> Reply:
        """One request to the client port, on a connection of its own."""
        with Client(self.client_port, timeout, token=token) as client:
            return client.call(path, body)

    def health(self, path: str) -> str | None:
        """The response of the health listener, if its status is 200."""
        connection = HTTPConnection(HOST, self.health_port, timeout=10)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else None
        except OSError:
            return None
        finally:
            connection.close()

    def status(self) -> dict[str, Any]:
        """Empty while the node does not answer."""
        return dict(json.loads(self.health("/status") or "{}"))

    def is_ready(self) -> bool:
        return self.health("/readyz") is not None

    def is_primary(self) -> bool:
        return self.health("/primary") is not None

    def converge(self) -> None:
        """Fails unless the replicas have the same rows as this primary."""
        command = [self.command[0], "converge", "--url", self.url]
        ran = subprocess.run(command, capture_output=True, text=True, check=False)
        if ran.returncode != 0:
            raise AssertionError(f"converge exited with {ran.returncode}: {ran.stdout}{ran.stderr}")


@contextmanager
def single_node(*arguments: str, program: str | None = None, data: Path | None = None) -> Iterator[Node]:
    with Node("primary", "--role=primary", *arguments, program=program, data=data) as node:
        node.wait_ready()
        yield node


@contextmanager
def pair(*arguments: str) -> Iterator[tuple[Node, Node]]:
    with (
        single_node(*arguments) as primary,
        Node("replica", "--role=replica", f"--primary={primary.peer_url}", *arguments) as replica,
    ):
        replica.wait_ready()
        yield primary, replica


@contextmanager
def managed_cluster(*arguments: str) -> Iterator[list[Node]]:
    nodes = [Node(f"n{number}", "--mode=managed", "--ack=1", *arguments) for number in (1, 2, 3)]
    with ExitStack() as stack:
        for node in nodes:
            node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in nodes]
            stack.enter_context(node)
        for node in nodes:
            node.wait_ready()
        yield nodes
