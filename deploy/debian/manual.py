"""Copies the manual into a directory of the package or the tarball: manual.py DIRECTORY

A link to a file that is not copied, such as source code, becomes plain text.
"""

import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SHIPPED = (
    "*.md",
    "bench/*.md",
    "deploy/README.md",
    "deploy/helm/*/README.md",
    "deploy/monitoring/alerts.yaml",
    "deploy/monitoring/dashboard.json",
    "docs/**/*.*",
)
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|!?\[([^][]*)\]\(([^)\s#:]+)(?:#[^)\s]*)?\)", re.DOTALL)


def remove_dead_links(page: Path) -> None:
    def kept(found: re.Match[str]) -> str:
        return found[1] if found[2] and not (page.parent / found[2]).exists() else found[0]

    page.write_text(CODE_OR_LINK.sub(kept, page.read_text("utf-8")), "utf-8")


def main(directory: Path) -> None:
    for pattern in SHIPPED:
        for source in ROOT.glob(pattern):
            copy = directory / source.relative_to(ROOT)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, copy)
    for page in directory.rglob("*.md"):
        remove_dead_links(page)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
