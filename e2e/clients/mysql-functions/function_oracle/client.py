"""A server's answers to calls."""

import pymysql

from .calls import NOTED, SILENT, WARNED, Answer, Call, Row
from .values import COLUMNS, TARGETS

STRICT = "STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO"
MODES = {"select": STRICT, "strict": STRICT, "lax": "ERROR_FOR_DIVISION_BY_ZERO"}
# MySQL raises these for a form that it will remove: a function, a character set, or a separator in a date.
DEPRECATIONS = (1287, 1681, 4095, 4096)


class Client:
    """One connection for each place of a call."""

    def __init__(self, port: int) -> None:
        self.cursors = {}
        for place, mode in MODES.items():
            link = pymysql.connect(
                host="127.0.0.1",
                port=port,
                user="app",
                database="tidegate",
                conv={},
                use_unicode=False,
                autocommit=None,
                read_timeout=120,
                ssl_disabled=True,
            )
            cursor = self.cursors[place] = link.cursor()
            cursor.execute("SELECT VERSION()")
            is_mariadb = b"MariaDB" in cursor.fetchall()[0][0]
            # MariaDB lacks this function, and needs none.
            self.any_value = "(" if is_mariadb else "ANY_VALUE("
            # MariaDB's nearest to MySQL 8's default. It rounds fractions of a second only when told to.
            self.collation = "utf8mb4_uca1400_nopad_ai_ci" if is_mariadb else "utf8mb4_0900_ai_ci"
            rounding = ",TIME_ROUND_FRACTIONAL" if is_mariadb else ""
            cursor.execute(f"SET NAMES utf8mb4 COLLATE {self.collation}")
            cursor.execute(f"SET sql_mode = '{mode}{rounding}', time_zone = '+00:00'")
        self.create_tables()

    def create_tables(self) -> None:
        columns = ", ".join(f"{name} {column[1]}" for name, column in COLUMNS.items())
        targets = ", ".join(f"{name} {target[0]}" for name, target in TARGETS.items())
        cursor = self.cursors["select"]
        cursor.execute("DROP TABLE IF EXISTS a, g, w")
        for table, rest in ("a", f"{columns}, {targets}"), ("g", columns), ("w", targets):
            cursor.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, {rest}) COLLATE {self.collation}")

    def load(self, rows: list[Row]) -> None:
        """`g` gets all rows, and `a` the first."""
        values = [f"({at}, {', '.join(row.values())})" for at, row in enumerate(rows, 1)]
        for table, some in ("a", values[:1]), ("g", values):
            self.cursors["select"].execute(f"REPLACE INTO {table} (id, {', '.join(rows[0])}) VALUES {', '.join(some)}")

    def answer(self, call: Call, place: str) -> Answer:
        cursor = self.cursors[place]
        try:
            cursor.execute(call.statement(place).replace("ANY_VALUE(", self.any_value))
        except pymysql.MySQLError as error:
            if 2000 <= error.args[0] < 3000:
                raise RuntimeError(f"the connection was lost at: {call.statement(place)}") from error
            return Answer(error.args[0], None, SILENT)
        if call.form[0] == "?":
            return Answer(0, None, SILENT)
        rows, warns = cursor.fetchall(), SILENT
        if vars(cursor)["warning_count"]:
            cursor.execute("SHOW WARNINGS")
            is_grave = any(level != b"Note" and int(code) not in DEPRECATIONS for level, code, _ in cursor.fetchall())
            warns = WARNED if is_grave else NOTED
        if place != "select":
            cursor.execute(f"SELECT {call.target} FROM {'a' if call.is_update else 'w'}")
            rows = cursor.fetchall()
        value = rows[0][0]
        return Answer(0, None if value is None else value.decode(errors="backslashreplace"), warns)
