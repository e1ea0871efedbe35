"""MariaDB, MySQL 8, and sessions on the MySQL port of any server. Needs PyMySQL."""

import getpass
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pymysql
from pymysql.constants import CLIENT

from .ports import HOST
from .servers import Server
from .sessions import Rows, Session, SqlError
from .waiting import DEADLINE_SECONDS

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"))
MYSQL8 = Path(os.environ.get("TIDEGATE_TEST_MYSQL8", CACHE / "tidegate/mysql-8.4")) / "bin"


class MariaDB(Server):
    """With an fsync before each commit is acknowledged, as on a Tidegate node."""

    def __init__(self, *arguments: str) -> None:
        super().__init__("MariaDB")
        common = ["--no-defaults", f"--user={getpass.getuser()}", f"--datadir={self.directory}/data"]
        # A server that starts deletes the temporary tables in its tmpdir, also those of another server.
        common += [f"--tmpdir={self.directory}", *arguments]
        subprocess.run(["mariadb-install-db", *common, "--skip-test-db"], check=True, capture_output=True)
        setup = self.directory / "setup.sql"
        setup.write_text(
            f"CREATE DATABASE IF NOT EXISTS tidegate;\nGRANT ALL ON *.* TO app@'{HOST}' IDENTIFIED BY 'secret';\n"
        )
        self.command = [
            "mariadbd",
            *common,
            f"--socket={self.directory}/socket",
            f"--bind-address={HOST}",
            f"--port={self.mysql_port}",
            f"--init-file={setup}",
            "--skip-name-resolve",
            "--character-set-server=utf8mb4",
            "--innodb-flush-log-at-trx-commit=1",
            # The default up to version 11.6.1.
            "--loose-innodb-snapshot-isolation=OFF",
        ]

    def is_ready(self) -> bool:
        try:
            pymysql.connect(host=HOST, port=self.mysql_port, user="app", password="secret", ssl_disabled=True).close()
        except pymysql.OperationalError:
            return False
        return True


@contextmanager
def mariadb(*arguments: str) -> Iterator[MariaDB]:
    with MariaDB(*arguments) as server:
        server.wait_ready()
        yield server


class MySql8(Server):
    def __init__(self, *arguments: str) -> None:
        super().__init__("MySQL")
        common = [f"{MYSQL8}/mysqld", "--no-defaults", f"--user={getpass.getuser()}"]
        common += [f"--datadir={self.directory}/data", f"--tmpdir={self.directory}", "--innodb-redo-log-capacity=8M"]
        subprocess.run([*common, "--initialize-insecure"], check=True, capture_output=True)
        setup = self.directory / "setup.sql"
        setup.write_text("CREATE DATABASE tidegate;\n")
        self.command = [*common, f"--socket={self.directory}/socket", f"--init-file={setup}", "--loose-mysqlx=OFF"]
        self.command += [f"--bind-address={HOST}", f"--port={self.mysql_port}", *arguments]

    def is_ready(self) -> bool:
        try:
            MySql(self.mysql_port, user="root", password="").close()
        except SqlError:
            return False
        return True

    def admit_app(self) -> None:
        """Waits for the server, and creates the user that the other servers of the harness have."""
        self.wait_ready()
        with MySql(self.mysql_port, user="root", password="") as root:
            root.script("CREATE USER app IDENTIFIED BY 'secret'", "GRANT ALL ON tidegate.* TO app")


@contextmanager
def mysql8(*arguments: str) -> Iterator[MySql8]:
    """Starts the reference of an oracle, which keeps no log and syncs nothing. Exits with 77 if it is not installed."""
    if not MYSQL8.exists():
        print("MySQL 8.4 is not installed: run .ci/install")
        raise SystemExit(77)
    volatile = ["--skip-log-bin", "--innodb-flush-log-at-trx-commit=0", "--innodb-flush-method=nosync"]
    with MySql8(*volatile, "--innodb-file-per-table=OFF", "--performance-schema=OFF", *arguments) as server:
        server.admit_app()
        yield server


class MySql(Session):
    def __init__(
        self,
        port: int,
        autocommit: bool = True,
        user: str = "app",
        password: str = "secret",
        found_rows: bool = False,
        database: str = "tidegate",
        local_infile: bool = False,
    ) -> None:
        super().__init__()
        try:
            self.connection = pymysql.connect(
                host=HOST,
                port=port,
                user=user,
                password=password,
                database=database,
                client_flag=CLIENT.FOUND_ROWS if found_rows else 0,
                autocommit=autocommit,
                local_infile=local_infile,
                connect_timeout=DEADLINE_SECONDS,
                read_timeout=DEADLINE_SECONDS,
                ssl_disabled=True,
            )
        except pymysql.MySQLError as error:
            raise SqlError(error.args[0], str(error)) from None
        self.cursor = self.connection.cursor()

    def run(self, sql: str) -> Rows:
        try:
            self.cursor.execute(sql)
        except pymysql.MySQLError as error:
            raise SqlError(error.args[0], error.args[-1], sql) from None
        return list(self.cursor.fetchall())

    def close(self) -> None:
        super().close()
        if self.connection.open:
            self.connection.close()
