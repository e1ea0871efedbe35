"""Decides whether a failure shows a new fault, a known one, or only a starved machine."""

import os
import re
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from .manifest import Part

# The harnesses use these words for a wait that expired, and never for a wrong or lost row.
MISSED = "missed deadline"
# A part was starved if tasks waited for a processor this share of its time, while others took this share of the machine.
PRESSURE_MIN, FOREIGN_MIN = 0.5, 0.25
HEADING_OR_ERROR = re.compile(
    r"^(?:FAIL|ERROR): (\S+)|^E? *((?:[\w.]*(?:Error|Exception|Expired)(?::| \[|$)|thread .* panicked.*\n).*(?:\n+(?: |Caused by:).*)*)",
    re.MULTILINE,
)


class Failure(NamedTuple):
    test: str
    message: str


class Load:
    """The machine's counters at one moment, in seconds."""

    def __init__(self) -> None:
        self.time, self.waiting = time.monotonic(), 0.0
        # A kernel that does not report pressure excuses nothing.
        with suppress(OSError):
            self.waiting = int(re.findall(r"total=(\d+)", Path("/proc/pressure/cpu").read_text())[0]) / 1e6
        user, _, system, _, _, _, _, steal = map(int, Path("/proc/stat").read_text().split()[1:9])
        self.busy = (user + system + steal) / os.sysconf("SC_CLK_TCK")

    def starved(self, before: "Load", own_seconds: float) -> bool:
        seconds = self.time - before.time
        foreign = (self.busy - before.busy - own_seconds) / (os.cpu_count() or 1)
        return self.waiting - before.waiting > PRESSURE_MIN * seconds and foreign > FOREIGN_MIN * seconds


def rust_failures(report: Path) -> list[Failure]:
    failures = []
    for case in ElementTree.parse(report).iter("testcase"):
        for failure in case.findall("failure") + case.findall("error"):
            # The report's own text has only the last of several panics.
            errors = [error for _, error in HEADING_OR_ERROR.findall(case.findtext("system-err", "")) if error]
            kind = failure.get("type", "")
            if not errors or not kind.startswith("test failure"):
                errors.append(kind)
            failures += [Failure(case.attrib["name"], it) for it in errors]
    return failures


def printed_failures(name: str, log: str) -> list[Failure]:
    """Each printed error counts under the test that precedes it. A failed test without one is unexplained."""
    messages: dict[str, list[str]] = {}
    for heading, error in HEADING_OR_ERROR.findall(log):
        name = heading or name
        messages.setdefault(name, []).extend([error] if error else [])
    failures = [Failure(test, it) for test, found in messages.items() for it in found or ["failed"]]
    return failures or [Failure(name, last_line(log))]


def last_line(log: str) -> str:
    return log.strip().rpartition("\n")[2]


def judge(part: Part, failures: list[Failure], starved: bool) -> tuple[str, str]:
    """Returns the outcome and its reason. A part is excused only if each of its failures is."""
    faults: dict[str, list[str]] = {"failed": [], "known": [], "inconclusive": []}
    for test, message in failures:
        if known := [it["fault"] for it in part.known if it["test"] == test and it["message"] in message]:
            faults["known"] += known
        else:
            faults["inconclusive" if starved and MISSED in message else "failed"].append(test)
    return next((outcome, ", ".join(sorted(set(it)))[:300]) for outcome, it in faults.items() if it)
