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

RECORD = "e2e/record.jsonl"
FAILURES = ("failed", "known")
# Every file may go into the daemon, except these. Cargo unites features over the manifests of the workspace.
TOOLING = r"(docs|deploy|e2e|bench|\.ci|\.config)/(?!(.*/)?Cargo\.toml$)|(LICENSE|\.gitignore|rustfmt\.toml)$"
PRODUCT = re.compile(rf"(?!{TOOLING}|.*\.md$|.*/tests(/|\.rs$))")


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

    def replaces(self, earlier: "Entry | None") -> bool:
        """Only a run of the same seed after a change answers a failure."""
        if not earlier or earlier.outcome not in FAILURES or (earlier.outcome, self.outcome) == ("known", "failed"):
            return True
        answers = self.outcome in ("passed", "known") and self.inputs != earlier.inputs
        return self.seed == earlier.seed and (answers or self.outcome == earlier.outcome)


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

    def is_edited(self, part: Part) -> bool:
        """Scripts are read from the work tree while they run, so an edit during the run leaves their outcome open."""
        folders = tuple(f"{Path(it).parent}/" for it in part.scripts if it.count("/") > 1)
        own = [it for it in self.tree if it in part.scripts or it.startswith(folders)]
        return any(not (ROOT / it).is_file() or blob_id((ROOT / it).read_bytes()) != self.tree[it] for it in own)

    def tested(self, part: Part) -> str:
        """A daemon that is older than the work tree proves nothing about the newer code."""
        return inputs(part, self.built if part.daemon else self.tree)


def blob_id(content: bytes) -> str:
    return hashlib.sha1(b"blob %d\0" % len(content) + content).hexdigest()


def inputs(part: Part, blobs: dict[str, str]) -> str:
    folders = tuple("" if it == "." else f"{it}/" for it in part.covers)
    covered = sorted(it for it in blobs.items() if f"{it[0]}/".startswith(folders))
    return checksum(json.dumps([part.run, part.rust, part.size, part.known, covered]).encode())


class Record:
    def __init__(self, parts: dict[str, Part], sources: Sources, path: Path) -> None:
        """Outcomes are written to the path. They are read from the repository's record too, and the later one counts."""
        self.sources, self.path = sources, path
        self.entries: dict[str, Entry] = {}
        for name, entry in sorted([*read(ROOT / RECORD), *read(path)], key=lambda it: it[1].at):
            if name in parts and entry.replaces(self.entries.get(name)):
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
        if entry.outcome == "passed" and self.sources.is_edited(part):
            print(f"{part.name}: the pass is not recorded, because its scripts were edited during the run.")
            return
        if earlier := self.entries.get(part.name):
            # An older daemon differs from the one that failed, but it is no change.
            is_outdated = entry.outcome != "failed" and entry.inputs != self.sources.current(part)
            if not entry.replaces(earlier) or (earlier.outcome in FAILURES and is_outdated):
                print(f"{part.name}: the failure of {earlier.at} stays until its seed passes after a change.")
                return
            if earlier.outcome == "passed" and earlier.inputs == entry.inputs:
                entry.earlier_seconds = earlier.earlier_seconds + earlier.seconds
        self.entries[part.name] = entry
        lines = [json.dumps({"part": name} | shortened(it)) + "\n" for name, it in sorted(self.entries.items())]
        written = self.path.with_suffix(".new")
        written.write_text("".join(lines))
        written.replace(self.path)


def shortened(entry: Entry) -> dict[str, object]:
    return {key: value for key, value in asdict(entry).items() if value or key in ("seconds", "cpu_seconds", "seed")}


def read(path: Path) -> list[tuple[str, Entry]]:
    try:
        lines = path.read_text().splitlines() if path.exists() else []
        return [(keys.pop("part"), Entry(**keys)) for keys in map(json.loads, lines)]
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        sys.exit(f"{path} is damaged: {error}. After a merge, keep the lines of both sides.")
