"""These clusters have named databases enabled. Every node has a MySQL port."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from harness.evidence import scratch_directory
from harness.hrana import Reply
from harness.servers import Node, managed_cluster, single_node
from harness.shards import Shards, shards
from harness.waiting import wait_for

DAEMON = os.environ["TIDEGATE_BIN"]


class Cluster(Shards):
    """A cluster without shards has only `s1`. Requests go to its primary unless `at` names a node."""

    def __init__(self, directory: str, tokens: bool, archive: bool) -> None:
        super().__init__({})
        self.directory = Path(directory)
        self.archive = self.directory / "archive"
        self.tokens_file = self.directory / "tokens"
        self.flags: list[str] = []
        if archive:
            self.archive.mkdir()
            self.flags.append(f"--backup-to={self.archive}")
        if tokens:
            self.token = self.run("token", "create", "root", "--role=admin", f"--file={self.tokens_file}").strip()
            (self.directory / "token").touch(0o600)
            (self.directory / "token").write_text(self.token)
            self.flags.append(f"--tokens-file={self.tokens_file}")

    def primary(self, shard: str = "s1") -> Node:
        return super().primary(shard)

    def replica(self, shard: str = "s1") -> Node:
        return super().replica(shard)

    def create(self, name: str, shard: str = "") -> None:
        self.admin("databases/create", {"name": name} | ({"shard": shard} if shard else {}))

    def run(self, *arguments: str, code: int = 0) -> str:
        """Runs a command as the admin. Returns its output, and its errors too if it is expected to fail."""
        env = os.environ | ({"TIDEGATE_TOKEN_FILE": str(self.directory / "token")} if self.token else {})
        ran = subprocess.run([DAEMON, *arguments], env=env, capture_output=True, text=True, check=False, timeout=120)
        assert ran.returncode == code, (arguments, ran.returncode, ran.stdout, ran.stderr)
        return ran.stdout + (ran.stderr if code else "")

    def restore(self, data: Path, *flags: str) -> None:
        """Restores the archive. The last state may have no digests, and the archive may end before `--at`."""
        words = [DAEMON, "restore", str(self.archive), f"--data-dir={data}", *flags]
        ran = subprocess.run(words, capture_output=True, text=True, check=False, timeout=120)
        assert ran.returncode == (2 if "no digests" in ran.stdout + ran.stderr or flags and "archive ends" in ran.stderr else 0), ran

    def command(self, *arguments: str, at: Node | None = None, code: int = 0) -> str:
        return self.run(*arguments, f"--url={(at or self.primary()).url}", code=code)

    def call(self, path: str, body: object = None, at: Node | None = None, token: str | None = None) -> Reply:
        return (at or self.primary()).call(path, body, token=self.token if token is None else token)

    def admin(self, route: str, body: object = None, at: Node | None = None, status: int = 200) -> Any:
        reply = self.call(f"/admin/v1/{route}", body, at)
        assert reply.status == status, (route, reply.status, reply.body)
        return reply.body

    def execute(self, name: str, sql: str, at: Node | None = None, token: str | None = None) -> Reply:
        requests = [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]
        return self.call(f"/db/{name}/v2/pipeline", {"requests": requests}, at, token)

    def sql(self, name: str, sql: str, at: Node | None = None, token: str | None = None) -> list[tuple[Any, ...]]:
        """Returns the rows of a statement that must succeed. Integers are strings, as in Hrana."""
        reply = self.execute(name, sql, at, token)
        assert reply.status == 200, (sql, reply.body)
        result = reply.body["results"][0]
        assert result["type"] == "ok", (sql, result)
        return [tuple(cell.get("value") for cell in row) for row in result["response"]["result"]["rows"]]

    def enable(self, nodes: list[Node]) -> None:
        self.nodes = {"s1": nodes}
        wait_for("named databases", lambda: self.call("/admin/v1/databases/enable", {}).status == 200)
        self.wait_ready()


@contextmanager
def node(*flags: str, tokens: bool = False, archive: bool = False) -> Iterator[Cluster]:
    with scratch_directory() as directory:
        cluster = Cluster(directory, tokens, archive)
        with single_node(*cluster.flags, *flags) as started:
            cluster.enable([started])
            yield cluster


@contextmanager
def trio(*flags: str, tokens: bool = False, archive: bool = False) -> Iterator[Cluster]:
    with scratch_directory() as directory:
        cluster = Cluster(directory, tokens, archive)
        with managed_cluster("--lease=3s", *cluster.flags, *flags) as started:
            cluster.enable(started)
            yield cluster


@contextmanager
def two_shards(*flags: str, tokens: bool = False, archive: bool = False) -> Iterator[Cluster]:
    with scratch_directory() as directory:
        cluster = Cluster(directory, tokens, archive)
        with shards(*cluster.flags, *flags, token=cluster.token) as started:
            cluster.nodes = started.nodes
            yield cluster
