"""Generates nested outer joins, JSON_TABLE, an UPDATE of several tables, and an upsert with a subquery."""

import json
from random import Random

JOINS = ["JOIN", "LEFT JOIN"]
SCALARS = [1, 2, 2.5, "3", "x", None, True, [1], {"k": 1}]
COLUMNS = [
    *["INT PATH '$.k'", "VARCHAR(9) PATH '$.k'", "JSON PATH '$.k'", "INT EXISTS PATH '$.k'", "FOR ORDINALITY"],
    *["DECIMAL(5,2) PATH '$.k' DEFAULT '9' ON EMPTY", "INT PATH '$.k' DEFAULT '-1' ON ERROR"],
]
CHANGES = [
    "UPDATE a {join} b ON a.k = b.id SET a.n = a.n + 1, b.n = b.id * 10{where}",
    "UPDATE a, b SET a.n = b.k, b.n = a.id WHERE a.id = b.id",
    "UPDATE a {join} b ON a.id = b.id {join} c ON c.id = b.id SET a.n = c.k, c.n = a.k, b.n = NULL{where}",
    "INSERT a (id, n) VALUES (1, 1), (9, 2), (9, 3) ON DUPLICATE KEY UPDATE n = (SELECT COUNT(*) FROM b WHERE k = a.k)",
]


def document(draw: Random) -> str:
    def item() -> dict[str, object]:
        members = {"k": draw.choice(SCALARS), "all": draw.choices([1, 2, 3], k=draw.randint(0, 2))}
        return {name: value for name, value in members.items() if draw.random() < 0.8}

    return json.dumps([item() for _ in range(draw.randint(0, 3))])


def json_table(draw: Random) -> str:
    columns = [f"c{at} {column}" for at, column in enumerate(draw.sample(COLUMNS, 2))]
    nested = draw.choice(["", ", NESTED PATH '$.all[*]' COLUMNS (at FOR ORDINALITY, one INT PATH '$')"])
    rows = f"JSON_TABLE(a.j, '$[*]' COLUMNS (r FOR ORDINALITY, {', '.join(columns)}{nested})) x"
    source = draw.choice([f"a, {rows}", f"a JOIN {rows} ON x.r <> a.k", f"a LEFT JOIN {rows} ON TRUE"])
    return f"SELECT a.id, x.* FROM {source} ORDER BY a.id, x.r" + ", x.at" * bool(nested)


def nested_join(draw: Random) -> str:
    """docs/mysql-reference.md lists the forms that are refused."""
    inner = f"(b {draw.choice(JOINS)} c ON c.k = b.id{draw.choice(['', ' AND c.id > 2'])})"
    conditions = ["a.k = b.id", "a.k = b.k", "a.id < b.id AND b.k > 1"]
    condition = draw.choice(conditions + ["a.id = c.k"] * ("LEFT" not in inner))
    sides = draw.sample(["a", inner], 2)
    return f"SELECT a.id, b.id, c.id FROM {sides[0]} {draw.choice(JOINS)} {sides[1]} ON {condition} ORDER BY 1, 2, 3"


def case(draw: Random) -> list[str]:
    statements = ["DROP TABLE IF EXISTS a, b, c"]
    for table in "abc":
        keys = [(id_, draw.choice(["1", "2", "3", "NULL"])) for id_ in draw.sample(range(1, 6), 3)]
        rows = ", ".join(f"({id_}, {k}, 0, '{document(draw)}')" for id_, k in keys)
        statements.append(f"CREATE TABLE {table} (id INT PRIMARY KEY, k INT, n INT, j JSON)")
        statements.append(f"INSERT INTO {table} VALUES {rows}")
    statements += [form(draw) for form in (json_table, nested_join) for _ in range(2)]
    where = draw.choice(["", " WHERE a.k > 1"])
    statements.append(draw.choice(CHANGES).format(join=draw.choice(JOINS), where=where))
    return statements + [f"SELECT id, k, n FROM {table} ORDER BY id" for table in "abc"]
