#!/usr/bin/env python3
"""Prints the size and the import cycles of each crate, without compiling.

Fails when an import cycle is too long, a manifest names a dependency that the crate never uses,
a crate of the daemon lacks the lint of its clippy.toml,
or a folder of cluster/databases reaches past its place in the table of that crate's lib.rs.
With --cycles it also lists the files of each cycle.
Sources are read as text: calls of methods are not imports.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
# Files that all import each other can only be read together. Move what they share into a file of its own.
CYCLE_FILES_MAX = 12
# Packages whose library has another name.
LIBRARIES = {"md-5": "md5", "rustls-webpki": "webpki", "tz-rs": "tz"}
READERS_LINT = "#![cfg_attr(not(test), warn(clippy::disallowed_methods))]"
LAYERED = ROOT / "cluster/databases/src"
# In that crate, only these folders may contain what the pattern finds.
RESERVED = {
    "locks the ledger": (r"\.(ledger|until)\(", {"host", "local", "replication", "status"}),
    "extends Databases": (r"\bimpl (\S+ for )?Databases \{", {"databases"}),
}

COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|\bb?r(\#*)".*?"\1|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)'""", re.DOTALL
)
INLINE_TESTS = re.compile(r"^#\[cfg\(test\)\]\n(?:pub\S* )?mod \w+ \{\n.*?^\}", re.DOTALL | re.MULTILINE)
USE = re.compile(r"(\bpub(?:\([^)]*\))? )?\buse ([^;]+);")
PATH = re.compile(r"(?<![\w:])\w+(?:::\w+)+")

Module = tuple[str, ...]


@dataclass
class Source:
    """What one file takes from others."""

    # The paths that `use` brings into scope, by the names they get.
    names: dict[str, list[str]]
    # The paths that its code needs. A re-export is not one: its users are charged with it.
    paths: list[list[str]]


def code_of(file: Path) -> str:
    return COMMENT_OR_LITERAL.sub("", file.read_text())


def leaves(tree: str) -> Iterator[tuple[str, list[str]]]:
    """The name and the whole path of each item in a `use` tree."""
    prefixes: list[list[str]] = [[]]
    for text, end in re.findall(r"([^{},]*)([{},]|$)", tree):
        written, _, alias = text.strip().partition(" as ")
        path = prefixes[-1] + [part for part in written.split("::") if part and part != "self"]
        if end == "{":
            prefixes.append(path)
        elif written:
            yield alias or path[-1], path
        if end == "}":
            prefixes.pop()


def read_source(file: Path) -> Source:
    code = INLINE_TESTS.sub("", code_of(file))
    source = Source({}, [path.split("::") for path in PATH.findall(USE.sub("", code))])
    for is_public, tree in USE.findall(code):
        for name, path in leaves(tree):
            source.names[name] = path
            if not is_public:
                source.paths.append(path)
    return source


def resolve(sources: dict[Module, Source], start: Module, path: list[str], hops: int = 8) -> Module | None:
    """The module that defines what a path names. None for another crate's item."""
    module = start
    for at, part in enumerate(path):
        imported = sources[module].names.get(part) if module in sources else None
        if part == "crate":
            module = ()
        elif part == "super":
            module = module[:-1]
        elif (*module, part) in sources:
            module = (*module, part)
        elif imported and imported[0] != part and hops:
            return resolve(sources, module, imported + path[at + 1 :], hops - 1)
        else:
            return module if at and not imported else None
    return module


def imports_of(src: Path) -> dict[Module, set[Module]]:
    """The modules from which each module of a crate takes something."""
    sources: dict[Module, Source] = {}
    for file in src.rglob("*.rs"):
        module = file.relative_to(src).with_suffix("").parts
        if module != ("main",) and not module[-1].endswith("tests"):
            sources[module[:-1] if module[-1] in ("mod", "lib") else module] = read_source(file)
    return {
        module: {to for path in source.paths if (to := resolve(sources, module, path)) is not None and to in sources}
        for module, source in sources.items()
    }


def cycles(src: Path) -> list[list[str]]:
    """Groups of files that all import each other, directly or not. The largest comes first."""
    imports = imports_of(src)
    reached: dict[Module, set[Module]] = {}
    for module in imports:
        seen, open_ends = {module}, [module]
        while open_ends:
            new = [to for to in imports[open_ends.pop()] if to not in seen]
            seen.update(new)
            open_ends += new
        reached[module] = seen
    groups = {frozenset(to for to in reached[module] if module in reached[to]) for module in imports}
    named = [sorted("/".join(module) or "lib" for module in group) for group in groups if len(group) > 1]
    return sorted(named, key=lambda group: (-len(group), group))


def breaches_of_layers(src: Path) -> Iterator[str]:
    order = re.findall(r"^//! \| `(\w+)` \|", (src / "lib.rs").read_text(), re.MULTILINE)
    for module, imported in sorted(imports_of(src).items()):
        allowed = order[: order.index(module[0]) + 1] if module and module[0] in order else []
        for to in sorted(imported):
            if to and to[0] not in allowed:
                yield f"{'/'.join(module)} imports {'/'.join(to)}, which is not above it in the table of lib.rs"
    for file in sorted(src.rglob("*.rs")):
        name = file.relative_to(src)
        for what, (pattern, folders) in RESERVED.items():
            if name.parts[0] not in folders and re.search(pattern, code_of(file)):
                yield f"{name} {what}, which is reserved for {', '.join(sorted(folders))}"


def unused_dependencies(package: dict[str, Any]) -> list[str]:
    """By the rule of cargo-machete, whose list of exceptions it reads."""
    folder = Path(package["manifest_path"]).parent
    files = [file for part in ("src", "tests", "benches") for file in (folder / part).rglob("*.rs")]
    used = set(re.findall(r"\w+(?=::)|(?<=use )\w+", "\n".join(map(code_of, files))))
    used |= set((package["metadata"] or {}).get("cargo-machete", {}).get("ignored", []))
    names = {dependency["rename"] or dependency["name"] for dependency in package["dependencies"]}
    return sorted(name for name in names if not {name, LIBRARIES.get(name, name.replace("-", "_"))} & used)


def may_skip_purposes(package: dict[str, Any]) -> bool:
    """Tells whether a crate of the daemon could open a reader without the lint of its clippy.toml."""
    folder = Path(package["manifest_path"]).parent
    return (
        folder.relative_to(ROOT).parts[0] in ("cluster", "replica")
        and any(it["name"] == "tidegate-engine" and it["kind"] is None for it in package["dependencies"])
        and READERS_LINT not in (folder / "src/lib.rs").read_text()
    )


def main() -> int:
    command = ["cargo", "metadata", "--no-deps", "--format-version", "1"]
    packages = json.loads(subprocess.check_output(command, cwd=ROOT))["packages"]
    problems = [f"{LAYERED.relative_to(ROOT)}: {breach}" for breach in breaches_of_layers(LAYERED)]
    print(f"{'crate':<24} {'lines':>6} {'files':>6}  files in each import cycle")
    for package in sorted(packages, key=lambda package: Path(package["manifest_path"]).parent):
        folder = Path(package["manifest_path"]).parent
        name = folder.relative_to(ROOT)
        files = list((folder / "src").rglob("*.rs"))
        lines = sum(file.read_text().count("\n") for file in files)
        found = cycles(folder / "src")
        print(f"{name!s:<24} {lines:>6} {len(files):>6}  {', '.join(str(len(group)) for group in found) or '-'}")
        if "--cycles" in sys.argv[1:]:
            for group in found:
                print("    " + " ".join(group))
        if found and len(found[0]) > CYCLE_FILES_MAX:
            problems.append(
                f"{name} has an import cycle of {len(found[0])} files, and {CYCLE_FILES_MAX} are allowed: "
                + " ".join(found[0])
            )
        if may_skip_purposes(package):
            problems.append(f"{name}/src/lib.rs uses the engine, so it needs {READERS_LINT}")
        for dependency in unused_dependencies(package):
            problems.append(
                f"{name}/Cargo.toml: {dependency} is unused: remove it, "
                "or list it under `ignored` in [package.metadata.cargo-machete]"
            )
    for problem in problems:
        print(f"crates: {problem}", file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
