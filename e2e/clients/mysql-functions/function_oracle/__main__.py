"""Compares generated calls of MySQL's functions with MySQL 8. See README.md."""

import argparse
import dataclasses
import json
import sys
import time
from collections import Counter

from harness.cases import require_compared
from harness.sizes import first_seed, repeat

from .calls import PLACES, Answer, Call, Difference, Row
from .client import Client
from .excuses import EXCUSABLE, excuse
from .families import FAMILIES, calls_of, rows_of
from .judge import FAILURES, is_given, reference, verdict
from .recorded import record


def compare(call: Call, place: str, row: Row, clients: list[Client]) -> Difference | None:
    ours, mysql = clients[0].answer(call, place), clients[2].answer(call, place)
    released = clients[3] if ours.error and len(clients) > 3 else None
    if verdict(call, place, ours, mysql) == "same":
        return None
    mariadb = clients[1].answer(call, place)
    theirs = reference(ours, mysql, mariadb)
    kind = verdict(call, place, ours, theirs)
    if released and is_given(call, released.answer(call, place), theirs):
        kind = "regressed"
    read = {name: row[name] for name in call.columns()}
    return None if kind == "same" else Difference(call, place, kind, read, ours, mariadb, mysql)


def shown(answer: Answer) -> str:
    return f"error {answer.error}" if answer.error else f"{answer.value!r:.90}" + ("", " notes", " warns")[answer.warns]


def run(options: argparse.Namespace) -> Counter[str]:
    clients = [Client(port) for port in (options.tidegate, options.mariadb, options.mysql, options.released) if port]
    counts: Counter[str] = Counter()
    reported: Counter[str] = Counter()
    seed, end = options.seed, time.monotonic() + options.seconds
    while seed == options.seed or time.monotonic() < end:
        rows = rows_of(seed)
        for client in clients:
            client.load(rows)
        for call in calls_of(seed, options.family, options.form):
            for place in PLACES:
                found = compare(call, place, rows[0], clients)
                reason = found and found.verdict in EXCUSABLE and excuse(found)
                counts[f"excused: {reason}" if reason else found.verdict if found else "same"] += 1
                if not found or reason:
                    continue
                if options.log:
                    print(json.dumps({"seed": seed, **dataclasses.asdict(found)}), file=options.log, flush=True)
                reported[call.form] += 1
                is_failure = found.verdict in FAILURES
                if is_failure or reported[call.form] <= options.reports:
                    print("AssertionError: " * is_failure, end="")
                    print(f"{found.verdict} in {repeat(seed)}, {place}: {call.statement(place)} {found.row or ''}")
                    print(f"    here {shown(found.ours)}; MariaDB {shown(found.mariadb)}; MySQL {shown(found.mysql)}")
        seed += 1
    print(f"seeds {options.seed} to {seed - 1}:", *(f"{n:9} {kind}" for kind, n in counts.most_common()), sep="\n")
    return counts


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    for server in "tidegate", "mariadb", "mysql":
        parser.add_argument(f"--{server}", type=int, metavar="PORT", required=server != "tidegate")
    parser.add_argument("--released", type=int, metavar="PORT", help="an earlier release, whose right answers bind")
    parser.add_argument("--record", action="store_true", help="write answers.jsonl")
    parser.add_argument("--seconds", type=float, default=0, help="the default runs one seed")
    parser.add_argument("--seed", type=int, default=first_seed(1))
    parser.add_argument("--family", choices=FAMILIES)
    parser.add_argument("--form", default="", metavar="REGEX")
    parser.add_argument("--reports", type=int, default=2, help="of refusals, for each form")
    parser.add_argument("--log", type=argparse.FileType("w"))
    options = parser.parse_args()
    if options.record:
        record(Client(options.mariadb), Client(options.mysql))
        return 0
    if not options.tidegate:
        parser.error("give --tidegate or --record")
    counts = run(options)
    if any(kind in FAILURES for kind in counts):
        return 1
    # The bounds hold for all forms together, and not for a few chosen ones.
    if not options.family and not options.form:
        excused = sum(number for kind, number in counts.items() if kind.startswith("excused"))
        cases = {"compared": counts["same"], "skipped": counts["refused"], "excused": excused}
        require_compared(cases, skipped_percent_max=5, excused_percent_max=5)
    return 0


sys.exit(main())
