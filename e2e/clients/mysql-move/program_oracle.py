"""Runs generated stored programs on MySQL 8.4 and on TIDEGATE_BIN, and compares rows, counts and error numbers.

Odd seeds run through the replica. Triggers note their order in a table. A failure is shrunk to a short script.
"""

import argparse
import re
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Generator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple, TypeVar

from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import MySql, mysql8
from harness.servers import QUIET
from harness.sizes import first_seed, repeat, sized
from moving import Outcome, outcome
from random_programs import RESET, Grammar, Step, without_identical_rows

T = TypeVar("T")
MYSQL = ("--local-infile=ON",)
# After this time, the shortest script so far is reported.
SHRINKING_SECONDS = 30
COUNTED = ("INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD", "EXECUTE", "CREATE TABLE copied", "CREATE TEMPORARY")
# A statement that both reject for its syntax, or for a missing table or routine, tests nothing.
REJECTIONS = ("error 1064", "error 1146", "error 1305")
# The engine checks foreign keys when a statement ends, so another fault of that statement is reported first.
OVERTAKEN = [([f"error {ours}"], [f"error {theirs}"]) for ours in (1062, 3819) for theirs in (1451, 1452)]


class Difference(NamedTuple):
    kind: str
    # It ends with the statement that differs.
    script: list[Step]
    detail: str

    def __str__(self) -> str:
        lines = [f"{sql}//" + (f" -- The file holds {file!r}." if file else "") for sql, file in self.script]
        return "\n".join([f"-- {self.kind}", "DELIMITER //", *lines, self.detail])


class Comparison:
    def __init__(self, port: int, reference_port: int) -> None:
        self.ports = port, reference_port
        self.counts: Counter[str] = Counter()
        self.cases: Counter[str] = Counter()

    def of_seed(self, seed: int) -> Difference | None:
        script = Grammar(seed).script()
        found = self.difference(script)
        if found and re.fullmatch(r"(REPLACE|LOAD|EXECUTE).*: success here, success on MySQL", found.kind):
            self.counts["scripts repeated without identical rows"] += 1
            self.cases = Counter(excused=1)
            return self.difference(without_identical_rows(script))
        return found

    def difference(self, script: list[Step]) -> Difference | None:
        with ExitStack() as stack:
            both = [stack.enter_context(closing(answers(port, script))) for port in self.ports]
            for at, ((ours, message), (theirs, their_message)) in enumerate(zip(*both, strict=True)):
                self.counts[ending(theirs)] += 1
                # Unlike equality, the text tells 1.0 from 1.00.
                if repr(ours) != repr(theirs) and (ours, theirs) not in OVERTAKEN:
                    verb = re.split(r" [^A-Z]", script[at].sql)[0]
                    kind = f"{verb}: {ending(ours)} here, {ending(theirs)} on MySQL"
                    detail = f"-- here    {ours} {message}\n-- MySQL   {theirs} {their_message}"
                    return Difference(kind, script[: at + 1], detail)
                is_rejected = ending(theirs) in REJECTIONS
                self.cases["excused" if (ours, theirs) in OVERTAKEN else "skipped" if is_rejected else "compared"] += 1
        return None

    def shrunk(self, found: Difference) -> Difference:
        """Cuts out statements, and then the lines of bodies."""
        deadline = time.monotonic() + SHRINKING_SECONDS

        def fails(script: list[Step]) -> bool:
            nonlocal found
            again = self.difference(script) if time.monotonic() < deadline else None
            if again and again.kind == found.kind and len(again.script) == len(script):
                found = again
            return found is again

        def cut_body(at: int) -> None:
            before, (step, *after) = found.script[:at], found.script[at:]
            cut(step.sql.split("\n"), lambda lines: fails([*before, Step("\n".join(lines)), *after]))

        for _ in range(2):
            cut(found.script, fails)
            for at in range(len(found.script)):
                cut_body(at)
        return found


def cut(items: list[T], fails: Callable[[list[T]], bool]) -> None:
    """Removes ever shorter runs of items while the rest fails. The last item stays."""
    for size in 32, 12, 5, 2, 1:
        for end in range(len(items) - 1, size - 1, -size):
            if fails(rest := items[: end - size] + items[end:]):
                items = rest


def answers(port: int, script: list[Step]) -> Generator[tuple[Outcome, str], None, None]:
    with MySql(port, local_infile=True) as session, tempfile.NamedTemporaryFile() as file:
        session.script(*RESET)
        for sql, contents in script:
            if contents:
                Path(file.name).write_text(contents)
            results, message = outcome(session, sql.replace("{file}", file.name))
            kept = [it for it in results if sql.startswith(COUNTED) or not isinstance(it, int)]
            yield kept, message


def ending(results: Outcome) -> str:
    return results[-1] if results and isinstance(results[-1], str) else "success"


def check_cases(cases: Counter[str]) -> None:
    require_compared(cases, skipped_percent_max=10, excused_percent_max=2)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=first_seed(0), help="the first; by default TIDEGATE_SEED")
    parser.add_argument("--seeds", type=int, default=sized(2, 10, 100), help="run at least so many")
    parser.add_argument("--minutes", type=float, default=0, help="run at least so long")
    parser.add_argument("--keep-going", action="store_true", help="shrink one failure of each kind, and list the rest")
    options = parser.parse_args()
    failed: dict[str, list[int]] = defaultdict(list)
    counts: Counter[str] = Counter()
    cases: Counter[str] = Counter()
    with mysql8(*MYSQL) as theirs, checked_pair(QUIET, "--synchronous=normal") as nodes:
        seed, end = options.seed, time.monotonic() + 60 * options.minutes
        while (seed < options.seed + options.seeds or time.monotonic() < end) and (options.keep_going or not failed):
            comparison = Comparison(nodes[seed % 2].mysql_port, theirs.mysql_port)
            found = comparison.of_seed(seed)
            counts += comparison.counts
            cases += comparison.cases
            if found:
                if found.kind not in failed:
                    print(f"-- {repeat(seed)}\n{comparison.shrunk(found)}\n", flush=True)
                failed[found.kind].append(seed)
            nodes.check_nodes()
            seed += 1
    print(f"seeds {options.seed} to {seed - 1}:", ", ".join(f"{n} {kind}" for kind, n in counts.most_common()))
    for kind, seeds in failed.items():
        print(f"{len(seeds):6} FAILED {kind}; seeds {seeds[:8]}")
    if not failed:
        check_cases(cases)
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
