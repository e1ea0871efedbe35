"""Three nodes with the settings of the Helm chart, each in a cgroup, behind nginx and HAProxy."""

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

from harness.evidence import scratch_directory
from harness.ports import HOST, reserve_port
from harness.proxies import Proxy
from harness.servers import CONCURRENT, Node
from harness.waiting import wait_for

MEMORY_MIB = 256
CPUS = 0.25
NAMES = ("n1", "n2", "n3")


def tidegate(*arguments: str) -> str:
    ran = subprocess.run([os.environ["TIDEGATE_BIN"], *arguments], capture_output=True, text=True, check=False)
    assert ran.returncode == 0, f"{arguments[0]} exited with {ran.returncode}: {ran.stdout[-2000:]}{ran.stderr}"
    return ran.stdout.strip()


class Trio:
    def __init__(self, stack: ExitStack) -> None:
        self.files = files = Path(stack.enter_context(scratch_directory("trio")))
        hosts = (f"--client-host={it}" for it in (HOST, "tidegate"))
        tidegate("certs", "init", f"{files}/certs", "--cluster=tidegate", "--node=*", *hosts)
        self.ca = f"{files}/certs/ca.crt"
        self.token = tidegate("token", "create", "app", "--role=schema", "--database=*", f"--file={files}/tokens")
        self.admin_token = tidegate("token", "create", "admin", "--role=admin", f"--file={files}/tokens")
        (files / "token").write_text(self.admin_token)
        (files / "archive").mkdir()
        self.nodes = [Node(name, *self.settings()) for name in NAMES]
        self.cgroups = []
        for node in self.nodes:
            node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in self.nodes]
            self.cgroups.append(node.contain(MEMORY_MIB, CPUS))
            stack.enter_context(node)
        self.wait_until_well()
        self.mysql_port = reserve_port(stack)
        self.proxies = [stack.enter_context(Proxy(name, self.nodes, it)) for name, it in self.proxy_edits().items()]

    def settings(self) -> list[str]:
        flags = ["--mode=managed", "--ack=1", "--ack-when-alone=go_on", *CONCURRENT, f"--tls-peer-ca={self.ca}"]
        for side, folder in ("peer", "all"), ("client", "client"):
            stem = f"{self.files}/certs/{folder}/tls"
            flags += [f"--tls-{side}-cert={stem}.crt", f"--tls-{side}-key={stem}.key"]
        return [*flags, f"--tokens-file={self.files}/tokens", f"--backup-to={self.files}/archive"]

    def proxy_edits(self) -> dict[str, dict[str, str]]:
        """The proxies reach the nodes with TLS, and HAProxy also balances MySQL's connections."""
        mysql = ["defaults", "listen mysql", f"bind {HOST}:{self.mysql_port}", "mode tcp", "balance roundrobin"]
        mysql += [f"timeout {it} 1h" for it in ("connect", "client", "server")]
        mysql += [f"server {it.name} {HOST}:{it.mysql_port}" for it in self.nodes]
        verified = f"proxy_ssl_verify on; proxy_ssl_trusted_certificate {self.ca};"
        return {
            "nginx": {"http://tidegate;": f"https://tidegate; proxy_ssl_protocols TLSv1.3; {verified}"},
            "haproxy": {"default-server": f"default-server ssl ca-file {self.ca}", r"\Z": "\n".join(mysql) + "\n"},
        }

    def order(self, *arguments: str) -> str:
        return tidegate(*arguments, f"--url={self.proxies[0].url}", f"--token-file={self.files}/token")

    def limit_cpus(self, cpus: float | None) -> None:
        for cgroup in self.cgroups:
            cgroup.limit_cpus(cpus)

    def wait_until_well(self) -> int:
        """Returns the epoch."""
        for node in self.nodes:
            node.wait_ready()
        return wait_for("all members to be in sync", self.calm_epoch, 0.5)

    def calm_epoch(self) -> int | None:
        for status in (it.status() for it in self.nodes if it.is_primary()):
            control = status["control"]
            if control.get("waits_for_only") is None and all(it["in_sync"] for it in control["members"]):
                return int(status["epoch"])
        return None
