"""Long commands that can be interrupted. bench/page/measure.py uses this module too."""

import fcntl
import hashlib
import os
import signal
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, TextIO

ROOT = Path(__file__).resolve().parents[2]
# An interrupted command that has not stopped its servers by then is killed.
STOP_SECONDS_MAX = 20
interrupted = threading.Event()


class Ending(NamedTuple):
    # The status is None if the command exceeded its time.
    status: int | None
    cpu_seconds: float


def take_machine(store: Path) -> None:
    """Locks out a second run, and lets signals interrupt this one."""
    store.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(store, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"Another run uses {store}. Wait until it ends.")

    def interrupt(*_: object) -> None:
        interrupted.set()
        raise KeyboardInterrupt

    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, interrupt)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, interrupt)


def checksum(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:16]


def install(program: bytes, path: Path) -> str:
    """Writes a daemon where no compiler replaces it during the run, and returns its version."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    path.write_bytes(program)
    path.chmod(0o755)
    return subprocess.check_output([path, "--version"], text=True).strip()


def run_group(command: str, variables: dict[str, str], stdout: TextIO, stderr: TextIO, seconds: float) -> Ending:
    """Runs a shell command in a process group, which ends with it."""
    bash = ["bash", "-eo", "pipefail", "-c", command]
    script = subprocess.Popen(
        bash, cwd=ROOT, env=variables, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, process_group=0
    )
    deadline = time.monotonic() + seconds
    try:
        while time.monotonic() < deadline:
            if interrupted.wait(0.05):
                raise KeyboardInterrupt
            ended, status, usage = os.wait4(script.pid, os.WNOHANG)
            if ended:
                script.returncode = os.waitstatus_to_exitcode(status)
                return Ending(script.returncode, usage.ru_utime + usage.ru_stime)
        print(f"\nError: the command did not end within {seconds:.0f} s", file=stderr, flush=True)
        return Ending(None, 0)
    finally:
        for stop in signal.SIGINT, signal.SIGKILL:
            with suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(script.pid, stop)
                script.wait(STOP_SECONDS_MAX)
