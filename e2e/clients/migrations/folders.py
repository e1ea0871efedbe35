"""Generates the life of a folder of migrations from a seed, and writes the folder in a tool's format."""

import json
import shutil
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

MARKERS = {"dbmate": ("-- migrate:up", "-- migrate:down"), "npm-sqlite": ("-- Up", "-- Down")}
RESPELLED = {
    "dbmate": ["--migrate:down", "--   migrate:down  ", "-- migrate: down", "-- MIGRATE:DOWN", "  -- migrate:down"],
    "npm-sqlite": ["-- DOWN", "--\tdown  ", "-- Down migration", "--Down", "  -- Down", "/* Down */", "-- !Downs"],
}
ACTIONS = ["CASCADE", "CASCADE", "SET NULL", "NO ACTION"]
AUTHOR = "(id INTEGER PRIMARY KEY, name TEXT)"
FAILING = "INSERT INTO no_such_table VALUES (1)"


@dataclass(frozen=True)
class Migration:
    number: int
    title: str
    up: tuple[str, ...]
    down: str = ""
    has_transaction: bool = True


@dataclass(frozen=True)
class Saving:
    """How an editor or a person has saved the files. The tools always get the usual form."""

    encoding: str = "utf-8"
    newline: str = "\n"
    down_marker: str = ""


@dataclass(frozen=True)
class Life:
    tool: str
    first: list[Migration]
    second: list[Migration]
    """The folder of a later deployment, which has new files, and whose old ones have had `edit`."""
    edit: str
    is_taken_over: bool
    """The tool itself has applied the first folder."""
    stray: str
    saving: Saving
    interruption: str

    def name(self, file: Migration) -> str:
        return f"{file.number:04}{'-' if self.tool == 'npm-sqlite' else '_'}{file.title}"

    def text(self, file: Migration, saving: Saving) -> str:
        if self.tool == "drizzle":
            return "--> statement-breakpoint\n".join(f"{sql};" for sql in file.up)
        up, down = MARKERS[self.tool]
        up += "" if file.has_transaction else " transaction:false"
        return "\n".join([up, *(f"{sql};" for sql in file.up), "", saving.down_marker or down, file.down, ""])

    def write(self, folder: Path, files: list[Migration], saving: Saving) -> None:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        texts = {f"{self.name(file)}.sql": self.text(file, saving) for file in files}
        if self.stray:
            texts[self.stray] = "DELETE FROM book;\n"
        if self.tool == "drizzle":
            entries = [
                {"idx": index, "tag": self.name(file), "when": 1_700_000_000_123 + file.number * 60_000}
                for index, file in enumerate(files)
            ]
            texts["meta/_journal.json"] = json.dumps({"version": "7", "dialect": "sqlite", "entries": entries})
        for name, text in texts.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text, saving.encoding, newline=saving.newline)


def schema(random: Random) -> tuple[str, ...]:
    def key(parent: str) -> str:
        return f"INTEGER REFERENCES {parent} (id) ON DELETE {random.choice(ACTIONS)} ON UPDATE {random.choice(ACTIONS)}"

    books = ", ".join(f"({n}, {random.randint(1, 3)}, {random.randint(1, 9)})" for n in range(1, 6))
    return (
        f"CREATE TABLE author {AUTHOR}",
        f"CREATE TABLE book (id INTEGER PRIMARY KEY, author {key('author')}, price INTEGER)",
        f"CREATE TABLE topic (id INTEGER PRIMARY KEY, above {key('topic')})",
        "CREATE TABLE log (id INTEGER PRIMARY KEY, note TEXT)",
        "INSERT INTO author VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd')",
        f"INSERT INTO book (id, author, price) VALUES {books}",
        "INSERT INTO topic VALUES (1, NULL), (2, 1), (3, 2)",
    )


def change(random: Random, unique: int) -> list[str]:
    """Returns statements that succeed in any order while foreign keys are off."""
    one = random.randint(1, 4)
    note = "INSERT INTO log (note) VALUES"
    delete, renumber = f"DELETE FROM author WHERE id = {one}", f"UPDATE author SET id = {unique} WHERE id = {one}"
    rebuild = [
        f"CREATE TABLE new_author {AUTHOR}",
        "INSERT INTO new_author SELECT id, upper(name) FROM author",
        "DROP TABLE author",
        "ALTER TABLE new_author RENAME TO author",
    ]
    ordinary = [
        [f"UPDATE book SET price = price * {one + 1}"],
        [f"-- Revert the discount\nUPDATE book SET price = price + {one}"],
        [f"{note} ('é; -- down')"],
        [f"{note} ('first')", f"{note} (last_insert_rowid())"],
        [f"DELETE FROM book WHERE id = {one}", f"{note} (changes())"],
        [f"ALTER TABLE book ADD COLUMN c{unique} INTEGER DEFAULT {one}"],
        [f"CREATE TABLE t{unique} AS SELECT id, author FROM book"],
        [f"CREATE INDEX i{unique} ON book (price)"],
        [f"CREATE TRIGGER g{unique} AFTER DELETE ON book BEGIN {note} (old.id); END"],
    ]
    of_parents = [
        [f"INSERT OR REPLACE INTO author VALUES ({one}, 'new')"],
        [f"REPLACE INTO topic VALUES ({one}, NULL)"],
        [delete],
        [delete, f"INSERT INTO author VALUES ({one}, 'again')"],
        [delete, f"DELETE FROM book WHERE author = {one}"],
        [f"DELETE FROM book WHERE author = {one}", delete],
        [renumber],
        [renumber, f"UPDATE book SET author = {unique} WHERE author = {one}"],
        ["PRAGMA foreign_keys = ON", "DELETE FROM log WHERE id = 1", "PRAGMA foreign_keys = OFF"],
        rebuild,
        ["PRAGMA foreign_keys = OFF", *rebuild],
    ]
    return random.choice(of_parents if random.random() < 0.25 else ordinary)


def edited(files: list[Migration], edit: str) -> list[Migration]:
    *older, last = files
    commented = (f"-- This was reviewed.\n{last.up[0]}", *last.up[1:])
    drops = tuple(f"DROP TABLE IF EXISTS {table}" for table in ("book", "author", "topic", "log"))
    return {
        "none": files,
        "pruned": files[1:],
        "changed": [*older, replace(last, up=commented)],
        "renamed": [*older, replace(last, title="better")],
        "renamed and changed": [*older, replace(last, title="better", up=commented)],
        "squashed": [Migration(last.number, "base", drops + files[0].up[:4])],
    }[edit]


def generate(seed: int) -> Life:
    random = Random(seed)

    def sometimes(share: float, choices: list[str]) -> str:
        return random.choice(choices) if random.random() < share else ""

    tool = random.choice(["dbmate", "dbmate", "dbmate", "npm-sqlite", "npm-sqlite", "drizzle"])
    files = [Migration(1, "tables", schema(random), sometimes(0.5, ["DROP TABLE book;"]))]
    for number in range(2, random.randint(4, 6)):
        up = tuple(sql for part in range(random.randint(1, 3)) for sql in change(random, number * 10 + part))
        title = sometimes(0.05, ["revert_prices"]) or f"step{number}"
        down = sometimes(0.7, ["DELETE FROM book;", "UPDATE book SET price = 0;", "DELETE FROM log;"])
        files.append(Migration(number, title, up, down, tool != "dbmate" or random.random() < 0.7))
    old = random.randint(2, len(files) - 1)
    edit = sometimes(0.35, ["pruned", "pruned", "changed", "renamed", "renamed and changed", "squashed"]) or "none"
    encoding = sometimes(0.3, ["utf-8-sig", "utf-16"]) or "utf-8"
    return Life(
        tool,
        first=files[:old],
        second=edited(files[:old], edit) + files[old:],
        edit=edit,
        is_taken_over=random.random() < 0.3,
        stray=sometimes(0.2, ["reset.sql", "schema.sql", "old/0009_clear.sql"]),
        saving=Saving(encoding, random.choice(["\n", "\r\n"]), sometimes(0.2, RESPELLED.get(tool, [""]))),
        interruption=sometimes(0.6, ["statement", "statement", "statement", "command", "rival", "node"]),
    )
