"""Real schemas and tools, each on a new pair: bash e2e/clients/mysql-move/test --real [-k WORD]

With TIDEGATE_TEST_ON=replica they run through the replica. With TIDEGATE_TEST_ON=mariadb they run on MariaDB, which
shows that the steps themselves are right. A test is skipped without what it needs:

- Debian's automysqlbackup, kea-admin, libsql-translator-perl, percona-toolkit and prometheus-mysqld-exporter.
- TIDEGATE_TEST_SAKILA, a directory with Sakila's *schema.sql and *data.sql.
- TIDEGATE_TEST_ZABBIX, a directory with the schema.sql.gz of Debian's zabbix-server-mysql.
"""

import gzip
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from harness.mysql import MySql, mariadb
from harness.ports import HOST, lingering_port
from harness.servers import CONCURRENT, QUIET, pair
from harness.sessions import SqlError
from harness.waiting import wait_for
from moving import outcome

HERE = Path(__file__).resolve().parent
PIP = HERE / "packages/.venv/bin"
ON = os.environ.get("TIDEGATE_TEST_ON", "primary")
COMMAND_SECONDS = 900
# GROUP_CONCAT without ORDER BY promises no order, so only the length of such a list is compared.
SAKILA_QUERIES = [
    *(f"SELECT * FROM {view} ORDER BY 1" for view in ("customer_list", "staff_list", "sales_by_store")),
    "SELECT * FROM sales_by_film_category ORDER BY 1",
    "SELECT FID, title, category, price, LENGTH(actors) FROM film_list ORDER BY 1, 3",
    "SELECT FID, title, rating, LENGTH(actors) FROM nicer_but_slower_film_list ORDER BY 1, 2",
    "SELECT * FROM actor_info WHERE actor_id < 9 ORDER BY 1",
    "SELECT get_customer_balance(customer_id, '2005-08-01') FROM customer WHERE customer_id < 30 ORDER BY customer_id",
    "SELECT inventory_id, inventory_held_by_customer(inventory_id) FROM inventory WHERE film_id < 9 ORDER BY 1",
    "SELECT COUNT(*) FROM inventory WHERE film_id < 50 AND inventory_in_stock(inventory_id)",
    "CALL film_in_stock(1, 1, @a)",
    "CALL film_not_in_stock(2, 2, @b)",
    "CALL rewards_report(7, 20.00, @c)",
    "SELECT @a, @b, @c",
    "INSERT INTO film (film_id, title, language_id) VALUES (2001, 'EBB', 1), (2002, 'FLOW', 1)",
    "UPDATE film SET title = 'TIDE' WHERE film_id = 2001",
    "DELETE FROM film WHERE film_id = 2002",
    "SELECT * FROM film_text WHERE film_id > 999 ORDER BY 1",
    "DELETE FROM film WHERE film_id = 2001",
]


def login(port: int) -> list[str]:
    return [f"--host={HOST}", f"--port={port}", "--user=app", "--password=secret"]


class Site(unittest.TestCase):
    """Each test has its own server with the database `shop`, and its own home directory."""

    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.home),
            "LANG": "C.UTF-8",
            "MLFLOW_DISABLE_TELEMETRY": "true",
            "DO_NOT_TRACK": "true",
            "TIDEGATE_SOURCE_PASSWORD": "secret",
            "TIDEGATE_COPY_PASSWORD": "secret",
        }
        if ON == "mariadb":
            self.port = self.enterContext(mariadb()).mysql_port
        else:
            primary, replica = self.enterContext(pair(QUIET, *CONCURRENT))
            self.addCleanup(primary.converge)
            self.command(primary.command[0], "db", "enable", "--url", primary.url)
            self.port = {"primary": primary, "replica": replica}[ON].mysql_port
        self.environment["MYSQL_TCP_PORT"] = str(self.port)
        self.shop = self.database("shop")

    def database(self, name: str) -> MySql:
        self.load(self.port, f"CREATE DATABASE {name}".encode())
        return self.enterContext(MySql(self.port, database=name))

    def url(self, scheme: str, database: str = "shop") -> str:
        return f"{scheme}://app:secret@{HOST}:{self.port}/{database}"

    def installed(self, program: str) -> str:
        return shutil.which(program) or self.skipTest(f"{program} is not installed")

    def directory(self, variable: str) -> Path:
        return Path(os.environ.get(variable) or self.skipTest(f"{variable} is not set"))

    def command(self, *words: str | Path, given: bytes = b"") -> bytes:
        ran = subprocess.run(
            words,
            input=given,
            env=self.environment,
            cwd=self.home,
            capture_output=True,
            timeout=COMMAND_SECONDS,
            check=False,
        )
        self.assertEqual(ran.returncode, 0, (ran.stdout[-1500:] + ran.stderr[-2500:]).decode(errors="replace"))
        return ran.stdout

    def load(self, port: int, script: bytes, *database: str) -> None:
        self.command("mariadb", "--no-defaults", *login(port), *database, given=script)


class Schemas(Site):
    def test_sakila_loads_compares_equal_and_goes_back(self) -> None:
        files = self.directory("TIDEGATE_TEST_SAKILA")
        source, back = (self.enterContext(mariadb()).mysql_port for _ in range(2))
        for port in source, self.port:
            for part in "schema", "data":
                # MariaDB skips the comments for MySQL 5.7, which hold the spatial column.
                self.load(port, next(files.glob(f"*{part}.sql")).read_bytes().replace(b"/*!50705", b"/*!50605"))
        self.compare_sakila(source, self.port)
        options = ["--single-transaction", "--routines", "--databases", "sakila"]
        dump = self.command("mariadb-dump", "--no-defaults", *login(self.port), *options)
        # MariaDB 10.11 lacks the default collation of MySQL 8.
        self.load(back, dump.replace(b"utf8mb4_0900_ai_ci", b"utf8mb4_general_ci"))
        self.compare_sakila(source, back)

    def compare_sakila(self, source: int, copy: int) -> None:
        with self.subTest("tidegate compare"):
            addresses = (f"mysql://app@{HOST}:{port}/sakila" for port in (source, copy))
            self.command(os.environ["TIDEGATE_BIN"], "compare", "--strict=false", *addresses)
        with MySql(source, database="sakila") as theirs, MySql(copy, database="sakila") as ours:
            for session in theirs, ours:
                # Without statistics, MariaDB needs minutes for sales_by_store.
                if "MariaDB" in session.value("SELECT VERSION()"):
                    session.run("ANALYZE TABLE payment, rental, inventory, store, address, city, country, staff")
            for sql in SAKILA_QUERIES:
                with self.subTest(sql):
                    (expected, their_error), (found, error) = outcome(theirs, sql), outcome(ours, sql)
                    self.assertEqual((error, their_error), ("", ""))
                    # MySQL and MariaDB count the rows of a CALL differently.
                    end = -1 if sql.startswith("CALL") else None
                    self.assertEqual(found[:end], expected[:end])

    def test_mlflow_installs_and_upgrades(self) -> None:
        self.database("earlier")
        fresh, earlier = (self.url("mysql+pymysql", name) for name in ("shop", "earlier"))
        steps = PIP / "python", HERE / "mlflow_steps.py"
        self.command(*steps, "earlier", earlier)
        self.command(PIP / "mlflow", "db", "upgrade", earlier)
        for url in fresh, earlier:
            self.assertIn(b"[{'height': 2.5}]", self.command(*steps, "use", url))
        self.assertTrue(self.shop.run("SHOW TRIGGERS"))

    def test_kea_installs_and_upgrades(self) -> None:
        admin, earlier = self.installed("kea-admin"), self.database("earlier")
        # The upgrade scripts get the port only as an extra argument.
        options = ["mysql", "-h", HOST, "-u", "app", "-p", "secret", "-x", f"--port={self.port}", "-n"]
        self.command(admin, "db-init", *options, "shop")
        schema = Path("/usr/share/kea/scripts/mysql/dhcpdb_create.mysql").read_bytes()
        self.load(self.port, schema[: schema.index(b"# This line concludes")], "earlier")
        self.command(admin, "db-upgrade", *options, "earlier")
        self.assertEqual(earlier.run("SELECT * FROM schema_version"), self.shop.run("SELECT * FROM schema_version"))
        for session in self.shop, earlier:
            session.script(
                "INSERT INTO lease4 (address, subnet_id, state) VALUES (1, 7, 0), (2, 7, 0), (3, 7, 0), (4, 7, 0)",
                "UPDATE lease4 SET state = 1 WHERE address = 2",
                "DELETE FROM lease4 WHERE address = 3",
            )
            self.assertEqual(session.run("SELECT state, leases FROM lease4_stat ORDER BY 1"), [(0, 2), (1, 1)])

    def test_zabbix_loads_and_its_triggers_fire(self) -> None:
        schema = self.directory("TIDEGATE_TEST_ZABBIX") / "schema.sql.gz"
        self.load(self.port, gzip.decompress(schema.read_bytes()), "shop")
        self.shop.run("INSERT INTO hosts (hostid, name, description) VALUES (1, 'ebb', ''), (2, 'low', '')")
        self.shop.run("UPDATE hosts SET name = 'flow' WHERE hostid = 2")
        self.assertEqual(self.shop.run("SELECT name_upper FROM hosts ORDER BY hostid"), [("EBB",), ("FLOW",)])


class Tools(Site):
    def setUp(self) -> None:
        super().setUp()
        self.rows = dict.fromkeys(range(1, 2001), 0)
        self.shop.script(
            "CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY, v INT)",
            f"INSERT INTO item VALUES {', '.join(map(str, self.rows.items()))}",
            "CREATE VIEW stocked AS SELECT id, v FROM item WHERE v > 0",
        )

    def test_pt_online_schema_change_alters_a_table_under_writes(self) -> None:
        tool = [self.installed("pt-online-schema-change"), "--no-version-check", "--recursion-method=none", "--execute"]
        tool += ["--chunk-size=100", "--sleep=0.05", "--alter=ADD w INT DEFAULT 7", *login(self.port), "D=shop,t=item"]
        altering = self.enterContext(ThreadPoolExecutor(1)).submit(self.command, *tool)
        turn = under_triggers = 0
        while not altering.done():
            turn += 1
            self.write(turn * 37 % 2500 + 1, turn)
            under_triggers += bool(self.shop.run("SHOW TRIGGERS"))
        altering.result()
        self.assertGreater(under_triggers, 0)
        self.assertEqual(set(self.shop.run("SELECT * FROM item")), {(*row, 7) for row in self.rows.items()})
        self.assertEqual(self.shop.run("SHOW TRIGGERS"), [])

    def write(self, key: int, value: int) -> None:
        try:
            if value % 3 == 0:
                self.shop.run(f"DELETE FROM item WHERE id = {key}")
                self.rows.pop(key, None)
            else:
                update, insert = f"UPDATE item SET v = {value} WHERE", f"INSERT INTO item SET v = {value},"
                self.shop.run(f"{update if key in self.rows else insert} id = {key}")
                self.rows[key] = value
        except SqlError as error:
            if not error.is_conflict():
                raise

    def test_automysqlbackup_makes_its_monthly_backup(self) -> None:
        script, defaults = Path(self.installed("automysqlbackup")), Path("/etc/default/automysqlbackup")
        # Both name the machine's own server by fixed paths, so the test runs copies that name its server.
        client, settings, copy = (self.home / name for name in ("client.cnf", "settings", "backup"))
        client.write_text("\n".join(["[client]", *(option[2:] for option in login(self.port))]))
        own = f"\nBACKUPDIR={self.home}/backups DBHOST={HOST} MAILCONTENT=stdout DOMONTHLY=$(date +%d)\n"
        for path, text in (settings, defaults.read_text() + own), (copy, script.read_text()):
            path.write_text(text.replace("/etc/mysql/debian.cnf", str(client)).replace(str(defaults), str(settings)))
        self.command("bash", copy)
        for database, expected in ("mysql", b"Dump completed"), ("shop", b"(2000,0)"):
            [dump] = self.home.glob(f"backups/monthly/{database}/*.gz")
            self.assertIn(expected, gzip.decompress(dump.read_bytes()))

    def test_mysqld_exporter_scrapes_without_an_error(self) -> None:
        port, log = lingering_port(), self.home / "log"
        words = [self.installed("prometheus-mysqld-exporter"), f"--web.listen-address={HOST}:{port}"]
        words.append("--collect.auto_increment.columns")
        environment = self.environment | {"DATA_SOURCE_NAME": f"app:secret@({HOST}:{self.port})/shop"}
        exporter = subprocess.Popen(words, env=environment, stderr=self.enterContext(log.open("w")))
        self.addCleanup(self.enterContext(exporter).kill)

        def scrape() -> list[str]:
            self.assertIsNone(exporter.poll(), log.read_text())
            with closing(HTTPConnection(HOST, port, timeout=COMMAND_SECONDS)) as connection:
                try:
                    connection.request("GET", "/metrics")
                except ConnectionRefusedError:
                    return []
                return connection.getresponse().read().decode().splitlines()

        metrics = set(wait_for("the exporter", scrape))
        ids = 'mysql_info_schema_auto_increment_column{column="id",schema="shop",table="item"} 2001'
        self.assertFalse({"mysql_up 1", "mysql_exporter_last_scrape_error 0", ids} - metrics, log.read_text())

    def test_mycli_shows_the_status(self) -> None:
        # mycli divides by the server's uptime in whole seconds.
        wait_for("a second of uptime", lambda: int(str(self.shop.run("SHOW GLOBAL STATUS LIKE 'Uptime'")[0][1])) > 0)
        self.assertIn(b"Uptime", self.command(PIP / "mycli", self.url("mysql"), "--execute", "status"))

    def test_dbmate_rolls_back_a_migration_without_statements(self) -> None:
        (self.home / "1_more.sql").write_text("-- migrate:up\nALTER TABLE item ADD w INT;\n\n-- migrate:down\n")
        dbmate = HERE / "packages/node_modules/.bin/dbmate"
        for step, versions in ("up", [("1",)]), ("rollback", []):
            self.command(dbmate, "--url", self.url("mysql"), "--migrations-dir", ".", step)
            self.assertEqual(self.shop.run("SELECT version FROM schema_migrations"), versions)

    def test_sql_translator_reads_a_view(self) -> None:
        source = ["--dsn", f"dbi:mysql:database=shop;host={HOST};port={self.port}", "--db-user=app"]
        schema = self.command(self.installed("sqlt"), "--from=DBI", *source, "--db-password=secret", "--to=SQLite")
        self.assertRegex(schema, rb"CREATE VIEW \W?stocked")


if __name__ == "__main__":
    result = unittest.main(exit=False, verbosity=2).result
    if result.wasSuccessful() and result.skipped:
        print("; ".join(reason for _, reason in result.skipped))
        sys.exit(77)
    sys.exit(not result.wasSuccessful())
