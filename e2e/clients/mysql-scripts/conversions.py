"""Writes a script that converts each type to each other type, in each place of conversion. README.md has the usage."""

import argparse
import random
from collections.abc import Iterator

# Each type with three values: an ordinary one, one that other types can read, and an odd one.
TYPES = {
    "TINYINT": ("7", "24", "-128"),
    "INT": ("2", "20240305", "-101112"),
    "INT UNSIGNED": ("0", "101112", "4000000000"),
    "BIGINT": ("2024", "20240305101112", "-9007199254740993"),
    "DECIMAL(12,3)": ("2.5", "101112.25", "-0.004"),
    "FLOAT": ("2.5", "0.1", "-1e10"),
    "DOUBLE": ("2.5", "20240305", "-1.25e-3"),
    "BIT(16)": ("2", "12594", "0"),
    "YEAR": ("2024", "1999", "0"),
    "CHAR(30)": ("'b'", "'2024-03-05'", "'2.5'"),
    "VARCHAR(30)": ("'B'", "'2024-03-05 10:11:12.25'", "'7 up'"),
    "TEXT": ("''", "'10:11:12'", "'-24'"),
    "VARBINARY(30)": ("'b'", "'20240305'", "'2'"),
    "ENUM('b','a','7')": ("'b'", "'a'", "'7'"),
    "SET('b','a','7')": ("'b'", "'b,a'", "'7'"),
    "DATE": ("'2024-03-05'", "'1999-12-31'", "'2024-02-29'"),
    "TIME": ("'10:11:12'", "'00:00:07'", "'-101:00:00'"),
    "TIME(3)": ("'10:11:12.25'", "'00:00:02'", "'23:59:59.125'"),
    "DATETIME": ("'2024-03-05 10:11:12'", "'2024-03-05'", "'1999-12-31 23:59:59'"),
    "DATETIME(3)": ("'2024-03-05 10:11:12.25'", "'2024-03-05'", "'1999-12-31 00:00:07'"),
    "TIMESTAMP NULL": ("'2024-03-05 10:11:12'", "'2024-03-05'", "'1999-12-31 23:59:59'"),
}
CONSTANTS = [
    *("2", "-1", "24", "20240305", "101112", "2.5", "20240305101112.25", "2.5e0", "TRUE", "0x32"),
    *("'b'", "''", "'2'", "'2.5'", "'7 up'", "'2024-03-05'", "'2024-3-5 10:11:12.25'", "'10:11:12'"),
    *("DATE '2024-03-05'", "TIMESTAMP '2024-03-05 10:11:12'"),
]
CASTS = ["SIGNED", "DECIMAL(18,1)", "DOUBLE", "CHAR", "CHAR(3)", "BINARY", "DATE", "TIME", "TIME(2)", "DATETIME", "DATETIME(2)"]
MODES = {"strict": "STRICT_ALL_TABLES", "lax": ""}
COLUMNS = {name: f"c{at}" for at, name in enumerate(TYPES)}

Case = tuple[str, list[str]]


def stable(value: str, source: str, target: str) -> str:
    """A TIME becomes a date by way of the current day, which a recording cannot hold."""
    is_time = source in ("TIME", "TIME(3)")
    if is_time and target in ("DATE", "YEAR"):
        return f"{value} > 0"
    return f"CAST({value} AS TIME(3))" if is_time and target.startswith(("DATETIME", "TIMESTAMP")) else value


def of_columns(source: str, target: str) -> Iterator[Case]:
    x, y = COLUMNS[source], COLUMNS[target]
    tests = f"GROUP_CONCAT(a.{x} = b.{y}, a.{x} < b.{y} ORDER BY b.id)"
    yield "compare", [f"SELECT {tests} FROM s a, s b GROUP BY a.id ORDER BY a.id"]
    yield "in", [f"SELECT {x} IN (SELECT {y} FROM s WHERE id < 4) FROM s ORDER BY id"]
    if x <= y:
        either = stable(stable(f"IF(id < 3, {x}, {y})", source, target), target, source)
        yield "choose", [f"SELECT CONCAT({either}) FROM s ORDER BY id"]
    read = f"SELECT {stable(y, source, target)} FROM d ORDER BY id"
    for mode, flags in MODES.items():
        rows = [f"INSERT INTO d (id, {y}) SELECT id, {x} FROM s WHERE id = {row}" for row in (1, 2, 3)]
        yield f"store {mode}", [f"SET sql_mode = '{flags}'", *rows, read, "DELETE FROM d"]
    yield "alter", [
        "SET sql_mode = ''",
        f"CREATE TABLE a (id INT PRIMARY KEY, v {source})",
        f"INSERT INTO a SELECT id, {x} FROM s",
        f"ALTER TABLE a MODIFY v {target}",
        f"SELECT {stable('v', source, target)} FROM a ORDER BY id",
        "DROP TABLE a",
    ]


def of_constant(constant: str, target: str) -> Iterator[Case]:
    y = COLUMNS[target]
    yield "compare", [f"SELECT {y} = {constant}, {y} < {constant} FROM s ORDER BY id"]
    for mode, flags in MODES.items():
        insert = f"INSERT INTO d (id, {y}) VALUES (1, {constant})"
        yield f"store {mode}", [f"SET sql_mode = '{flags}'", insert, f"SELECT {y} FROM d", "DELETE FROM d"]
    yield "default", [
        "SET sql_mode = 'STRICT_ALL_TABLES'",
        f"CREATE TABLE a (id INT PRIMARY KEY, v {target} DEFAULT {constant})",
        "INSERT INTO a (id) VALUES (1)",
        "SELECT v FROM a",
        "DROP TABLE IF EXISTS a",
    ]


def cases() -> Iterator[Case]:
    for target in TYPES:
        for source in TYPES:
            yield from ((f"{place}: {source} to {target}", lines) for place, lines in of_columns(source, target))
        for constant in CONSTANTS:
            yield from ((f"{place}: {constant} to {target}", lines) for place, lines in of_constant(constant, target))
    for target in CASTS:
        for source, value in [*COLUMNS.items(), *zip(CONSTANTS, CONSTANTS, strict=True)]:
            cast = stable(f"CAST({value} AS {target})", source, target)
            yield f"cast: {source} to {target}", ["SET sql_mode = ''", f"SELECT {cast} FROM s ORDER BY id"]


def setup() -> list[str]:
    columns = ", ".join(f"{column} {name}" for name, column in COLUMNS.items())
    rows = ", ".join(f"({row + 1}, {', '.join(values[row] for values in TYPES.values())})" for row in range(3))
    return [
        "SET sql_mode = '', time_zone = '+00:00'",
        f"CREATE TABLE s (id INT PRIMARY KEY, {columns})",
        "CREATE TABLE d LIKE s",
        f"INSERT INTO s VALUES {rows}",
        "INSERT INTO s (id) VALUES (4)",
    ]


def sample(seed: int, count: int | None) -> list[Case]:
    return random.Random(seed).sample(list(cases()), count) if count else list(cases())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, help="only so many cases, chosen by the seed")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    print("-- Written by conversions.py.", *setup(), sep="\n")
    for name, lines in sample(arguments.seed, arguments.count):
        print("", f"-- {name}", *lines, sep="\n")


if __name__ == "__main__":
    main()
