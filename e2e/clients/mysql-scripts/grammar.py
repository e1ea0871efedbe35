"""Generates statements from MySQL's grammar of types, variables, locking clauses, WITH and foreign keys.

Each case ends by dropping what it has made. `grammar_oracle.py` compares the answers with MySQL 8.4.
"""

from collections.abc import Callable
from functools import partial
from random import Random

from conversions import Case

INTEGERS = ["TINYINT", "INT1", "SMALLINT", "INT2", "MEDIUMINT", "MIDDLEINT", "INT3"]
INTEGERS += ["INT", "INTEGER", "INT4", "BIGINT", "INT8"]
DOUBLES = ["DOUBLE", "DOUBLE PRECISION", "REAL", "FLOAT8", "FLOAT", "FLOAT4"]
CHARS = ["CHAR", "CHARACTER"]
VARCHARS = ["VARCHAR", "VARCHARACTER", "CHAR VARYING", "CHARACTER VARYING"]
CHARSETS = ["utf8", "utf8mb3", "utf8mb4", "latin1", "ascii", "binary"]
DESCRIPTION = (
    "SELECT DATA_TYPE, COLUMN_TYPE LIKE '%unsigned%', COLUMN_TYPE LIKE '%zerofill', NUMERIC_SCALE, CHARACTER_SET_NAME, "
    "COLLATION_NAME, IF(DATA_TYPE LIKE '%char' OR DATA_TYPE LIKE '%binary', CHARACTER_MAXIMUM_LENGTH, 0) "
    "FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = 't' AND COLUMN_NAME <> 'id'"
)


def maybe(random: Random, *texts: str) -> str:
    return random.choice(["", random.choice(texts)])


def number_type(random: Random) -> str:
    name = random.choice(
        [
            random.choice(INTEGERS) + maybe(random, "(2)"),
            random.choice(["DECIMAL", "DEC", "NUMERIC", "FIXED"]) + maybe(random, "(7)", "(7, 2)"),
            random.choice(DOUBLES) + maybe(random, "(7, 2)"),
            random.choice(["FLOAT(10)", "FLOAT4(30)"]),
        ]
    )
    return " ".join([name, *random.choices(["SIGNED", "UNSIGNED", "ZEROFILL"], k=random.randrange(3))])


def charset(random: Random) -> str:
    named = f"{random.choice(['CHARSET', 'CHARACTER SET', 'CHAR SET'])} {random.choice(CHARSETS)}"
    either = random.choice([named, named, "ASCII", "UNICODE"])
    collations = ["binary", "utf8_unicode_ci", "utf8mb4_bin"]
    forms = ["", "BYTE", "BINARY", either, f"BINARY {either}", f"{either} BINARY"]
    return random.choice([*forms, f"COLLATE {random.choice(collations)}"])


def string_type(random: Random) -> str:
    char, varchar = random.choice(CHARS), random.choice(VARCHARS)
    size = random.choice([0, 63, 64, 255, 256, 16383, 16384, 65535, 65536, 16777216])
    national = [f"NATIONAL {char}", "NCHAR", "NCHAR(3)", f"NATIONAL {varchar}(3)", "NVARCHAR(3)"]
    national += ["NCHAR VARCHAR(3)", "NCHAR VARYING(3)"]
    texts = ["TINYTEXT", "TEXT", f"TEXT({size})", "MEDIUMTEXT", "LONGTEXT", "LONG", f"LONG {varchar}"]
    return random.choice(
        [
            f"{random.choice([char, f'{char}(3)', f'{varchar}(3)'])} {charset(random)}",
            f"{random.choice(texts)} {charset(random)}",
            random.choice(national) + maybe(random, " BINARY"),
            random.choice(["BINARY", "VARBINARY(3)", "LONG VARBINARY", f"BLOB({size})"]),
        ]
    )


def types(random: Random) -> list[str]:
    is_number = random.random() < 0.35
    kind = number_type(random) if is_number else string_type(random)
    name = random.choice(["c", "fixed", "national", "`long`"])
    column = f"{name} {kind}{maybe(random, ' NULL', ' DEFAULT NULL')}"
    options = maybe(random, " CHARSET binary", " CHARSET utf8", " COLLATE utf8_unicode_ci", " CHARSET latin1")
    word = maybe(random, "COLUMN ")
    other, clause = random.choice(
        [
            (f", {column}", ""),
            ("", f"ADD {word}{column}"),
            ("", f"ADD {word}({column})"),
            (f", {name} INT", f"MODIFY {word}{column}"),
            (", old INT", f"CHANGE {word}old {column}"),
        ]
    )
    lines = [f"CREATE TABLE t (id INT PRIMARY KEY{other}){options}", *([f"ALTER TABLE t {clause}"] if clause else [])]
    lines += [DESCRIPTION, f"INSERT INTO t VALUES (1, {'-1' if is_number else repr('a')})", "INSERT INTO t VALUES (2, '7')"]
    # Bytes that are no text are stored only in the binary types.
    if "binary" in kind or "BYTE" in kind:
        lines += ["INSERT INTO t VALUES (3, 0xFF)", f"SELECT HEX({name}) FROM t ORDER BY id"]
    return [*lines, f"SELECT {name} {'+ 0' if is_number else '= 7'} FROM t WHERE id = 2", "DROP TABLE t"]


def variable(random: Random, name: str) -> str:
    name = random.choice([name, name.upper()])
    quotes = "`'\"" if set(name) & set(" ,=`'\"") else random.choice([[""], "`'\""])
    quote = random.choice(quotes)
    return f"@{quote}{name.replace(quote, 2 * quote) if quote else name}{quote}"


def variables(random: Random) -> list[str]:
    name = random.choice(["_p_0", "a.b", "$1", "a b", "a,b=c", "a`b", "'a'", 'a"b', "select"])
    x = partial(variable, random, name)
    equals, value = random.choice(["=", " = ", ":=", " := "]), random.randrange(100)
    setting = random.choice(
        [
            [f"SET {x()}{equals}{value}"],
            [f"SET @other{equals}0, {x()}{equals}{value} + 1"],
            [f"SELECT {value} INTO {x()}"],
            [f"SELECT {x()} := {value}"],
            ["CREATE PROCEDURE p(INOUT n INT) SET n = n + 1", f"SET {x()}{equals}{value}", f"CALL p({x()})"],
            [f"CREATE PROCEDURE p() SET {x()}{equals}{value}", "CALL p()"],
        ]
    )
    scope = random.choice(["@@", "@@session.", "@@LOCAL.", "SESSION ", ""])
    system = random.choice(["unique_checks", "`unique_checks`"])
    using = ["PREPARE s FROM 'SELECT ? + 0'", f"EXECUTE s USING {x()}", f"SET @other{equals}{x()}", "SELECT @other"]
    using += [f"SET {scope}{system}{equals}{value % 2}", f"SELECT @@{maybe(random, 'session.')}{system}"]
    return [*setting, f"SELECT {x()}", *using, f"SET {x()} = NULL", "DROP PROCEDURE IF EXISTS p"]


TABLES = [
    f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT)" if creates else f"INSERT INTO {name} VALUES (1, 2), (2, 3), (3, {n})"
    for n, name in enumerate("abc")
    for creates in (True, False)
]


def locks(random: Random) -> list[str]:
    join = random.choice(["JOIN", "STRAIGHT_JOIN", "CROSS JOIN", "INNER JOIN"])
    tables, names = random.choice(
        [
            ("", []),
            (" FROM DUAL", []),
            (" FROM a WHERE id = 1", ["a"]),
            (" FROM a, b AS `x` WHERE a.id = x.n AND a.id = 2", ["a", "x"]),
            (f" FROM a {join} (b, c) ON a.id = 1 AND b.id = 2 AND c.id = 3", ["a", "`b`", "tidegate.c"]),
        ]
    )
    random.shuffle(names)
    cut = random.randint(0, len(names))
    lists = [f" OF {', '.join(part)}" for part in (names[:cut], names[cut:]) if part] if random.random() < 0.7 else []
    clause = "".join(
        f" FOR {random.choice(['UPDATE', 'SHARE'])}{of}{maybe(random, ' NOWAIT', ' SKIP LOCKED')}" for of in lists or [""]
    )
    query = f"SELECT 1{maybe(random, ' + 1', ' AS n')}{tables}{maybe(random, ' LIMIT 1')}"
    query += random.choice([clause, clause, " LOCK IN SHARE MODE"])
    query = random.choice([query, query, f"({query})", f"SELECT ({query})", f"({query}) UNION ALL (SELECT 5)"])
    return [*TABLES, "BEGIN", query, "COMMIT", "DROP TABLE a, b, c"]


def with_writes(random: Random) -> list[str]:
    clause = random.choice(
        [
            "WITH w AS (SELECT id FROM b WHERE n > 1)",
            "WITH w (id) AS (SELECT n FROM a)",
            "WITH v AS (SELECT id + 1 AS k FROM c), w AS (SELECT k AS id FROM v WHERE k <> '3')",
            "WITH RECURSIVE w (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM w WHERE id < 2)",
        ]
    )
    write = random.choice(
        [
            f"UPDATE {maybe(random, 'IGNORE ')}a SET n = n + 10 WHERE id IN (SELECT id FROM w)",
            "UPDATE a SET n = (SELECT MAX(x.id) FROM w x, w WHERE w.id = x.id) + '1'",
            "UPDATE a, w SET a.n = w.id + 20 WHERE a.id = w.id",
            "UPDATE a JOIN w AS x USING (id) SET a.n = 0",
            f"DELETE FROM a WHERE id IN (SELECT id FROM w){maybe(random, ' ORDER BY id DESC LIMIT 1')}",
            "DELETE a FROM a JOIN w ON a.id = w.id",
        ]
    )
    end = random.choice(["COMMIT", "ROLLBACK"])
    begin = random.choice(["BEGIN", "DO 0", "START TRANSACTION READ ONLY"])
    return [*TABLES, begin, f"{clause} {write}", end, "SELECT * FROM a ORDER BY id", "DROP TABLE a, b, c"]


def references(random: Random) -> list[str]:
    """A parent `p`, a child `a` that shares its key, and a child `b` of either or both."""
    kind, quote = random.choice([("INT", ""), ("VARCHAR(9)", "'")])
    names = random.sample(["k1", "k2", "k3"], 3)

    def value(number: int) -> str:
        return f"{quote}{number}{quote}"

    def key(column: str, parent: str, actions: list[str]) -> str:
        events = "".join(maybe(random, *(f" ON {it} {action}" for action in actions)) for it in ("DELETE", "UPDATE"))
        return f", CONSTRAINT {names.pop()} FOREIGN KEY ({column}) REFERENCES {parent} (id){events}"

    def rows(numbers: list[int], row: Callable[[int], str]) -> str:
        return ", ".join(f"({row(n)})" for n in random.sample(numbers, len(numbers)))

    actions = ["CASCADE", "CASCADE", "CASCADE", "NO ACTION"]
    shared = sorted(random.sample([1, 2, 3, 4], random.randint(1, 3)))
    parents = [random.choice(shared) for _ in range(random.randint(1, 2))]
    other = value(random.randint(1, 4))
    lines = [
        f"CREATE TABLE p (id {kind} PRIMARY KEY, n INT)",
        f"CREATE TABLE a (id {kind} PRIMARY KEY{key('id', 'p', actions)})",
        f"CREATE TABLE b (x {kind}, y {kind}{key('x', 'a', actions)}{key('y', 'p', [*actions, 'SET NULL'])})",
        f"INSERT INTO p VALUES {rows([1, 2, 3, 4], lambda n: f'{value(n)}, 0')}",
        f"INSERT INTO a VALUES {rows(shared, value)}",
        "INSERT INTO b VALUES " + rows(parents, lambda n: f"{value(n)}, {random.choice([value(n), value(n), other, 'NULL'])}"),
    ]
    one, ignore = value(random.randint(1, 4)), maybe(random, "IGNORE ")
    tests = [f"id = {one}", f"id >= {one}", f"id <= {one}", f"id + 0 IN (SELECT {one} UNION SELECT 9)"]
    tests += [f"(SELECT id + 0 = {one})", f"n = 0 AND NOT EXISTS (SELECT 1 FROM DUAL WHERE id <> {one})"]
    where = random.choice(["", *(f" WHERE {test}" for test in tests)])
    write = random.choice(
        [
            f"UPDATE p SET id = id - 1{where}",
            f"UPDATE {ignore}p SET id = id + 1{where} ORDER BY id DESC",
            f"UPDATE {ignore}p SET id = id + 4{where}",
            f"UPDATE p SET id = id + 4{where} ORDER BY id DESC LIMIT 1",
            f"UPDATE p SET id = {value(7)}{where} ORDER BY id LIMIT 1",
            f"UPDATE {ignore}b SET x = x + 1",
            f"UPDATE p SET id = id + 0, n = 1{where}",
            f"REPLACE INTO p VALUES ({one}, 1)",
            f"REPLACE INTO a SELECT id FROM p{where}",
            f"INSERT {ignore}INTO p VALUES ({one}, 1), ({value(9)}, 1) ON DUPLICATE KEY UPDATE id = id + 4",
            f"INSERT {ignore}INTO a VALUES ({one}), ({value(9)}) ON DUPLICATE KEY UPDATE id = id + 4",
            f"DELETE {ignore}FROM p{where}",
        ]
    )
    tables = ["SELECT * FROM p ORDER BY 1", "SELECT * FROM a ORDER BY 1", "SELECT * FROM b ORDER BY 1, 2"]
    return [*lines, write, *tables, "DROP TABLE b, a, p"]


def case(seed: int) -> Case:
    random = Random(seed)
    family = random.choice([types, types, types, variables, locks, with_writes, references, references, references])
    return f"{family.__name__} {seed}", family(random)
