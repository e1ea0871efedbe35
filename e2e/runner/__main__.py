"""Runs the parts of e2e/parts.toml that are most overdue, and records them. Repeat the command to resume."""

import argparse
import math
import os
import re
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from .execution import STORE, TOOLS, build_tools
from .manifest import TIERS, Manifest, Part
from .processes import ROOT, checksum, install, take_machine
from .record import FAILURES, RECORD, Entry, Record, Sources
from .schedule import Run, line, overdue, rotation

BUILD = "`cargo build --profile optimized` builds one"


def parse_options(manifest: Manifest) -> argparse.Namespace:
    parser = argparse.ArgumentParser("e2e/qualify", description=__doc__, epilog="docs/testing.md has the rules.")
    parser.add_argument("daemon", type=Path, nargs="?", help=f"an optimized daemon; {BUILD}")
    parser.add_argument("--minutes", type=float, default=math.inf, help="start only the parts that should end by then")
    parser.add_argument("--only", nargs="+", metavar="PART", help="run these parts, even if they are not due")
    parser.add_argument("--tier", nargs="+", choices=TIERS, default=TIERS, help="choose among these tiers")
    parser.add_argument("--seed", type=int, default=os.environ.pop("TIDEGATE_SEED", None), help="the first seed")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--status", action="store_true", help="list the parts; the exit code is 1 if one has failed")
    mode.add_argument("--unrecorded", action="store_true", help="run all chosen parts, by default on the test build")
    mode.add_argument("--rotate", action="store_true", help="run CI's rotation, by default on the test build")
    options = parser.parse_args()
    parts = {name: it for name, it in manifest.parts.items() if it.tier in (["rotation"] if options.rotate else options.tier)}
    if unknown := set(options.only or []) - set(parts):
        parser.error(f"the chosen tiers have no part {', '.join(sorted(unknown))}; --status lists the parts")
    options.parts = [parts[name] for name in dict.fromkeys(options.only or parts)]
    if not options.minutes > 0 or not 0 <= (options.seed or 0) < 1 << 31:
        parser.error("--minutes must be positive, and a seed must lie between 0 and 2147483647")
    if options.daemon and not (options.daemon.is_file() and os.access(options.daemon, os.X_OK)):
        parser.error(f"{options.daemon} is no program; give the path of tidegate")
    if not (options.daemon or options.status or options.unrecorded or options.rotate):
        parser.error(f"give the path of an optimized daemon; {BUILD}")
    settings = [it for it in os.environ if re.match(r"TIDEGATE_(?!TEST_|BIN$|MYSQL8$)", it)]
    if settings and not (options.status or options.unrecorded):
        parser.error(f"the record would not show {', '.join(settings)}; unset that, or add --unrecorded")
    return options


def show_status(parts: list[Part], record: Record, daemon: Path | None) -> bool:
    states = [record.state(part) for part in parts]
    for part, state in zip(parts, states, strict=True):
        entry = record.entries.get(part.name, Entry("", "", part.seconds, 0))
        print(f"{part.tier:10}{entry.at[:10]:11}{entry.commit[:8]:9}{line(part, state, entry)}")
    print("\nParts:", ", ".join(f"{number} {state}" for state, number in Counter(states).most_common()))
    if daemon:
        own = checksum(daemon.read_bytes())
        passes = [it for it in map(record.entries.get, (part.name for part in parts)) if it and it.outcome == "passed"]
        print(f"Of the passes, {sum(it.daemon == own for it in passes)} ran this very binary ({own}).")
    return not set(states) & set(FAILURES)


def is_acceptable(entry: Entry, rotates: bool) -> bool:
    if entry.outcome == "skipped" and os.environ.get("CI"):
        # CI must run every test, except those that need files which do not lie beside this clone.
        outside = all("is absent; set TIDEGATE_TEST_" in it for it in entry.why.split("\n"))
        return outside and not (ROOT / "../shared").is_dir()
    return entry.outcome in ("passed", "skipped") or (rotates and entry.outcome != "failed")


def summarize(run: Run, left: list[Part], rotates: bool) -> bool:
    print("\n== summary")
    if left:
        print("There was no time for:", *(it.name for it in left))
    for part, entry in sorted(run.outcomes, key=lambda it: it[1].outcome != "passed"):
        print(line(part, entry.outcome, entry))
    passed = sum(entry.outcome == "passed" for _, entry in run.outcomes)
    failed = sum(not is_acceptable(entry, rotates) for _, entry in run.outcomes)
    print(f"parts: {passed} passed, {failed} failed, {len(run.outcomes) - passed - failed} skipped")
    return not failed


def main() -> bool:
    manifest = Manifest()
    options = parse_options(manifest)
    parts: list[Part] = options.parts
    if options.status:
        return show_status(parts, Record(manifest.parts, Sources(None), ROOT / RECORD), options.daemon)
    take_machine(STORE)
    qualifies = not (options.unrecorded or options.rotate)
    program = options.daemon.read_bytes() if options.daemon else b""
    named = program and re.search(r"\((\w+)\)", install(program, STORE / "tidegate"))
    if qualifies and not named:
        sys.exit(f"The record needs a daemon whose --version names its commit; {BUILD}. Or add --unrecorded.")
    record, due = None, parts
    if not options.unrecorded:
        path = ROOT / RECORD if qualifies else STORE / "rotation.jsonl"
        record = Record(manifest.parts, Sources(named[1] if named else None), path)
        due = parts if options.only else (overdue if qualifies else rotation)(parts, record)
    if any(it.needs_tools or (it.daemon and not program) for it in parts):
        build_tools(manifest.lists["left-out"] if all(it.tier == "first" for it in parts) else [])
        program = program or (TOOLS / "tidegate").read_bytes()
        install(program, STORE / "tidegate")
    run = Run(time.monotonic() + options.minutes * 60, checksum(program), options.seed, record, qualifies)
    left = run.all(due)
    if record and qualifies and options.minutes < math.inf and options.seed is None:
        run.explore(parts, record)
    is_clean = summarize(run, left, options.rotate)
    if standing := [it.name for it in parts if record and record.state(it) in (FAILURES if qualifies else ["failed"])]:
        print("The record holds failures of:", *standing)
    return is_clean and not standing


try:
    sys.exit(not main())
except KeyboardInterrupt:
    print("The run was interrupted. The record keeps the parts that had ended.", file=sys.stderr)
    sys.exit(130)
except subprocess.CalledProcessError as error:
    sys.exit(str(error))
