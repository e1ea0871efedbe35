"""Tables whose contents or indexes could depend on the processor, with writes and reads for them."""

import random

MATHS = (
    *(f"{name}(x)" for name in ("sin", "cos", "tan", "atan", "exp", "ln", "log2", "log10", "sqrt", "asinh", "degrees")),
    *(f"{name}(x / 100)" for name in ("asin", "acos", "atanh", "sinh", "cosh", "tanh")),
    *("acosh(x + 1)", "pow(x, 1.7)", "atan2(x, 1.7)", "log(3, x)", "mod(x, 0.7)", "x * 1.1 + 0.3", "round(x, 5)"),
)
COLLATIONS = ("0900_ai_ci", "0900_as_ci", "general_ci", "swedish_ci", "turkish_ci", "bin")
WORDS = ("café", "Cafe", "CAFÉ", "straße", "strasse", "Ångström", "İzmir", "zoo ", "ÿes", "Ωμέγα", "東京都", "🌊", "running")
EDGES: tuple[str, ...] = ("0.0", "-0.0", "5e-324", "2.2250738585072014e-308", "1.7976931348623157e308", "9e999", "-9e999")
EDGES += ("9e999 - 9e999", "9223372036854775808.0", "-9223372036854777856.0", "0.1 + 0.2", "'1e-7'")
DIMENSIONS = 19
# Few: emulated and not optimized, a node is hundreds of times slower.
ROWS = len(EDGES)

SQLITE_SCHEMA = (
    "CREATE TABLE number (id INTEGER PRIMARY KEY, x REAL, wave AS (sin(x) * exp(-x)) STORED, size AS (ln(x) + x * x))",
    f"CREATE INDEX number_all ON number (size, wave, {', '.join(MATHS)})",
    "CREATE INDEX number_partial ON number (x) WHERE cos(x) > 0.5",
    "CREATE TABLE edge (id INTEGER PRIMARY KEY, x REAL, whole AS (CAST(x AS INTEGER)), said AS (CAST(x AS TEXT)))",
    "CREATE INDEX edge_all ON edge (x, whole, said, x - x, printf('%.17g', x))",
    "CREATE TABLE note (id INTEGER PRIMARY KEY, text TEXT)",
    *(f"CREATE INDEX note_{name} ON note (text COLLATE {name})" for name in ("binary", "nocase", "rtrim")),
    "CREATE VIRTUAL TABLE stems USING fts5(text, tokenize = 'porter unicode61')",
    "CREATE VIRTUAL TABLE parts USING fts5(text, tokenize = 'trigram')",
    f"CREATE TABLE point (id INTEGER PRIMARY KEY, v F32_BLOB({DIMENSIONS}))",
    "CREATE INDEX point_near ON point (libsql_vector_idx(v))",
    f"CREATE INDEX point_angle ON point (vector_distance_cos(v, vector32('{list(range(DIMENSIONS))}')))",
)
MYSQL_SCHEMA = (
    "CREATE TABLE word (id INT PRIMARY KEY, "
    + "".join(f"c_{name} VARCHAR(80) COLLATE utf8mb4_{name}, KEY (c_{name}), " for name in COLLATIONS)
    + "FULLTEXT (c_0900_ai_ci))",
    "CREATE TABLE item (id INT PRIMARY KEY, x DOUBLE, f FLOAT, price DECIMAL(30, 12), big BIGINT UNSIGNED, doc JSON,"
    + " grown DOUBLE AS (POW(x, 1.7) + LN(x)) STORED, KEY (grown), KEY (price), KEY ((LOG10(x))))",
)


def vector(choices: random.Random) -> str:
    return f"vector32('{[choices.uniform(-1, 1) for _ in range(DIMENSIONS)]}')"


def phrase(choices: random.Random) -> str:
    return f"'{' '.join(choices.sample(WORDS, 3))}'"


def churn(table: str, key: str, columns: str, values: list[str], change: str, turn: int) -> list[str]:
    """Adds rows, and changes and deletes rows of all turns, whose index entries must be found for that."""
    rows = ", ".join(f"({turn * ROWS + at}, {row})" for at, row in enumerate(values))
    return [
        f"INSERT INTO {table} ({key}, {columns}) VALUES {rows}",
        f"UPDATE {table} SET {change} WHERE {key} % 5 = {turn}",
        f"DELETE FROM {table} WHERE {key} % 7 = {turn}",
    ]


def sqlite_writes(turn: int) -> list[str]:
    choices = random.Random(turn)
    writes = churn("number", "id", "x", [repr(choices.uniform(0, 100)) for _ in range(ROWS)], "x = sqrt(x)", turn)
    writes += churn("edge", "id", "x", list(EDGES), "x = -x", turn)
    writes += churn("point", "id", "v", [vector(choices) for _ in range(ROWS)], f"v = {vector(choices)}", turn)
    for table in ("note", "stems", "parts"):
        writes += churn(table, "rowid", "text", [phrase(choices) for _ in range(ROWS)], "text = upper(text)", turn)
    return writes


def mysql_writes(turn: int) -> list[str]:
    choices = random.Random(turn)
    columns = [f"c_{name}" for name in COLLATIONS]
    words = [", ".join(phrase(choices) for _ in columns) for _ in range(ROWS)]
    capitals = ", ".join(f"{column} = UPPER({column})" for column in columns)
    numbers = (choices.uniform(1, 100) for _ in range(ROWS))
    items = [f"{x}, {x}, {x:.12f}, {choices.getrandbits(63)}, '[{x}]'" for x in numbers]
    return [
        *churn("word", "id", ", ".join(columns), words, capitals, turn),
        *churn("item", "id", "x, f, price, big, doc", items, "x = x / 3, price = price * 3", turn),
    ]


SQLITE_READS = (
    f"SELECT *, {', '.join(MATHS)} FROM number ORDER BY size, id",
    "SELECT sum(wave), avg(size) FROM number",
    "SELECT id, quote(x), whole, said FROM edge ORDER BY x, id",
    *(f"SELECT * FROM note ORDER BY text COLLATE {name}, id" for name in ("binary", "nocase", "rtrim")),
    "SELECT rowid, rank, highlight(stems, 0, '[', ']') FROM stems('cafe OR run') ORDER BY rank, rowid",
    "SELECT rowid, rank FROM parts('東京都') ORDER BY rank, rowid",
    "SELECT id, hex(v), vector_extract(v) FROM point ORDER BY id",
    f"SELECT id FROM vector_top_k('point_near', {vector(random.Random(99))}, 10)",
)
MYSQL_READS = (
    *(f"SELECT id, c_{name} FROM word ORDER BY c_{name}, id" for name in COLLATIONS),
    *(f"SELECT id FROM word WHERE c_{name} BETWEEN 'cafe' AND 'straße' ORDER BY id" for name in COLLATIONS),
    "SELECT id, MATCH (c_0900_ai_ci) AGAINST ('cafe') FROM word WHERE MATCH (c_0900_ai_ci) AGAINST ('cafe') ORDER BY id",
    "SELECT *, ROUND(x, 7), COT(x), CRC32(doc), SHA2(doc, 256) FROM item ORDER BY grown, id",
    "SELECT SUM(price), AVG(x) FROM item",
)
