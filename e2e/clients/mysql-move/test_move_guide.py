"""Runs the commands of docs/move-from-mysql.md."""

import re
import subprocess
from pathlib import Path

from harness.ports import HOST
from moving import Compared, reference

PAGE = Path(__file__).resolve().parents[3] / "docs/move-from-mysql.md"
PROGRAMS = """
tidegate() { "$TIDEGATE_BIN" "$@"; }
mysql() { mariadb --no-defaults "$@"; }
mysqldump() { mariadb-dump --no-defaults "$@"; }
export MYSQL_PWD=secret TIDEGATE_SOURCE_PASSWORD=secret TIDEGATE_COPY_PASSWORD=secret
"""


class Guide(Compared):
    def test_there_and_back(self) -> None:
        self.addCleanup(
            self.theirs.script, "SET GLOBAL read_only = OFF", "DROP DATABASE shop"
        )
        self.theirs.script(
            "CREATE DATABASE shop",
            "USE shop",
            "CREATE TABLE stores (id SERIAL, name TEXT, place POINT NOT NULL, SPATIAL KEY (place))",
            "CREATE TABLE audit (name TEXT)",
            "CREATE TRIGGER opened AFTER INSERT ON stores FOR EACH ROW INSERT INTO audit VALUES (NEW.name)",
            "CREATE PROCEDURE listing() BEGIN SELECT name FROM stores; END",
            "CREATE VIEW places AS SELECT id, place FROM stores",
            "INSERT INTO stores VALUES (1, 'Zürich', POINT(8.5, 47.4)), (2, NULL, POINT(0, 0))",
        )
        page = PAGE.read_text().replace("http://new-db:8080", self.primary.url)
        for name, port in (
            ("old-db", reference().mysql_port),
            ("new-db", self.primary.mysql_port),
        ):
            page = page.replace(f"-h {name}", f"-h {HOST} -P {port}").replace(
                f"@{name}", f"@{HOST}:{port}"
            )
        steps = re.findall(
            r"```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?", page, re.DOTALL
        )
        self.assertEqual(len(steps), 5)
        for commands, expected in steps:
            shell = ["bash", "-ec", PROGRAMS + commands]
            ran = subprocess.run(
                shell,
                cwd=self.primary.directory,
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertEqual(ran.returncode, 0, commands + ran.stdout + ran.stderr)
            # The number of statements depends on the version of the client.
            self.assertIn(
                re.sub(r"all \d+", "", expected), re.sub(r"all \d+", "", ran.stdout)
            )
