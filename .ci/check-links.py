"""Checks that references to the documentation name a page, and a heading, that exists.

Two kinds are checked: relative links in Markdown, and paths such as `docs/backup.md#retention` in any tracked file
(alerts, comments, messages). `check-links.py MANUAL FILE…` checks installed files against an installed manual instead.
"""

import functools
import gzip
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(sys.argv[1]).resolve() if sys.argv[1:] else Path(__file__).resolve().parent.parent
FENCED = re.compile(r"^ *```.*?^ *```$", re.MULTILINE | re.DOTALL)
HEADING = re.compile(r"^#{1,6} +(.+)$", re.MULTILINE)
LINK = re.compile(r"\]\(([^)\s]+)\)")
# After `../` too, but not as the tail of a URL or of another project's path.
MENTION = re.compile(r"(?:(?<![\w/.-])|(?<=\.\./))(?:docs|deploy|bench)/[\w/-]+\.md(?:#[\w-]+)?")


def prose(page: Path) -> str:
    return FENCED.sub("", page.read_text())


@functools.cache
def anchors(page: Path) -> frozenset[str]:
    """The ids that GitHub gives to the headings of a page; a repeated one is numbered."""
    found: set[str] = set()
    for title in HEADING.findall(prose(page)):
        slug = re.sub(r"[^\w\- ]", "", LINK.sub("]", title).strip().lower()).replace(" ", "-")
        anchor, repeats = slug, 0
        while anchor in found:
            repeats += 1
            anchor = f"{slug}-{repeats}"
        found.add(anchor)
    return frozenset(found)


def references(file: Path) -> Iterator[tuple[Path, str]]:
    """Each reference in a file, with the directory that it is relative to."""
    if file.suffix == ".md":
        for link in LINK.findall(prose(file)):
            if "://" not in link and not link.startswith("mailto:"):
                yield file.parent, link
    content = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
    # Manual pages escape their hyphens.
    for mention in MENTION.findall(content.decode(errors="replace").replace("\\-", "-")):
        yield ROOT, mention


def problems(file: Path) -> Iterator[str]:
    for directory, reference in references(file):
        path, _, anchor = reference.partition("#")
        target = (directory / path).resolve() if path else file
        if not (target.exists() and target.is_relative_to(ROOT)):
            yield f"{reference}: no such file"
        elif anchor and target.suffix == ".md" and anchor not in anchors(target):
            yield f"{reference}: no such heading"


def tracked() -> list[str]:
    listed = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, check=True, capture_output=True, text=True)
    return [name for name in listed.stdout.split("\0") if (ROOT / name).is_file()]


def main() -> int:
    names = [str(Path(it).resolve()) for it in sys.argv[2:]] or tracked()
    found = sorted({f"links: {name}: {problem}" for name in names for problem in problems(ROOT / name)})
    for line in found:
        print(line, file=sys.stderr)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
