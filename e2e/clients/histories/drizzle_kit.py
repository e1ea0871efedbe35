"""Writes migrations.json by running `drizzle-kit generate` on each version of the schema: python3 drizzle_kit.py"""

import json
import os
import pty
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path

from versions import DIALECTS, INTEGERS, MIGRATIONS, NAMES, REFERENCES, VERSIONS, Table

HERE = MIGRATIONS.parent
IMPORTS = """
import { sql } from "drizzle-orm";
import { check, integer, sqliteTable, text, uniqueIndex } from "drizzle-orm/sqlite-core";
"""
DOWN, ENTER = b"\x1b[B", b"\r"


def declaration(name: str, table: Table) -> str:
    columns = []
    for column, spelled in table.columns.items():
        kind = "integer" if (name if column == "id" else column) in INTEGERS else "text"
        options = {
            ".primaryKey()": column == "id",
            ".unique()": column == "email",
            ".default('none')": column in table.defaults,
            ".notNull()": column in table.required,
            f".references(() => {column}.id, {{ onDelete: '{REFERENCES.get(column)}' }})": column in REFERENCES,
        }
        columns.append(f"{column}: {kind}('{spelled}')" + "".join(text for text, applies in options.items() if applies))
    extras = [f"check('{name}_{column}', sql`${{t.{column}}} <> ''`)" for column in table.checked]
    if "label" in table.columns:
        extras.append("uniqueIndex('open').on(t.label).where(sql`${t.done} IS NULL`)")
    return f"const {name} = sqliteTable('{table.name}', {{ {', '.join(columns)} }}, (t) => [{', '.join(extras)}]);\n"


def generate(directory: Path, dialect: str, name: str) -> list[str]:
    """Runs drizzle-kit on a terminal, where it asks whether each new name is a rename."""
    program = str(HERE / "node_modules/.bin/drizzle-kit")
    command = [program, "generate", f"--dialect={dialect}", "--schema=schema.ts", "--out=out", f"--name={name}"]
    ours, theirs = pty.openpty()
    with subprocess.Popen(command, cwd=directory, stdin=theirs, stdout=theirs), suppress(OSError):
        os.close(theirs)
        output, answered = b"", 0
        while more := os.read(ours, 4096):
            output += more
            if output.count(b"\x1b[?25l") > answered:  # Each question hides the cursor.
                answered += 1
                os.write(ours, DOWN + ENTER if name.startswith("rename") else ENTER)
    os.close(ours)
    [file] = directory.glob(f"out/????_{name}.sql")
    return [sql.strip() for sql in file.read_text().split("--> statement-breakpoint")]


def main() -> None:
    migrations: dict[str, dict[str, list[str]]] = {dialect: {} for dialect in DIALECTS}
    for dialect in DIALECTS:
        with tempfile.TemporaryDirectory(dir=HERE) as directory:
            for name, schema in zip(NAMES, VERSIONS, strict=True):
                tables = "".join(declaration(*table) for table in schema.items())
                # drizzle-kit rebuilds tables in the order of their exported names, so these put children first.
                exports = ", ".join(f"{table} as t{place}" for place, table in enumerate(reversed(schema)))
                Path(directory, "schema.ts").write_text(f"{IMPORTS}{tables}export {{ {exports} }};")
                migrations[dialect][name] = generate(Path(directory), dialect, name)
    MIGRATIONS.write_text(json.dumps(migrations, indent=2) + "\n")


if __name__ == "__main__":
    main()
