"""A folder of a tool that has no format of its own gives that tool's rows, or it is refused and nothing has changed.

yoyo and Postgrator run themselves. No registry has golang-migrate or Flyway, so `by_rules` applies their documented rules.
"""

import os
import re
import sqlite3
import subprocess
import sys
import tempfile
from collections import Counter
from contextlib import closing
from pathlib import Path
from random import Random

import real_tools
from folders import change, schema
from harness.servers import Node, single_node
from harness.sizes import count, repeat, seeds, sized
from harness.waiting import wait_for

WIPE = "DELETE FROM book;\n"
TWICE = "UPDATE book SET price = price * 100;\n"
NAMES = {
    "golang-migrate": ("{n:03}_step.up.sql", "{n:03}_step.down.sql"),
    "flyway": ("V{n}__step.sql", "U{n}__step.sql"),
    "yoyo": ("{n:04}.step.sql", "{n:04}.step.rollback.sql"),
    "postgrator": ("{n:03}.do.step.sql", "{n:03}.undo.step.sql"),
}
# Each tool treats these files otherwise than a program that runs every SQL file of the folder in order.
ODDITIES: dict[str, list[dict[str, str]]] = {
    "golang-migrate": [{"reset.sql": WIPE}, {"8_wipe.sql": WIPE}, {"Copy of 002_step.up.sql": TWICE}],
    "flyway": [
        {"afterMigrateError.sql": WIPE},
        {"beforeClean.sql": WIPE},
        {"B9__base.sql": WIPE},
        {"2026/V8__price.sql": TWICE},
        {"V8__name.sql": "UPDATE author SET name = '${admin_name}';\n"},
        {"V8__wipe.sql": WIPE, "V8__wipe.sql.conf": "shouldExecute=false\n"},
    ],
    "yoyo": [
        {"0007.twice.sql": f"-- depends: 0008.more\n{TWICE}", "0008.more.sql": "UPDATE book SET price = price + 1;\n"},
        {"0008.twice.py": f"from yoyo import step\nstep({TWICE!r})\n"},
    ],
    "postgrator": [{"8_wipe.sql": WIPE}, {"008.do.twice.js": f"export const generateSql = () => {TWICE!r};\n"}],
}


def by_rules(tool: str, folder: Path, file: Path) -> None:
    """Both tools run each file once in a transaction, with foreign keys off."""
    pattern, paths = (r"V(\d+)__", folder.rglob("*.sql")) if tool == "flyway" else (r"(\d+)_.*\.up\.sql", folder.glob("*"))
    found = sorted((int(named[1]), path) for path in paths if (named := re.match(pattern, path.name)))
    with closing(sqlite3.connect(file)) as database:
        for number, path in found:
            if number > database.execute("PRAGMA user_version").fetchone()[0] and not Path(f"{path}.conf").exists():
                sql = path.read_text().replace("${admin_name}", "root")
                database.executescript(f"BEGIN; {sql} PRAGMA user_version = {number}; COMMIT")


class Comparison:
    def __init__(self, node: Node, seed: int, directory: Path, counts: Counter[str]) -> None:
        self.node, self.counts, self.random, self.name = node, counts, Random(seed), f"n{seed}"
        self.tool = list(NAMES)[seed % len(NAMES)]
        self.folder, self.file = directory / "folder", directory / "tool.db"
        self.flags: list[str] = []
        assert node.call("/admin/v1/databases/create", {"name": self.name}).status == 200

    def rows(self) -> real_tools.Tables:
        def query(sql: str) -> list[list[object]]:
            reply = self.node.call(f"/db/{self.name}/v1/execute", {"stmt": {"sql": sql}})
            return [[cell.get("value") for cell in row] for row in reply.body["result"]["rows"]]

        return real_tools.tables_of(query)

    def deploy(self, files: dict[str, str], is_odd: bool) -> None:
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)
        before = self.rows()
        (real_tools.apply if self.tool in ("yoyo", "postgrator") else by_rules)(self.tool, self.folder, self.file)
        while True:
            command = [os.environ["TIDEGATE_BIN"], "db", "migrate", str(self.folder), *self.flags]
            command += [f"--database={self.name}", f"--url={self.node.url}"]
            ran = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
            said = ran.stdout + ran.stderr
            if ran.returncode == 0:
                assert self.rows() == real_tools.tables_in(self.file), f"wrong rows after `{said}`"
                self.counts["compared"] += 1
                return
            assert self.rows() == before, f"a refusal has changed rows: {said}"
            self.counts["refused"] += 1
            if "--foreign-keys" not in said or self.flags:
                assert is_odd and re.search("--plain-file|--format", said), f"a refusal without a cause: {said}"
                return
            self.flags.append("--foreign-keys=off")

    def run(self) -> None:
        forward, undo = NAMES[self.tool]
        last = self.random.randint(2, 4)
        for number in range(1, last + 1):
            statements = schema(self.random) if number == 1 else change(self.random, number * 10)
            files = {forward.format(n=number): "".join(f"{it};\n" for it in statements), undo.format(n=number): WIPE}
            odd = self.random.choice(ODDITIES[self.tool]) if number == last and self.random.random() < 0.6 else {}
            self.deploy(files | odd, bool(odd))


def main() -> None:
    counts: Counter[str] = Counter()
    with single_node() as node:
        wait_for("named databases", lambda: node.call("/admin/v1/databases/enable", {}).status == 200)
        for seed in seeds(1, sized(8, 40, 400)):
            with tempfile.TemporaryDirectory() as directory:
                comparison = Comparison(node, seed, Path(directory), counts)
                counts[comparison.tool] += 1
                try:
                    comparison.run()
                except AssertionError as error:
                    counts["failed"] += 1
                    print(f"{repeat(seed)}, {comparison.tool}: {error}", flush=True)
    print(", ".join(f"{number} {name}" for name, number in sorted(counts.items())))
    for name in ("compared", "refused"):
        count(name, counts[name])
    sys.exit(1 if counts["failed"] else 0)


if __name__ == "__main__":
    main()
