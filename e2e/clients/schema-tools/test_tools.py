"""Five schema tools alter a parent whose children cascade."""

import itertools
import json
import re
import subprocess
from pathlib import Path

import libsql_experimental
import sqlalchemy
from alembic.migration import MigrationContext
from alembic.operations import Operations
from harness.guides import DOCS
from harness.sizes import count
from tenant_pair import PairTest, run

SCHEMA = [
    "CREATE TABLE author (id integer PRIMARY KEY NOT NULL, name text, zip integer)",
    "CREATE TABLE book (id integer PRIMARY KEY, author integer REFERENCES author (id) ON DELETE CASCADE)",
    "CREATE TABLE page (id integer PRIMARY KEY, book integer REFERENCES book (id) ON DELETE CASCADE)",
    "INSERT INTO author VALUES (1, 'Ann', 1234), (2, 'Bo', 5678)",
    "INSERT INTO book VALUES (10, 1), (20, 2)",
    "INSERT INTO page VALUES (100, 10)",
]
ROWS = "SELECT id, name FROM author UNION ALL SELECT * FROM book UNION ALL SELECT * FROM page ORDER BY 1"
ZIP = "SELECT lower(type), `notnull` FROM pragma_table_info('author') WHERE name = 'zip'"
CHANGES = {"type": [("text", 0)], "not null": [("integer", 1)], "drop": []}
TOOLS = ["Knex", "TypeORM", "MikroORM", "Kysely", "Alembic"]
PAGE = DOCS / "schema-tools.md"


def with_alembic(way, change, url):
    def alter(batch):
        if change == "drop":
            batch.drop_column("zip")
        else:
            batch.alter_column("zip", **({"type_": sqlalchemy.Text} if change == "type" else {"nullable": False}))

    engine = sqlalchemy.create_engine("sqlite+libsql://", creator=lambda: libsql_experimental.connect(url))
    try:
        with engine.begin() as connection:
            op = Operations(MigrationContext.configure(connection))
            if way == "plain":
                with op.batch_alter_table("author") as batch:
                    alter(batch)
            else:
                op.execute("BEGIN")
                op.execute("PRAGMA foreign_keys = OFF")
                with op.batch_alter_table("author") as batch:
                    alter(batch)
    except ValueError as error:
        return str(error)
    finally:
        engine.dispose()
    return None


class Tools(PairTest):
    def outcome(self, driver, node, tool, way, change):
        name, primary = self.create(*SCHEMA), self.nodes[0]
        before, url = run(primary, name, ROWS), f"{node.url}/db/{name}" + "/" * (tool == "Kysely")
        if tool == "Alembic":
            error = with_alembic(way, change, url)
        else:
            print(json.dumps([tool, way, change, url]), file=driver.stdin, flush=True)
            error = json.loads(driver.stdout.readline())
        count("compared", 1)
        if run(primary, name, ROWS) != before:
            return "ROWS LOST"
        column = run(primary, name, ZIP)
        if column and run(primary, name, "SELECT zip + 0 FROM author ORDER BY id") != [(1234,), (5678,)]:
            return "VALUES LOST"
        if run(primary, name, "DELETE FROM author", ROWS):
            return "CASCADE LOST"
        if error is None and column == CHANGES[change]:
            return "done"
        if "would lose data" in str(error) and column == [("integer", 0)]:
            return "refused"
        return f"{column}: {error}"

    def test_the_table_of_outcomes_is_that_of_the_manual(self):
        lines = ["| Tool | Way | Change a type | Add NOT NULL | Drop a column |", "|---|---|---|---|---|"]
        with subprocess.Popen(["node", "tools.js"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as driver:
            for tool, way in itertools.product(TOOLS, ["plain", "documented"]):
                cells = [{self.outcome(driver, node, tool, way, change) for node in self.nodes} for change in CHANGES]
                lines.append(f"| {tool} | {way} | {' | '.join(' / '.join(sorted(it)) for it in cells)} |")
        table = "\n".join(lines)
        print(f"\n{table}")
        self.assertNotIn("LOST", table)
        self.assertEqual(lines, re.findall(r"^\|.*", PAGE.read_text(), re.MULTILINE))

    def test_the_examples_of_the_manual_are_the_code_that_runs_here(self):
        code = "".join((Path("tools.js").read_text() + Path(__file__).read_text()).split())
        examples = re.findall(r"```(?:js|python)\n(.*?)```", PAGE.read_text(), re.DOTALL)
        self.assertGreaterEqual(len(examples), len(TOOLS))
        for example in examples:
            self.assertTrue("".join(example.split()) in code, example)

    def test_the_query_of_the_upgrade_notes_lists_the_indexes_on_expressions(self):
        [query] = re.findall(r"SELECT DISTINCT t.name.*?;", (DOCS / "release-0.6.0.md").read_text(), re.DOTALL)
        name = self.create("CREATE TABLE t (a UNIQUE)", "CREATE INDEX folded ON t (a, lower(a))")
        self.assertEqual(run(self.nodes[0], name, query), [("t", "folded")])

    def test_the_query_of_the_upgrade_notes_lists_the_tables_at_risk(self):
        [query] = re.findall(r"SELECT t.name AS child.*?;", (DOCS / "release-0.5.0.md").read_text(), re.DOTALL)
        found = run(self.nodes[0], self.create(*SCHEMA), query)
        self.assertCountEqual(found, [("book", "author", "CASCADE"), ("page", "book", "CASCADE")])
