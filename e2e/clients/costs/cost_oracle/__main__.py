"""Finds the statements whose work grows with the table on a node of TIDEGATE_BIN, and not in SQLite or MariaDB."""

import argparse
import json
import os
import sys
from collections import Counter
from pathlib import Path
from random import Random

from harness.cases import require_compared
from harness.sizes import count, first_seed, seeds, sized

from . import known
from .applications import application_tables, schema_files
from .cases import sampled_cases
from .contents import Contents
from .generated import generated_table
from .measuring import Job, Servers, servers
from .plants import prove_oracle
from .report import print_failures, print_shares
from .tables import Protocol, Table
from .verdicts import Outcome, Verdict

ROWS = 1000
# The fixed run has these seeds, and so many cases for each table.
FIXED = {Protocol.HRANA: (range(12), 60), Protocol.MYSQL: (range(12), 36)}


def main() -> bool:
    options = parsed_options()
    with servers(*options.serve) as running:
        for protocol in options.protocol:
            prove_oracle(running, protocol)
        jobs = survey_jobs(running, options) if options.survey else fixed_jobs()
        outcomes = [it for job in running.measure(jobs) for it in job]
        listed = set() if options.survey else known.listed_kinds()
        failures = [it for it in outcomes if it.verdict == Verdict.WRONG]
        failures += [it for it in outcomes if it.verdict == Verdict.GROWS and it.kind not in listed]
        if options.log:
            options.log.write_text("".join(json.dumps(record(it)) + "\n" for it in outcomes))
        if not options.no_examples:
            print_failures(running, failures, options.scripts)
    print_shares(outcomes)
    print_counts(outcomes)
    return bool(failures) if options.survey else not matches_list(outcomes, failures, options.shrink_list)


def parsed_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="test", description=__doc__)
    parser.add_argument("--shrink-list", action="store_true", help="remove the repaired kinds from failing.txt")
    parser.add_argument("--survey", action="store_true", help="report every failure, with the tables of these options:")
    survey = [
        parser.add_argument("--tables", type=int, default=sized(4, 24, 96), help="take so many tables of each schema"),
        parser.add_argument("--schemas", type=path, nargs="+", default=[], help="read these files or directories"),
        parser.add_argument("--only", default="", help="take the applications' tables whose name has this text"),
        parser.add_argument("--cases", type=int, default=96, help="run at most so many cases for each table"),
        parser.add_argument("--rows", type=int, choices=range(1000, 30001, 1000), metavar="N", default=ROWS),
        parser.add_argument("--protocol", type=Protocol, nargs="+", choices=Protocol, default=list(Protocol)),
    ]
    parser.add_argument("--no-examples", action="store_true", help="leave out the reproductions")
    parser.add_argument("--scripts", type=path, help="write each reproduction to this directory, with its rows")
    parser.add_argument("--log", type=path, help="write each case to this file, as a line of JSON")
    parser.add_argument("--serve", action="append", default=[], metavar="FLAG", help="pass a flag to the node")
    options = parser.parse_args()
    if not options.survey and any(getattr(options, it.dest) != it.default for it in survey):
        parser.error("the fixed run has its own tables and cases; add --survey")
    if options.survey and options.shrink_list:
        parser.error("failing.txt describes the fixed run; leave out --survey")
    return options


def path(text: str) -> Path:
    return Path(os.environ.get("COSTS_CALLER", "."), text)


def fixed_jobs() -> list[Job]:
    """TIDEGATE_SEED and TIDEGATE_SIZE do not apply, because the list of failing kinds describes exactly these cases."""
    return [job(generated_table(it, seed), ROWS, cases) for it, (numbers, cases) in FIXED.items() for seed in numbers]


def survey_jobs(running: Servers, options: argparse.Namespace) -> list[Job]:
    tables: list[Table] = []
    for protocol in options.protocol:
        if not options.schemas:
            tables += [generated_table(protocol, seed) for seed in seeds(0, options.tables)]
        for file in schema_files(options.schemas, protocol):
            found = [it for it in application_tables(running, file, protocol, first_seed(0)) if options.only in it.name]
            tables += Random(first_seed(0)).sample(found, min(options.tables, len(found)))
    return [job(it, options.rows, options.cases) for it in tables]


def job(table: Table, rows: int, cases: int) -> Job:
    contents = Contents(table, rows)
    return Job(contents, sampled_cases(contents, cases))


def record(outcome: Outcome) -> dict[str, object]:
    sql, values = outcome.case.statement()
    return {
        "table": outcome.table.name,
        "kind": outcome.kind,
        "verdict": outcome.verdict,
        "sql": sql,
        "values": values,
        "ours": outcome.ours,
        "theirs": outcome.theirs,
        "difference": outcome.difference,
    }


def print_counts(outcomes: list[Outcome]) -> None:
    verdicts = Counter(it.verdict for it in outcomes)
    print(f"\n{len({(it.table.protocol, it.table.name) for it in outcomes})} tables:", end=" ")
    print(", ".join(f"{verdict} {verdicts[verdict]}" for verdict in Verdict))
    count("growing", verdicts[Verdict.GROWS])
    cases = {"skipped": verdicts[Verdict.SKIPPED], "excused": verdicts[Verdict.EXCUSED]}
    cases["compared"] = len(outcomes) - sum(cases.values())
    require_compared(cases, skipped_percent_max=1, excused_percent_max=20)


def matches_list(outcomes: list[Outcome], failures: list[Outcome], may_shrink: bool) -> bool:
    for verdict, kind in sorted({(it.verdict, it.kind) for it in failures}):
        print(f"FAILED ({verdict}): {kind}")
    repaired = known.repaired_kinds(outcomes)
    for kind in repaired:
        print(f"{'removed from' if may_shrink else 'FAILED, because it passes and is still in'} failing.txt: {kind}")
    if may_shrink:
        known.strike_out(repaired)
    elif repaired:
        print("Run the suite with --shrink-list to remove these kinds.")
    return not failures and (may_shrink or not repaired)


if __name__ == "__main__":
    sys.exit(main())
