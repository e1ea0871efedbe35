"""Loads each kind of dump into a node, dumps it back, and compares both with the original. README.md has the usage."""

import argparse
import random
import subprocess
import sys
from dataclasses import dataclass

from scripts import Clients, drop_tables


def texts(charset: str, *values: str) -> list[str]:
    # MariaDB itself loses such a member of a latin1 ENUM when it loads a binary dump.
    member = "x" if charset == "latin1" else "é"
    rows = ", ".join(f"({at}, '{value}', '{value}', '{value}', '{member}', x'FF00C3A927')" for at, value in enumerate(values))
    return [
        f"""CREATE TABLE in_{charset} (id INT PRIMARY KEY, a VARCHAR(40) DEFAULT 'ü' COMMENT 'größe', b TEXT, c CHAR(40),
            e ENUM('é', 'x'), raw VARBINARY(9), KEY a (a)) CHARSET {charset}""",
        f"INSERT INTO in_{charset} VALUES {rows}",
    ]


LATIN1 = texts("latin1", "", "école €", "Ã©", r"it''s \\ \0 \n \Z", "b  ")
TEXTS = [*LATIN1, *texts("utf8mb3", "Москва", "Ã©"), *texts("utf8mb4", "🌊", "Ã©")]
TYPES = [
    """CREATE TABLE parent (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, big BIGINT UNSIGNED, wide DECIMAL(65,30),
       price DECIMAL(8,2) DEFAULT 1.5, d DOUBLE, f FLOAT, bits BIT(12) DEFAULT b'101', y YEAR, day DATE, t TIME(3),
       at DATETIME(6) DEFAULT '0000-00-00', stamp TIMESTAMP NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,
       s SET('a', 'b'), doc JSON, body LONGBLOB, UNIQUE KEY big (big)) AUTO_INCREMENT = 90""",
    """CREATE TABLE child (id INT PRIMARY KEY, parent BIGINT UNSIGNED,
       CONSTRAINT up FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)""",
    """INSERT INTO parent VALUES (0, 18446744073709551615, -7000000001.000000000700000000000000000001, 19.99, 1e-300, 0.1,
       4095, 0, '0000-00-00', '-838:59:59', '2024-02-29 23:59:59.000001', '2024-06-01 12:00:00', 'a,b', '{"a": ["é"]}', '')""",
    f"INSERT INTO parent (id, body) VALUES (7, x'{random.Random(1).randbytes(3 << 20).hex()}')",
    "INSERT INTO child VALUES (1, 0), (2, 7), (3, NULL)",
]
NUMBERS = ["CREATE TABLE n (id INT PRIMARY KEY, a INT)", "INSERT INTO n VALUES (1, 2), (2, NULL)"]
GENERATED = [
    "CREATE TABLE g (id INT PRIMARY KEY, a INT, v INT AS (a * 2) VIRTUAL, s VARCHAR(9) AS (CONCAT('n', a)) STORED)",
    "INSERT INTO g (id, a) VALUES (1, 2), (2, NULL)",
]
WITH_CASE = ["CREATE TABLE k (a VARCHAR(9) COLLATE latin1_general_cs PRIMARY KEY)", "INSERT INTO k VALUES ('a'), ('A'), ('é')"]
FOREIGN = ["CREATE TABLE f (a VARCHAR(9)) CHARSET cp1251", "INSERT INTO f VALUES ('Рё')"]
BINARY = "--default-character-set=binary"


@dataclass
class Kind:
    name: str
    statements: list[str]
    options: str = ""
    # What error 1235 has to name.
    refused: str = ""


KINDS = [
    Kind("plain", TEXTS + TYPES),
    *(Kind(options, TEXTS + TYPES, options) for options in ("--hex-blob", "--no-autocommit", "--databases", BINARY)),
    Kind("a row a statement", TEXTS + TYPES, "--single-transaction --skip-extended-insert --complete-insert"),
    Kind("a file in latin1", LATIN1, "--default-character-set=latin1"),
    Kind("cp1251", FOREIGN),
    Kind("cp1251 as bytes", FOREIGN, BINARY, refused="character set"),
    Kind("views", [*NUMBERS, "CREATE VIEW w AS SELECT id, a + 1 AS b FROM n", "CREATE VIEW v AS SELECT SUM(b) AS c FROM w"]),
    Kind("CHECK", [*NUMBERS, "ALTER TABLE n ADD CONSTRAINT small CHECK (a BETWEEN 0 AND 9)"]),
    Kind("generated columns", GENERATED),
    Kind("a key that counts case", WITH_CASE),
    Kind("a trigger", [*NUMBERS, "CREATE TRIGGER up BEFORE INSERT ON n FOR EACH ROW SET NEW.a = 1"]),
    Kind("a procedure", [*NUMBERS, "CREATE PROCEDURE p() SELECT 1"], "--routines"),
]


def contents(port: int) -> list[str]:
    """The rows, columns and keys of all tables."""
    clients, lines = Clients(port), []
    clients.answer("SET time_zone = '+00:00'")
    for table in sorted(name.strip("'") for name in clients.answer("SHOW TABLES") if name != "no rows"):
        about = f"WHERE table_schema = 'tidegate' AND table_name = '{table}'"
        for query in (
            f"SELECT * FROM {table}",
            f"SELECT ordinal_position, column_name, data_type, collation_name, column_comment FROM information_schema.columns {about}",
            f"SELECT index_name, column_name, non_unique FROM information_schema.statistics {about}",
            f"SELECT constraint_name, constraint_type FROM information_schema.table_constraints {about} AND constraint_name <> 'doc'",
            f"SELECT auto_increment FROM information_schema.tables {about}",
        ):
            lines += [f"{table}: {line}" for line in sorted(clients.answer(query))]
    clients.close()
    return lines


def copy(program: str, kind: Kind, source: int, target: int) -> str:
    """Returns the errors."""
    login = ["--no-defaults", "--host=127.0.0.1", "--user=app", "--password=secret", "--max-allowed-packet=64M"]
    dump = subprocess.run([program, *login, f"--port={source}", *kind.options.split(), "tidegate"], capture_output=True, check=False)
    if dump.returncode:
        return dump.stderr.decode(errors="replace")
    empty(target)
    load = subprocess.run(["mariadb", *login, f"--port={target}", "--force", "tidegate"], input=dump.stdout, capture_output=True, check=False)
    return "\n".join(line for line in load.stderr.decode(errors="replace").splitlines() if line.startswith("ERROR"))


def empty(port: int) -> None:
    clients = Clients(port)
    clients.answer("DROP PROCEDURE IF EXISTS p")
    clients.close()
    drop_tables(port, "utf8mb4_unicode_ci")


def faults(program: str, kind: Kind, server: int, node: int) -> list[str] | None:
    """None if the server lacks what the kind needs."""
    empty(server)
    clients = Clients(server)
    clients.answer("SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+02:00'")
    is_made = all(not clients.answer(statement)[0].startswith("error") for statement in kind.statements)
    clients.close()
    if not is_made:
        return None
    original = contents(server)
    for place, source, target in (("node", server, node), ("server", node, server)):
        errors = copy(program, kind, source, target)
        if kind.refused:
            is_named = errors and all("ERROR 1235" in line and kind.refused in line.lower() for line in errors.splitlines())
            return [] if is_named else [f"not refused by name: {errors}"]
        arrived = contents(target)
        if errors or arrived != original:
            lost = [f"lacks {line:.300}" for line in original if line not in arrived]
            found = [f"has {line:.300}" for line in arrived if line not in original]
            return [f"the {place}: {line}" for line in errors.splitlines() + lost + found] or ["another order"]
    return []


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", type=int, required=True, help="the port of MariaDB or MySQL")
    parser.add_argument("--node", type=int, required=True, help="the MySQL port of a node")
    parser.add_argument("--program", default="mariadb-dump")
    parser.add_argument("--skip", type=int, default=0, help="leave out so many kinds at the start")
    arguments = parser.parse_args()
    failed = 0
    for kind in KINDS[arguments.skip :]:
        found = faults(arguments.program, kind, arguments.server, arguments.node)
        found = ["the server cannot create it"] if found is None else found
        print(f"{kind.name}: {'differs' if found else 'refused by name' if kind.refused else 'equal'}", *found[:12], sep="\n  ")
        failed += bool(found)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
