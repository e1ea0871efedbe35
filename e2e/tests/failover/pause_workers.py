"""Pauses the runtime workers of a test's node until standard input ends. Its other threads go on."""

import ctypes
import errno
import os
import sys
import time
from pathlib import Path

CONTINUE, SEIZE, INTERRUPT = 7, 0x4206, 0x4207
ANY_THREAD = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def trace(request: int, task: Path) -> None:
    if LIBC.ptrace(request, int(task.name), None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace failed")


def pause(task: Path) -> None:
    """Stops a thread in the call in which it slept, so that it holds no lock."""
    trace(SEIZE, task)
    while True:
        before = (task / "syscall").read_text()
        trace(INTERRUPT, task)
        os.waitpid(int(task.name), ANY_THREAD)
        if before == (task / "syscall").read_text():
            return
        trace(CONTINUE, task)
        time.sleep(0.01)


def main() -> None:
    for task in Path("/proc", sys.argv[1], "task").iterdir():
        try:
            if (task / "comm").read_text() == "tidegate-async\n":
                pause(task)
        except OSError as error:
            # An idle thread may end at any moment.
            if error.errno not in (errno.ENOENT, errno.ESRCH):
                raise
    print("paused", flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main()
