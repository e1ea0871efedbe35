"""Finds faults in the HTML of the book: dead references, requests to other hosts, and text that was not rendered."""

import functools
import html
import os
import re
from collections import Counter
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

WORD = re.compile(r"[A-Za-z]+")
# Comments, targets of links, languages of code blocks and line breaks are not meant to be shown.
MARKUP = re.compile(r"<!--.*?-->|\]\([^)\s]+\)|\n\[[^\]\n]+\]: \S+|```\w+|<br>", re.DOTALL)


def lost_words(markdown: str, rendered: Path) -> list[str]:
    """Returns the words that a page does not show, such as one taken for a tag or a surplus cell of a table."""
    return list(Counter(WORD.findall(html.unescape(MARKUP.sub(" ", markdown)))) - parse(rendered).words)


def dead_references(book: Path) -> Iterator[str]:
    for file in book.rglob("*.html"):
        for tag, reference in parse(file).references:
            if fault := fault_of_reference(book, file, tag, reference):
                yield f"{file.relative_to(book)}: {reference} {fault}"


def fault_of_reference(book: Path, file: Path, tag: str, reference: str) -> str | None:
    url = urlsplit(reference)
    if url.scheme or url.netloc:
        return None if tag == "a" else "would be fetched from outside; add the file to the repository"
    target = Path(os.path.normpath(file.parent / unquote(url.path))) if url.path else file
    if not (target.is_relative_to(book) and target.is_file()):
        return "is not a file of the book; link to a file of the repository"
    if url.fragment and target.suffix == ".html" and unquote(url.fragment) not in parse(target).anchors:
        return "names no heading"
    return None


class Page(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.references: set[tuple[str, str]] = set()
        self.words: Counter[str] = Counter()
        self.in_main = False

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.in_main |= tag == "main"
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src"):
                self.references.add((tag, value))
            elif value and name == "alt":
                self.handle_data(value)

    def handle_endtag(self, tag: str) -> None:
        self.in_main &= tag != "main"

    def handle_data(self, data: str) -> None:
        if self.in_main:
            self.words.update(WORD.findall(data))


@functools.cache
def parse(file: Path) -> Page:
    page = Page()
    page.feed(file.read_text(encoding="utf-8"))
    return page
