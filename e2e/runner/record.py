"""The latest outcome of each part, and whether it still holds for today's sources."""

import hashlib
import json
import re
import subprocess
import sys
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .manifest import Part
from .processes import ROOT, checksum

RECORD = "e2e/record.json"
FAILURES = ("failed", "known")
# These files go into the daemon.
PRODUCT = re.compile(r"(engine|replica|proto|cluster)/(?!(.*/)?tests(/|\.rs))|Cargo\.lock")


@dataclass
class Entry:
    outcome: str
    at: str
    seconds: int
    cpu_seconds: int
    # Without a seed, the generators ran their fixed seeds.
    seed: int | None = None
    commit: str = ""
    # This is the daemon's checksum, or "source" if the part ran no given daemon.
    daemon: str = ""
    inputs: str = ""
    # Earlier passes on the same inputs took this long.
    earlier_seconds: int = 0
    counts: dict[str, int] = field(default_factory=dict)
    why: str = ""


def git(*words: str) -> str:
    return subprocess.check_output(["git", *words], cwd=ROOT, text=True).strip("\n\0")


def files() -> list[str]:
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    return [name for name in names if name != RECORD and (ROOT / name).is_file()]


class Sources:
    """The files of the work tree, and those of the commit from which the daemon was built."""

    def __init__(self, commit: str | None) -> None:
        self.commit = commit or git("rev-parse", "--short=12", "HEAD")
        self.tree = self.built = {name: blob_id((ROOT / name).read_bytes()) for name in files()}
        if commit:
            try:
                blobs = re.findall(r"(\w+)\t([^\0]+)", git("ls-tree", "-rz", commit))
            except subprocess.CalledProcessError:
                sys.exit(f"This clone lacks the daemon's commit {commit}. Fetch it, or build the daemon here.")
            self.built = {name: blob for name, blob in self.tree.items() if not PRODUCT.match(name)}
            self.built |= {name: blob for blob, name in blobs if PRODUCT.match(name)}

    def current(self, part: Part) -> str:
        return inputs(part, self.tree)

    def tested(self, part: Part) -> str:
        """A daemon that is older than the work tree proves nothing about the newer code."""
        return inputs(part, self.built if part.daemon else self.tree)


def blob_id(content: bytes) -> str:
    return hashlib.sha1(b"blob %d\0" % len(content) + content).hexdigest()


def inputs(part: Part, blobs: dict[str, str]) -> str:
    folders = tuple("" if it == "." else f"{it}/" for it in part.covers)
    covered = sorted(it for it in blobs.items() if f"{it[0]}/".startswith(folders))
    return checksum(json.dumps([part.run, part.rust, part.size, covered]).encode())


class Record:
    def __init__(self, parts: dict[str, Part], sources: Sources, path: Path) -> None:
        """Outcomes are written to the path. They are read from the repository's record too, and the later one counts."""
        self.sources, self.path = sources, path
        self.entries: dict[str, Entry] = {}
        for name, entry in sorted([*read(ROOT / RECORD), *read(path)], key=lambda it: it[1].at):
            if name in parts:
                self.entries[name] = entry

    def state(self, part: Part) -> str:
        if not (entry := self.entries.get(part.name)):
            return "not run"
        return "stale" if entry.outcome == "passed" and entry.inputs != self.sources.current(part) else entry.outcome

    def is_due(self, part: Part) -> bool:
        entry = self.entries.get(part.name)
        return not entry or entry.outcome in ("inconclusive", "skipped") or entry.inputs != self.sources.tested(part)

    def add(self, part: Part, entry: Entry) -> None:
        entry.commit, entry.inputs = self.sources.commit, self.sources.tested(part)
        if earlier := self.entries.get(part.name):
            is_unchanged = earlier.inputs == entry.inputs
            if earlier.outcome in FAILURES:
                # Only a pass of the same seed after a change answers a failure, and an older daemon is no change.
                answers = entry.outcome == "passed" and not is_unchanged and entry.inputs == self.sources.current(part)
                if earlier.seed != entry.seed or not (answers or entry.outcome in FAILURES):
                    print(f"{part.name}: the failure of {earlier.at} stays until its seed passes after a change.")
                    return
            elif earlier.outcome == "passed" and is_unchanged:
                entry.earlier_seconds = earlier.earlier_seconds + earlier.seconds
        self.entries[part.name] = entry
        lines = [f'"{name}": {json.dumps(shortened(it))}' for name, it in sorted(self.entries.items())]
        written = self.path.with_suffix(".new")
        written.write_text("{\n" + ",\n".join(lines) + "\n}\n")
        written.replace(self.path)


def shortened(entry: Entry) -> dict[str, object]:
    return {key: value for key, value in asdict(entry).items() if value or key in ("seconds", "cpu_seconds", "seed")}


def read(path: Path) -> list[tuple[str, Entry]]:
    try:
        return [(name, Entry(**keys)) for name, keys in json.loads(path.read_text()).items()] if path.exists() else []
    except (ValueError, TypeError, AttributeError) as error:
        sys.exit(f"{path} is damaged: {error}. After a merge, keep one line for each part.")
