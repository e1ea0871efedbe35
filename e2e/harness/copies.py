"""Whatever a generator's statements commit, a replica must apply, a scrub must find sound and a restore must give back."""

import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from .evidence import scratch_directory
from .hrana import Client
from .servers import Node, single_node
from .sizes import count
from .waiting import wait_for

OBJECTS = "SELECT type, name FROM sqlite_schema ORDER BY 1, 2"
UNPROVEN = re.compile(r"database `(.+)` is complete, but has no digests")


class Copies(NamedTuple):
    """A primary and its replica, which have an archive."""

    primary: Node
    replica: Node

    def check_nodes(self) -> None:
        """Fails unless the replica has the primary's rows, and the indexes of both match their tables."""
        head = self.primary.status()["head"]["seq"]

        def has_applied() -> bool:
            status = self.replica.status()
            if status.get("state") in ("stalled", "diverged", "damaged") or "damage" in status.get("alarms", ()):
                raise AssertionError(f"the replica is {status['state']}: {status['detail']} {status['alarms']}")
            return bool(status.get("applied_seq", 0) >= head)

        wait_for("the replica to apply the writes", has_applied, rows=True)
        self.primary.converge()
        for node in self:
            run_command(node, "scrub", "--url", node.url)
        count("index checks", 1)

    def check(self) -> None:
        """Checks the nodes, and then that a restore gives the same schema and rows, with sound indexes."""
        self.check_nodes()
        head = self.primary.status()["head"]["seq"]
        wait_for("the archive", lambda: any((it.status()["backup"]["position"] or 0) >= head for it in self), rows=True)
        [archive] = (it.partition("=")[2] for it in self.primary.command if it.startswith("--backup-to="))
        with TemporaryDirectory() as directory:
            said = run_command(self.primary, "restore", archive, "--data-dir", directory)
            if re.search("left out|rebuilt", said):
                raise AssertionError(f"the restore met a bad index: {said}")
            with single_node(program=self.primary.command[0], data=Path(directory)) as restored:
                run_command(restored, "scrub", "--url", restored.url)
                if differing := contents(restored) ^ contents(self.primary):
                    raise AssertionError(f"the restored database differs in {sorted(differing)[:5]}")
                for name in UNPROVEN.findall(said):
                    if dump(restored, f"--database={name}") != dump(self.primary, f"--database={name}"):
                        raise AssertionError(f"the restored database {name} differs")
        count("restores", 1)


def run_command(node: Node, *words: str) -> str:
    """Runs a command of the node's program, which must succeed."""
    ran = subprocess.run([node.command[0], *words], capture_output=True, errors="replace", check=False)
    # The archive has digests only of some states, so `check` compares the restored rows itself.
    is_unproven = ran.returncode == 2 and ("complete, but unproven" in ran.stdout or UNPROVEN.search(ran.stderr))
    if ran.returncode != 0 and not is_unproven:
        raise AssertionError(f"{words[0]} for {node.name} exited with {ran.returncode}: {ran.stdout}{ran.stderr}")
    return ran.stdout + ran.stderr


def dump(node: Node, *flags: str) -> list[str]:
    return sorted(run_command(node, "sql", "--url", node.url, *flags, "-c", ".dump").splitlines())


def contents(node: Node) -> set[str]:
    """Describes each object and each row of the database `default`."""
    with Client(node.client_port) as client:
        objects = client.run(OBJECTS)
    lines = dump(node)
    return {*map(repr, objects), *lines, f"a dump of {len(lines)} lines"}


class DistantNode(Node):
    """A node in another time zone."""

    def environment(self) -> dict[str, str]:
        return super().environment() | {"TZ": "NPT-5:45"}


@contextmanager
def checked_pair(*arguments: str, replica_kind: type[Node] = Node, program: str | None = None) -> Iterator[Copies]:
    """Starts a pair with an archive, and checks it when the block ends without an exception."""
    with scratch_directory("archive") as archive:
        common = (f"--backup-to={archive}", *arguments)
        with (
            single_node(*common, program=program) as primary,
            replica_kind("replica", "--role=replica", f"--primary={primary.peer_url}", *common, program=program) as it,
        ):
            it.wait_ready()
            copies = Copies(primary, it)
            yield copies
            copies.check()
