"""Builds the test programs, runs one part, and keeps what a failure leaves."""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from collections import Counter
from pathlib import Path

from .manifest import Part
from .processes import ROOT, Ending, run_group
from .record import Entry
from .verdict import Failure, Load, judge, last_line, printed_failures, rust_failures

CORES = len(os.sched_getaffinity(0))
STORE = Path(os.environ["CARGO_TARGET_DIR"]).resolve() / "qualify"
TOOLS = STORE / "bin"
# The data of a part's older failures is removed.
FAILURES_KEPT = 3


def build_tools(left_out: list[str]) -> None:
    """Links the test programs into the store, so that the work tree can be edited and compiled during the run."""

    def cargo(*words: str) -> str:
        return subprocess.check_output(["cargo", *words, "--locked"], cwd=ROOT, text=True)

    selection = ["--workspace", *(f"--exclude={it}" for it in left_out)]
    built = cargo("build", *selection, "--bins", "--tests", "--message-format=json-render-diagnostics")
    listing = cargo("nextest", "list", *selection, "--list-type=binaries-only", "--message-format=json")
    shutil.rmtree(TOOLS, ignore_errors=True)
    TOOLS.mkdir()
    for program in {json.loads(line).get("executable") for line in built.splitlines()} - {None}:
        link = TOOLS / Path(program).name
        link.hardlink_to(program)
        listing = listing.replace(json.dumps(program), json.dumps(str(link)))
    (TOOLS / "binaries.json").write_text(listing)
    (TOOLS / "cargo.json").write_text(cargo("metadata", "--format-version=1", "--filter-platform=host-tuple"))


def nextest(verb: str, tests: str) -> list[str]:
    built = [f"--binaries-metadata={TOOLS}/binaries.json", f"--cargo-metadata={TOOLS}/cargo.json"]
    return ["cargo", "nextest", verb, *built, "--run-ignored=all", "-E", tests]


def command(part: Part, out: Path) -> str:
    if absent := [it for it in part.needs if not shutil.which(it, path=f"{os.environ['PATH']}:/usr/sbin")]:
        return f"echo {shlex.join(absent)} is not installed; exit 77"
    if not part.rust:
        return part.run
    (out / "nextest.toml").write_text(f"profile.default.junit.path = {json.dumps(str(out / 'junit.xml'))}")
    options = [f"--tool-config-file=qualify:{out}/nextest.toml", f"--test-threads={part.threads * CORES}"]
    wrapper = json.dumps([str(ROOT / "e2e/runner/own-directory")])
    options += [f"--config=target.'cfg(all())'.runner={wrapper}"]
    options += ["--no-tests=fail", "--profile=long" if part.size == "large" else "--profile=default"]
    return f"{part.run}\n{shlex.join(nextest('run', part.rust) + options)}"


def execute(part: Part, seed: int | None) -> Entry:
    at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    out = STORE / "latest" / part.name
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir(parents=True)
    for name in "skips", "counts":
        (out / name).touch()
    # The path is short, because it holds sockets. Some servers run as another user.
    with tempfile.TemporaryDirectory(prefix="", ignore_cleanup_errors=True) as scratch, (out / "log").open("a") as log:
        Path(scratch).chmod(0o1777)
        own = {"TOOLS": TOOLS, "TMPDIR": scratch, "TIDEGATE_BIN": STORE / "tidegate", "TIDEGATE_SEED": seed}
        own |= {"TIDEGATE_TEST_OUTPUT": out, "TIDEGATE_TEST_SKIPS": out / "skips", "TIDEGATE_TEST_MATRIX": out}
        variables = {"TIDEGATE_SIZE": part.size, **os.environ, **{k: str(v) for k, v in own.items() if v is not None}}
        before = Load()
        ending = run_group(command(part, out), variables, log, log, max(1200, 4 * part.seconds))
        after = Load()
        entry = Entry("passed", at, round(after.time - before.time), round(ending.cpu_seconds), seed)
        conclude(entry, part, ending, out, after.starved(before, ending.cpu_seconds))
        if entry.outcome not in ("passed", "skipped"):
            keep(out, scratch, STORE / "failed" / part.name, at)
    return entry


def conclude(entry: Entry, part: Part, ending: Ending, out: Path, starved: bool) -> None:
    log = (out / "log").read_text(errors="replace")
    ran = [int(it) for it in re.findall(r"^(?:Ran|. pass| +Summary \[.*\]) (\d+)(?: test|$)", log, re.MULTILINE)]
    counts = Counter({"tests": sum(ran)} if ran else {})
    for number, name in re.findall(r"(\d+) (.+)", (out / "counts").read_text()):
        counts[name] += int(number)
    entry.counts = dict(counts)
    skips = (out / "skips").read_text(errors="replace").splitlines()
    skips += re.findall(r"\.\.\. skipped ['\"](.*)['\"]", log) or re.findall(r"\nOK \((skipped=\d+)", log)
    if ending.status == 77 or (ending.status == 0 and skips):
        entry.outcome, entry.why = "skipped", "\n".join(sorted({*skips, *[last_line(log)] * (ending.status == 77)}))
    elif ending.status != 0:
        # With this status, nextest has run every test and written its report.
        failures = rust_failures(out / "junit.xml") if part.rust and ending.status == 100 else []
        if not failures:
            failures = printed_failures(part.name, log)
            if ending.status != 1:
                failures.append(Failure(part.name, f"it ended with status {ending.status}"))
        entry.outcome, entry.why = judge(part, failures, starved)
        summary = "".join(f"{test}: {message[:600]}\n" for test, message in failures[:10])
        print(f"\n== {part.name}\n{log[-3000:]}\n{summary}", flush=True)
    elif 0 in ran:
        entry.outcome, entry.why = "failed", "it selects no test"


def keep(out: Path, scratch: str, folder: Path, at: str) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for older in sorted(folder.iterdir(), reverse=True)[FAILURES_KEPT - 1 :]:
        shutil.rmtree(older, ignore_errors=True)
    kept = out.replace(tempfile.mkdtemp(prefix=f"{at.replace(':', '')}-", dir=folder))
    # Unlike shutil, mv also takes sockets to another file system.
    subprocess.run(["mv", scratch, kept / "data"], check=False)
    print(f"The log and the data are in {kept}.", flush=True)
