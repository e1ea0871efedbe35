"""Runs the real migration tools on a SQLite file, and reads the rows that they leave."""

import json
import sqlite3
import subprocess
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path

HERE = Path(__file__).resolve().parent
TABLES = """SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE '%migrations' AND name NOT LIKE 'sqlite%'
    AND name NOT LIKE '%yoyo%'"""

Tables = dict[str, list[str]]


def apply(tool: str, folder: Path, file: Path) -> None:
    if tool == "dbmate":
        [program] = HERE.glob("node_modules/@dbmate/*/bin/dbmate")
        command = [str(program), f"--url=sqlite:{file}", f"--migrations-dir={folder}", "--no-dump-schema", "up"]
    elif tool == "drizzle":
        config = file.with_suffix(".json")
        settings = {"dialect": "sqlite", "out": str(folder), "dbCredentials": {"url": f"file:{file}"}}
        config.write_text(json.dumps(settings))
        command = ["node_modules/.bin/drizzle-kit", "migrate", f"--config={config}"]
    elif tool == "yoyo":
        command = [".venv/bin/yoyo", "apply", "--batch", "--no-config-file", f"--database=sqlite:///{file}", str(folder)]
    else:
        command = ["node", f"{tool}.js", str(file), str(folder)]
    ran = subprocess.run(command, cwd=HERE, capture_output=True, text=True, check=False)
    if ran.returncode:
        raise RuntimeError(f"{tool} failed: {ran.stdout}{ran.stderr}")


def tables_of(query: Callable[[str], Sequence[Sequence[object]]]) -> Tables:
    """Returns the names of each table's columns, followed by its sorted rows."""
    tables = {}
    for (name,) in query(TABLES):
        columns = [str(row[1]) for row in query(f'PRAGMA table_info("{name}")')]
        values = " || ',' || ".join(f'quote("{column}")' for column in columns)
        tables[str(name)] = [",".join(columns), *sorted(str(row[0]) for row in query(f'SELECT {values} FROM "{name}"'))]
    return tables


def tables_in(file: Path, script: str = "") -> Tables:
    """Returns the rows that a file would have after a script."""
    with closing(sqlite3.connect(file)) as source, closing(sqlite3.connect(":memory:")) as copy:
        source.backup(copy)
        copy.executescript(script)
        return tables_of(lambda sql: copy.execute(sql).fetchall())


def keys_matter(file: Path, statements: Sequence[str]) -> bool:
    """Tells whether SQLite gives other rows, or fails, with foreign keys on."""
    script = ";\n".join(statements)
    try:
        return tables_in(file, f"PRAGMA foreign_keys = ON; {script}") != tables_in(file, script)
    except sqlite3.IntegrityError:
        return True


def dump(file: Path) -> str:
    with closing(sqlite3.connect(file)) as connection:
        return "PRAGMA foreign_keys = OFF;" + "\n".join(connection.iterdump())
