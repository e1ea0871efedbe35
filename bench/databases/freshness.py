"""The cost of each level of freshness on a trio, beside 50 writes a second. Needs wrk; prints a Markdown table."""

import argparse
import json
import re
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

from hosting import FILL, READ, TABLE, WRITE, hosting, insist, run

LEVELS = ("any", "1s", "0ms", "linearizable")
# On this route a failed statement is an HTTP error, which wrk counts.
ROUTE = "v1/execute"


def measure(url: str, clients: int, seconds: int, sql: str = READ) -> tuple[float, float]:
    """The median in milliseconds, and statements a second."""
    with tempfile.NamedTemporaryFile("w") as script:
        print(f"wrk.method = 'POST'\nwrk.body = [[{json.dumps({'stmt': {'sql': sql}})}]]", file=script, flush=True)
        command = ["wrk", "--latency", "-t1", f"-c{clients}", f"-d{seconds}", "-s", script.name, url]
        report = subprocess.check_output(command, text=True)
    if "Non-2xx" in report or "errors" in report:
        raise RuntimeError(report)
    median, unit = re.findall(r"^ +50% +([\d.]+)(\w+)", report, re.MULTILINE)[0]
    rate = re.findall(r"Requests/sec: +(\S+)", report)[0]
    return float(median) * {"us": 0.001, "ms": 1, "s": 1000}[unit], float(rate)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--database", default="default")
    parser.add_argument("--seconds", type=int, default=3)
    options = parser.parse_args()
    done = threading.Event()
    with hosting(options.program) as trio, ThreadPoolExecutor(1) as pool:
        trio.create([options.database] if options.database != "default" else [])
        nodes = trio.roles()[:2]
        for sql in (TABLE, FILL):
            insist(run, nodes[1], options.database, sql)

        def write() -> None:
            while not done.wait(0.02):
                run(nodes[0], options.database, WRITE)

        writer = pool.submit(write)
        print("| Level | Primary, ms | Replica, ms | Primary, reads/s | Replica, reads/s |\n|---|--:|--:|--:|--:|")
        try:
            for level in LEVELS:
                urls = [f"{node.url}/db/{options.database}/fresh/{level}/{ROUTE}" for node in nodes]
                medians = [f"{measure(url, 1, options.seconds)[0]:.2f}" for url in urls]
                rates = [f"{round(measure(url, 16, options.seconds)[1], -2):,.0f}" for url in urls]
                print(f"| `{level}` | {' | '.join(medians + rates)} |", flush=True)
        finally:
            done.set()
        writer.result()


if __name__ == "__main__":
    main()
