"""Generates strict writes that convert a string which may be no number and no date."""

from random import Random

STRINGS = ["''", "'n/a'", "'12abc'", "'7'", "'2024-01-05'", "'2024-01-05 later'"]
# A comparison refuses these constants, although they look like dates.
NO_DAYS = ["'0000-00-00'", "'2024-00-05'", "'2024-02-31'"]
COMPARISONS = ["d >= {value}", "at < {value}", "d NOT IN ({value})", "d BETWEEN '2020-01-01' AND {value}"]
# Each condition converts `{value}`, which is a constant or a column.
CONDITIONS = [
    *["d >= {value}", "d = {value}", "at < {value}", "{value} <> d", "d BETWEEN {value} AND '2030-01-01'"],
    *["n = {value}", "n < {value} + 1", "{value} * 2 > n", "DATE({value}) < d", "YEAR({value}) > n"],
    *["DATEDIFF(d, {value}) > 0", "CAST({value} AS SIGNED) = n", "CAST({value} AS CHAR(1)) = '7'", "ABS({value}) > 1"],
    *["INET_ATON({value}) IS NULL", "UNHEX({value}) IS NULL"],
]
WRITES = [
    "DELETE FROM t WHERE {condition}",
    "DELETE FROM t WHERE id = 1 AND {condition}",
    "DELETE FROM t WHERE id = 1 OR {condition}",
    "UPDATE t SET n = n + 1 WHERE {condition}",
    "UPDATE t SET n = ({condition})",
    "INSERT INTO copy SELECT id FROM t WHERE {condition}",
    "INSERT INTO copy SELECT id FROM (SELECT id, {condition} AS unread FROM t) x",
]


def case(draw: Random) -> list[str]:
    rows = ", ".join(f"({at}, {at * 3}, '2024-0{at}-05', '2024-01-0{at} 10:00', {draw.choice(STRINGS)})" for at in (1, 2))
    statements = [
        "DROP TABLE IF EXISTS t, copy",
        "CREATE TABLE t (id INT PRIMARY KEY, n INT, d DATE, at DATETIME, s VARCHAR(20))",
        "CREATE TABLE copy (id INT)",
        f"INSERT INTO t VALUES {rows}",
    ]
    for _ in range(6):
        write = draw.choice(WRITES)
        value = "s" if "unread" in write else draw.choice(["s", draw.choice(STRINGS)])
        condition = draw.choice(CONDITIONS).format(value=value)
        if "WHERE {condition}" in write and draw.random() < 0.2:
            condition = draw.choice(COMPARISONS).format(value=draw.choice(NO_DAYS))
        write = write.format(condition=condition)
        statements += ["BEGIN", write, "SELECT id, n FROM t UNION ALL SELECT id, 0 FROM copy ORDER BY 1, 2", "ROLLBACK"]
    return statements
