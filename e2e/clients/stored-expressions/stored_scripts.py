"""Generates a table with stored expressions, and writes of awkward values to it, in the SQL of either protocol."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from random import Random


def forms(text: str) -> list[str]:
    return [form.strip() for form in text.split(";")]


@dataclass(frozen=True)
class Family:
    """Expressions, with the values that are awkward for them."""

    expressions: list[str]
    values: list[str]


@dataclass(frozen=True)
class Dialect:
    """In a form, @e is an expression, @o an operand, @c a column, @v a value, @y a type, @k a key and @n a new name."""

    tables: list[str]
    types: list[str]
    definitions: list[str]
    writes: list[str]
    # These are operands that are not the same on every node or at every moment, or that are no declared column.
    outsiders: list[str]
    families: list[Family]


NUMBERS = forms("NULL; 0; 1; -1; 2.0; -0.0; 0.1; '1'; '1.0'; ' 2'; '1e2'; 9007199254740993; -9223372036854775808; 1e308")
TEXTS = forms("NULL; ''; 'a'; 'A'; 'a '; 'é'; 'ß'; '%'; '('; '😀'; x'61'; x'6100'; x'ff'; 1; 1.0")
TIMES = forms("""NULL; 'now'; 'NOW'; 'subsec'; x'6e6f77'; 'localtime'; 'utc'; '+1 month'; '2024-02-29'; '2024-03-31 02:30:00';
    '2024-01-31 24:00'; '0000-00-00'; '12:00'; 2460000.5; 1700000000""")
DOCUMENTS = forms("""NULL; '{"k":1}'; '{"k":"now"}'; '{"k":[1.0]}'; '[1, 2]'; '"a"'; '{'; 'null'; 1; '$.k';
    json_array(1); json_object('k', 2)""")
COMMON = forms("""@o > @v; @o = @o; @o IS NOT NULL; @o IN (@v, @v); @o BETWEEN @v AND @o; coalesce(@o, @o); nullif(@o, @v);
    CASE WHEN @o <> @v THEN @o END""")
WRITES = forms("""INSERT INTO @t (id, a, b) VALUES (@k, @v, @v); INSERT INTO @t (id, a, b) VALUES (@k, @v, @v), (@k, @v, @v);
    INSERT INTO @t (id, a) VALUES (@k, @v); REPLACE INTO @t (id, a, b) VALUES (@k, @v, @v);
    INSERT INTO @t (id, a, b) SELECT id + 10, b, a FROM @t; UPDATE @t SET @c = @v WHERE id = @k; UPDATE @t SET n = @k;
    UPDATE @t SET @c = @v WHERE (@s) > @v; UPDATE @t SET a = b, b = a; UPDATE @t SET id = id + 20 WHERE id = @k;
    DELETE FROM @t WHERE id = @k""")

SQLITE = Dialect(
    tables=forms("""CREATE TABLE @t (id INTEGER PRIMARY KEY, a @y, b @y DEFAULT (@v), n);
        CREATE TABLE @t (id UNIQUE, a @y, b @y, n); CREATE TABLE @t (id PRIMARY KEY, a @y, b @y, n) WITHOUT ROWID;
        CREATE TABLE @t (id INTEGER PRIMARY KEY, a ANY, b TEXT, n INT) STRICT;
        CREATE TABLE @t (id INTEGER PRIMARY KEY, a @y, g @y AS (@e) STORED, b @y, n, UNIQUE (g, id))"""),
    types=["", "", "TEXT", "INT", "REAL", "NUMERIC", "TEXT COLLATE NOCASE"],
    definitions=forms("""CREATE INDEX @n ON @t (@e); CREATE INDEX @n ON @t (@e, @e DESC); CREATE UNIQUE INDEX @n ON @t (@e);
        CREATE INDEX @n ON @t (@c) WHERE @e; CREATE INDEX @n ON @t (@e) WHERE @o > @v; ALTER TABLE @t ADD g @y AS (@e);
        CREATE INDEX @n ON @t (g); ALTER TABLE @t ADD @n CHECK ((@e) IS NOT @v);
        CREATE TRIGGER @n AFTER UPDATE OF n ON @t BEGIN UPDATE @t SET @c = @v WHERE id = new.id@z END"""),
    writes=WRITES
    + forms("""INSERT INTO @t (id, a, b) VALUES (@k, @v, @v) ON CONFLICT (id) DO UPDATE SET a = excluded.b, b = @v;
        INSERT OR IGNORE INTO @t (id, a, b) VALUES (@k, @v, @v), (@k, @v, @v); UPDATE OR FAIL @t SET @c = @v;
        PRAGMA case_sensitive_like = @b"""),
    outsiders=forms("rowid; oid; _rowid_; CURRENT_TIMESTAMP; random(); changes(); sqlite_version(); unixepoch('subsec')"),
    families=[
        Family(
            forms("julianday(@o); datetime(@o, @o); strftime('%H%f', @o); unixepoch(@o, 'subsec'); timediff(@o, @o)"),
            [*TIMES, "'now' || char(0)"],
        ),
        Family(forms("abs(@o); @o + @o; @o / 2; round(@o, 1); typeof(@o); CAST(@o AS NUMERIC); @o || ''"), NUMBERS),
        Family(forms("lower(@o); @o || @o; length(@o); @o LIKE @o; @o REGEXP @o; quote(@o); max(@o, @o)"), TEXTS),
        Family(
            forms("@o ->> 'k'; @o -> @o; json_extract(@o, '$.k'); json_quote(@o); json_array(@o); subtype(@o)"),
            DOCUMENTS,
        ),
    ],
)

MYSQL = Dialect(
    tables=forms("""CREATE TABLE @t (id INT PRIMARY KEY, a @y, b @y, n INT);
        CREATE TABLE @t (id INT AUTO_INCREMENT PRIMARY KEY, a VARCHAR(40), b @y, n INT, KEY (a));
        CREATE TABLE @t (id INT UNIQUE, a @y, b @y, n INT, g VARCHAR(80) AS (@e) STORED, KEY (g))"""),
    types=["VARCHAR(40)"] * 5 + forms("VARBINARY(40); CHAR(30) CHARSET latin1; DOUBLE; DECIMAL(30, 2); TIMESTAMP; JSON"),
    definitions=forms("""CREATE INDEX @n ON @t ((@e)); CREATE UNIQUE INDEX @n ON @t ((@e)); CREATE INDEX @n ON @t (@c(2));
        ALTER TABLE @t ADD g @y AS (@e); CREATE INDEX @n ON @t (g); ALTER TABLE @t ADD CHECK ((@e) <> @v);
        ALTER TABLE @t ADD @n @y DEFAULT (@e); ALTER TABLE @t MODIFY @c @y"""),
    writes=WRITES
    + forms("""INSERT INTO @t (id, a, b) VALUES (@k, @v, @v) ON DUPLICATE KEY UPDATE a = VALUES(b), b = @v;
        INSERT IGNORE INTO @t (id, a, b) VALUES (@k, @v, @v), (@k, @v, @v); UPDATE IGNORE @t SET @c = @v;
        SET time_zone = '+0@k:00'; SET sql_mode = ''"""),
    outsiders=forms("_rowid; NOW(6); RAND(); UUID(); CONNECTION_ID(); LAST_INSERT_ID(); UNIX_TIMESTAMP()"),
    families=[
        Family(
            forms("""DATE(@o); HOUR(@o); @o + INTERVAL 1 MONTH; CAST(@o AS DATETIME); UNIX_TIMESTAMP(@o);
                FROM_UNIXTIME(@o); CONVERT_TZ(@o, 'SYSTEM', '+01:00'); DATEDIFF(@o, @o)"""),
            TIMES,
        ),
        Family(forms("ABS(@o); @o + @o; @o / @o; @o DIV 2; ROUND(@o, 1); CAST(@o AS UNSIGNED)"), NUMBERS),
        Family(forms("LOWER(@o); CONCAT(@o, @o); LENGTH(@o); @o LIKE @o; @o REGEXP @o; MD5(@o); LEFT(@o, 1)"), TEXTS),
        Family(forms("@c ->> '$.k'; JSON_LENGTH(@o); JSON_VALID(@o); JSON_QUOTE(@o); JSON_TYPE(@o)"), DOCUMENTS),
    ],
)


class Script:
    """The statements of one seed. Many of them are invalid, and a node may refuse any."""

    def __init__(self, dialect: Dialect, seed: int, table: str) -> None:
        self.dialect, self.draw, self.table = dialect, Random(seed), table
        self.family = self.draw.choice(dialect.families)
        self.stored = ["a"]

    def creation(self) -> str:
        return self.one_of(self.dialect.tables)

    def statement(self) -> str:
        return self.one_of(self.dialect.definitions if self.draw.random() < 0.2 else self.dialect.writes)

    def one_of(self, choices: list[str], depth: int = 0) -> str:
        draw = self.draw
        parts: dict[str, Callable[[], object]] = {
            "t": lambda: self.table,
            "n": lambda: f"{self.table}_{draw.randrange(10**6)}",
            "y": lambda: draw.choice(self.dialect.types),
            "c": lambda: draw.choice("ab"),
            "k": lambda: draw.randrange(1, 9),
            "b": lambda: draw.randrange(2),
            "v": lambda: draw.choice(self.family.values),
            "o": lambda: self.operand(depth),
            "e": lambda: self.expression(depth),
            # A condition on an earlier expression lets a write search the index that it changes.
            "s": lambda: draw.choice(self.stored),
            "z": lambda: ";",
        }
        return re.sub(r"@(\w)", lambda found: str(parts[found[1]]()), draw.choice(choices))

    def expression(self, depth: int) -> str:
        self.stored.append(self.one_of(self.family.expressions if self.draw.random() < 0.7 else COMMON, depth + 1))
        return self.stored[-1]

    def operand(self, depth: int) -> str:
        kinds = [["@c"], ["@v"], self.dialect.outsiders, ["(@e)"]]
        return self.one_of(self.draw.choices(kinds, [14, 1, 2, 3 if depth < 3 else 0])[0], depth)
