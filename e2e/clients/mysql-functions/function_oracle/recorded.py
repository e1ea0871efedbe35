"""Records the servers' answers to a few seeds, and replays them on a pair."""

import json
import sys
from collections import Counter
from pathlib import Path

from harness.cases import require_compared
from harness.servers import pair

from .calls import PLACES, Answer, Call, Difference
from .client import Client
from .excuses import excuse
from .families import calls_of, rows_of
from .judge import reference, verdict

FILE = Path(__file__).parent.with_name("answers.jsonl")
REFUSALS = FILE.with_name("refusals.txt")
SEEDS = (1, 2)


def record(mariadb: Client, mysql: Client) -> None:
    with FILE.open("w") as file:
        for seed in SEEDS:
            for client in mariadb, mysql:
                client.load(rows_of(seed))
            for call in calls_of(seed):
                # A TIME that is read as a date is one of today.
                first, *others = (answers_at(now, call, mariadb, mysql) for now in (10**9, 1_735_603_200, 0))
                kept = first if all(first == other for other in others) else []
                print(json.dumps([call.sql, kept], ensure_ascii=False, separators=(",", ":")), file=file)


def answers_at(now: int, call: Call, *clients: Client) -> list[list[Answer]]:
    for client in clients:
        for cursor in client.cursors.values():
            cursor.execute(f"SET timestamp = {now}")
    return [list(dict.fromkeys(client.answer(call, place) for client in clients)) for place in PLACES]


def replay(ports: list[int], cases: Counter[str]) -> list[Difference]:
    """Each seed runs on another node."""
    lines = iter(FILE.read_text().split("\n"))
    wrong = []
    for seed, port in zip(SEEDS, ports, strict=True):
        client, rows = Client(port), rows_of(seed)
        client.load(rows)
        for call in calls_of(seed):
            sql, recorded = json.loads(next(lines))
            if sql != call.sql:
                sys.exit(f"{call.sql} has no recorded answer: record them again, as README.md says")
            cases["skipped"] += len(PLACES) - len(recorded)
            for place, answers in zip(PLACES, recorded, strict=False):
                ours, theirs = client.answer(call, place), [Answer(*answer) for answer in answers]
                row = {name: rows[0][name] for name in call.columns()}
                kind = verdict(call, place, ours, reference(ours, theirs[-1], theirs[0]))
                found = Difference(call, place, kind, row, ours, theirs[0], theirs[-1])
                cases[{"same": "compared", "refused": "skipped"}.get(found.verdict, "excused")] += 1
                if found.verdict == "refused" or (found.verdict != "same" and not excuse(found)):
                    wrong.append(found)
    return wrong


def main() -> bool:
    cases: Counter[str] = Counter()
    with pair() as (primary, replica):
        found = replay([primary.mysql_port, replica.mysql_port], cases)
        primary.converge()
    refused = {f"{it.place}: {it.call.sql}" for it in found if it.verdict == "refused"}
    pinned = set(REFUSALS.read_text().splitlines())
    differences = [str(it) for it in found if it.verdict != "refused"]
    differences += [f"refused, and not in {REFUSALS.name}: {line}" for line in sorted(refused - pinned)]
    differences += [f"in {REFUSALS.name}, and not refused: {line}" for line in sorted(pinned - refused)]
    print(*differences, f"{len(differences)} answers differ", sep="\n")
    if not differences:
        require_compared(cases, skipped_percent_max=2, excused_percent_max=4)
    return bool(differences)


if __name__ == "__main__":
    sys.exit(main())
