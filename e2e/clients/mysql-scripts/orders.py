"""Generates statements whose result shows the order of rows that nothing else orders."""

from random import Random

KEYS = ["PRIMARY KEY (id)", "PRIMARY KEY (code)", "PRIMARY KEY (g, id)", "PRIMARY KEY (code, id)", "UNIQUE KEY (code)"]
# MySQL's priority queue and its indexes break ties in other ways, so no statement has both ORDER BY and LIMIT, or an index.
READS = [
    "SELECT id FROM t{where} ORDER BY {key}",
    "SELECT id, n FROM t{where} LIMIT {count}",
    "SELECT id, n FROM t{where} LIMIT 2, {count}",
    "SELECT (SELECT n FROM t{where} LIMIT 1)",
    "SELECT GROUP_CONCAT(n) FROM t{where}",
    "SELECT GROUP_CONCAT(code ORDER BY {key}) FROM t{where}",
    "SELECT id, ROW_NUMBER() OVER (ORDER BY {key}), n FROM t{where} ORDER BY id",
    "SELECT id, LAG(n) OVER (PARTITION BY g ORDER BY {key}) FROM t{where} ORDER BY id",
]
WRITES = [
    "INSERT INTO copy (n) SELECT n FROM t{where}",
    "INSERT INTO copy (n) SELECT n FROM t{where} ORDER BY {key}",
    "UPDATE t SET n = n + 100{where} LIMIT {count}",
    "DELETE FROM t{where} LIMIT {count}",
    "UPDATE t SET n = (@rank := @rank + 1){where}",
]


def case(draw: Random) -> list[str]:
    ids = draw.sample(range(1, 40), 9)
    codes = draw.sample(["a", "B", "c", "D", "e", "F", "g", "H", "é1", "Z", "m"], 9)
    rows = ", ".join(
        f"({id_}, '{code}', {draw.randint(1, 3)}, {draw.randint(1, 2)}, {at})"
        for at, (id_, code) in enumerate(zip(ids, codes, strict=True))
    )
    columns = "id BIGINT NOT NULL, code VARCHAR(9) NOT NULL, g INT NOT NULL, k INT, n INT"
    statements = [
        "DROP TABLE IF EXISTS t, copy",
        f"CREATE TABLE t ({columns}, {draw.choice(KEYS)})",
        "CREATE TABLE copy (id INT AUTO_INCREMENT PRIMARY KEY, n INT)",
        f"INSERT INTO t VALUES {rows}",
        "SET @rank = 0",
    ]
    for form in [*draw.sample(READS, 5), draw.choice(WRITES)]:
        where = draw.choice([" WHERE n >= 0", " WHERE k = 1", " WHERE n <> 3"])
        statements.append(form.format(where=where, key=draw.choice(["k", "k DESC", "n % 2"]), count=draw.randint(1, 4)))
    return [*statements, "SELECT * FROM t ORDER BY id", "SELECT * FROM copy ORDER BY id"]
