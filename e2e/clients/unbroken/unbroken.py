"""Holds connections of published clients over a pause, a restart of their node and the loss of the primary.

Prints the results as a table; docs/clients.md summarizes them. `test` runs it.
"""

import os
import pathlib
import subprocess
import sys
import time
from contextlib import ExitStack

from harness.evidence import scratch_directory
from harness.servers import Node
from harness.waiting import wait_for

HERE = pathlib.Path(__file__).resolve().parent
STAGES = ["at first", "after 36 s of quiet", "after a restart", "after a failover"]
QUIET_SECONDS = 36
BINARY = os.environ["TIDEGATE_BIN"]
MEMBERS = {"n1": "data", "n2": "data", "w": "witness"}


def start_cluster(stack: ExitStack) -> list[Node]:
    """Two copies and a witness. Returns the copies."""
    nodes = [Node(name, "--mode=managed", f"--role={role}") for name, role in MEMBERS.items()]
    for node in nodes:
        node.command += [f"--peer={peer.name}={peer.peer_url}" for peer in nodes]
        stack.enter_context(node)
    return nodes[:2]


def sql(node: Node, text: str) -> bool:
    return subprocess.run([BINARY, "sql", node.url, "-c", text], capture_output=True, check=False).returncode == 0


def start_clients(url: str, stages: pathlib.Path) -> list[subprocess.Popen]:
    environment = os.environ | {"TIDEGATE_URL": url, "STAGE_FOLDER": str(stages), "STAGES": str(len(STAGES))}
    suites = HERE.parent
    programs = [
        (["node", "--input-type=module", "-"], suites / "node", "client.mjs"),
        ([".venv/bin/python", "-"], suites / "python", "client.py"),
        (["bash", "run-stdin"], suites / "rust", "client.rs"),
    ]
    return [
        subprocess.Popen(
            command, cwd=folder, env=environment, stdin=open(HERE / text), stdout=subprocess.PIPE, text=True
        )
        for command, folder, text in programs
    ]


def main() -> None:
    results: dict[str, list[str]] = {}
    with scratch_directory() as folder, ExitStack() as stack:
        copies = start_cluster(stack)
        wait_for("the table", lambda: sql(copies[0], "CREATE TABLE IF NOT EXISTS lasting (v)"), pause=0.1, rows=True)
        for node in copies:
            node.wait_ready()
        primary = wait_for("a primary", lambda: next(filter(Node.is_primary, copies), None))
        [other] = (node for node in copies if node is not primary)
        stages = pathlib.Path(folder, "stages")
        stages.mkdir()
        programs = start_clients(other.url, stages)
        for number, stage in enumerate(STAGES):
            if stage == "after 36 s of quiet":
                time.sleep(QUIET_SECONDS)
            elif stage == "after a restart":
                other.stop()
                other.start()
                other.wait_ready()
            elif stage == "after a failover":
                primary.kill()
                wait_for("the failover", lambda: sql(other, "INSERT INTO lasting VALUES (0)"), pause=0.1)
            (stages / str(number)).touch()
            for program in programs:
                assert program.stdout
                for line in iter(program.stdout.readline, "done\n"):
                    if not line:
                        sys.exit("a client ended early")
                    name, result = line.rstrip("\n").split("\t")
                    results.setdefault(name, []).append(result)
    print("| client |", " | ".join(STAGES[1:]), "|")
    print("|---|" + "---|" * (len(STAGES) - 1))
    for name, told in results.items():
        print(f"| {name} |", " | ".join(told[1:]), "|")
    failed = [name for name, told in results.items() if set(told) != {"goes on"}]
    if failed:
        sys.exit(f"not all go on: {', '.join(failed)}")


main()
