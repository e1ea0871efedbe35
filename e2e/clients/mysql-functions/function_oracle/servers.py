"""Starts a node, MariaDB and MySQL 8, and runs the oracle on them. The arguments go to the oracle."""

import shutil
import subprocess
import sys

from harness.copies import checked_pair
from harness.mysql import MYSQL8, MySql, MySql8, mariadb
from harness.sizes import sized


def main() -> int:
    if not shutil.which("mariadbd") or not (MYSQL8 / "mysqld").exists():
        print("MariaDB or MySQL 8 is not installed; run .ci/install")
        return 77
    with checked_pair() as (node, _), mariadb() as first, MySql8() as second:
        second.wait_ready()
        with MySql(first.mysql_port) as session:
            session.run("SET PASSWORD = ''")
        with MySql(second.mysql_port, user="root", password="") as session:
            session.script("CREATE USER app", "GRANT ALL ON tidegate.* TO app")
        ports = [f"--tidegate={node.mysql_port}", f"--mariadb={first.mysql_port}", f"--mysql={second.mysql_port}"]
        length = f"--seconds={sized(0, 0, 200)}"
        return subprocess.call([sys.executable, "-m", "function_oracle", *ports, length, *sys.argv[1:]])


if __name__ == "__main__":
    sys.exit(main())
