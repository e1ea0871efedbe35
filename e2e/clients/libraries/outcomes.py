"""What the tests of a part did, and whether the library's list in `expected` says so."""

import re
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

EXPECTED = Path(__file__).resolve().with_name("expected")
MANUAL = EXPECTED.parents[3] / "docs/mysql-applications.md"


@dataclass
class Outcomes:
    """Skipped tests are in neither collection. A test fails if one of its subtests does."""

    ran: set[str] = field(default_factory=set)
    failures: dict[str, list[str]] = field(default_factory=dict)


def read_report(report: Path) -> Outcomes:
    outcomes = Outcomes()
    for case in ElementTree.parse(report).iter("testcase"):
        name = test_name(case)
        for failure in case.findall("failure") + case.findall("error"):
            outcomes.failures.setdefault(name, []).append(f"{failure.get('message', '')}\n{failure.text or ''}".strip())
        if name in outcomes.failures or case.find("skipped") is None:
            outcomes.ran.add(name)
    return outcomes


def test_name(case: ElementTree.Element) -> str:
    # SQLAlchemy appends the server's version to a class, and unittest a subtest's parameters to a test.
    group = re.sub(r"_mysql\+pymysql\w*|^Doctrine\.DBAL\.Tests\.Functional\.", "", case.get("classname", ""))
    name = re.sub(r"^(test\D\w*) [(\[].*", r"\1", case.attrib["name"], flags=re.DOTALL)
    return f"{group}: {name}"


def surprises(part: str, server: str, outcomes: Outcomes) -> Iterator[str]:
    """The server is `tidegate` or `mysql`."""
    library = part.partition("-")[0]
    parts = tomllib.loads((EXPECTED / f"{library}.toml").read_text())
    listed = listed_failures(parts[part], server)
    for test, messages in sorted(outcomes.failures.items()):
        if test not in listed:
            yield f"{test} failed, and is not listed"
        elif not all(any(words in message for words in listed[test]) for message in messages):
            yield f"{test} failed for another reason than the listed one"
    for test in sorted(listed.keys() - outcomes.failures.keys()):
        yield f"{test} passed: take it off the list" if test in outcomes.ran else f"{test} is listed, but did not run"
    if len(outcomes.ran) != parts[part]["ran"][server]:
        yield f"{len(outcomes.ran)} tests ran, and not {parts[part]['ran'][server]}"
    row = f"/{library}.toml) | {figure(parts, 'tidegate')} | {figure(parts, 'mysql')} |"
    if row not in MANUAL.read_text():
        yield f"the table in docs/{MANUAL.name} must have the figures of the list: {row}"


def listed_failures(part: dict[str, Any], server: str) -> dict[str, list[str]]:
    """Gives each test that must fail, with the words by which its failures are recognized."""
    listed: dict[str, list[str]] = {}
    for cause in part.get("failures", []):
        for test in cause["tests"] if server in cause.get("on", ["tidegate"]) else []:
            listed.setdefault(test, []).append(cause["message"])
    return listed


def figure(parts: dict[str, Any], server: str) -> str:
    ran = sum(it["ran"][server] for it in parts.values())
    return f"{ran - sum(len(listed_failures(it, server)) for it in parts.values()):,} of {ran:,}"
