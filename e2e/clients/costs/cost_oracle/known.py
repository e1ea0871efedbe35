"""The kinds of cases that are known to fail on cost in the fixed run. The list can only shrink."""

from pathlib import Path

from .verdicts import Outcome, Verdict

PATH = Path(__file__).parent.with_name("failing.txt")


def listed_kinds() -> set[str]:
    return {it for it in PATH.read_text().splitlines() if it and not it.startswith("#")}


def repaired_kinds(outcomes: list[Outcome]) -> list[str]:
    return sorted(listed_kinds() - {it.kind for it in outcomes if it.verdict == Verdict.GROWS})


def strike_out(kinds: list[str]) -> None:
    PATH.write_text("".join(it for it in PATH.read_text().splitlines(keepends=True) if it.strip() not in kinds))
