"""Nodes under callgrind, and what a request costs each group of their threads.

Threads are told apart by their names, so no count depends on a symbol or on what the compiler has inlined.
"""

import re
import shutil
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import count, pairwise
from pathlib import Path
from typing import NamedTuple

from harness.servers import QUIET, Node
from harness.waiting import DEADLINE_SECONDS, wait_for

PATIENT = [f"--{limit}=100s" for limit in ("ack-timeout", "permit-wait", "write-timeout", "statement-timeout")]
RUNTIME = "tidegate-async"
# Threads with other names only keep time, and are not counted. A statement may run on the thread that serves its socket.
GROUPS = {
    "statement": (RUNTIME, "writer", "reader-", "transaction", "sync", "mysql-deep"),
    "source": ("source-",),
    "apply": ("apply",),
}
# A light read runs inline if it takes under a millisecond, which under callgrind is a matter of chance. This condition
# sends every run to a reader thread, so that the count is always of the same path.
ON_A_READER = "AND EXISTS (SELECT 1)"


class Load(NamedTuple):
    """A request, which gets a new number each time. It is sent `warming` times, and then `requests` times in each window.

    A timer can fire in any window, so a window should have far more instructions than a timer, and yet be short.
    """

    name: str
    request: Callable[[int], object]
    requests: int = 1
    windows: int = 8
    warming: int = 3
    rows: int = 1


class CountedNode(Node):
    """A node that runs at its usual speed, until `start_counted` starts it again under callgrind."""

    def __init__(self, daemon: str, role: str, *arguments: str) -> None:
        super().__init__(role, f"--role={role}", "--cpus=2", QUIET, *PATIENT, *arguments, program=daemon)
        self.pipes = f"--vgdb-prefix={self.directory}/vgdb"
        self.serve = self.command

    def start_counted(self, *arguments: str) -> None:
        options = ["--instr-atstart=no", "--separate-threads=yes", f"--callgrind-out-file={self.directory}/profile"]
        # A node executes itself again, to configure its allocator.
        valgrind = ["valgrind", "--tool=callgrind", "--trace-children=yes", self.pipes, *options]
        self.command = [*valgrind, *self.serve, *arguments]
        self.start()

    def wait_ready(self) -> None:
        # Under valgrind on a busy machine, the start can outlast one deadline.
        with suppress(TimeoutError):
            super().wait_ready()
        super().wait_ready()

    def is_ready(self) -> bool:
        time.sleep(0.3)  # Frequent requests would take most of its time.
        return super().is_ready()

    def monitor(self, *words: str) -> str:
        command = ["vgdb", self.pipes, f"--pid={self.process.pid}", "--max-invoke-ms=1", *words]
        ran = subprocess.run(command, check=False, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        if ran.returncode != 0:
            raise RuntimeError(f"vgdb failed:\n{ran.stderr}{self.log()[-2000:]}")
        return ran.stdout

    def is_asleep(self) -> bool:
        for file in Path(f"/proc/{self.process.pid}/task").glob("*/stat"):
            with suppress(OSError):  # The thread has just ended.
                if file.read_text().rpartition(") ")[2][0] in "RD":
                    return False
        return True

    def threads(self) -> dict[int, str]:
        names = {}
        for number, task in re.findall(r"Thread (\d+):.*lwpid (\d+)", self.monitor("v.info", "scheduler")):
            with suppress(OSError):  # The thread has just ended.
                names[int(number)] = Path(f"/proc/{self.process.pid}/task/{task}/comm").read_text().strip()
        return names

    def counters(self) -> Counter[int]:
        """Returns each thread's instructions, once the node has done the work that follows its last reply."""
        wait_for(f"{self.name} to rest", self.is_asleep, pause=0.002)
        found = re.findall(r"events-(\d+): (\d+)", self.monitor("status", "internal"))
        return Counter({int(thread): int(count) for thread, count in found})

    def cheapest(self, readings: Sequence[Counter[int]]) -> Counter[str]:
        """Returns each group's least growth between two readings, because timers and checkpoints add to the others."""
        names, least = self.threads(), Counter[str]()
        for group, prefixes in GROUPS.items():
            # Only the runtime's threads end while a node runs.
            threads = [it for it in readings[-1] if names.get(it, RUNTIME).startswith(prefixes)]
            least[group] = min(sum((after - before)[it] for it in threads) for before, after in pairwise(readings))
        return least

    def keep_profiles(self, directory: Path, step: str) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.monitor("dump")
        names = self.threads()
        for file in self.directory.glob("profile.*-*"):
            thread = int(file.name.rpartition("-")[2])
            shutil.move(file, directory / f"{step}.{self.name}.{names.get(thread, 'ended')}.{thread}")


def run_load(load: Load, nodes: Sequence[CountedNode], keep: Path | None) -> list[Counter[str]]:
    """Returns the instructions of each node's groups for one request, or for one of its rows."""
    numbers = count()
    for node in nodes:
        node.monitor("instrumentation", "on")
    for _ in range(load.warming):
        load.request(next(numbers))
    for node in nodes if keep else ():
        node.monitor("zero")
    readings = {node: [node.counters()] for node in nodes}
    for _ in range(load.windows):
        for _ in range(load.requests):
            load.request(next(numbers))
        for node in nodes:
            readings[node].append(node.counters())
    if keep:
        for node in nodes:
            node.keep_profiles(keep, re.sub(r"\W+", "-", load.name) + ("-replicated" if len(nodes) > 1 else ""))
    units = load.requests * load.rows
    return [Counter({group: spent // units for group, spent in it.cheapest(readings[it]).items()}) for it in nodes]
