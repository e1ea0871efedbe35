#!/usr/bin/env python3
"""Measures one daemon and writes bench/RESULTS.md. A repeated run measures only the parts that are missing."""

import argparse
import os
import re
import shutil
import sys
import tempfile
import textwrap
import time
from contextlib import suppress
from pathlib import Path

from page_parts import PARTS

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))
from runner.processes import ROOT, checksum, install, run_group, take_machine

# The load generator starts the programs that lie beside it.
TOOLS = ("tidegate-bench", "sqlite_lane")
# A part that takes longer is interrupted, and fails.
PART_SECONDS_MAX = 20 * 60


class Build:
    """A copy of one daemon and the outputs of its parts, in a folder that is named by its checksum."""

    def __init__(self, options: argparse.Namespace) -> None:
        program = options.daemon.read_bytes()
        self.checksum, self.is_trial = checksum(program), options.trial
        self.folder: Path = options.store.resolve() / (self.checksum + "-trial" * self.is_trial)
        self.daemon = self.folder / "bin/tidegate"
        self.version = install(program, self.daemon)
        for tool in TOOLS:
            with suppress(FileNotFoundError, shutil.SameFileError):
                shutil.copy((options.tools or options.daemon.parent) / tool, self.daemon.parent)
        self.path = f"{self.daemon.parent}:{os.environ['PATH']}:/usr/sbin"

    def command(self, name: str) -> str:
        part = PARTS[name]
        return part.command.replace("{}", part.trial if self.is_trial else part.size).strip()

    def conditions(self, name: str) -> str:
        return f"{self.checksum}\n{machine()}\n{self.command(name)}\n"

    def figures(self, name: str) -> str:
        """The result is empty unless the part has succeeded on this machine with its present command."""
        with suppress(FileNotFoundError):
            if (self.folder / name / "done").read_text() == self.conditions(name):
                return PARTS[name].take((self.folder / name / PARTS[name].source).read_text()).strip()
        return ""

    def measure(self, name: str) -> None:
        out = self.folder / name
        shutil.rmtree(out, ignore_errors=True)
        (out / "plots").mkdir(parents=True)
        # Otherwise this part's syncs would wait for what the previous one wrote.
        os.sync()
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch:
            # PostgreSQL may run as another user.
            Path(scratch).chmod(0o711)
            paths = {"DAEMON": self.daemon, "TIDEGATE_BIN": self.daemon, "BIN": self.daemon.parent, "OUT": out}
            # Inherited settings would change the nodes, and the page would not say so.
            variables = {key: value for key, value in os.environ.items() if not key.startswith("TIDEGATE_")}
            variables |= {key: str(path) for key, path in paths.items()} | {"PATH": self.path, "TMPDIR": scratch}
            if succeeds(self.command(name), variables, out):
                (out / "done").write_text(self.conditions(name))

    def page(self, kind: str) -> str:
        blocks = [
            "# A trial, whose figures mean nothing" if self.is_trial else "# Results",
            "<!-- `bench/page/measure.py` writes this page. -->",
            wrap(
                f"All figures are of one build: `{self.version}`, {kind}, whose SHA-256 begins with `{self.checksum}`. "
                f"Nodes and clients share one disk and one machine: {machine()}. Each command ran once, as a part of "
                "[one measurement](README.md#the-page-of-results). [LIMITS.md](LIMITS.md) says where the time goes."
            ),
        ]
        for name, part in PARTS.items():
            blocks.append(part.title and f"## {part.title}")
            blocks += [wrap(part.method), f"```sh\n{self.command(name)}\n```", self.figures(name), part.image]
        return "\n\n".join(filter(None, blocks)) + "\n"

    def write_page(self, folder: Path, kind: str) -> None:
        text = self.page(kind)
        (folder / "plots").mkdir(exist_ok=True)
        for name, part in PARTS.items():
            if figures := self.figures(name):
                for plot in re.findall(r"\]\((plots/[^)]+)\)", figures + part.image):
                    shutil.copy(self.folder / name / plot, folder / plot)
        (folder / "RESULTS.new").write_text(text)
        print("Wrote", (folder / "RESULTS.new").replace(folder / "RESULTS.md"))


def succeeds(command: str, variables: dict[str, str], out: Path) -> bool:
    python = "e2e/harness/python " if command.split()[0].endswith(".py") else ""
    quoted = re.sub(r"\$\w+", r'"\g<0>"', command)
    with (out / "stdout").open("w") as stdout, (out / "stderr").open("w") as stderr:
        return run_group(python + quoted, variables, stdout, stderr, PART_SECONDS_MAX).status == 0


def machine() -> str:
    models = re.findall(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text()) or [os.uname().machine]
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return f"{len(os.sched_getaffinity(0))} cores of {models[0]}, {gib:.0f} GiB, Linux {os.uname().release.split('-')[0]}"


def wrap(text: str) -> str:
    return textwrap.fill(text, 120, break_long_words=False, break_on_hyphens=False)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"The parts are {', '.join(PARTS)}.")
    parser.add_argument("daemon", type=Path)
    parser.add_argument("--only", nargs="+", choices=PARTS, metavar="PART", help="measure only these parts")
    parser.add_argument("--again", action="store_true", help="discard the figures of the chosen parts first")
    parser.add_argument("--trial", action="store_true", help="use tiny sizes, and write the page into the store")
    parser.add_argument("--kind", default="release profile", help="how the daemon was built (default: %(default)s)")
    parser.add_argument("--tools", type=Path, help=f"the folder of {' and '.join(TOOLS)} (default: the daemon's)")
    store = Path.home() / ".cache/tidegate/results"
    parser.add_argument("--store", type=Path, default=store, help="where outputs are kept (default: %(default)s)")
    options = parser.parse_args()
    if not options.daemon.is_file() or not os.access(options.daemon, os.X_OK):
        parser.error(f"{options.daemon} is no program; give the path of tidegate")
    return options


def main() -> bool:
    options = parse_options()
    take_machine(options.store)
    build = Build(options)
    names = [name for name in options.only or PARTS if options.again or not build.figures(name)]
    if absent := {it for name in names for it in PARTS[name].needs.split() if not shutil.which(it, path=build.path)}:
        sys.exit(f"These programs are missing: {', '.join(sorted(absent))}. See bench/README.md#the-page-of-results.")
    for name in names:
        (build.folder / name / "done").unlink(missing_ok=True)
    for name in names:
        print(f"{name}: ", end="", flush=True)
        began = time.monotonic()
        build.measure(name)
        outcome = "done" if build.figures(name) else f"FAILED (see {build.folder / name})"
        print(f"{outcome} after {time.monotonic() - began:.0f} s", flush=True)
    if missing := [name for name in PARTS if not build.figures(name)]:
        print("bench/RESULTS.md is unchanged. These parts are missing:", *missing)
    build.write_page(build.folder if missing or options.trial else ROOT / "bench", options.kind)
    return not set(names) & set(missing)


if __name__ == "__main__":
    try:
        sys.exit(not main())
    except KeyboardInterrupt:
        sys.exit("interrupted. Repeat the command, without --again, to resume.")
