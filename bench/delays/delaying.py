"""Disks and links whose delays can change while their servers run."""

import ctypes
import mmap
import shutil
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

from harness.ports import bound_socket


class Delay:
    """The file that delay.h describes."""

    def __init__(self, path: Path, user: str | None) -> None:
        self.path = path
        with path.open("w+b") as file:
            file.truncate(16)
            self.fields = (ctypes.c_int64 * 2).from_buffer(mmap.mmap(file.fileno(), 0))
        if user:
            shutil.chown(path, user)

    def set(self, ms: float) -> None:
        self.fields[0] = round(ms * 1e6)

    def count(self) -> int:
        """The number of syncs that have begun."""
        return int(self.fields[1])


class Delays:
    """The delays of one side. All begin at zero, and `user` is who runs its servers."""

    def __init__(self, stack: ExitStack, user: str | None = None) -> None:
        self.stack = stack
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.directory.chmod(0o755)
        for name in ("disk", "link"):
            source = Path(__file__).with_name(f"{name}.c")
            subprocess.run(["cc", "-O2", "-Wall", "-Wextra", "-pthread", source, "-o", self.directory / name], check=True)
        self.primary, self.others, self.peers, self.clients = (
            Delay(self.directory / name, user) for name in ("primary", "others", "peers", "clients")
        )

    def set(self, sync: float = 0, trip: float = 0, distance: float = 0) -> None:
        self.primary.set(sync)
        self.others.set(sync)
        self.peers.set(trip)
        self.clients.set(distance)

    def disk(self, server: str) -> list[str]:
        """The words that precede the command of the server with this name."""
        return [str(self.directory / "disk"), str((self.primary if server == "primary" else self.others).path)]

    def link(self, delay: Delay, port: int) -> int:
        """A port that is one round trip of `delay` away from `port`."""
        with bound_socket() as listener:
            listener.listen()
            relay = subprocess.Popen([self.directory / "link", delay.path, str(port)], stdin=listener.fileno())
            self.stack.enter_context(relay)
            self.stack.callback(relay.kill)
            return int(listener.getsockname()[1])
