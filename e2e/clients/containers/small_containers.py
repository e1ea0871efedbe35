"""With 256 MiB and a quarter of a core, no load from clients ends a node or causes an election."""

import argparse
import re
import shutil
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import ExitStack, suppress
from http.client import HTTPException
from itertools import pairwise
from unittest import SkipTest

from contained_trio import CPUS, Trio
from harness.servers import Node
from harness.sessions import SqlError
from harness.sizes import count, first_seed, repeat, sized
from harness.usage import cpu_seconds, memory_mib
from harness.waiting import DEADLINE_SECONDS
from heavy_clients import REFUSALS, Load

# These are the chart's probes, with their periods and timeouts in seconds.
PROBES = (("/livez", 10, 5), ("/readyz?service", 2, 2))
GAP_SECONDS_MAX = 30
PROGRESS_SECONDS = 15


class Run:
    def __init__(self, trio: Trio, seed: int) -> None:
        self.trio, self.load = trio, Load(trio, seed)
        self.began = self.printed = time.monotonic()
        self.ended = 0.0
        self.epoch = 0
        self.memory: dict[str, list[float]] = defaultdict(lambda: [0.0])
        self.open: dict[str, str] = {}
        self.probes: dict[str, list[tuple[bool, float]]] = defaultdict(list)

    def play(self, databases: int, seconds: int, throttled: int) -> None:
        trio, load = self.trio, self.load
        trio.order("db", "enable")
        load.stopped.wait(3)  # In 0.4.0, that order itself starts epochs, which this test does not judge.
        self.epoch = trio.wait_until_well()
        trio.limit_cpus(None)
        self.began = time.monotonic()
        load.start_light(databases)
        for node in trio.nodes:
            load.repeat(5, self.inspect, node)
            for path, period, timeout in PROBES:
                load.repeat(period, self.probe, node, path, timeout)
        self.wait_for_filling(max(databases - throttled, 0), "without")
        trio.limit_cpus(CPUS)
        self.wait_for_filling(databases, "with")
        filled = time.monotonic()
        load.start_heavy()
        self.watch(lambda: time.monotonic() > filled + seconds)
        self.ended = time.monotonic()
        load.stopped.set()
        self.watch(lambda: not any(it.is_alive() for it in load.threads))
        self.check()

    def wait_for_filling(self, databases: int, how: str) -> None:
        filled = self.load.databases
        self.watch(lambda: len(filled) >= databases or max(self.gaps("fill")) > DEADLINE_SECONDS)
        assert len(filled) >= databases, "the filling makes no progress"
        print(f"{time.monotonic() - self.began:4.0f} s  filled up to database {databases} {how} the CPU quota")

    def check(self) -> None:
        print("checking the rows, without the CPU quota")
        self.trio.limit_cpus(None)
        self.trio.wait_until_well()
        self.load.check_rows()
        for name in "default", *self.load.databases:
            self.trio.order("converge", f"--database={name}")
        for node in self.trio.nodes:
            self.inspect(node)
        assert max(self.gaps("small")) < GAP_SECONDS_MAX, "the small writer made no progress"
        outcomes = self.load.outcomes()
        assert any(outcomes[it]["served"] for it in ("35,000 rows", "45,000 rows")), "no large statement was served"

    def watch(self, is_done: Callable[[], bool]) -> None:
        while not is_done():
            assert not self.deaths() and (self.ended or not self.load.stopped.is_set()), "the run was cut short"
            for node in self.trio.nodes:
                with suppress(KeyError):
                    self.memory[node.name].append(memory_mib(node.process.pid, "RssAnon"))
            if time.monotonic() > self.printed + PROGRESS_SECONDS:
                self.print_progress()
            time.sleep(0.1)

    def deaths(self) -> list[str]:
        return [
            f"{node.name} {'was killed for memory' if cgroup.oom_kills() else 'has exited'}"
            for node, cgroup in zip(self.trio.nodes, self.trio.cgroups, strict=True)
            if cgroup.oom_kills() or node.process.poll() is not None
        ]

    def probe(self, node: Node, path: str, timeout: int) -> None:
        began, has_answered = time.monotonic(), False
        with suppress(HTTPException):
            has_answered = node.health(path) is not None
        seconds = time.monotonic() - began
        has_passed = has_answered and seconds < timeout
        self.probes[path].append((has_passed, seconds))
        if path == "/livez" and not has_passed:
            self.load.faults.append(f"{node.name} failed a liveness probe")

    def inspect(self, node: Node) -> None:
        epoch = node.status().get("epoch", 0)
        assert epoch <= self.epoch, f"epoch {self.epoch} has become {epoch}"
        found = re.search(r'tidegate_databases\{.*state="open".*\} (\d+)', node.health("/metrics") or "")
        self.open[node.name] = found[1] if found else "?"

    def gaps(self, kind: str) -> list[float]:
        served = [it[2] for it in self.load.requests if it[:2] == (kind, "served")]
        return [later - earlier for earlier, later in pairwise([self.began, *served, self.ended or time.monotonic()])]

    def print_progress(self) -> None:
        self.printed = time.monotonic()
        nodes = (f"{name} {mib[-1]:.0f} MiB, {self.open.get(name)} open" for name, mib in self.memory.items())
        counts = (f"{kind} {it['served']}/{it.total()}" for kind, it in self.load.outcomes().items())
        print(f"{self.printed - self.began:4.0f} s  {'; '.join(nodes)} | served: {'; '.join(counts)}")

    def report(self) -> None:
        self.print_progress()
        for node, cgroup in zip(self.trio.nodes, self.trio.cgroups, strict=True):
            peaks = (
                f"{max(self.memory[node.name]):.0f} MiB anonymous (sampled), {cgroup.peak_mib():.0f} with page cache"
            )
            used = f"{cpu_seconds(node.process.pid):.0f} CPU seconds" if node.process.poll() is None else "ended"
            print(f"{node.name}: peak {peaks}; throttled in {cgroup.throttled_share():.0%} of periods; {used}")
        for kind, it in self.load.outcomes().items():
            print(f"{kind}: {sum(it[code] for code in REFUSALS) / it.total():.0%} of {it.total()} refused: {dict(it)}")
        for path, probes in self.probes.items():
            passes, seconds = zip(*probes, strict=True)
            print(f"{path}: {passes.count(False)} of {len(passes)} failed; the slowest took {max(seconds):.1f} s")
        gaps = self.gaps("small")
        print(f"small writer: {len(gaps) - 1} writes; the longest gap was {max(gaps):.1f} s")
        count("requests", len(self.load.requests))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--databases", type=int, default=sized(10, 40, 500))
    parser.add_argument("--seconds", type=int, default=sized(30, 60, 1200), help="of large requests, after the filling")
    parser.add_argument("--throttled", type=int, default=sized(2, 5, 20), help="databases filled with the CPU quota")
    options, seed = parser.parse_args(), first_seed(1)
    with ExitStack() as stack:
        try:
            trio = Trio(stack)
        except SkipTest as why:
            print(why)
            return 77
        run = Run(trio, seed)
        try:
            run.play(options.databases, options.seconds, options.throttled)
        except (AssertionError, SqlError, OSError, HTTPException) as error:
            run.load.faults.append(repr(error))
        run.load.stopped.set()
        run.report()
        if faults := Counter(run.deaths() + run.load.faults):
            kept = tempfile.mkdtemp(prefix="container-logs-")
            for server in *trio.nodes, *trio.proxies:
                shutil.copy(server.directory / "log", f"{kept}/{server.name}.log")
            print(f"FAILED {repeat(seed)}; the logs are in {kept}")
            print("\n".join(f"{times:4} x {fault}" for fault, times in faults.items()))
        return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
