"""Makes cases that repeat one form of a statement with other numbers, so that its plan was made for earlier ones."""

import random
from collections.abc import Callable, Iterator
from typing import NamedTuple

from conversions import Case

RUNS = 8
STRICT, LAX = "STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO", ""
COMPARISONS = ["=", "<>", "<", "<=", ">", ">=", "<=>"]
OPERATORS = ["+", "-", "*", "/", "%", "DIV"]
# A plan serves the numbers of one scale with up to 5, 8 or 14 digits. Longer numbers stay in the text.
DIGITS = [(1, 2), (1, 5), (1, 5), (6, 8), (9, 14), (15, 20)]
EDGES = [
    *(2**bits + step for bits in (7, 8, 15, 16, 23, 24, 31, 32, 53, 63, 64) for step in (-1, 0, 1)),
    *(10**digits + step for digits in (1, 2, 3, 4, 5, 8, 9, 12, 14, 15, 18, 19) for step in (-1, 0)),
    *(1, 2, 3, 5, 69, 70, 1901, 2024, 2155, 101112, 8385959, 20240229, 20240229101112),
]


class Type(NamedTuple):
    name: str
    # The table of a case has these values, and a NULL.
    values: str


# These can hold every number below 100 whose sign they allow.
PLAIN_TYPES = [
    Type("TINYINT", "0 1 -3 127 -128"),
    Type("SMALLINT UNSIGNED", "0 1 5 256 65535"),
    Type("INT", "0 1 -3 99999 2147483647 -2147483648"),
    Type("INT UNSIGNED", "0 1 5 100000000 4294967295"),
    Type("BIGINT", "0 1 -3 99999999999999 9223372036854775807 -9223372036854775808"),
    Type("BIGINT UNSIGNED", "0 1 5 9223372036854775808 18446744073709551615"),
    Type("DECIMAL(5,2)", "0 1 -2.5 0.01 999.99 -999.99"),
    Type("DECIMAL(12,3)", "0 1 -2.5 99999.999 999999999.999"),
    Type("DECIMAL(15,0)", "0 1 -3 99999999 999999999999999"),
    Type("DECIMAL(10,4) UNSIGNED", "0 1 2.5 0.0001 999999.9999"),
    Type("DECIMAL(30,10)", "0 1 -2.5 0.0000000001 99999999999999.0000000001 -9223372036854775809"),
    Type("FLOAT", "0 1 -2.5 0.1 16777216"),
    Type("DOUBLE", "0 1 -2.5 0.1 99999999999999"),
    Type("FLOAT(7,2)", "0 1 -2.5 0.1 999.99"),
    Type("DOUBLE(12,3)", "0 1 -2.5 0.1 999999999.999"),
    Type("VARCHAR(12)", "'0' '1' '-2.5' '1.0' '1.50' '99999999'"),
    Type("TEXT", "'0' '1' '-2.5' '5x' '100000000000000'"),
    Type("VARBINARY(24)", "'0' '1' '-2.5' '1.0' '99999'"),
]
TYPES = [
    *PLAIN_TYPES,
    Type("YEAR", "0 1901 1970 2001 2024 2155"),
    Type("BIT(16)", "0 1 5 256 65535"),
    Type("ENUM('5','1','x')", "'5' '1' 'x'"),
    Type("DATE", "'2024-02-29' '2000-01-01' '1999-12-31'"),
    Type("DATETIME", "'2024-02-29T10:11:12' '2024-02-29' '1999-12-31T23:59:59'"),
    Type("TIME", "'00:00:00' '00:00:01' '-00:00:03' '10:11:12' '838:59:59'"),
    Type("JSON", "'0' '1' '-2.5' '99999'"),
]
# `{n}` is a number, `{is}` a comparison and `{op}` an operator. The text `s` shows the scale and digits of a result.
CONDITIONS = {
    "compare": "SELECT id FROM t WHERE c {is} {n} ORDER BY id",
    "between": "SELECT id FROM t WHERE c BETWEEN {n} AND {n} ORDER BY id",
    "outside": "SELECT id FROM t WHERE c NOT BETWEEN {n} AND {n} OR k {is} {n} ORDER BY id",
    "constants": "SELECT id FROM t WHERE c {is} {n} {op} {n} ORDER BY id",
    "computed": "SELECT id FROM t WHERE c {is} k {op} {n} ORDER BY id",
    "operand": "SELECT id FROM t WHERE k {is} c {op} {n} ORDER BY id",
    "join": "SELECT a.id, b.id FROM t a LEFT JOIN t b ON b.id = a.id AND b.c {is} a.k {op} {n} ORDER BY 1",
}
UPSERT = "INSERT INTO t (id, k) VALUES ({id}, {id}) ON DUPLICATE KEY UPDATE"
ASSIGNMENTS = {
    "set": "UPDATE t SET c = {n} WHERE id = {id}",
    "change": "UPDATE t SET c = c {op} {n} WHERE id = {id}",
    "store": "UPDATE t SET c = k {op} {n} WHERE id = {id}",
    "show": "UPDATE t SET s = c {op} {n} WHERE id = {id}",
    "nested": "UPDATE t SET s = ({n} {op} c) {op} {n} WHERE id = {id}",
    "upsert": UPSERT + " c = c {op} {n}",
    "upsert with :=": UPSERT + " k := k + {id}, c := {n}",
    "upsert of values": UPSERT + " c = VALUES(k) {op} {n}",
    "insert": "INSERT INTO t (id, c) VALUES (10 + {run}, {n})",
    # No row is replaced by an equal one, which Tidegate counts twice.
    "replace": "REPLACE INTO t (id, c, s) VALUES ({id}, {n}, {run})",
}


def is_left_out(form: str, column: str, text: str, mode: str) -> bool:
    """Returns true for a form in which Tidegate can differ from MariaDB whatever its plan. README.md lists them."""
    is_stored = form in ASSIGNMENTS and " s = " not in text
    operators = set(text.split()) & set(OPERATORS)
    if column in ("DATE", "DATETIME", "TIME"):
        return is_stored or form in ("constants", "computed", "join")
    if column.startswith(("FLOAT", "DOUBLE", "VAR", "TEXT", "JSON")) and operators & {"*", "/", "%"}:
        is_text = not is_stored or not column.startswith(("FLOAT", "DOUBLE"))
        if form in ASSIGNMENTS and is_text:
            return True
    if column == "YEAR":
        return "DIV" in operators
    if column.endswith("UNSIGNED"):
        return is_stored and "/" in operators
    return is_stored and (column == "JSON" or (column == "BIT(16)" and mode == STRICT))


def numbers(draw: random.Random, column: Type) -> Callable[[], str]:
    """Returns a source of numbers, most of which are so alike that they share a plan."""
    usual = draw.choice(DIGITS), draw.choice([0, 0, 0, 1, 2, 3, 6])
    stored = [it for it in column.values.replace("'", "").split() if it.lstrip("-").replace(".", "").isdigit()]

    def number() -> str:
        (least, most), scale = usual if draw.random() < 0.8 else (draw.choice(DIGITS), draw.randrange(5))
        if stored and draw.random() < 0.15:
            return draw.choice(stored)
        edge = draw.choice([it for it in EDGES if least <= len(str(it)) <= most])
        digits = draw.randint(least, most)
        whole = draw.choice([edge, edge, draw.randrange(10 ** (digits - 1), 10**digits), 0 if least == 1 else edge])
        fraction = draw.choice(["", "9" * scale, "5", str(draw.randrange(10**scale))]).ljust(scale, "0")
        return draw.choice(["", "", "-"]) + (f"{whole}.{fraction}" if scale else str(whole))

    return number


def expressions(draw: random.Random) -> Case:
    while True:
        column, mode = draw.choice(TYPES), draw.choice([STRICT, LAX])
        form, text = draw.choice([*CONDITIONS.items(), *ASSIGNMENTS.items()])
        for mark, choices in ("{is}", COMPARISONS), ("{op}", OPERATORS):
            while mark in text:
                text = text.replace(mark, draw.choice(choices), 1)
        if not is_left_out(form, column.name, text, mode):
            break
    values = [*column.values.split(), "NULL"]
    key = ", KEY (c)" if column.name not in ("TEXT", "JSON") and draw.random() < 0.4 else ""
    rows = ", ".join(f"({at}, {it}, {[0, 1, -3, 7, 99999][at % 5]})" for at, it in enumerate(values))
    lines = [
        f"SET sql_mode = '{mode}'",
        f"CREATE TABLE t (id INT PRIMARY KEY, c {column.name}, k INT, s VARCHAR(99){key})",
        f"INSERT INTO t (id, c, k) VALUES {rows}",
    ]
    first, *parts = text.split("{n}")
    sources = [numbers(draw, column) for _ in parts]
    for run in range(RUNS):
        line = first + "".join(source() + part for source, part in zip(sources, parts, strict=True))
        lines.append(line.format(id=draw.randrange(len(values)), run=run))
        if form in ASSIGNMENTS:
            lines.append("SELECT * FROM t ORDER BY id")
    return f"{form}: {column.name}", [*lines, "DROP TABLE t"]


def cells(draw: random.Random, column: str) -> Callable[[], str]:
    """Returns a source of values that fit a column of `inserts`. Each statement has another mixture."""
    nulls, negatives, fractions = (draw.choice([0, 0, 0.02, 0.4]) for _ in range(3))
    if draw.random() < 0.05:
        nulls = 1

    def cell() -> str:
        if draw.random() < nulls:
            return "NULL"
        sign = "-" if draw.random() < negatives and "UNSIGNED" not in column else ""
        whole = draw.randrange(10**18 if "BIGINT" in column and draw.random() < 0.1 else 100)
        return sign + (f"{whole}.{draw.choice(['25', '75', '0', '125'])}" if draw.random() < fractions else str(whole))

    return cell


def inserts(draw: random.Random, count: int) -> Case:
    verb, mode = draw.choice(["INSERT", "INSERT IGNORE", "REPLACE"]), draw.choice([STRICT, LAX])
    ids = draw.choice(["given", "made", "mixed"])
    columns = [it.name for it in draw.sample(PLAIN_TYPES, 3)]
    a, b, c = columns
    has_trigger = draw.random() < 0.3
    lines = [
        f"SET sql_mode = '{mode}'",
        f"CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, n INT NOT NULL DEFAULT 7, a {a}, b {b}, c {c})",
    ]
    if has_trigger:
        lines.append("CREATE TABLE audit (id INT, n INT)")
        lines.append("CREATE TRIGGER noted AFTER INSERT ON t FOR EACH ROW INSERT INTO audit VALUES (NEW.id, NEW.n)")
    for run in range(2 if count > 300 else 4):
        sources = [cells(draw, it) for it in columns]
        # MariaDB reserves ids that it does not use. Each statement therefore follows a row with a far greater id.
        base = 100_000 * (run + 1)
        lines.append(f"INSERT INTO t (id) VALUES ({base})")
        rows = []
        for at in range(count):
            is_given = ids == "given" or (ids == "mixed" and draw.random() < 0.5)
            given = str(base - 1 - at if ids == "mixed" else base + 1 + at)
            made = "NULL" if run % 2 else draw.choice(["NULL", "0"])
            rows.append([given if is_given else made, str(draw.randint(-9, 99)), *(it() for it in sources)])
        fault = draw.choice(["", "", "NULL", "2147483648", "-2147483648.75", "'x'", "duplicate"])
        late = rows[-1 - draw.randrange(count // 8 + 1)]
        if fault == "duplicate":
            # MariaDB reports the id of the last row even if it ignores that row.
            (rows[-2] if late is rows[-1] and count > 1 and "IGNORE" in verb else late)[0] = str(base)
        elif fault:
            late[1] = fault
        lines.append(f"{verb} INTO t VALUES " + ", ".join(f"({', '.join(row)})" for row in rows))
        # A statement that fails changes LAST_INSERT_ID() on the other servers, but not on Tidegate.
        if (not fault or "IGNORE" in verb) and any(row[0] in ("NULL", "0") for row in rows):
            lines.append("SELECT LAST_INSERT_ID()")
        lines.append(f"SELECT * FROM t WHERE id > {base - 50_000} ORDER BY id")
    if has_trigger:
        lines += ["SELECT * FROM audit ORDER BY id, n", "DROP TABLE audit"]
    name = f"{verb} of {count} rows: {ids} ids" + (", trigger" if has_trigger else "")
    return name, [*lines, "DROP TABLE t"]


def replaced_nulls(draw: random.Random) -> Iterator[str]:
    """A REPLACE must not store the default for a NULL, however that is given."""
    yield f"SET sql_mode = '{STRICT}'"
    yield "CREATE TABLE t (id INT PRIMARY KEY, n DECIMAL(5,2) NOT NULL DEFAULT 7)"
    before = draw.choice(["", "(2, -2.5), "])
    yield f"PREPARE replacing FROM 'REPLACE INTO t VALUES {before}(1, ?)'"
    for is_null in False, True, False, True:
        number = f"{draw.randint(-99, 99)}.5"
        value = "NULL" if is_null else number
        yield f"SET @n = {value}"
        cases = value, "@n", "@n + 1.5", f"NULLIF({number}, {number if is_null else 0})"
        for line in "EXECUTE replacing USING @n", *(f"REPLACE INTO t VALUES {before}(1, {it})" for it in cases):
            yield from ("INSERT INTO t VALUES (1, 200)", line, "SELECT * FROM t ORDER BY id", "DELETE FROM t")
    yield "DROP TABLE t"


def case(seed: int) -> Case:
    draw = random.Random(seed)
    if seed % 50 == 0:
        name, lines = "REPLACE with NULL", list(replaced_nulls(draw))
    elif seed % 5 == 0:
        name, lines = inserts(draw, 2500 if seed % 100 == 25 else draw.choice([1, 2, 2, 2, 129, 129, 300]))
    else:
        name, lines = expressions(draw)
    return f"seed {seed}, {name}", lines
