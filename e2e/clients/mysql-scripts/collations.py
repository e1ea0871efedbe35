"""Writes a script of tables with collations, keys and foreign keys, and of statements on strings that are alike."""

import argparse
import random
from collections.abc import Iterator

COLLATIONS = ["bin", "bin", "0900_bin", "general_ci", "unicode_ci", "0900_ai_ci", "0900_as_cs"]
TEXTS = ["", " ", "e", "e ", "e  ", "E", "é", "É ", "e f", "ef", "e_", "f", "f ", "жук", "ЖУК "]
MEMBERS = ["'f', 'e', 'G'", "'f', 'é', 'ef', 'жук'", "'ef', 'e_', 'E'"]
RULES = [
    *["KEY (s)", "KEY (s, t)", "KEY (t), KEY (s(1))", "UNIQUE (s)", "UNIQUE (s(2))", "UNIQUE (t, s(2))", "x INT"],
    *["CHECK (s <> 'e')", "CHECK (s <> t)", "CHECK (s NOT IN ('', 'f'))"],
    "UNIQUE ((LEFT(s, 2)))",
]
# MySQL 8.4 runs this comment. Tidegate announces an earlier version, so it skips the hint and uses its indexes.
UNINDEXED = "/*!80400 USE INDEX () */"
# MySQL would seek in an index that pads otherwise than the comparison.
MATCHES = "SELECT GROUP_CONCAT(id ORDER BY id) FROM w {unindexed} WHERE"
CONDITIONS = [
    *["{c} {sign} {a}", "{a} {sign} {c}", "{c} {sign} {d}", "{c} IN ({a}, {b})", "{c} NOT IN ({a}, {b})"],
    *["{c} BETWEEN {a} AND {b}", "{c} LIKE {prefix}", "{c} LIKE {a}", "CONCAT({c}, ' ') {sign} {a}", "s = BINARY {a}"],
    *["{c} = {a} COLLATE utf8mb4_bin", "s = {a} COLLATE utf8mb4_0900_bin", "(s, t) {sign} ({a}, {b})"],
    *["NULLIF({c}, {a}) IS NULL", "STRCMP({c}, {a}) < 0", "CASE {c} WHEN {a} THEN 1 END", "LEAST(s, {a}) = s"],
]
QUERIES = [
    "SELECT id FROM w ORDER BY {c}{way}, id",
    "SELECT id FROM w ORDER BY {c}{way}, id LIMIT 1, 2",
    "SELECT MIN(id), COUNT(*) FROM w GROUP BY {c} ORDER BY 1",
    "SELECT COUNT(DISTINCT {c}), COUNT(DISTINCT s, t), COUNT(DISTINCT CONCAT(t, s)) FROM w",
    "SELECT COUNT(*) FROM (SELECT DISTINCT {c} FROM w) d",
    "SELECT COUNT(*) FROM (SELECT s FROM w {set} SELECT {d} FROM w) d",
    "SELECT COUNT(*) FROM (SELECT {a} {set} SELECT s FROM w) d",
    "SELECT GROUP_CONCAT(id ORDER BY s{way}, id) FROM w",
    "SELECT id, RANK() OVER (ORDER BY s), COUNT(*) OVER (PARTITION BY s) FROM w ORDER BY id",
    # MySQL would lose rows in a key on a prefix whose collation counts case.
    "SELECT COUNT(*) FROM w {unindexed} JOIN w v {unindexed} ON w.{c} {sign} v.{d}",
    "SELECT COUNT(*) FROM (SELECT CONCAT(s, ' ') k FROM w LIMIT 99) d JOIN w ON k = {c}",
    "SELECT id FROM w WHERE {c} IN (SELECT {d} FROM w WHERE id < 5) ORDER BY id",
    "SELECT id FROM w WHERE s >= ALL (SELECT t FROM w WHERE id < 4) ORDER BY id",
    # By its index alone, MySQL would compare the numbers of an ENUM.
    "SELECT id FROM w WHERE {c} = (SELECT {extreme}({c}) FROM w {unindexed}) ORDER BY id",
    "WITH RECURSIVE r (k) AS (SELECT s FROM w WHERE id < 4 UNION SELECT s FROM w, r WHERE t = k) SELECT SUM(1) FROM r",
]
WRITES = [
    *["INSERT {into}", "REPLACE {into}", "INSERT {into} ON DUPLICATE KEY UPDATE t = {a}"],
    "UPDATE w SET s = {a} WHERE id = {n}",
]
ACTIONS = ["CASCADE", "CASCADE", "CASCADE", "SET NULL", "RESTRICT"]
LINKED_WRITES = [
    *["DELETE FROM top WHERE id = {n}", "DELETE FROM p WHERE k = {a}", "DELETE FROM c WHERE id = {n}"],
    *["REPLACE INTO top VALUES ({n})", "REPLACE INTO p VALUES ({n}, {a}, 1)", "UPDATE p SET k = {a} WHERE id = {n}"],
    "INSERT INTO p VALUES ({n}, {a}, 1) ON DUPLICATE KEY UPDATE k = VALUES(k)",
    "UPDATE p SET k = CONCAT(k, 'x') WHERE id < {n} ORDER BY id",
    *["INSERT INTO g VALUES (9, {a})", "INSERT IGNORE INTO g VALUES (9, {a})", "UPDATE g SET k = {a} WHERE id = {n}"],
]


def filled(draw: random.Random, form: str) -> str:
    a, b, other = (f"'{draw.choice(TEXTS)}'" for _ in range(3))
    return form.format(
        unindexed=UNINDEXED,
        a=a,
        b=b,
        c=draw.choice("sste"),
        d=draw.choice("ste"),
        n=draw.randint(1, 5),
        prefix=a[:-1] + "%'",
        sign=draw.choice(["=", "=", "<=>", "<>", "<", "<=", ">", ">="]),
        way=draw.choice(["", " DESC"]),
        set=draw.choice(["UNION", "EXCEPT", "INTERSECT"]),
        extreme=draw.choice(["MIN", "MAX"]),
        into=f"INTO w (id, s, t, e) VALUES ({draw.randrange(14)}, {b}, {other}, {draw.randint(1, 3)})",
    )


def one_table(draw: random.Random, collation: str) -> Iterator[str]:
    kind = draw.choice(["CHAR", "VARCHAR"])
    yield (
        f"CREATE TABLE w (id INT PRIMARY KEY, s VARCHAR(9), t {kind}(9), e ENUM({draw.choice(MEMBERS)}),"
        f" {draw.choice(RULES)}{draw.choice(['', ', KEY (e)'])}) COLLATE {collation}"
    )
    for _ in range(14):
        yield filled(draw, draw.choice(WRITES))
    yield "SELECT id, s, t, e FROM w ORDER BY id"
    for _ in range(10):
        yield filled(draw, f"{MATCHES} {draw.choice(CONDITIONS)}")
        yield filled(draw, draw.choice(QUERIES))
    yield "DROP TABLE w"


def linked_tables(draw: random.Random, collation: str) -> Iterator[str]:
    def key(column: str, parent: str) -> str:
        actions = f"ON DELETE {draw.choice(ACTIONS)} ON UPDATE {draw.choice(ACTIONS)}"
        return f"FOREIGN KEY ({column}) REFERENCES {parent} {actions}"

    yield "CREATE TABLE top (id INT PRIMARY KEY)"
    yield "INSERT INTO top VALUES (1), (2), (3), (4), (5)"
    yield "SET foreign_key_checks = 0"
    for name, rest, values in [
        ("p", f"UNIQUE, up INT, {key('up', 'top (id)')}", "{a}, {n}"),
        ("c", f"UNIQUE, {key('k', 'p (k)')}", "{a}"),
        ("g", f"NULL, {key('k', 'c (k)')}", "{a}"),
    ]:
        yield f"CREATE TABLE {name} (id INT PRIMARY KEY, k VARCHAR(9) {rest}) COLLATE {collation}"
        yield f"INSERT IGNORE INTO {name} VALUES " + ", ".join(f"({n}, {filled(draw, values)})" for n in range(1, 8))
    yield "DELETE FROM c WHERE k NOT IN (SELECT k FROM p)"
    yield "DELETE FROM g WHERE k NOT IN (SELECT k FROM c)"
    yield "SET foreign_key_checks = 1"
    for _ in range(6):
        yield "BEGIN"
        yield filled(draw, draw.choice(LINKED_WRITES)) + " /* or refused */"
        yield "SELECT " + ", ".join(f"(SELECT GROUP_CONCAT(id, k ORDER BY id) FROM {name})" for name in "pcg")
        yield "ROLLBACK"
    yield "DROP TABLE g, c, p, top"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=8, help="so many cases of each kind")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    draw = random.Random(arguments.seed)
    print("-- Written by collations.py.")
    for _ in range(arguments.count):
        for case in one_table, linked_tables:
            print("", *case(draw, f"utf8mb4_{draw.choice(COLLATIONS)}"), sep="\n")


if __name__ == "__main__":
    main()
