#!/usr/bin/env python3
"""Checks that docs/guarantee-tests.md is what e2e/guarantees.toml gives. With UPDATE_DOCS=1, writes the page."""

import os
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/guarantee-tests.md"
UPDATE = "UPDATE_DOCS=1 .ci/check-guarantees.py"
MARKS = {"caught_by": "†", "tests": ""}
HEAD = f"""\
# Tests of the guarantees

<!-- Generated from e2e/guarantees.toml: {UPDATE} -->

The [first tier](testing.md#tiers) runs at least one test of each [guarantee](guarantees.md), and
`bash e2e/test -E 'test(NAME)'` runs one test. The tests marked † have failed on a build with one of the faults in their
row. The others assert the property. Killing a process cannot show a missing fsync, because the kernel keeps its pages, so
the tests of G1 and G2 make fsync fail.

| Guarantee | Faults that were caught | Tests |
|---|---|---|
"""


def row(number: str, entry: dict[str, list[str]]) -> str:
    if unknown := entry.keys() - {"faults", *MARKS}:
        sys.exit(f"e2e/guarantees.toml: {number} has the unknown key `{min(unknown)}`")
    tests = [f"`{name}`{mark}" for key, mark in MARKS.items() for name in entry.get(key, [])]
    if not tests:
        sys.exit(f"e2e/guarantees.toml: {number} names no test")
    return f"| {number} | {'; '.join(entry.get('faults', []))} | {', '.join(tests)} |\n"


def main() -> None:
    guarantees = tomllib.loads((ROOT / "e2e/guarantees.toml").read_text())
    page = HEAD + "".join(row(number, entry) for number, entry in guarantees.items())
    if "UPDATE_DOCS" in os.environ:
        PAGE.write_text(page)
    elif not PAGE.exists() or PAGE.read_text() != page:
        sys.exit(f"docs/guarantee-tests.md is stale: run {UPDATE}")


if __name__ == "__main__":
    main()
