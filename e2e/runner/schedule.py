"""Chooses parts, and runs as many at once as the cores allow."""

import random
import time
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field

from .execution import CORES, execute
from .manifest import Part
from .processes import ROOT, checksum
from .record import FAILURES, RECORD, Entry, Record, read


def overdue(parts: list[Part], record: Record) -> list[Part]:
    """The usual sizes come before the long runs, and open questions before old passes."""
    states = ["failed", "inconclusive", "not run", "stale", "passed", "known", "skipped"]

    def rank(part: Part) -> tuple[bool, bool, int, str]:
        entry = record.entries.get(part.name)
        state = states.index(record.state(part))
        return part.tier == "release", part.tier == "long" and state > 0, state, entry.at if entry else ""

    return sorted(filter(record.is_due, parts), key=rank)


def rotation(parts: list[Part], record: Record) -> list[Part]:
    """Changed folders come first. Among the recorded passes of one day the commit decides, so a fresh clone rotates too."""
    committed = dict(read(ROOT / RECORD))

    def rank(part: Part) -> tuple[bool, bool, str, str]:
        entry = record.entries.get(part.name)
        age = "" if not entry else entry.at[:10] if entry == committed.get(part.name) else entry.at
        tie = checksum(f"{record.sources.commit}{part.name}".encode())
        return record.state(part) != "failed", not record.is_due(part), age, tie

    return sorted(parts, key=rank)


@dataclass
class Run:
    deadline: float
    daemon: str
    seed: int | None
    record: Record | None
    repeats_seeds: bool
    outcomes: list[tuple[Part, Entry]] = field(default_factory=list)

    def all(self, parts: list[Part]) -> list[Part]:
        """Runs the parts for which there is time, and returns the others."""
        while batch := self.affordable(parts):
            self.together(batch)
            done = {part.name for part, _ in self.outcomes}
            parts = [it for it in parts if it.name not in done]
        return parts

    def explore(self, parts: list[Part], record: Record) -> None:
        """The remaining time goes to the generator that has had the least."""

        def spent(part: Part) -> int:
            return record.entries[part.name].earlier_seconds + record.entries[part.name].seconds

        generators = [it for it in parts if it.tier == "long"]
        while batch := self.affordable(sorted((it for it in generators if record.state(it) == "passed"), key=spent)):
            self.together(batch[:1])

    def affordable(self, parts: list[Part]) -> list[Part]:
        chosen, budget = [], (self.deadline - time.monotonic()) * CORES
        for part in parts:
            if self.has_time(part) and (cost := part.seconds * self.cores(part)) <= budget:
                chosen.append(part)
                budget -= cost
        return chosen

    def together(self, waiting: list[Part]) -> None:
        running: dict[Future[Entry], Part] = {}
        with ThreadPoolExecutor(len(waiting)) as pool:
            while (waiting := list(filter(self.has_time, waiting))) or running:
                if part := next((it for it in waiting if self.has_room([it, *running.values()])), None):
                    waiting.remove(part)
                    print(f"{'started':13}{'':9}{part.name}", flush=True)
                    running[pool.submit(execute, part, self.seed_of(part))] = part
                    continue
                for future in wait(running, return_when=FIRST_COMPLETED).done:
                    self.finish(running.pop(future), future.result())

    def has_time(self, part: Part) -> bool:
        return time.monotonic() + part.seconds <= self.deadline

    def has_room(self, parts: list[Part]) -> bool:
        # Two runs of nextest would give their tests the same ports.
        return sum(map(self.cores, parts)) <= CORES and sum(bool(it.rust) for it in parts) <= 1

    def cores(self, part: Part) -> float:
        entry = self.record and self.record.entries.get(part.name)
        if entry and entry.outcome == "inconclusive":
            return CORES
        # The figures are for two cores, and nextest takes the same share of a larger machine.
        return min(CORES, part.cores * CORES / 2 if part.rust else part.cores)

    def seed_of(self, part: Part) -> int | None:
        if self.seed is not None:
            return self.seed
        entry = self.record and self.record.entries.get(part.name)
        if self.repeats_seeds and entry and entry.outcome in (*FAILURES, "inconclusive"):
            return entry.seed
        return random.randrange(1 << 30) if part.tier == "long" else None

    def finish(self, part: Part, entry: Entry) -> None:
        entry.daemon = self.daemon if part.daemon else "source"
        print(line(part, entry.outcome, entry), flush=True)
        self.outcomes.append((part, entry))
        if self.record:
            self.record.add(part, entry)


def line(part: Part, state: str, entry: Entry) -> str:
    notes = [f"{number} {name}" for name, number in entry.counts.items()]
    notes += [f"seed {entry.seed}"] * (entry.seed is not None) + entry.why.splitlines()
    return f"{state:13}{entry.seconds:5} s  {part.name:30}{', '.join(notes)}".rstrip()
