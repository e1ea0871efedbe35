"""Seeded tables that are large and skewed enough for the planner to rewrite their statements."""

from dataclasses import dataclass, field
from random import Random

Value = int | float | str | bytes | None
Row = tuple[Value, ...]

TYPES = ["INTEGER", "INTEGER", "TEXT", "TEXT", "TEXT COLLATE NOCASE", "TEXT COLLATE RTRIM", "REAL", "NUMERIC", ""]
TYPES += ["BLOB", "COLLATE NOCASE"]
COLLATIONS = ["BINARY", "NOCASE", "RTRIM"]
MYSQL_COLLATIONS = ["utf8mb4_general_ci", "utf8mb4_bin", "utf8mb4_0900_ai_ci", "utf8mb4_unicode_ci", "utf8mb4_0900_bin"]
STEMS = ["ab", "ab", "abc", "a_", "z", "é", "a%", "Z@"]


@dataclass
class Table:
    """Every table begins with the unique `id`, the tenant `org`, a `flag`, and a column `k` of any type."""

    name: str
    columns: list[str]
    keys: list[list[str]]
    definitions: list[str]
    rows: list[Row]
    has_rowid: bool
    # A statement may name these indexes, which are not partial.
    indexes: list[str] = field(default_factory=list)

    def script(self) -> list[str]:
        rows = [f"({', '.join(map(literal, row))})" for row in self.rows]
        batches = (", ".join(rows[at : at + 100]) for at in range(0, len(rows), 100))
        return [*self.definitions, *(f"INSERT INTO {self.name} VALUES {it}" for it in batches)]


def literal(value: Value) -> str:
    if isinstance(value, bytes):
        return f"x'{value.hex()}'"
    return "NULL" if value is None else repr(value)


def variant(random: Random, value: Value) -> Value:
    """Returns a value that is equal to the given one under some affinities or collations only."""
    forms: list[Value] = [value]
    if isinstance(value, str):
        number = int(value) if value.isdecimal() else value.title()
        forms = [value.upper(), value.lower(), value + " ", value.rstrip(), value.encode(), number]
    elif isinstance(value, int | float):
        forms = [str(value), float(value), f"{value}.0", f"0{value}", value + 0.5, str(value).encode()]
    return random.choice(forms)


def column_values(random: Random, number: int, is_text: bool, is_mysql: bool) -> list[Value]:
    spread = random.choice([4, 30, 30, 200, 2000])
    values: list[Value] = []
    for _ in range(number):
        drawn = int(spread * random.random() ** 2)
        value: Value = f"{STEMS[drawn % len(STEMS)]}{drawn // 3 or ''}" if is_text else drawn
        if random.random() < 0.25:
            changed = variant(random, value)
            value = value if is_mysql and type(changed) is not type(value) else changed
        values.append(None if random.random() < 0.06 else value)
    return values


def generated_table(random: Random, number: int, is_mysql: bool, collation: str) -> Table:
    """Most texts of MySQL get the given collation, because texts of two collations can seldom be compared."""
    name, size = f"{'m' if is_mysql else 't'}{number}", int(random.triangular(300, 500 if is_mysql else 1500, 300))
    columns = ["id", "org", "flag", "k", f"a{number}", f"b{number}", f"c{number}"]
    kinds = TYPES
    if is_mysql:
        kinds = ["INT", *(f"VARCHAR(20) COLLATE {it}" for it in (collation, collation, collation, "utf8mb4_bin"))]
    types = ["INTEGER NOT NULL", "INTEGER NOT NULL", "INTEGER", *random.choices(kinds, k=4)]
    values: list[list[Value]] = [
        [*random.sample(range(1, size + 1), size)],
        [*random.choices([1, 2, 3, 4], [12, 5, 2, 1], k=size)],
        [*random.choices([0, 1, None], [20, 3, 1], k=size)],
    ]
    for kind in types[3:]:
        is_text = "CHAR" in kind if is_mysql else random.random() < (0.7 if "TEXT" in kind or "CASE" in kind else 0.1)
        values.append(column_values(random, size, is_text, is_mysql))
    primary = random.choice([["id"], ["org", "id"], ["org", "k", "id"], ["k", "id"]])
    if "k" in primary:
        values[3] = ["0" if it is None else it for it in values[3]]
    has_rowid = not is_mysql and random.random() < 0.75
    body = ", ".join(f"{column} {kind}" for column, kind in zip(columns, types, strict=True))
    suffix = "" if has_rowid or is_mysql else " WITHOUT ROWID"
    definitions = [f"CREATE TABLE {name} ({body}, PRIMARY KEY ({', '.join(primary)})){suffix}"]
    table = Table(name, columns, [primary], definitions, list(zip(*values, strict=True)), has_rowid)
    for at in range(random.randint(3, 6)):
        add_index(random, table, f"{name}_{at}", is_mysql)
    return table


def add_index(random: Random, table: Table, name: str, is_mysql: bool) -> None:
    key = random.choice([[], [], ["org"], ["org"], ["flag"], ["org", "flag"]])
    key += random.sample(table.columns[3:], random.randint(1, 2)) + random.choice([[], [], ["id"]])
    unique = "UNIQUE " if "id" in key and random.random() < 0.6 else ""
    parts, condition = list(key), ""
    if not is_mysql:
        parts = [it + (f" COLLATE {random.choice(COLLATIONS)}" if random.random() < 0.15 else "") for it in parts]
        if random.random() < 0.08:
            parts[-1] = f"lower({key[-1]})"
        if random.random() < 0.1:
            condition = random.choice([" WHERE flag = 1", f" WHERE {key[0]} IS NOT NULL"])
    parts = [it + (" DESC" if random.random() < 0.2 else "") for it in parts]
    table.definitions.append(f"CREATE {unique}INDEX {name} ON {table.name} ({', '.join(parts)}){condition}")
    table.keys.append(key)
    if not condition:
        table.indexes.append(name)


def generated_tables(random: Random, is_mysql: bool) -> list[Table]:
    collation = random.choice(MYSQL_COLLATIONS)
    return [generated_table(random, number, is_mysql, collation) for number in range(random.randint(3, 4))]
