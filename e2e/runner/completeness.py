"""Fails if a test or script is in no part, if a part selects nothing, or if the first tier lacks a guarantee.

`scripts` needs no compiler. `rust` runs as a part, because it lists the programs that the runner has built.
"""

import json
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

from .execution import nextest
from .manifest import Manifest, named_files
from .processes import ROOT
from .record import files

SUITE = re.compile(r"(?:^| )bash (e2e/clients/[\w-]+)/test(.*)")
TEST_FILE = re.compile(r"/test_\w+\.py$|\.test\.m?js$")
# A suite that runs one of these finds its test files by itself.
DISCOVERS = re.compile(r"-m (unittest|pytest)|node --test")


def text(name: str) -> str:
    return (ROOT / name).read_text(errors="replace")


def is_script(name: str) -> bool:
    if TEST_FILE.search(name) or name.endswith("/__main__.py") or os.access(ROOT / name, os.X_OK):
        return True
    if name.endswith(".py"):
        return bool(re.search(r"^if __name__ ==|sys\.argv|parse_args\(", text(name), re.MULTILINE))
    return text(name).startswith("#!/")


def called_by(script: str) -> set[str]:
    """A shell script calls the files that it names, from the root or from one of the folders around it."""
    if not text(script).startswith("#!/usr/bin/env bash"):
        return set()
    commands = re.sub(r"\$\w+/", "", text(script))
    return {it for folder in Path(script).parents for it in named_files(commands, ROOT / folder)}


def script_problems(manifest: Manifest) -> Iterator[str]:
    names = files()
    reached = [script for part in manifest.parts.values() for script in part.scripts]
    for part in manifest.parts.values():
        for folder, arguments in SUITE.findall(part.run):
            own = [it for it in names if it.startswith(f"{folder}/")]
            words = shlex.split(arguments)
            for flag, patterns in pairwise(words):
                for pattern in patterns.split("|") if flag == "-k" else []:
                    if not any(re.search(rf"(def test_|\btest\().*{re.escape(pattern)}", text(it)) for it in own):
                        yield f"{part.name} selects {pattern}, which is no test of {folder}"
            if "-k" not in words and DISCOVERS.search(text(f"{folder}/test")):
                tests = filter(TEST_FILE.search, own)
                reached += [it for it in tests if not words or Path(it).name.partition(".")[0] in words]
    for script in reached:
        reached.extend(called_by(script) - set(reached))
    tools = set(manifest.lists["tools"])
    for name in sorted(set(filter(is_script, names)) - set(reached) - tools):
        yield f"{name} is in no part: add it to one, list it under `tools` if it checks nothing, or delete it"
    for name in sorted(tools - set(names)):
        yield f"`tools` names {name}, which does not exist"


def rust_tests(expression: str) -> set[str]:
    listing = subprocess.check_output([*nextest("list", expression), "--message-format=json"], cwd=ROOT)
    return {
        f"{binary}::{name}"
        for binary, suite in json.loads(listing)["rust-suites"].items()
        for name, test in suite.get("testcases", {}).items()
        if test["filter-match"]["status"] == "matches"
    }


def rust_problems(manifest: Manifest) -> Iterator[str]:
    parts = [it for it in manifest.parts.values() if it.rust]
    tests = {expression: rust_tests(expression) for expression in {"all()", *(it.rust for it in parts)}}
    yield from (f"{it.name} selects no test" for it in parts if not tests[it.rust])
    for test in sorted(tests["all()"].difference(*(tests[it.rust] for it in parts if it.size == "usual"))):
        yield f"{test} is in no part of the usual size"
    for name in set(manifest.lists["slow"]) - {it.rpartition("::")[2] for it in tests["all()"]}:
        yield f"`slow` names {name}, which does not exist"
    first: set[str] = set()
    for part in manifest.parts.values():
        if part.tier == "first":
            built = (it for it in tests.get(part.rust, []) if it.partition("::")[0] not in manifest.lists["left-out"])
            first |= {it.rpartition("::")[2] for it in built} | {folder for folder, _ in SUITE.findall(part.run)}
    for guarantee, named in manifest.guarantees.items():
        if first.isdisjoint(named):
            yield f"the first tier has no test of {guarantee}: name a quick one in e2e/guarantees.toml"


if __name__ == "__main__":
    problems = {"scripts": script_problems, "rust": rust_problems}[sys.argv[1]](Manifest())
    sys.exit("\n".join(f"Error: e2e/parts.toml: {it}" for it in problems) or None)
