"""Prints the files that have changed between a commit and HEAD, and may go into the binary: changed_sources.py COMMIT

The runner knows the daemon's sources by their paths. This adds the files elsewhere that those sources bring in.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from runner.processes import ROOT
from runner.record import PRODUCT, files, git

# These choose the compiler's options, and train the profile-guided build.
RECIPE = ("deploy/target", "deploy/build", "bench/queries", ".config/quick.toml")
INCLUDED = re.compile(r'(?:\binclude(?:_str|_bytes)?!\s*[({[]|#\[path\s*=)\s*(?:"([^"]+)")?')
LITERAL = re.compile(r'"/?([\w./-]{1,200})"')


def crates() -> Iterator[Path]:
    """Yields the daemon's crates in folders that the runner takes for tests or tools."""
    tree = ["cargo", "tree", "--locked", "--edges=normal,build", "--prefix=none", "--target=all", "--color=never"]
    for folder in re.findall(rf"\({re.escape(str(ROOT))}/(.+?)\)", subprocess.check_output(tree, cwd=ROOT, text=True)):
        if not PRODUCT.match(f"{folder}/src/"):
            yield ROOT / folder


def named_by(source: Path) -> Iterator[Path]:
    text = source.read_text()
    for name in INCLUDED.findall(text):
        # A computed path may lead anywhere.
        yield (source.parent / name).resolve() if name else ROOT
    if source.name == "build.rs":
        # The daemon's script names the root only to find its commit.
        yield from {(source.parent / it).resolve() for it in LITERAL.findall(text)} - {ROOT}


def inputs() -> set[Path]:
    """Returns files and folders. A symbolic link counts with its target."""
    names = git("ls-files", "-z").split("\0")
    rust = [ROOT / it for it in files() if it.endswith(".rs")]
    found = {(ROOT / it).resolve() for it in (*filter(PRODUCT.match, names), *RECIPE)} | set(crates())
    while unread := [it for it in rust if lies_in(found, it)]:
        rust = [it for it in rust if not lies_in(found, it)]
        found.update(*map(named_by, unread))
    return found


def lies_in(paths: set[Path], file: Path) -> bool:
    return not paths.isdisjoint([file, *file.parents])


def main(commit: str) -> None:
    read = inputs()
    for name in git("diff", "-z", "--name-only", "--no-renames", commit, "HEAD", "--").split("\0"):
        if name and (PRODUCT.match(name) or lies_in(read, ROOT / name)):
            print(name)


if __name__ == "__main__":
    main(sys.argv[1])
