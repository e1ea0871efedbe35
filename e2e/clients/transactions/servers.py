"""Tidegate nodes and MariaDB on loopback ports, for the tests of this directory and for bench/transactions.py."""

import getpass
import os
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Self

import pymysql

HOST = "127.0.0.1"
DEADLINE_SECONDS = 120
CONCURRENT = ("--transactions", "concurrent")
# No transaction of a test is rolled back because the machine is slow.
PATIENT = ("--transaction-permit-idle=100s", "--transaction-idle=100s", "--transaction-total=200s")


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {DEADLINE_SECONDS} s for {what}")
        time.sleep(0.02)


def reserve_port(stack: ExitStack) -> int:
    """A port that the kernel assigns to no other socket, even while its server restarts. Needs SO_REUSEADDR there."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((HOST, 0))
    return int(holder.getsockname()[1])


class Server:
    """A process with a MySQL port and a temporary directory. `with` starts it and removes it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.resources = ExitStack()
        self.directory = Path(self.resources.enter_context(tempfile.TemporaryDirectory()))
        self.mysql_port = reserve_port(self.resources)
        self.command: list[str] = []

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        self.resources.close()

    def start(self) -> None:
        with (self.directory / "log").open("ab") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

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


class MariaDB(Server):
    """With an fsync before each commit is acknowledged, as on a Tidegate node."""

    def __init__(self, *arguments: str) -> None:
        super().__init__("MariaDB")
        common = ["--no-defaults", f"--user={getpass.getuser()}", f"--datadir={self.directory}/data", *arguments]
        subprocess.run(["mariadb-install-db", *common, "--skip-test-db"], check=True, capture_output=True)
        setup = self.directory / "setup.sql"
        setup.write_text(
            f"CREATE DATABASE IF NOT EXISTS tidegate;\nGRANT ALL ON *.* TO app@'{HOST}' IDENTIFIED BY 'secret';\n"
        )
        self.command = [
            "mariadbd",
            *common,
            f"--socket={self.directory}/socket",
            f"--bind-address={HOST}",
            f"--port={self.mysql_port}",
            f"--init-file={setup}",
            "--skip-name-resolve",
            "--character-set-server=utf8mb4",
            "--innodb-flush-log-at-trx-commit=1",
            # The default up to version 11.6.1.
            "--loose-innodb-snapshot-isolation=OFF",
        ]

    def is_ready(self) -> bool:
        try:
            pymysql.connect(host=HOST, port=self.mysql_port, user="app", password="secret", ssl_disabled=True).close()
        except pymysql.OperationalError:
            return False
        return True


class Node(Server):
    """A Tidegate node. The default program is TIDEGATE_BIN."""

    def __init__(self, name: str, *arguments: str, program: str | None = None) -> None:
        super().__init__(name)
        self.client_port, peer_port, self.health_port = (reserve_port(self.resources) for _ in range(3))
        self.peer_url = f"http://{HOST}:{peer_port}"
        self.command = [
            program or os.environ["TIDEGATE_BIN"],
            "serve",
            f"--node-id={name}",
            f"--data-dir={self.directory}/data",
            f"--client-addr={HOST}:{self.client_port}",
            f"--peer-addr={HOST}:{peer_port}",
            f"--health-addr={HOST}:{self.health_port}",
            f"--mysql-addr={HOST}:{self.mysql_port}",
            *arguments,
        ]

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

    def is_ready(self) -> bool:
        return self.health("/readyz") is not None

    def is_primary(self) -> bool:
        return self.health("/primary") is not None

    def converge(self) -> None:
        """Fails unless the replicas have the same rows as this primary."""
        command = [self.command[0], "converge", "--url", f"http://{HOST}:{self.client_port}"]
        ran = subprocess.run(command, capture_output=True, text=True, check=False)
        if ran.returncode != 0:
            raise AssertionError(f"converge exited with {ran.returncode}: {ran.stdout}{ran.stderr}")


@contextmanager
def mariadb(*arguments: str) -> Iterator[MariaDB]:
    with MariaDB(*arguments) as server:
        server.wait_ready()
        yield server


@contextmanager
def single_node(*arguments: str, program: str | None = None) -> Iterator[Node]:
    with Node("primary", "--role=primary", *arguments, program=program) as node:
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
