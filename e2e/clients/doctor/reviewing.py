"""Runs `tidegate doctor`, and checks what must hold of every review."""

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from harness.servers import Node
from harness.waiting import DEADLINE_SECONDS, wait_for


@dataclass(frozen=True)
class Review:
    exit_code: int
    body: dict[str, Any]

    def ranks(self) -> list[str]:
        return [f"{it['level']} {it['check']}" for it in self.body["findings"]]

    def of(self, check: str) -> list[dict[str, Any]]:
        return [it for it in self.body["findings"] if it["check"] == check]

    def problems(self, check: str) -> str:
        return " ".join(it["problem"] for it in self.of(check))

    def notes(self, check: str) -> str:
        notes = self.body["notes"]
        return " ".join(it["problem"] for it in notes if it["check"] == check)


def tidegate(*arguments: str, check: bool = False) -> subprocess.CompletedProcess[str]:
    command = [os.environ["TIDEGATE_BIN"], *arguments]
    return subprocess.run(
        command, capture_output=True, text=True, timeout=DEADLINE_SECONDS, check=check
    )


def review(*arguments: str) -> Review:
    text = tidegate("doctor", *arguments)
    assert text.stdout, text.stderr
    assert max(map(len, text.stdout.splitlines())) <= 80, text.stdout
    ran = tidegate("doctor", "--output=json", *arguments)
    found = Review(ran.returncode, json.loads(ran.stdout))
    assert not any(map(found.of, found.body["passed"])), found
    return found


def setup_of(node: Node) -> dict[str, Any]:
    return dict(json.loads(node.health("/status?setup") or "{}").get("setup", {}))


def wait_scrubbed(node: Node) -> None:
    node.wait_ready()
    if node.status()["role"] != "witness":
        wait_for("a scrub", lambda: not setup_of(node).get("awaits_first_scrub"))


@contextmanager
def listed_pair(*flags: str) -> Iterator[tuple[Node, Node]]:
    """Starts a primary and a replica that have these flags and list each other as peers."""
    primary = Node("n1", *flags)
    replica = Node("n2", "--role=replica", f"--peer=n1={primary.peer_url}", *flags)
    primary.command.append(f"--peer=n2={replica.peer_url}")
    with primary, replica:
        wait_scrubbed(primary)
        wait_scrubbed(replica)
        wait_for(
            "n1 to reach n2", lambda: primary.status()["peers"][0]["state"] == "ready"
        )
        yield primary, replica
