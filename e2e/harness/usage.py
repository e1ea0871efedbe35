"""Memory and CPU time of a running process."""

import time
from pathlib import Path


def status_number(pid: int, field: str) -> int:
    """A field of /proc/PID/status. KeyError if it is absent, as memory is for a process that has ended."""
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return int(fields[field].split()[0])


def memory_mib(pid: int, field: str = "VmRSS") -> float:
    return status_number(pid, field) / 1024


def peak_mib(pid: int) -> float:
    """Since the process began, or since `reset_peak`."""
    return memory_mib(pid, "VmHWM")


def reset_peak(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5")


def cpu_seconds(pid: int) -> float:
    return time.clock_gettime(~pid << 3 | 2)  # The clock that clock_getcpuclockid(3) returns on Linux.
