"""Runs the files of cases/ on a MySQL port and compares the answers, or records them. README.md has the format."""

import argparse
import json
import os
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

import pymysql
from harness.copies import Copies, checked_pair
from harness.mysql import mysql8
from pymysql.constants import CLIENT

CASES = Path(__file__).parent / "cases"
FLAGS = {"found_rows": CLIENT.FOUND_ROWS, "multi_statements": CLIENT.MULTI_STATEMENTS}
# A violated CHECK has MySQL's number here.
MYSQL_ERRORS = {"error 4025": "error 3819"}
# A child that is spelled otherwise than its parent gets the second.
REFUSALS = ["error 1235", "error 1452"]
# With --checked, the copies are checked before at most so many of a script's DROP TABLE statements.
CHECKS_MAX = 30
WRITES = re.compile(r"\s*(INSERT|REPLACE|UPDATE|DELETE)\b", re.IGNORECASE)


@dataclass
class Step:
    """A statement with its answers, or (without a statement) a comment or an empty line."""

    line: int
    source: list[str]
    is_statement: bool
    recorded: list[str] = field(default_factory=list)
    deviation: list[str] = field(default_factory=list)


def read(path: Path) -> list[Step]:
    steps: list[Step] = []
    for number, line in enumerate(path.read_text().rstrip("\n").split("\n"), 1):
        if line.startswith("=> "):
            steps[-1].recorded.append(line[3:])
        elif line.startswith("=! "):
            steps[-1].deviation.append(line[3:])
        elif line.startswith(" ") and steps[-1].is_statement:
            steps[-1].source.append(line)
        else:
            steps.append(Step(number, [line], bool(line) and not line.startswith("--")))
    return steps


def write(path: Path, steps: list[Step]) -> None:
    lines: list[str] = []
    for step in steps:
        lines += step.source
        lines += [f"=> {answer}" for answer in step.recorded]
        lines += [f"=! {answer}" for answer in step.deviation]
    path.write_text("\n".join(lines) + "\n")


def shown(value: bytes | None) -> str:
    if value is None:
        return "NULL"
    text = value.decode(errors="surrogateescape")
    return f"'{text}'" if text.isprintable() else f"x'{value.hex().upper()}'"


def with_raw_bytes(text: str) -> bytes:
    return re.sub(rb"%\{([0-9A-Fa-f]+)\}", lambda found: bytes.fromhex(found[1].decode()), text.encode())


class Clients:
    """The named connections of one file."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.open: dict[str, pymysql.Connection] = {}
        self.options: dict[str, list[str]] = {}
        self.last_error = ""

    def connect(self, name: str, options: list[str]) -> None:
        if name in self.open:
            self.open.pop(name).close()
        self.options[name] = options
        charsets = [option.removeprefix("charset=") for option in options if option.startswith("charset=")]
        self.open[name] = pymysql.connect(
            host="127.0.0.1",
            port=self.port,
            user="app",
            password="secret",
            database="tidegate",
            charset=charsets[0] if charsets else "utf8mb4",
            client_flag=sum(FLAGS[option] for option in options if option in FLAGS),
            autocommit=True,
            use_unicode=False,
            conv={},
            read_timeout=60,
            ssl_disabled=True,
        )

    def answer(self, text: str) -> list[str]:
        named = re.match(r"\[(\w+)\] (.*)", text, re.DOTALL)
        name, statement = named.groups() if named else ("main", text)
        self.last_error = ""
        try:
            if statement.split()[0] == "connect":
                self.connect(name, statement.split()[1:])
                return ["ok"]
            if name not in self.open:
                self.connect(name, [])
            lines = self.results(self.open[name], statement, "names" in self.options[name])
            return lines + reported(self.open[name]) if "info" in self.options[name] else lines
        except pymysql.MySQLError as error:
            self.last_error = str(error)
            return [f"error {error.args[0]}"]

    def results(self, connection: pymysql.Connection, statement: str, with_names: bool) -> list[str]:
        cursor = connection.cursor()
        cursor.execute(with_raw_bytes(statement))  # type: ignore[call-overload]
        lines: list[str] = []
        while True:
            if cursor.description:
                if with_names:
                    lines.append(json.dumps([column[0] for column in cursor.description], ensure_ascii=False))
                lines += [" | ".join(map(shown, row)) for row in cursor.fetchall()] or ["no rows"]
            elif WRITES.match(statement):
                lines.append(f"{cursor.rowcount} affected" + (f", id {cursor.lastrowid}" if cursor.lastrowid else ""))
            else:
                lines.append("ok")
            if not cursor.nextset():
                return lines

    def close(self) -> None:
        for connection in self.open.values():
            if connection.open:
                connection.close()


def reported(connection: pymysql.Connection) -> list[str]:
    """The text of the last reply, and the level and number of its warnings."""
    result = connection._result  # type: ignore[attr-defined]
    lines = [result.message[1:].decode()] if result.message else []
    if result.warning_count:
        cursor = connection.cursor()
        cursor.execute("SHOW WARNINGS")
        listed = sorted(b" ".join(row[:2]).decode() for row in cursor.fetchall())
        lines.append(f"{result.warning_count} raised: {', '.join(listed)}")
    return lines


def drop_tables(port: int, collation: str) -> None:
    clients = Clients(port)
    clients.answer(f"ALTER DATABASE COLLATE {collation}")
    clients.answer("SET foreign_key_checks = 0")
    cursor = clients.open["main"].cursor()
    cursor.execute("SHOW FULL TABLES")
    for name, kind in cursor.fetchall():
        cursor.execute(f"DROP {kind.decode().split()[-1]} `" + name.decode().replace("`", "``") + "`")
    clients.close()


def is_refusal(answer: str, expected: str) -> bool:
    """Of several violated constraints, the two servers can name different ones."""
    return answer in REFUSALS or (answer in ["error 1062", "error 1451"] and expected.startswith("error"))


def is_equivalent(statement: str, answer: list[str], expected: list[str]) -> bool:
    """MySQL calls a CHECK that overflows violated, and may not count the deletion of a row that REPLACE writes again."""
    is_recount = statement.startswith("REPLACE") and (answer, expected) == (["2 affected"], ["1 affected"])
    return is_recount or (answer, expected) == (["error 1690"], ["error 3819"])


def run(path: Path, port: int, record: bool, copies: Copies | None = None) -> int:
    """Returns how many answers differ."""
    steps, clients, differences = read(path), Clients(port), 0
    statements = [step for step in steps if step.is_statement]
    collation = clients.answer("SELECT @@collation_database")[0]
    refused, is_skipping = 0, False
    drops = [step.line for step in statements if step.source[0].startswith("DROP TABLE")]
    checked = drops[:: len(drops) // CHECKS_MAX + 1]
    for step in statements:
        text = "\n".join(step.source)
        is_skipping &= text != "ROLLBACK"
        if is_skipping:
            continue
        if copies and step.line in checked:
            copies.check_nodes()
        answer = clients.answer(text)
        expected = step.deviation or [MYSQL_ERRORS.get(line, line) for line in step.recorded]
        if record:
            step.recorded = answer
        elif answer != expected and text.endswith("/* or refused */") and is_refusal(answer[0], expected[0]):
            refused, is_skipping = refused + 1, True
        elif answer != expected and not (copies and is_equivalent(text, answer, expected)):
            differences += 1
            print(f"{path.name}:{step.line}: {text}\n  expected {expected}\n  got      {answer} {clients.last_error}")
    clients.close()
    if copies:
        copies.check()
    drop_tables(port, collation)
    if record:
        write(path, steps)
    print(f"{path.name}: {len(statements)} statements, {differences} differ, {refused} refused")
    return differences


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--record", action="store_true")
    parser.add_argument("--record-mysql", action="store_true", help="start MySQL 8.4, and record its answers")
    parser.add_argument("--checked", action="store_true", help="start a pair, and check its copies and its archive")
    parser.add_argument("names", nargs="*")
    arguments = parser.parse_args()
    paths = [CASES / f"{name}.sql" for name in arguments.names] or sorted(CASES.glob("*.sql"))
    if arguments.record_mysql:
        with mysql8() as server:
            return sum(run(path, server.mysql_port, True) for path in paths)
    if arguments.checked:
        differences = 0
        for at in 0, 1:
            with checked_pair() as copies:
                differences += sum(run(path, copies[at].mysql_port, False, copies) for path in paths)
        return 1 if differences else 0
    port = int(os.environ["TIDEGATE_MYSQL_PORT"])
    return 1 if sum(run(path, port, arguments.record) for path in paths) or not paths else 0


if __name__ == "__main__":
    sys.exit(main())
