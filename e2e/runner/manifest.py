"""Reads e2e/parts.toml, whose head describes the format."""

import re
import sys
import tomllib
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from .processes import ROOT

TIERS = ("source", "first", "second", "rotation", "optimized", "long", "release")
SIZES = ("small", "usual", "large")
SECONDS_MAX = 330


@dataclass(frozen=True)
class Part:
    name: str
    tier: str
    seconds: int
    covers: list[str]
    size: str
    cores: float
    run: str = ""
    rust: str = ""
    threads: int = 2
    daemon: bool = True
    needs: list[str] = field(default_factory=list)
    scripts: list[str] = field(default_factory=list)
    known: list[dict[str, str]] = field(default_factory=list)
    exception: str = ""

    @property
    def needs_tools(self) -> bool:
        return bool(self.rust) or "$TOOLS" in self.run


class Manifest:
    def __init__(self) -> None:
        table = tomllib.loads((ROOT / "e2e/parts.toml").read_text())
        self.lists: dict[str, list[str]] = table.pop("lists")
        self.folders: dict[str, list[str]] = table.pop("folders")
        self.guarantees: dict[str, list[str]] = {
            number: [name for key, names in entry.items() if key != "faults" for name in names]
            for number, entry in tomllib.loads((ROOT / "e2e/guarantees.toml").read_text()).items()
        }
        named = sorted({name for names in self.guarantees.values() for name in names if name.isidentifier()})
        self.filters = table.pop("filters") | {"guarantees": by_name(named), "slow": by_name(self.lists["slow"])}
        self.parts: dict[str, Part] = {}
        for tier, parts in table.items():
            for name, keys in parts.items():
                try:
                    self.add(tier, name, keys)
                except (TypeError, KeyError, ValueError) as error:
                    sys.exit(f"e2e/parts.toml: {tier}.{name}: {error}")

    def add(self, tier: str, name: str, keys: dict[str, Any]) -> None:
        long = keys.pop("long", 0)
        if suite := keys.pop("suite", ""):
            folder, _, arguments = suite.partition(" ")
            keys["run"] = f"bash e2e/clients/{folder}/test {arguments}".strip()
        keys["rust"] = keys.get("rust", "").format(**self.filters)
        keys.setdefault("cores", 2 if keys["rust"] else 1)
        keys.setdefault("size", {"first": "small", "long": "large"}.get(tier, "usual"))
        keys.setdefault("daemon", tier != "source")
        keys["scripts"] = keys.get("scripts", []) + named_files(keys.get("run", ""), ROOT)
        # A script in a folder of its own brings that folder, and a test of a daemon brings its harness.
        own = [str(Path(it).parent) if it.count("/") > 1 else it for it in keys["scripts"]]
        if keys["daemon"]:
            own.append("e2e/src" if keys["rust"] or "$TOOLS" in keys.get("run", "") else "e2e/harness")
        folders = [folder for word in keys["covers"].split() for folder in self.folders.get(word, [word])]
        keys["covers"] = sorted({*folders, *own, *self.folders["always"]})
        part = Part(name, tier, **keys)
        twins = [replace(part, name=f"{name}-long", tier="long", size="large", seconds=long)] if long else []
        for it in part, *twins:
            validate(it)
            if self.parts.setdefault(it.name, it) is not it:
                raise ValueError("another part has this name")


def validate(part: Part) -> None:
    if part.tier not in TIERS or part.size not in SIZES:
        raise ValueError(f"the tiers are {', '.join(TIERS)}, and the sizes {', '.join(SIZES)}")
    if not (part.run or part.rust):
        raise ValueError("a part needs `run`, `suite` or `rust`")
    if part.seconds > SECONDS_MAX and not part.exception:
        raise ValueError("the part is too long; divide it, or give the reason in `exception`")
    if absent := [it for it in part.covers + part.scripts if not (ROOT / it).exists()]:
        raise ValueError(f"{absent[0]} does not exist")
    if not all(set(it) == {"test", "message", "fault"} and all(it.values()) for it in part.known):
        raise ValueError("a known fault needs `test`, `message` and `fault`")


def by_name(tests: list[str]) -> str:
    return f"test(/(^|::)({'|'.join(tests)})$/)"


def named_files(commands: str, folder: Path) -> list[str]:
    """Returns the files of the repository that shell commands name, if they run in the folder."""
    words = re.findall(r"[\w./-]{1,200}", re.sub(r"(?m)^\s*#.*", "", commands))
    paths = {(folder / word).resolve() for word in words if not re.search(r"\.venv|node_modules", word)}
    return sorted(str(it.relative_to(ROOT)) for it in paths if it.is_relative_to(ROOT) and it.is_file())
