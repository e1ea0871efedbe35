"""Copies the pages that docs/README.md lists into a temporary mdBook, builds it, and keeps it if it has no fault.

In that list a heading begins a part, and the first link of an item is a chapter. The book keeps the repository's
directories, so relative links stay valid. It also holds the images and other files to which its pages link.
"""

import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from proofread_book import dead_references, lost_words

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
CONTENTS = "docs/README.md"
DECISIONS = "docs/adr/README.md"
# This file marks a directory that a later build may replace.
MARKER = ".tidegate-book"

ITEM = re.compile(r"( *)- \[([^\]]+)\]\(([^)#]+\.md)\)(.*)")
RELATIVE_LINK = re.compile(r"(?<=\]\()[^)\s:#]+(?=[)#])")


def main(argument: str) -> None:
    output = None if argument == "--check" else Path(argument).resolve()
    if output and not replaceable(output):
        sys.exit(f"book: {output} holds something other than this book; name a new or empty directory")
    summary = "\n".join(summary_lines())
    pages = RELATIVE_LINK.findall(summary)
    stop_on(list(faults_of_contents(pages)))
    with tempfile.TemporaryDirectory() as directory:
        book = build(Path(directory), summary, pages)
        if output:
            if output.exists():
                shutil.rmtree(output)
            (book / MARKER).touch()
            shutil.copytree(book, output)
            print(f"book: {len(pages)} pages, beginning at {output / 'index.html'}")


def replaceable(output: Path) -> bool:
    return not output.exists() or (output / MARKER).exists() or (output.is_dir() and not any(output.iterdir()))


def summary_lines() -> Iterator[str]:
    yield "[Introduction](README.md)"
    yield f"[Contents]({CONTENTS})"
    for line in read(CONTENTS).splitlines():
        if line.startswith("## "):
            yield f"\n{line[1:]}\n"
        elif item := ITEM.match(line):
            indent, title, link, _ = item.groups()
            page = resolve(CONTENTS, link)
            yield f"{indent}- [{title}]({page})"
            if page == DECISIONS:
                for _, number, record, subject in ITEM.findall(read(DECISIONS)):
                    yield f"{indent}  - [{number}{subject}]({resolve(DECISIONS, record)})"


def faults_of_contents(pages: list[str]) -> Iterator[str]:
    wanted = {str(page.relative_to(ROOT)) for page in ROOT.glob("docs/**/*.md")}
    for page in pages:
        if (ROOT / page).is_file():
            wanted.update(file for file in linked_files(page) if file.endswith(".md"))
        else:
            yield f"{page} is in the contents, but does not exist"
    for page in wanted.difference(pages):
        yield f"{page} is not in the contents; list it in {DECISIONS if page.startswith('docs/adr/') else CONTENTS}"


def build(directory: Path, summary: str, pages: list[str]) -> Path:
    source, book = directory / "src", directory / "book"
    files = {file: (ROOT / file).read_bytes() for page in pages for file in linked_files(page) if file not in pages}
    texts = {page: read(page) for page in pages}
    for page, text in {**texts, "SUMMARY.md": summary}.items():
        files[in_book(page)] = RELATIVE_LINK.sub(lambda link: in_book(link[0]), text).encode()
    for file, content in files.items():
        (source / file).parent.mkdir(parents=True, exist_ok=True)
        (source / file).write_bytes(content)
    (directory / "book.toml").write_text(in_book((HERE / "book.toml").read_text()))
    shutil.copy(HERE / "tidegate.css", directory)

    built = subprocess.run(["mdbook", "build", directory], check=False, capture_output=True, text=True)
    if built.returncode:
        sys.exit(f"book: mdbook failed\n{built.stderr}")
    faults = [line.strip() for line in built.stderr.splitlines() if "WARN" in line or "ERROR" in line]
    for page, text in texts.items():
        if lost := lost_words(text, (book / in_book(page)).with_suffix(".html")):
            faults.append(f"{page} loses the words {lost}; put a <PLACEHOLDER> in backticks, and write \\| in a table")
    stop_on([*faults, *dead_references(book)])
    return book


def linked_files(page: str) -> list[str]:
    targets = (resolve(page, link) for link in RELATIVE_LINK.findall(read(page)))
    return [target for target in targets if not target.startswith(("/", "../")) and (ROOT / target).is_file()]


def in_book(paths: str) -> str:
    """Renames README.md to index.md. mdBook can rename those pages itself, but not the links to them."""
    return paths.replace("README.md", "index.md")


def resolve(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def read(page: str) -> str:
    return (ROOT / page).read_text(encoding="utf-8")


def stop_on(faults: list[str]) -> None:
    if faults:
        sys.exit("\n".join(f"book: {fault}" for fault in sorted(set(faults))))


if __name__ == "__main__":
    main(sys.argv[1])
