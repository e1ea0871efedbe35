"""`tidegate compare`."""

import json
import os
import select
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness.mysql import MySql
from harness.ports import HOST
from harness.servers import QUIET, single_node
from harness.waiting import DEADLINE_SECONDS
from moving import Compared, reference

VALUES = {
    "TINYINT": "-128",
    "INT(5) ZEROFILL": "3",
    "BIGINT UNSIGNED": "18446744073709551615",
    "DECIMAL(40,10)": "12345678901234567890.5",
    "FLOAT": "1.2345678",
    "DOUBLE": "1e20",
    "BIT(9)": "257",
    "YEAR": "2024",
    "DATE": "'2024-02-29'",
    "TIME(2)": "'-100:00:00.5'",
    "DATETIME(6)": "'2024-02-29 01:02:03.000004'",
    "TIMESTAMP": "FROM_UNIXTIME(1700000000)",
    "CHAR(3) CHARACTER SET latin1": "'é '",
    "VARCHAR(9)": "''",
    "TEXT": "'😀'",
    "BINARY(3)": "0xff",
    "BLOB": "0x00ff",
    "ENUM('b','a')": "'a'",
    "SET('b','a')": "'a,b'",
    "JSON": "'[1, null]'",
    "POINT": "0x000000000101000000" + "00" * 16,
}


def address(port: int) -> str:
    return f"mysql://app@{HOST}:{port}/tidegate"


def relay_with_endless_counts(listener: socket.socket, port: int) -> int:
    """Relays one connection, in which each count of `huge` reaches a time limit. Returns their number."""
    endless = b"\x03SELECT /*+ MAX_EXECUTION_TIME(1) */ COUNT(*) FROM huge"
    endless += b"".join(b", huge t%d" % n for n in range(9))
    counts = 0
    listener.settimeout(DEADLINE_SECONDS)
    with listener.accept()[0] as client, socket.create_connection((HOST, port)) as server:
        while data := (ready := select.select([client, server], [], [])[0][0]).recv(65536):
            if data.endswith(b"COUNT(*) FROM `huge`"):
                data, counts = len(endless).to_bytes(4, "little") + endless, counts + 1
            (server if ready is client else client).sendall(data)
    return counts


class Compare(Compared):
    def tidegate(self, code: int, *words: str) -> str:
        command = [self.primary.command[0], *words]
        environment = os.environ | {"TIDEGATE_SOURCE_PASSWORD": "secret"}
        ran = subprocess.run(
            command, env=environment, capture_output=True, text=True, check=False
        )
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout or ran.stderr

    def compare(self, code: int, *flags: str, copy: str = "") -> str:
        """Only the rows decide the exit code here. test_compare_definitions has the warnings."""
        copy = copy or address(self.primary.mysql_port)
        return self.tidegate(
            code, "compare", "--strict=false", address(reference().mysql_port), copy, *flags
        )

    def differences(self, table: str) -> list[tuple[Any, ...]]:
        [report] = json.loads(self.compare(1, "--table", table, "--output=json"))[
            "tables"
        ]
        return sorted(
            (row["kind"], row["key"], row["columns"]) for row in report["rows"]
        )

    def test_every_type(self) -> None:
        columns = {f"c{at}": kind for at, kind in enumerate(VALUES)}
        declared = ", ".join(f"{name} {kind} NULL" for name, kind in columns.items())
        self.same(
            f"CREATE TABLE kinds (id INT PRIMARY KEY, {declared})",
            f"INSERT INTO kinds VALUES (1, {', '.join(VALUES.values())})",
        )
        self.compare(0, "--table=kinds")
        self.ours.run("UPDATE kinds SET c4 = 1.23457")
        self.assertIn("--round-floats", self.compare(1, "--table=kinds"))
        self.compare(0, "--table=kinds", "--round-floats")
        self.ours.run(
            "UPDATE kinds SET " + ", ".join(f"{name} = NULL" for name in columns)
        )
        self.assertEqual(self.differences("kinds"), [("changed", ["1"], list(columns))])

    def test_equal_rows_without_a_key_are_counted(self) -> None:
        self.same("CREATE TABLE heap (a INT)", "INSERT INTO heap VALUES (1), (NULL)")
        self.ours.run("INSERT INTO heap VALUES (1), (1)")
        self.assertIn("0 changed, 0 missing, 2 extra", self.compare(1, "--table=heap"))

    def test_ranges_of_a_composite_key(self) -> None:
        self.same(
            "CREATE TABLE many (a VARCHAR(9), b INT, v CHAR(1) DEFAULT 'x', PRIMARY KEY (a, b))",
            "INSERT INTO many (a, b) VALUES "
            + ",".join(f"('o''{n // 3}', {n})" for n in range(10_100)),
        )
        self.ours.script(
            "UPDATE many SET v = 'X' WHERE b = 2997",
            "UPDATE many SET b = -1 WHERE b = 0",
        )
        expected = [
            ("changed", ["o'999", "2997"], ["v"]),
            ("extra", ["o'0", "-1"], []),
            ("missing", ["o'0", "0"], []),
        ]
        self.assertEqual(self.differences("many"), expected)

    def test_a_table_that_cannot_be_counted_in_time_is_still_compared(self) -> None:
        rows = ",".join(f"({n})" for n in range(50))
        self.same("CREATE TABLE huge (a INT PRIMARY KEY)", f"INSERT INTO huge VALUES {rows}")
        self.ours.run("DELETE FROM huge WHERE a = 7")
        with socket.create_server((HOST, 0)) as listener, ThreadPoolExecutor(1) as pool:
            counts = pool.submit(relay_with_endless_counts, listener, self.primary.mysql_port)
            report = self.compare(1, "--table=huge", copy=address(listener.getsockname()[1]) + "?ssl-mode=disabled")
        self.assertEqual(counts.result(), 1)
        self.assertIn("1 missing, 0 extra (50 rows in the source, 49 in the copy)", report)

    def test_missing_objects(self) -> None:
        self.theirs.run("CREATE TABLE lost (a INT)")
        self.assertIn("lacks the table lost", self.compare(1, "--table=lost"))
        self.assertIn("neither database", self.compare(3, "--table=absent"))

    def test_keys_and_triggers(self) -> None:
        table = "CREATE TABLE bound (a INT PRIMARY KEY, b INT"
        trigger = "CREATE TRIGGER g BEFORE {} ON bound FOR EACH ROW SET NEW.b = 1"
        self.theirs.script(f"{table}, UNIQUE (b, a), FOREIGN KEY (b) REFERENCES bound (a))", trigger.format("INSERT"))
        self.ours.script(f"{table})", trigger.format("UPDATE"))
        report = json.loads(self.compare(1, "--output=json"))
        self.assertEqual(
            [it["name"] for it in report["missing"] if "bound" in it["name"]],
            ["bound (b) to bound", "g BEFORE INSERT ON bound", "bound (b,a)"],
        )
        self.assertEqual([it for it in report["warnings"] if "may hide" in it], [])
        same = address(self.primary.mysql_port)
        self.assertIn("same database", self.tidegate(3, "compare", same, same))

    def test_tls_and_passwords(self) -> None:
        home = self.primary.directory
        self.tidegate(
            0, "certs", "init", f"{home}/ca", "--cluster=test", f"--client-host={HOST}"
        )
        token = self.tidegate(
            0, "token", "create", "app", "--role=admin", f"--file={home}/tokens"
        )
        (home / "password").write_text(token)
        tls = [
            f"--tls-client-cert={home}/ca/client/tls.crt",
            f"--tls-client-key={home}/ca/client/tls.key",
        ]
        node = self.enterContext(
            single_node(
                QUIET, *tls, "--tls-client-mode=prefer", f"--tokens-file={home}/tokens"
            )
        )
        self.same(
            "CREATE TABLE safe (a INT)",
            on=self.enterContext(MySql(node.mysql_port, password=token.strip())),
        )
        copy, flags = (
            address(node.mysql_port),
            ["--table=safe", f"--copy-password-file={home}/password"],
        )
        for option in (
            f"ssl-ca={home}/ca/ca.crt",
            "ssl-mode=required",
            "ssl-mode=disabled",
        ):
            self.compare(0, *flags, copy=f"{copy}?{option}")
        self.assertIn(
            "certificate",
            self.compare(3, *flags, copy=f"{copy}?ssl-mode=verify_identity"),
        )
        self.compare(3, copy=address(self.primary.mysql_port) + "?ssl-mode=required")
        self.assertIn("--copy-password-file", self.compare(3, copy=copy))
        self.assertNotIn("hidden", self.compare(3, copy=copy.replace("@", ":hidden@")))
