"""The recorded counts, and the build of which they are."""

import json
import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

FILE = Path(__file__).resolve().parents[1] / "instructions.json"
PROFILE = "optimized"
GROWTH_MAX = 1.1


class Build(NamedTuple):
    """Counts can be compared only if these are equal."""

    profile: str
    machine: str
    compiler: str

    def __str__(self) -> str:
        return f"profile {self.profile}, {self.machine}, {self.compiler}"


class Record(NamedTuple):
    build: Build
    counts: dict[str, int]


def build_of(daemon: str) -> Build:
    command = ["readelf", "--wide", "--file-header", "--section-headers", "--syms", "--string-dump=.comment", daemon]
    listing = subprocess.check_output(command, text=True, errors="replace", env=os.environ | {"LC_ALL": "C"})

    def field(pattern: str) -> str:
        found = re.search(pattern, listing)
        return found[1] if found else "unknown"

    # A daemon does not name its profile. But only `optimized` is incremental and has no debugging information, and an
    # incremental build names its units of code by hashes.
    is_incremental = re.search(r" FILE .* [0-9a-z]{25}\n", listing)
    profile = PROFILE if is_incremental and " .debug_info " not in listing else "other"
    return Build(profile, field(r"Machine: +(.+)"), "rustc " + field(r"rustc version (\S+)"))


def read() -> Record:
    content = json.loads(FILE.read_text())
    return Record(Build(**content["build"]), content["counts"])


def write(record: Record) -> None:
    FILE.write_text(json.dumps({"build": record.build._asdict(), "counts": record.counts}, indent=2) + "\n")


def problems(counts: dict[str, int], recorded: dict[str, int]) -> list[str]:
    found = [f"{name}: recorded, but not counted" for name in recorded if name not in counts]
    for name, now in counts.items():
        if name not in recorded:
            found.append(f"{name}: counted, but not recorded")
        elif now > recorded[name] * GROWTH_MAX:
            found.append(f"{name}: grown by more than a tenth, from {recorded[name]:,} to {now:,}")
    return found


def table(counts: dict[str, int], recorded: dict[str, int]) -> str:
    lines = ["| Count | Now | Recorded | Change |", "|---|--:|--:|--:|"]
    for name, now in counts.items():
        before = recorded.get(name)
        change = f"{now / before - 1:+.1%}" if before else ""
        lines.append(f"| {name} | {now:,} | {'' if before is None else f'{before:,}'} | {change} |")
    return "\n".join(lines)
