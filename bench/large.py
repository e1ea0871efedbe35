#!/usr/bin/env python3
"""Operates a pair whose database is far larger than its memory: bench/large.py TIDEGATE [MEGABYTES] (default: 500).

Each node has `--memory 256MiB`, and one client inserts a row every 50 ms. The script prints a table, and fails if a
step fails, a process exceeds the memory or an acknowledged row is lost. It needs `mariadb-dump`, and free space of
seven times the size in TMPDIR.
"""

import http.client
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "e2e"))

from checksums import ROWS_PER_MEGABYTE, write_rows
from harness.hrana import Client
from harness.servers import Node
from harness.sessions import SqlError
from harness.usage import cpu_seconds, peak_mib, reset_peak

MEMORY_MIB = 256
STEP_SECONDS_MAX = 1800


class Site:
    """The nodes, their steady writer, and the figures of the current step."""

    def __init__(self, program: str, scratch: Path) -> None:
        self.program, self.scratch = program, scratch
        self.nodes: list[Node] = []
        self.failures: list[str] = []
        self.acknowledged = 0
        self.last_write: float | None = None
        self.longest_wait = self.command_mib = 0.0
        self.disk_bytes = 0
        self.ended = threading.Event()

    def write(self) -> None:
        self.last_write = self.last_write or time.monotonic()
        errors = (SqlError, OSError, http.client.HTTPException)
        with suppress(*errors), Client(self.nodes[0].client_port) as client:
            client.run("INSERT INTO beat VALUES (NULL)")
            self.acknowledged += 1
            self.last_write = time.monotonic()

    def watch(self) -> None:
        self.disk_bytes = max(self.disk_bytes, shutil.disk_usage(self.scratch).used)
        if self.last_write:
            self.longest_wait = max(self.longest_wait, time.monotonic() - self.last_write)

    def repeat(self, work: Callable[[], None]) -> None:
        def loop() -> None:
            while not self.ended.wait(0.05):
                work()

        threading.Thread(target=loop, daemon=True).start()

    def run(self, *command: str | Path) -> None:
        with tempfile.TemporaryFile("w+") as errors:
            process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=errors)
            _, process.returncode, usage = os.wait4(process.pid, 0)
            self.command_mib = max(self.command_mib, usage.ru_maxrss / 1024)
            if process.returncode:
                errors.seek(0)
                self.failures.append(f"{command[1:]}: {errors.read()[-400:]}")

    def tidegate(self, *arguments: str | Path) -> None:
        self.run(self.program, *arguments)

    def cpu(self) -> float:
        ended = os.times()
        return ended.children_user + ended.children_system + sum(cpu_seconds(it.process.pid) for it in self.nodes)

    def settle(self) -> None:
        """Waits until all nodes are ready, and have what the first one has now."""
        end = time.monotonic() + STEP_SECONDS_MAX
        wanted = None
        for node in self.nodes:
            while not node.is_ready() or (wanted is not None and beats(node) <= wanted):
                assert time.monotonic() < end and node.process.poll() is None, node.log()[-2000:]
                time.sleep(0.1)
            wanted = beats(node) if self.last_write else None

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        for node in self.nodes:
            reset_peak(node.process.pid)
        self.disk_bytes = disk = shutil.disk_usage(self.scratch).used
        self.longest_wait = self.command_mib = 0.0
        began, cpu, failures = time.monotonic(), self.cpu(), len(self.failures)
        yield
        self.settle()
        peak = max([self.command_mib, *(peak_mib(it.process.pid) for it in self.nodes)])
        if peak > MEMORY_MIB:
            self.failures.append(f"{name} took {peak:.0f} MiB")
        print(
            f"| {name} | {time.monotonic() - began:.1f} | {self.cpu() - cpu:.1f} | {peak:.0f} "
            f"| {(self.disk_bytes - disk) / 1e6:.0f} | {self.longest_wait:.1f} |",
            *self.failures[failures:],
            flush=True,
        )


def beats(node: Node) -> int:
    with suppress(SqlError, OSError), Client(node.client_port) as client:
        return int(client.run("SELECT count(*) FROM beat")[0][0])
    return 0


def operate(site: Site, primary: Node, rows: int) -> None:
    url = primary.url
    for name, *arguments in [
        ("Check", "converge", url),
        ("Scrub", "scrub", url),
        ("CREATE INDEX", "sql", url, "-c", "CREATE INDEX by_login ON account (lower(login))"),
        ("Backfill", "backfill", url, "-c", "UPDATE account SET seen = seen + 1"),
        ("DELETE of a fifth", "backfill", url, "-c", f"DELETE FROM account WHERE id <= {rows // 5}"),
        ("Compaction", "compact", url),
    ]:
        with site.step(name):
            site.tidegate(*arguments)
    with site.step("`mysqldump`"):
        address = ("--host=127.0.0.1", f"--port={primary.mysql_port}")
        site.run("mariadb-dump", "--no-defaults", *address, "--single-transaction", "tidegate")
    with site.step("Switchover"):
        site.tidegate("switchover", url)


def archive_and_restore(site: Site, primary: Node) -> None:
    """An archive begins with a base backup. It comes last, so that no other step is charged for its uploads."""
    archive = site.scratch / "archive"
    primary.stop()
    primary.command += [f"--backup-to={archive}", f"--backup-uploader={primary.name}"]
    primary.start()
    primary.wait_ready()
    with site.step("Base backup"):
        end = time.monotonic() + STEP_SECONDS_MAX
        while not any(archive.rglob("base.json")):
            assert time.monotonic() < end, primary.log()[-2000:]
            time.sleep(0.5)
    with site.step("Restore"):
        site.tidegate("restore", archive, "--data-dir", site.scratch / "restored")


def main(program: str, megabytes: str = "500") -> None:
    rows = int(megabytes) * ROWS_PER_MEGABYTE
    with ExitStack() as stack:
        site = Site(program, Path(stack.enter_context(tempfile.TemporaryDirectory())))
        primary, replica = (
            Node(role, f"--role={role}", f"--memory={MEMORY_MIB}MiB", program=program, data=site.scratch / role)
            for role in ("primary", "replica")
        )
        replica.command.append(f"--primary={primary.peer_url}")
        for node in (primary, replica):
            node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in (primary, replica) if peer != node]
        write_rows(source := site.scratch / "rows.db", rows)
        site.repeat(site.watch)
        print("| Step | s | CPU s | Peak MiB | Extra MB | Longest wait, s |\n|---|--:|--:|--:|--:|--:|")
        with site.step("Import"):
            site.tidegate("import", source, "--data-dir", primary.data)
        source.unlink()
        site.nodes.append(stack.enter_context(primary))
        site.settle()
        site.tidegate("sql", primary.url, "-c", "CREATE TABLE beat (id INTEGER PRIMARY KEY)")
        site.repeat(site.write)
        with site.step("New replica"):
            site.nodes.append(stack.enter_context(replica))
        for node in site.nodes:
            with site.step(f"Restart of the {node.name}"):
                node.stop()
                node.start()
        operate(site, primary, rows)
        # The primary comes first, so that each step waits until its replica follows.
        site.nodes.reverse()
        archive_and_restore(site, replica)
        site.ended.set()
        assert site.acknowledged <= beats(replica), "an acknowledged row is lost"
        site.tidegate("converge", replica.url)
    sys.exit("\n".join(site.failures) or None)


if __name__ == "__main__":
    main(*sys.argv[1:])
