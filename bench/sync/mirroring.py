"""What the scripts beside this one take from the client suite, and from the benchmarks of named databases."""

import argparse
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SUITE = ROOT / "e2e/clients/embedded"
sys.path += [str(ROOT / "e2e"), str(SUITE), str(ROOT / "bench/databases")]

from balancer import Balancer
from embedding import CLIENTS, LIBSQL, Application, ClientError, Embedded
from harness import usage
from harness.hrana import Client
from harness.servers import Node, single_node
from harness.waiting import wait_for
from hosting import hosting, insist, seconds
from syncing import command, order, run

__all__ = [
    "CLIENTS",
    "LIBSQL",
    "Application",
    "Balancer",
    "Client",
    "ClientError",
    "Embedded",
    "Node",
    "command",
    "hosting",
    "insist",
    "order",
    "run",
    "seconds",
    "single_node",
    "usage",
    "wait_for",
]

SYNC = "--sync-enabled=true"


def prepare(description: str | None, **numbers: int) -> argparse.Namespace:
    """Reads the command line, which has an option for each number, and installs the clients."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the daemon")
    for name, default in numbers.items():
        parser.add_argument(f"--{name}", type=int, default=default, help=f"default: {default}")
    arguments = parser.parse_args()
    if code := subprocess.call([ROOT / "e2e/harness/prepare", SUITE]):
        sys.exit(code)
    return arguments
