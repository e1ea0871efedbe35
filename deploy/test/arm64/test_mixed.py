"""Nodes for x86-64 and for ARM64 share a cluster, backups and data directories. Run by deploy/test/arm64/test."""

import os
import re
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from unittest.mock import patch

import workload
from harness import waiting
from harness.hrana import Hrana
from harness.mysql import MySql
from harness.servers import PATIENT, Node

X86 = os.environ["TIDEGATE_BIN"]
ARM = str(Path(__file__).with_name("emulated"))
LIMITS = (*PATIENT, "--statement-timeout=100s", "--write-timeout=100s")


def write(node: Node, turn: int) -> None:
    with Hrana(node.client_port) as sqlite, MySql(node.mysql_port) as mysql:
        if turn == 0:
            sqlite.script(*workload.SQLITE_SCHEMA)
            mysql.script(*workload.MYSQL_SCHEMA)
        sqlite.script(*workload.sqlite_writes(turn))
        mysql.script(*workload.mysql_writes(turn))


@contextmanager
def started(role: str, *arguments: str, program: str, data: Path | None = None) -> Iterator[Node]:
    with Node(role, f"--role={role}", *arguments, *LIMITS, program=program, data=data) as node:
        # At the usual pace, an emulated node would spend its time on the probes.
        waiting.wait_for(f"the {role}", lambda: node.process.poll() is not None or node.is_ready(), pause=2)
        node.wait_ready()
        yield node


def replica_of(primary: Node, program: str) -> AbstractContextManager[Node]:
    return started("replica", f"--primary={primary.peer_url}", program=program)


def resyncs(node: Node) -> dict[str, str]:
    """A repair would hide a difference."""
    return dict(re.findall(r'tidegate_resyncs_total\{by="(\w+)"\} (\d+)', node.health("/metrics") or ""))


class Mixed(unittest.TestCase):
    def command(self, *words: str) -> None:
        ran = subprocess.run(words, capture_output=True, text=True, check=False)
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)

    def assert_sound(self, node: Node) -> None:
        """The node computes every index entry again, whoever wrote it."""
        with Hrana(node.client_port) as sqlite, MySql(node.mysql_port) as mysql:
            self.assertEqual(sqlite.run("PRAGMA integrity_check"), [("ok",)])
            self.assertEqual([row[-1] for row in mysql.run("CHECK TABLE word, item")], ["OK", "OK"])
            if node.is_primary():
                sqlite.script(*(f"INSERT INTO {name} ({name}) VALUES ('integrity-check')" for name in ("stems", "parts")))

    def assert_same_answers(self, one: Node, other: Node) -> None:
        for sessions, reads in (
            ((Hrana(one.client_port), Hrana(other.client_port)), workload.SQLITE_READS),
            ((MySql(one.mysql_port), MySql(other.mysql_port)), workload.MYSQL_READS),
        ):
            with sessions[0] as first, sessions[1] as second:
                for sql in reads:
                    rows = first.run(sql)
                    self.assertTrue(rows, sql)
                    for expected, found in zip(rows, second.run(sql), strict=True):
                        # As text, where 0.0 is not -0.0.
                        self.assertEqual(repr(expected), repr(found), sql)

    def follow(self, leading: str, following: str) -> None:
        with started("primary", program=leading) as primary:
            write(primary, 0)
            with replica_of(primary, following) as replica:
                write(primary, 1)
                primary.converge()
                self.assert_same_answers(primary, replica)
                self.assert_sound(primary)
                self.assert_sound(replica)
                self.assertEqual(resyncs(replica), {"snapshot": "0", "rows": "0"})

    def move(self, writing: str, reading: str) -> None:
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (scratch / "key").write_text(os.urandom(32).hex())
        (scratch / "key").chmod(0o600)
        key = f"--backup-key-file={scratch}/key"
        with started("primary", program=writing, data=scratch / "killed") as original:
            write(original, 0)
            self.command(writing, "backup", original.url, f"--to={scratch}/backup", key)
            self.command(reading, "restore", f"{scratch}/backup", f"--data-dir={scratch}/restored", key)
            restored = self.enterContext(started("primary", program=reading, data=scratch / "restored"))
            write(original, 1)
            write(restored, 1)
            self.assert_same_answers(original, restored)
            self.assert_sound(restored)
        with started("primary", program=reading, data=scratch / "killed") as reopened:
            self.assert_same_answers(restored, reopened)
            self.assert_sound(reopened)
        # The log of a restored node lacks the beginning, so its replica needs a snapshot.
        with replica_of(restored, writing) as replica:
            write(restored, 2)
            restored.converge()
            self.assert_sound(replica)
            self.assertEqual(resyncs(replica), {"snapshot": "1", "rows": "0"})

    def test_an_arm_replica_follows_an_x86_primary(self) -> None:
        self.follow(X86, ARM)

    def test_an_x86_replica_follows_an_arm_primary(self) -> None:
        self.follow(ARM, X86)

    def test_arm_opens_the_backup_and_the_data_directory_of_x86(self) -> None:
        self.move(X86, ARM)

    def test_x86_opens_the_backup_and_the_data_directory_of_arm(self) -> None:
        self.move(ARM, X86)

    def test_a_node_runs_with_memory_pages_of_64_kib(self) -> None:
        with patch.dict(os.environ, QEMU_PAGESIZE="65536"), started("primary", program=ARM) as node:
            write(node, 0)
            self.assert_sound(node)
            with MySql(node.mysql_port) as mysql:
                self.assertEqual(mysql.value("SELECT @@version_compile_machine"), "aarch64")


if __name__ == "__main__":
    waiting.DEADLINE_SECONDS = 600
    unittest.main()
