"""Real cgroups of version 1 or 2, which limit a process as a container does."""

import os
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Self
from unittest import SkipTest

MOUNT = Path("/sys/fs/cgroup")
PERIOD_US = 100_000
JOIN = 'echo 0 >"$1/cgroup.procs"; echo 0 >"$2/cgroup.procs"; shift 2; exec "$@"'


def parent(controller: str) -> Path:
    """In version 2, only the root has both processes and limited children, so a variable can name another parent."""
    lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    own = {name: path.lstrip("/") for _, names, path in lines for name in names.split(",")}
    if controller in own:
        return MOUNT / controller / own[controller]
    return Path(os.environ.get("TIDEGATE_TEST_CGROUP") or MOUNT / own.get("", ""))


class Cgroup:
    """A child of this process's cgroup, without swap. It raises SkipTest where none can be made."""

    def __init__(self, memory_mib: int, cpus: float | None = None) -> None:
        self.resources = ExitStack()
        try:
            self.is_unified = parent("memory") == parent("cpu")
            self.memory = self.make("memory")
            self.cpu = self.memory if self.is_unified else self.make("cpu")
            self.limit_memory(memory_mib << 20)
            self.limit_cpus(cpus)
        except OSError as error:
            self.resources.close()
            raise SkipTest(f"no cgroup can be made ({error}): see Containers in docs/testing.md") from error

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.resources.close()

    def make(self, controller: str) -> Path:
        directory = Path(tempfile.mkdtemp(prefix="tidegate-", dir=parent(controller)))
        self.resources.callback(directory.rmdir)
        (directory / "cgroup.procs").stat()  # An ordinary directory would take any limit, and enforce none.
        return directory

    def limit_memory(self, limit: int) -> None:
        (self.memory / ("memory.max" if self.is_unified else "memory.limit_in_bytes")).write_text(str(limit))
        swap = self.memory / ("memory.swap.max" if self.is_unified else "memory.swappiness")
        if swap.exists():
            swap.write_text("0")

    def limit_cpus(self, cpus: float | None) -> None:
        """Sets the quota, also of a running process. None lifts it."""
        quota = cpus and round(cpus * PERIOD_US)
        if self.is_unified:
            (self.cpu / "cpu.max").write_text(f"{quota or 'max'} {PERIOD_US}")
        else:
            (self.cpu / "cpu.cfs_quota_us").write_text(str(quota or -1))

    def around(self, command: list[str]) -> list[str]:
        """The process joins before its program starts, because a node reads its limits only once."""
        return ["sh", "-ec", JOIN, "sh", str(self.memory), str(self.cpu), *command]

    def oom_kills(self) -> int:
        return counters(self.memory / ("memory.events" if self.is_unified else "memory.oom_control"))["oom_kill"]

    def peak_mib(self) -> float:
        """The peak includes the page cache, which the kernel gives up before it kills."""
        return (
            int((self.memory / ("memory.peak" if self.is_unified else "memory.max_usage_in_bytes")).read_text()) / 2**20
        )

    def throttled_share(self) -> float:
        """The share of periods in which the quota ran out."""
        found = counters(self.cpu / "cpu.stat")
        return found["nr_throttled"] / max(found["nr_periods"], 1)


def counters(file: Path) -> dict[str, int]:
    return {name: int(value) for name, value in map(str.split, file.read_text().splitlines())}
