"""Three managed nodes with TLS, tokens and encrypted backups, whose periodic work runs every few minutes."""

import os
import secrets
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.ports import HOST
from harness.servers import Node
from harness.usage import cpu_seconds, memory_mib, status_number
from harness.waiting import wait_for

NAMES = ("n1", "n2", "n3")
SETTINGS = (
    "--mode=managed",
    "--ack=1",
    "--lease=10s",
    "--cluster-name=soak",
    "--proof-renewal=2m",
    "--checkpoint-bytes=1MiB",
    "--backup-every=2s",
    "--backup-base-every=2m",
    "--backup-exam-every=4m",
    "--backup-keep=5m",
)


@dataclass
class Trio:
    program: str
    directory: Path
    nodes: list[Node]

    @property
    def ca(self) -> str:
        return f"{self.directory}/certs/ca.crt"

    @property
    def token(self) -> str:
        return (self.directory / "ops.token").read_text().strip()

    def wait_for_primary(self) -> None:
        wait_for("a primary", lambda: any(node.is_primary() for node in self.nodes))

    def run(self, *arguments: str, node: Node | None = None) -> subprocess.CompletedProcess[str]:
        environment = os.environ | {
            "TIDEGATE_CA_FILE": self.ca,
            "TIDEGATE_TOKEN_FILE": f"{self.directory}/ops.token",
            "TIDEGATE_BACKUP_KEY_FILE": f"{self.directory}/backup.key",
        }
        if node:
            environment["TIDEGATE_URL"] = f"https://{HOST}:{node.client_port}"
        command = [self.program, *arguments]
        return subprocess.run(command, cwd=self.directory, env=environment, capture_output=True, text=True, check=False)


@contextmanager
def secured_trio(program: str, directory: Path, logs: Path) -> Iterator[Trio]:
    trio = Trio(program, directory, [])
    names = [f"--node={name}" for name in NAMES]
    trio.run("certs", "init", "certs", "--cluster=soak", f"--client-host={HOST}", *names).check_returncode()
    (directory / "ops.token").write_text(trio.run("token", "create", "ops", "--role=admin", "--file=tokens").stdout)
    (directory / "backup.key").touch(0o600)
    (directory / "backup.key").write_text(secrets.token_hex(32))
    (directory / "backups").mkdir()
    for name in NAMES:
        files = {
            "tls-peer-cert": f"certs/{name}/tls.crt",
            "tls-peer-key": f"certs/{name}/tls.key",
            "tls-peer-ca": f"certs/{name}/ca.crt",
            "tls-client-cert": "certs/client/tls.crt",
            "tls-client-key": "certs/client/tls.key",
            "tokens-file": "tokens",
            "backup-to": "backups",
            "backup-key-file": "backup.key",
        }
        flags = [f"--{flag}={directory / path}" for flag, path in files.items()]
        trio.nodes.append(Node(name, *SETTINGS, *flags, program=program))
    with ExitStack() as stack:
        for node in trio.nodes:
            node.command += [f"--peer={peer.name}={peer.peer_url.replace('http', 'https')}" for peer in trio.nodes]
            (logs / f"{node.name}.log").write_text("")
            (node.directory / "log").symlink_to(logs / f"{node.name}.log")
            stack.enter_context(node)
        for node in trio.nodes:
            node.wait_ready()
        yield trio


def disk_bytes(directory: Path) -> int:
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with suppress(OSError):
                total += Path(parent, name).stat().st_blocks * 512
    return total


def usage(node: Node) -> dict[str, float]:
    """Empty while the node is down."""
    try:
        pid = node.process.pid
        return {
            "memory": memory_mib(pid, "RssAnon"),
            "descriptors": len(list(Path(f"/proc/{pid}/fd").iterdir())),
            "threads": status_number(pid, "Threads"),
            "disk": disk_bytes(node.directory / "data") / 2**20,
            "cpu_seconds": round(cpu_seconds(pid), 2),
        }
    except (OSError, KeyError):
        return {}
