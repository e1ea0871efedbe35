"""Writes a script of tables with keys on prefixes, checks and generated columns, and of writes against them."""

import argparse
import random
from collections.abc import Iterator

COLLATIONS = [f"utf8mb4_{name}" for name in ("general_ci", "unicode_ci", "0900_ai_ci", "0900_bin")]
TEXTS = ["''", "' '", "'e'", "'é'", "'É'", "'e '", "'abc1'", "'ABC2'", "'ábc'", "'ab'", "'ab x'", "'жук'", "'ЖУКИ'"]
VALUES = {
    "s": TEXTS,
    "t": [*TEXTS, "NULL"],
    "b": ["x'00'", "x'0001'", "x'000102'", "x'000103'", "x'ff00'", "'é1'", "'é2'", "NULL"],
    "u": ["0", "1", "7", "4294967295", "NULL"],
    "w": ["0", "3", "9223372036854775808", "18446744073709551614", "18446744073709551615"],
    "n": ["-9223372036854775808", "-2", "0", "1", "5", "9223372036854775807", "NULL"],
    "d": ["0", "-1.5", "1234567890123456.01", "1234567890123456.02", "-1234567890123456.01"],
}
KEYS = ["s(1)", "s(3)", "t(2)", "b(2)", "s(2), u", "n, t(3)", "s(1), g", "t(1), b(1)", "g(2)"]
# Where one of these overflows, MySQL calls it violated and IGNORE skips the row. Tidegate refuses the statement.
OVERFLOWING = ["u - 5 < 100", "w - u >= 0", "n + 1 > n", "n * 2 <> 2", "ABS(n) > 0", "u + n <> 1", "w + 1 > 1"]
CHECKS = [
    *["s <> 'é'", "s <> ''", "s IN ('e', 'abc', 'жук', 'ab')", "s < 'f'", "s <> t", "t BETWEEN 'a' AND 'É'"],
    *["NULLIF(s, 'E') IS NOT NULL", "COALESCE(t, s) <> 'жук'", "CASE s WHEN 'e' THEN u > 0 ELSE 1 END = 1"],
    *["LENGTH(s) < 5", "CHAR_LENGTH(t) <> 3", "b <> x'ff00'", "b < 'é2'"],
    *OVERFLOWING,
    *["w < 18446744073709551615", "w > n", "d <> 1234567890123456.01", "d < 1234567890123456.02", "d < w"],
]


def write(draw: random.Random, ignores: bool) -> str:
    def row() -> str:
        return f"({draw.randrange(12)}, {', '.join(draw.choice(values) for values in VALUES.values())})"

    column = draw.choice(list(VALUES))
    change = f"{column} = {draw.choice(VALUES[column])}"
    into = f"INTO c (id, {', '.join(VALUES)}) VALUES {row()}"
    update = f"c SET {change} WHERE id = {draw.randrange(12)}"
    forms = [f"INSERT {into}"] * 3 + [f"INSERT {into}, {row()}", f"REPLACE {into}", f"UPDATE {update}"]
    forms.append(f"INSERT {into} ON DUPLICATE KEY UPDATE {change}")
    return draw.choice(forms + [f"INSERT IGNORE {into}, {row()}", f"UPDATE IGNORE {update}"] * ignores)


def case(draw: random.Random) -> Iterator[str]:
    check = draw.choice(CHECKS)
    rules = [f"CONSTRAINT ck CHECK ({check})", f"UNIQUE KEY k ({draw.choice(KEYS)})"]
    if draw.random() < 0.2:
        rules[1] = f"PRIMARY KEY (s({draw.randint(1, 3)}))"
    id_key = "UNIQUE KEY (id)" if rules[1].startswith("PRIMARY") else "PRIMARY KEY (id)"
    draw.shuffle(rules)
    later = rules.pop() if draw.random() < 0.4 else "x INT"
    yield (
        "CREATE TABLE c (id INT NOT NULL, s VARCHAR(9) NOT NULL, t TEXT, b VARBINARY(9), u INT UNSIGNED,"
        " w BIGINT UNSIGNED, n BIGINT, d DECIMAL(20,2), g VARCHAR(20) AS (CONCAT(t, s)) STORED,"
        f" {id_key}, {', '.join(rules)}) COLLATE {draw.choice(COLLATIONS)}"
    )
    for change in [f"ADD {later}", draw.choice(["FORCE", "MODIFY s VARCHAR(12) NOT NULL", "MODIFY u BIGINT"]), None]:
        yield from (write(draw, check not in OVERFLOWING) for _ in range(6))
        yield f"ALTER TABLE c {change}" if change else "SELECT * FROM c ORDER BY id"
    yield "DROP TABLE c"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=20, help="so many tables")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    draw = random.Random(arguments.seed)
    print("-- Written by constraints.py.")
    for _ in range(arguments.count):
        print("", *case(draw), sep="\n")


if __name__ == "__main__":
    main()
