"""The script of a seed: tables, stored programs, and the statements that use them.

A script avoids what MySQL 8.4 and MariaDB do differently, and what neither promises. So writes of several rows have an
order, no statement shows a generated id, and text has a binary collation or only ASCII letters.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from random import Random
from typing import NamedTuple

# A trigger writes only later tables, except where it provokes error 1442.
TABLES = ["a", "b", "c"]
EVENTS = ["INSERT", "UPDATE", "DELETE"]
RESET = [
    "DROP TABLE IF EXISTS c, c_2, b, b_2, a, a_2, fired, totals, numbered, copied",
    "DROP VIEW IF EXISTS computed",
    "DROP FUNCTION IF EXISTS packed",
    *(f"DROP {kind} IF EXISTS {kind[0].lower()}{n}" for kind in ("FUNCTION", "PROCEDURE") for n in range(2)),
]
FIRED = "SELECT what, n, detail FROM fired ORDER BY seq"
TYPES = {
    "TINYINT": ["-128", "7", "2.5", "'12'"],
    "BIGINT UNSIGNED": ["0", "18446744073709551615", "9007199254740993"],
    "DECIMAL(8, 2)": ["1.005", "-3", "'0.1'"],
    "DECIMAL(30, 6)": ["123456789012345678901.5", "0.0000005", "2"],
    "DOUBLE": ["0.1", "-2.5e10", "3"],
    "FLOAT": ["0.5", "-1.25", "3"],
    "CHAR(4) COLLATE utf8mb4_general_ci": ["'ab '", "'AB'", "''", "12"],
    "VARCHAR(8) COLLATE utf8mb4_bin": ["'é🌊'", "'it''s;'", "'a '", "'a'", "'A'"],
    "TEXT COLLATE utf8mb4_general_ci": ["'ebb'", "'EBB'", "'?'"],
    "VARBINARY(4)": ["x'00ff'", "'a'", "''"],
    "DATE": ["'2024-02-29'", "20200102", "'2001-1-2'"],
    "DATETIME(3)": ["'2024-02-29 01:02:03.5'", "'2020-01-02'"],
    "TIME": ["'-01:02:03'", "'100:00:00'", "130"],
    "YEAR": ["1999", "'2024'", "5"],
    "ENUM('low', 'high')": ["'low'", "'HIGH'", "2"],
    "SET('p', 'q')": ["'q,p'", "''", "1"],
}


class Step(NamedTuple):
    sql: str
    # The contents of the file that LOAD DATA names as {file}.
    file: str = ""


class Scope(NamedTuple):
    """What a body may use. Each of its statements has a line of its own, so that it can be cut out."""

    name: str
    numbers: Sequence[str]
    targets: Sequence[str]
    # These have the type of the column x.
    typed: Sequence[str]
    tables: Sequence[str] = ()
    calls: bool = False
    writes: bool = True


class Grammar:
    def __init__(self, seed: int) -> None:
        self.draw = Random(seed)
        self.serial = count()
        self.type = self.pick(*TYPES)
        self.declared = self.type.replace("COLLATE", "CHARACTER SET utf8mb4 COLLATE")
        self.generated = self.pick("STORED", "VIRTUAL")
        self.functions: list[str] = []
        # A query of tables cannot call a function that draws random values itself (docs/stored-programs.md).
        self.may_draw = False
        self.triggers: list[str] = []
        self.joinable: list[str] = []

    def script(self) -> list[Step]:
        setup = [*self.tables(), *self.routines(), *(self.trigger() for _ in range(self.draw.randint(2, 8)))]
        setup += [self.witness(table, event) for table in TABLES for event in EVENTS if self.maybe(event, 0.4)]
        steps = [Step(sql) for sql in (*setup, *self.numbered())]
        for _ in range(30):
            steps += self.action(self.pick(*TABLES))
        return steps + [Step(sql) for sql in ("COMMIT", FIRED, *map(rows_of, [*TABLES, "totals"]))]

    def pick(self, *choices: str) -> str:
        return self.draw.choice(choices)

    def maybe(self, text: str, share: float = 0.5) -> str:
        return text if self.draw.random() < share else ""

    def key(self) -> str:
        return str(self.draw.randint(1, 8))

    def value(self) -> str:
        return self.pick("NULL", *TYPES[self.type])

    def number(self, names: Sequence[str] = ()) -> str:
        a, b = self.pick(*names, self.key()), self.pick(*names, self.key())
        forms = [f"({a} + {b}) % 9", f"COALESCE({a}, 0)", f"IF({a} > 3, {b}, 1)", f"NULLIF({a}, 2)"]
        argument = self.pick(a, a, self.drawn(a)) if self.may_draw else a
        return self.pick(a, a, *forms, *(f"{function}({argument})" for function in self.functions))

    def drawn(self, number: str) -> str:
        """Returns an expression that draws a random value, and equals `number` all the same."""
        return self.pick(f"{number} + FLOOR(RAND())", f"{number} + LENGTH(packed(UUID())) - 16")

    def condition(self, names: Sequence[str]) -> str:
        return f"{self.pick(*names)} {self.pick('=', '<', '>=', '<>', '<=>')} {self.number(names)}"

    def tables(self) -> Iterator[str]:
        yield "CREATE TABLE fired (seq INT AUTO_INCREMENT PRIMARY KEY, what VARCHAR(40), n INT, detail BLOB)"
        yield "CREATE TABLE totals (id INT PRIMARY KEY, n INT)"
        yield "INSERT INTO totals VALUES (1, 1), (2, 5), (3, NULL)"
        for table in TABLES:
            action = self.pick("CASCADE", "SET NULL", "CASCADE ON UPDATE CASCADE", "RESTRICT")
            parts = [
                f"id INT PRIMARY KEY, u INT{self.maybe(' UNIQUE')}",
                f"v INT DEFAULT {self.pick('0', 'NULL', '(LENGTH(UUID()) - 33)')}, x {self.type}",
                # An upsert that leaves a NULL as it is counts 1 on MariaDB, if the column's default is not zero.
                f"h INT {self.maybe('NOT NULL DEFAULT 6') or 'DEFAULT 0'}{self.maybe(' INVISIBLE')}",
                self.maybe(f"g INT AS (v * 2) {self.generated}"),
                self.maybe("CHECK (CONCAT(v) NOT LIKE '8%')", 0.3),
                self.maybe(f"FOREIGN KEY (u) REFERENCES a (id) ON DELETE {action}", 0.5 * (table == "c")),
            ]
            # In a join, MariaDB computes stored columns and applies NOT NULL before the trigger has set NEW.
            if not any("STORED" in part or "NOT NULL" in part for part in parts):
                self.joinable.append(table)
            yield f"CREATE TABLE {table} ({', '.join(filter(None, parts))})"
            rows = ", ".join(f"({n}, {n}, {n + 1}, {self.value()})" for n in (3, 1, 5, 2))
            yield f"INSERT INTO {table} (id, u, v, x) VALUES {rows}"

    def routines(self) -> Iterator[str]:
        yield "CREATE FUNCTION packed(t CHAR(36)) RETURNS BINARY(16) DETERMINISTIC RETURN UNHEX(REPLACE(t, '-', ''))"
        for name in "f0", "f1":
            body = self.block(Scope(name, ["i"], ["i"], [], writes=False), 1)
            yield f"CREATE FUNCTION {name}(i INT) RETURNS INT READS SQL DATA BEGIN\n{body};\nRETURN i;\nEND"
            if self.maybe(name):
                self.functions.append(name)
        self.may_draw = True
        yield "CREATE VIEW computed AS SELECT id, f0(v) AS n FROM a"
        for name, tables, result in ("p0", [], ""), ("p1", TABLES, "SELECT i, o, y;\n"):
            body = self.block(Scope(name, ["i", "o"], ["i", "o"], ["y"], tables, calls=bool(tables)), 2)
            parameters = f"i INT, {self.pick('OUT', 'INOUT')} o INT, y {self.declared}"
            # MariaDB passes the warnings of earlier statements to the caller's handlers, and MySQL does not.
            quiet = "" if tables else " DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;"
            yield f"CREATE PROCEDURE {name}({parameters}) BEGIN{quiet}\n{body};\n{result}END"

    def trigger(self) -> str:
        table, time, event = (self.pick(*TABLES), self.pick("BEFORE", "AFTER"), self.pick(*EVENTS))
        rows = {"INSERT": ["NEW"], "UPDATE": ["OLD", "NEW"], "DELETE": ["OLD"]}[event]
        prefix = f"{table}_{time}_{event}_".lower()
        name = f"{prefix}{next(self.serial)}"
        peers = [other for other in self.triggers if other.startswith(prefix)]
        order = self.pick("", *(f"{word} {peer} " for peer in peers for word in ("FOLLOWS", "PRECEDES")))
        self.triggers.append(name)
        numbers = [f"{row}.{column}" for row in rows for column in ("id", "u", "v", "h")]
        targets = ["NEW.v", "NEW.u", "NEW.h"] if time == "BEFORE" and "NEW" in rows else []
        tables = TABLES[TABLES.index(table) + (self.draw.random() > 0.05) :]
        scope = Scope(name, numbers, targets, [f"{row}.x" for row in rows], tables, calls=True)
        body = f"BEGIN\n{self.note(scope)};\n{self.block(scope, 1)};\nEND"
        return f"CREATE TRIGGER {name} {time} {event} ON {table} FOR EACH ROW {order}{body}"

    def witness(self, table: str, event: str) -> str:
        """A trigger that notes its table's rows, which tell whether it ran before or after the write."""
        name = f"sees_{table}_{event}".lower()
        seen = f"SELECT '{name}', COUNT(*), GROUP_CONCAT(CONCAT_WS(' ', id, u, v, h) ORDER BY id) FROM {table}"
        head = f"CREATE TRIGGER {name} {self.pick('BEFORE', 'AFTER')} {event} ON {table} FOR EACH ROW"
        return f"{head} INSERT INTO fired (what, n, detail) {seen}"

    def numbered(self) -> Iterator[str]:
        """A table that generates ids. Their gaps differ between servers, so only the rows they find show."""
        yield "CREATE TABLE numbered (id INT AUTO_INCREMENT PRIMARY KEY, u INT UNIQUE, v INT NOT NULL)"
        # Before the write, MariaDB may show NULL for the id, where MySQL shows 0.
        found = "'numbered', IFNULL(NEW.id, 0) = 0, (SELECT CONCAT_WS(' ', u, v) FROM numbered WHERE id = NEW.id)"
        note = f"INSERT INTO fired (what, n, detail) VALUES ({found})"
        fill = "SET NEW.v = COALESCE(NEW.v, NULLIF(NEW.u, 2))"
        triggers = [("BEFORE INSERT", fill), ("BEFORE INSERT", note), ("AFTER INSERT", note), ("AFTER UPDATE", note)]
        for at, (when, body) in enumerate(triggers):
            if self.maybe(when, 0.6):
                yield f"CREATE TRIGGER numbered_{at} {when} ON numbered FOR EACH ROW {body}"

    def numbering(self) -> list[str]:
        rows = ", ".join(
            f"({self.pick('NULL', '0', 'DEFAULT')}, {self.key()}, {self.maybe('NULL', 0.2) or self.key()})"
            for _ in range(self.draw.choice([1, 1, 3]))
        )
        into = f"INTO numbered VALUES {rows}"
        upsert = f"INSERT {into} ON DUPLICATE KEY UPDATE v = v + 1"
        # If the trigger leaves NULL in `v`, MySQL's IGNORE stops at that row, and reports that it has stored none.
        ignoring = f"INSERT IGNORE {into}".replace(", 2, NULL)", ", 2, 0)")
        return [
            "DO LAST_INSERT_ID(0)",
            self.pick(f"INSERT {into}", ignoring, f"REPLACE {into}", upsert),
            "SELECT u, v, id = LAST_INSERT_ID() FROM numbered ORDER BY id",
        ]

    def note(self, scope: Scope) -> str:
        values = f"'{scope.name}', {self.pick(*scope.numbers)}, CONCAT({self.pick(*scope.typed)})"
        return f"INSERT INTO fired (what, n, detail) VALUES ({values})"

    def block(self, scope: Scope, depth: int) -> str:
        n, t = f"n{depth}", f"t{depth}"
        caught = self.pick("SQLEXCEPTION", "SQLSTATE '45000'", "1062", "NOT FOUND")
        lines = [
            f"DECLARE {n} INT DEFAULT {self.key()}",
            f"DECLARE {t} {self.declared} DEFAULT {self.value()}",
            self.maybe(f"DECLARE {self.pick('CONTINUE', 'EXIT')} HANDLER FOR {caught} SET {n} = 0"),
        ]
        scope = scope._replace(numbers=[*scope.numbers, n], targets=[*scope.targets, n], typed=[*scope.typed, t])
        lines += [self.statement(scope, depth) for _ in range(self.draw.randint(1, 3))]
        return "BEGIN\n" + "".join(f"{line};\n" for line in lines if line) + "END"

    def statement(self, scope: Scope, depth: int) -> str:
        if depth == 0 or self.draw.random() < 0.6:
            return self.leaf(scope)
        first, second = (f"\n{self.statement(scope, depth - 1)};\n" for _ in range(2))
        k, target = f"k{depth}", self.pick(*scope.targets)
        # A loop's counter shares the line of its head, so that no cut makes the loop endless.
        begin, advance = f"BEGIN DECLARE {k} INT DEFAULT 0;", f"SET {k} = {k} + 1;"
        cursor = "DECLARE r CURSOR FOR SELECT n FROM totals ORDER BY id LIMIT 3;"
        return self.pick(
            self.block(scope, depth - 1),
            f"IF {self.condition(scope.numbers)} THEN{first}ELSE{second}END IF",
            f"CASE {target} WHEN {self.key()} THEN{first}{self.maybe(f'ELSE{second}', 0.9)}END CASE",
            f"{begin} WHILE {k} < 2 DO {advance}{first}END WHILE; END",
            f"{begin} REPEAT {advance}{first}UNTIL {k} > 1 END REPEAT; END",
            f"{begin} l{k}: LOOP {advance} IF {k} = 1 THEN ITERATE l{k}; ELSEIF {k} > 3 THEN LEAVE l{k}; END IF;"
            + f"{first}END LOOP; END",
            f"{begin} {cursor} DECLARE EXIT HANDLER FOR NOT FOUND CLOSE r; OPEN r; LOOP FETCH r INTO {k};"
            + f"\nSET {target} = {k};{first}END LOOP; END",
        )

    def leaf(self, scope: Scope) -> str:
        target, local, number = (self.pick(*scope.targets), scope.targets[-1], self.number(scope.numbers))
        name, typed = self.pick(*scope.numbers), self.pick(*scope.typed)
        forms = [
            f"SET {target} = {number}",
            f"SET {target} = {typed} = {scope.typed[-1]}",
            f"SET {target} = (SELECT MAX(n) % 9 FROM totals WHERE id <= {name})",
            f"SET {'NEW.x' if 'NEW.v' in scope.targets else scope.typed[-1]} = {self.pick(typed, self.value())}",
            f"SELECT n INTO {local} FROM totals WHERE id = {name}",
        ]
        if scope.writes:
            signal = f"SIGNAL SQLSTATE '45000'{self.maybe(' SET MYSQL_ERRNO = 5001')}"
            forms += [self.note(scope), self.note(scope), f"IF {name} = {self.key()} THEN {signal}; END IF"]
            forms += [self.write(table, scope.numbers) for table in scope.tables]
        if scope.writes and not self.functions:
            # Functions read this table, and a statement that calls one could not write it.
            forms.append(f"INSERT INTO totals VALUES ({self.key()}, {name}) ON DUPLICATE KEY UPDATE n = (n + 1) % 9")
        if scope.calls:
            forms.append(f"CALL p0({number}, {local}, {typed})")
        return self.pick(*forms)

    def new_keys(self, table: str, size: int) -> list[tuple[int, int]]:
        # The engine checks foreign keys when a statement ends, so no row of c replaces an orphan of the same statement.
        some = self.draw.sample if table == "c" else self.draw.choices
        return list(zip(some(range(1, 9), k=size), some(range(1, 9), k=size), strict=True))

    def write(self, table: str, names: Sequence[str] = ()) -> str:
        rows = ", ".join(
            f"({key}, {u}, {self.maybe('DEFAULT', 0.2) or self.number(names)}, {self.value()})"
            for key, u in self.new_keys(table, self.draw.choice([1, 1, 3]))
        )
        into, columns = f"INTO {table} (id, u, v, x)", ["id", "u", "v", *names]
        where = self.pick(f"id = {self.key()}", self.condition(columns))
        chosen = f"WHERE {where} ORDER BY id{self.maybe(' DESC')}{self.maybe(' LIMIT 2')}"
        change = self.pick(
            f"v = {self.number(columns)}", "v = v", "v = u, h = v", f"x = {self.value()}", f"u = {self.key()}"
        )
        # A parent gets an unused id, because either error is right for a row that breaks two constraints.
        unused = f"id = {100 + next(self.serial)} WHERE id = {self.key()}"
        move = unused if table == "a" else f"id = {self.key()} {chosen}"
        return self.pick(
            f"INSERT {into} VALUES {rows}",
            # MariaDB does not ignore the failed CHECK of a single row.
            f"INSERT IGNORE {into} VALUES {rows}, ({self.key()}, NULL, 1, NULL)",
            f"REPLACE {into} VALUES {rows}",
            f"INSERT {into} VALUES {rows} ON DUPLICATE KEY UPDATE {self.pick(change, 'x = VALUES(x)')}",
            f"UPDATE {table} SET {change} {chosen}",
            f"UPDATE {table} SET {self.pick(f'{change} {chosen}', move)}",
            f"DELETE FROM {table} {chosen}",
        )

    def copy(self, table: str) -> list[str]:
        """Fills a new table with the results of functions. Each row must get a random value of its own."""
        kind = self.pick("TABLE", "TEMPORARY TABLE")
        own = self.pick("", "(PRIMARY KEY (id))", "(n INT NOT NULL, w INT DEFAULT 7)", "(UNIQUE (mark))")
        columns = f"id, f0({self.pick('v', self.drawn('v'))}) AS n, packed(UUID()) AS mark"
        source = self.pick(table, f"(SELECT id, MAX(v) AS v FROM {table} GROUP BY id) s")
        query = f"SELECT {columns} FROM {source} WHERE {self.condition(['id'])} ORDER BY id"
        return [
            f"CREATE {kind} copied {own} {query}",
            f"CREATE {kind} IF NOT EXISTS copied (id INT, n INT, mark BINARY(16))",
            f"INSERT INTO copied (id, n, mark) SELECT id + 200, 1, packed(UUID()) FROM {table}",
            "SELECT id, n, LENGTH(mark) FROM copied ORDER BY id",
            "SELECT COUNT(DISTINCT mark) FROM copied",
            f"DROP {kind} copied",
        ]

    def action(self, table: str) -> list[Step]:
        write, key, rows = self.write(table), self.key(), rows_of(table)
        if self.draw.random() < 0.06:
            load = f"LOAD DATA LOCAL INFILE '{{file}}' {self.pick('IGNORE', 'REPLACE')} INTO TABLE {table} (id, u, v)"
            lines = (f"{row}\t{u}\t{n}\n" for n, (row, u) in enumerate(self.new_keys(table, 3)))
            return [Step(load, "".join(lines)), Step(rows)]
        source = f"(SELECT {key} AS k UNION ALL SELECT 9) s"
        joined = f"UPDATE {table} JOIN {source} ON id = k SET v = {self.key()} WHERE id < 9"
        quoted = write.replace("'", "''")
        alteration = self.pick("MODIFY v BIGINT", "ADD w INT DEFAULT 1 FIRST", "ADD KEY (h)", "FORCE")
        choices = [
            *[[write, rows]] * 9,
            *[self.numbering()] * 3,
            *[[f"SET @o = {key}", f"CALL p1({self.number()}, @o, {self.value()})", "SELECT @o"]] * 2,
            [f"INSERT INTO {table} (id, v) SELECT k, {self.number(['k'])} FROM {source} ORDER BY k", rows],
            [joined if table in self.joinable else write, rows],
            [f"DELETE {table} FROM {table} JOIN {source} ON id = k WHERE id < 9", rows],
            [f"PREPARE s FROM '{quoted}'", "EXECUTE s", "EXECUTE s", "DEALLOCATE PREPARE s", rows],
            [f"PREPARE s FROM 'UPDATE {table} SET v = ? WHERE id = ?'", f"SET @k = {key}", "EXECUTE s USING @k, @k"],
            [f"SELECT id, f1(v), f0(f1(u)) FROM {table} WHERE {self.condition(['id', 'f0(v)'])} ORDER BY id"],
            ["SELECT n, COUNT(*), SUM(f1(id)) FROM computed GROUP BY n ORDER BY n"],
            # MySQL counts an argument without a column once.
            [f"SELECT COUNT(DISTINCT packed(IF(id = 0, '', UUID()))), SUM(f1({self.drawn('id')})) FROM {table}"],
            *[self.copy(table)] * 2,
            ["BEGIN", write],
            ["BEGIN", self.write(table), "SAVEPOINT s", write, "ROLLBACK TO s", rows],
            [FIRED, self.pick("COMMIT", "ROLLBACK")],
            [self.maybe("TRUNCATE b", 0.2) or f"ALTER TABLE {table} {alteration}"],
            [f"RENAME TABLE {table} TO {table}_2", f"DELETE FROM {table}_2 WHERE id = {key}"]
            + [f"ALTER TABLE {table}_2 RENAME TO {table}"],
        ]
        if self.draw.random() < 0.04:
            choices = [[self.trigger(), f"DROP TRIGGER {self.triggers.pop(0)}"]]
        return [Step(sql) for sql in self.draw.choice(choices)]


def without_identical_rows(script: list[Step]) -> list[Step]:
    """Gives each row a random value. Unlike MySQL's manual, MariaDB counts a row that replaces an identical one once."""
    start = "(id INT PRIMARY KEY, u INT"
    marked = start.replace(",", ", mark CHAR(36) DEFAULT (UUID()) INVISIBLE,")
    return [Step(sql.replace(start, marked), file) for sql, file in script]


def rows_of(table: str) -> str:
    return f"SELECT *{', h' if table in TABLES else ''} FROM {table} ORDER BY id"
