"""Requires each case of conversions.py to give the answers of MySQL 8. See README.md."""

import re
import sys
from collections import Counter
from collections.abc import Callable

from conversions import Case, sample, setup
from harness.cases import require_compared
from harness.copies import checked_pair
from harness.mysql import MYSQL8, MySql8, mariadb
from harness.sizes import first_seed, repeat, sized
from scripts import CHECKS_MAX, Clients

# This collation is MariaDB's nearest to the default of MySQL 8.
COLLATION = "utf8mb4_uca1400_nopad_ai_ci"
# docs/mysql-reference.md allows error 1235 for these comparisons.
REFUSED = [{"BIT", "TIME"}, *({"YEAR", other} for other in ("DATE", "DATETIME", "TIMESTAMP", "TIME"))]
NUMBER = r"(?:TINYINT|INT|BIGINT|DECIMAL|FLOAT|DOUBLE|BIT|YEAR|-?\d)"
DAY = r"(?:DATE|TIMESTAMP)"
TIME = r"TIME\b"
# The cases with these names may have MariaDB's answers, because MySQL's are of no use to a program.
EXCUSES = {
    "MySQL prints the branches of a choice with their own scales, or as bytes": rf"choose: {NUMBER}.* to {NUMBER}",
    "MySQL compares a TIME with another type as text or as a double": rf"(?:compare|in|choose): .*\b{TIME}",
    "MySQL compares a date with a column of numbers as a double": rf"(?:compare|in): (?:{NUMBER}.* to {DAY}|{DAY}.* to {NUMBER})",
    "Some of MySQL's plans drop the time of a string beside a DATE": r"compare: (?:DATE to VARCHAR|VARCHAR.* to DATE$)",
    "MySQL reads no year in a subquery's column": r"in: .*YEAR",
    "MySQL refuses a query that compares a date with no date": rf"compare: (?:'|0x).* to {DAY}",
    "MySQL refuses a default that MariaDB's dumps have": rf"default: (?:.* to TEXT|{DAY} ')",
    "MySQL refuses a default with another error": r"default: '.* to DECIMAL",
    "MySQL refuses the fraction of a number that is stored as a date": rf"store strict: DECIMAL.* to {DAY}",
    "Without strict mode, another substitute replaces a value that does not fit": (
        rf"(?:alter|cast|store lax): .* to (?:{TIME}|SET|ENUM)|(?:alter|cast): {NUMBER}.* to {DAY}"
    ),
    "MySQL copies a date to a number with a time of zeros, or as no year": rf"(?:alter|store \w+): {DAY}.* to {NUMBER}",
    "MySQL takes an empty string for a TIME, and a TIME's number for a BIT": (
        rf"store \w+: (?:(?:''|TEXT) to {TIME}|{TIME}.* to BIT)"
    ),
}


def excuse(name: str) -> str | None:
    return next((reason for reason, pattern in EXCUSES.items() if re.match(pattern, name)), None)


def is_refused(name: str) -> bool:
    types = re.match(r"(?:compare|in): (\w+).* to (\w+)", name)
    return types is not None and set(types.groups()) in REFUSED


def answers(port: int, cases: list[Case], check: Callable[[], object] = lambda: None) -> dict[str, str]:
    """Calls `check` in some of the cases that write, before their last statement removes the rows."""
    clients, found = Clients(port), {}
    for statement in setup():
        clients.answer(statement)
        assert not clients.last_error, clients.last_error
    drops = [name for name, lines in cases if lines[-1].startswith("DROP TABLE")]
    checked = drops[:: len(drops) // CHECKS_MAX + 1]
    for name, (*lines, last) in cases:
        results = [clients.answer(line) for line in lines]
        if name in checked:
            check()
        found[name] = "; ".join(" ".join(rows) for rows in [*results, clients.answer(last)])
    clients.close()
    return found


def main() -> int:
    if not MYSQL8.exists():
        print("MySQL 8.4 is not installed: run .ci/install")
        return 77
    # The file in `cases` has seed 1.
    seed = first_seed(2)
    print(repeat(seed))
    cases = sample(seed, sized(100, 1000, None))
    with mariadb("--character-set-server=utf8mb4", f"--collation-server={COLLATION}") as first, MySql8() as second:
        second.admit_app()
        maria, mysql = answers(first.mysql_port, cases), answers(second.mysql_port, cases)
    counts: Counter[str] = Counter()
    for at in 0, 1:
        with checked_pair() as copies:
            for name, ours in answers(copies[at].mysql_port, cases, copies.check_nodes).items():
                if ours == mysql[name]:
                    counts["compared"] += 1
                elif (ours == maria[name] and excuse(name)) or (is_refused(name) and ours == "error 1235"):
                    counts["excused"] += 1
                else:
                    counts.update(["compared", "wrong"])
                    # The runner matches each such line with the known faults of the manifest.
                    print(f"AssertionError: [{name}] gives [{ours}] on the {('primary', 'replica')[at]}")
                    print(f"  MariaDB [{maria[name]}]\n  MySQL   [{mysql[name]}]", flush=True)
    require_compared(counts, skipped_percent_max=0, excused_percent_max=12)
    return 1 if counts["wrong"] else 0


if __name__ == "__main__":
    sys.exit(main())
