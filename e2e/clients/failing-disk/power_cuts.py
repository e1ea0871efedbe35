"""Cuts the power at each sync, rename and truncation of a compaction, while clients write (G43).

    TIDEGATE_BIN=… ../../harness/python power_cuts.py [--lying-disk]    (needs root and strace)

The node's disk is an ext4 image on a loop device. strace kills the node before the chosen call, and the image is copied
without unmounting it, so the copy lacks what was only in the page cache. A second copy follows a commit of the file
system's journal: it has every rename and truncation, but still no unsynced data. A node must start from either copy with
every acknowledged write. With --lying-disk the compaction's syncs do nothing, and the script must fail.
"""

import argparse
import itertools
import os
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import pymysql
from harness.hrana import Hrana
from harness.ports import HOST
from harness.servers import PATIENT, Node
from harness.sizes import count
from harness.waiting import wait_for

DAEMON = os.environ["TIDEGATE_BIN"]
# A pattern, because ARM64 has only renameat.
CALLS = ("fsync", "fdatasync", "ftruncate", "/^rename", "unlinkat")
# Neither ordered data nor a timer makes up for a missing sync.
MOUNT = "loop,data=writeback,noauto_da_alloc,commit=600"
WRITERS = 2
KEPT = "SELECT count(*), sum(length(v)) FROM old"


@contextmanager
def mounted(image: Path) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["mount", "-o", MOUNT, image, directory], check=True)
        try:
            yield Path(directory)
        finally:
            subprocess.run(["umount", directory], check=True)


@contextmanager
def serving(disk: Path) -> Iterator[Node]:
    node = Node("n1", "--role=primary", *PATIENT)
    (node.directory / "data").symlink_to(disk / "data")
    with node:
        node.wait_ready()
        yield node


def copy(image: Path, name: str) -> Path:
    subprocess.run(["cp", "--sparse=always", image, image.with_name(name)], check=True)
    return image.with_name(name)


def prepare(directory: Path) -> tuple[Path, object]:
    """An image with a database that is mostly free pages, and what its old table holds."""
    with closing(sqlite3.connect(directory / "source.db")) as sqlite:
        sqlite.executescript("""
            CREATE TABLE old (id INTEGER PRIMARY KEY, v BLOB); CREATE TABLE t (id INTEGER PRIMARY KEY, v BLOB);
            WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 6000)
            INSERT INTO old SELECT i, randomblob(900) FROM s;
            DELETE FROM old WHERE id % 100 >= 30;""")
        kept = sqlite.execute(KEPT).fetchall()
    image = directory / "first"
    subprocess.run(["mkfs.ext4", "-q", "-b4096", "-Elazy_itable_init=0", image, "512M"], check=True, capture_output=True)
    with mounted(image) as disk:
        command = [DAEMON, "import", f"{directory}/source.db", f"--data-dir={disk}/data"]
        subprocess.run(command, check=True, capture_output=True)
    return image, kept


def write(node: Node, first: int, acknowledged: list[int]) -> None:
    with suppress(pymysql.MySQLError), pymysql.connect(host=HOST, port=node.mysql_port, autocommit=True) as connection:
        for key in itertools.count(first, WRITERS):
            connection.cursor().execute(f"INSERT INTO t VALUES ({key}, REPEAT('x', 20000))")
            acknowledged.append(key)


def compaction_thread(node: Node) -> str | None:
    for task in Path(f"/proc/{node.process.pid}/task").iterdir():
        with suppress(OSError):
            if (task / "comm").read_text() == "compaction\n":
                return task.name
    return None


def compact_until(node: Node, injections: list[str], acknowledged: list[int]) -> bool:
    """True if the node was killed before the compaction ended. It is killed in any case."""
    command = [DAEMON, "compact", f"http://{HOST}:{node.client_port}", "--max-pause=20s"]
    with ThreadPoolExecutor() as pool:
        try:
            # The compaction waits for this transaction's lock, so strace is attached before its first pass.
            holder = Hrana(node.client_port)
            holder.run("BEGIN IMMEDIATE")
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as compact:
                wait_for("the compaction", lambda: compaction_thread(node))
                strace = ["strace", "-o", os.devnull, "-p", str(compaction_thread(node)), *injections]
                with subprocess.Popen(strace, stderr=subprocess.PIPE) as tracer:
                    assert tracer.stderr and b"attached" in tracer.stderr.readline()
                    holder.close()
                    # Not from 0, for which MySQL generates a key.
                    for first in range(1, WRITERS + 1):
                        pool.submit(write, node, first, acknowledged)
                    tracer.wait()
                with suppress(subprocess.TimeoutExpired):
                    node.process.wait(0.3)
                was_killed = node.process.poll() is not None
                if not was_killed and compact.wait() != 0:
                    sys.exit(f"the compaction failed:\n{node.log()}")
                compact.kill()
        finally:
            node.kill()
    return was_killed


def check(image: Path, kept: object, acknowledged: list[int]) -> None:
    with mounted(image) as disk:
        with serving(disk) as node:
            node.process.terminate()
            node.process.wait()
        assert not list((disk / "data").glob("incoming-[0-9a-f]*")), "the copy was left"
        with closing(sqlite3.connect(disk / "data" / "tidegate.db")) as sqlite:
            assert sqlite.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
            assert sqlite.execute(KEPT).fetchall() == kept
            lost = set(acknowledged) - {key for (key,) in sqlite.execute("SELECT id FROM t WHERE length(v) = 20000")}
            assert not lost, f"acknowledged writes were lost: {sorted(lost)}"


def cut(first: Path, kept: object, injections: list[str]) -> tuple[bool, int]:
    """Whether the cut came before the end of the compaction, and the number of acknowledged writes."""
    image = copy(first, "running")
    acknowledged: list[int] = []
    with mounted(image) as disk:
        with serving(disk) as node:
            was_killed = compact_until(node, injections, acknowledged)
        copies = [copy(image, "synced")]
        with (disk / "other").open("wb") as other:
            os.fsync(other.fileno())
        copies.append(copy(image, "journalled"))
    for each in copies:
        check(each, kept, acknowledged)
    return was_killed, len(acknowledged)


def has_loop_device() -> bool:
    found = subprocess.run(["losetup", "--find"], capture_output=True, text=True, check=False)
    return Path(found.stdout.strip()).is_block_device()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--lying-disk", action="store_true")
    is_lying = parser.parse_args().lying_disk
    if os.geteuid() != 0 or not shutil.which("strace") or not has_loop_device():
        print("power cuts need root, strace and a loop device")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as directory:
        first, kept = prepare(Path(directory))
        if is_lying:
            cut(first, kept, ["-e", "inject=fsync,fdatasync:retval=0"])
            return
        cuts = 0
        for call in CALLS:
            for number in itertools.count(1):
                was_killed, writes = cut(first, kept, ["-e", f"inject={call}:signal=KILL:when={number}"])
                print(f"{f'before {call} {number}' if was_killed else 'after the end'}: {writes} writes kept", flush=True)
                if not was_killed:
                    break
                cuts += 1
        count("power cuts", cuts)
        assert cuts, "no cut came before the end of a compaction"


if __name__ == "__main__":
    main()
