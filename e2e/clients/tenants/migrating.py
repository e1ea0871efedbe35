"""The tests of `db migrate` share a node, and each case has a database and a folder of its own."""

import itertools
import shutil
import subprocess
import unittest

from tenancy import DAEMON, Cluster, node

BOOKS = """
CREATE TABLE author (id INTEGER PRIMARY KEY, name TEXT);
CREATE TABLE book (id INTEGER PRIMARY KEY, author INTEGER REFERENCES author (id) ON DELETE CASCADE);
INSERT INTO author VALUES (1, 'a');
INSERT INTO book VALUES (1, 1), (2, 1);
"""
NUMBERS = itertools.count()


def dbmate(sql: str, options: str = "") -> str:
    return f"-- migrate:up {options}\n{sql}\n-- migrate:down\nDROP TABLE book;\n"


class MigrationCase(unittest.TestCase):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(node())

    def begin(self, script: str = "") -> None:
        self.name = f"d{next(NUMBERS)}"
        self.cluster.create(self.name)
        for sql in filter(str.strip, script.split(";")):
            self.cluster.sql(self.name, sql)

    def begin_migrated(self, script: str) -> None:
        """The tables get a history, which no folder contradicts."""
        self.begin(script)
        first = {"name": self.name, "files": [{"name": "0_origin", "sql": "SELECT 1"}], "accept_history": True}
        self.cluster.admin("databases/migrate", first)

    def migrate(self, files: dict[str, str], *flags: str, code: int = 0) -> str:
        """Runs the command on a folder with exactly these files, and returns all that it prints."""
        folder = self.cluster.directory / self.name
        shutil.rmtree(folder, ignore_errors=True)
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)
        target = [f"--database={self.name}", f"--url={self.cluster.nodes['s1'][-1].url}"]
        command = [DAEMON, "db", "migrate", str(folder), *target, *flags]
        ran = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran.stdout + ran.stderr

    def values(self, sql: str) -> list[str]:
        return [row[0] for row in self.cluster.sql(self.name, sql)]

    def books(self) -> int:
        return len(self.values("SELECT id FROM book"))
