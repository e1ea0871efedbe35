#!/usr/bin/env python3
"""Measures what statistics and an open dashboard cost: bench/activity/cost.py TIDEGATE BASELINE TIDEGATE_TEST_BENCH [PAIRS]

Statistics cannot be turned off, so BASELINE is a build without them, and the figure is an upper bound: it includes
every other change since. The two builds take turns under one load, in fresh pairs of nodes. A browser would slow both
alike, so the page's cost is the CPU time that an otherwise idle node spends on it. Takes under two minutes. Needs
Chromium, and `e2e/harness/prepare e2e/clients/dashboard`.
"""

import json
import subprocess
import sys
import time
from pathlib import Path
from statistics import mean, stdev

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.servers import QUIET, Node, single_node
from harness.usage import cpu_seconds

HOLD = Path(__file__).resolve().parents[2] / "e2e/clients/dashboard/hold.js"
TURNS = 25
WATCHED_S = 9


def compare(bench: str, nodes: list[Node], shape: str) -> list[float]:
    ports = [str(node.client_port) for node in nodes]
    command = [bench, "compare", *ports, f"--shape={shape}", f"--turns={TURNS}"]
    return [float(rate) for rate in json.loads(subprocess.check_output(command))]


def prepare(bench: str, node: Node) -> None:
    subprocess.check_call([bench, "prepare", f"--port={node.client_port}"])


def cpu_share(node: Node) -> float:
    """The part of one core that the node uses from now on."""
    before = cpu_seconds(node.process.pid)
    time.sleep(WATCHED_S)
    return (cpu_seconds(node.process.pid) - before) / WATCHED_S


def page_share(node: Node) -> float:
    idle = cpu_share(node)
    command = ["node", str(HOLD), node.url, "activity"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as page:
        try:
            if not (line := page.stdout and page.stdout.readline()):
                sys.exit("the page did not open")
            print(line, end="")
            return cpu_share(node) - idle
        finally:
            page.terminate()


def main() -> None:
    if len(sys.argv) not in (4, 5):
        sys.exit(__doc__)
    program, baseline, bench = sys.argv[1:4]
    pairs = max(2, int(sys.argv[4])) if len(sys.argv) == 5 else 6
    rates: dict[str, list[list[float]]] = {"read": [], "insert": []}
    for _ in range(pairs):
        with single_node(QUIET, program=baseline) as before, single_node(QUIET, program=program) as after:
            for node in (before, after):
                prepare(bench, node)
            for shape, found in rates.items():
                found.append(compare(bench, [before, after], shape))
    with single_node(QUIET, program=program) as node:
        prepare(bench, node)
        page = 100 * page_share(node)
    print(f"an open page: {page:.2f} % of one core")
    for shape, found in rates.items():
        costs = [100 * (1 - new / old) for old, new in found]
        cost, doubt, rate = mean(costs), 2 * stdev(costs) / pairs**0.5, mean(old for old, _ in found)
        print(f"{shape}: {cost:.1f} ± {doubt:.1f} % below {rate:.0f}/s; with the page {cost + page:.1f} %")


if __name__ == "__main__":
    main()
