#!/usr/bin/env python3
"""The workload from which deploy/build takes its profile: queries, single rows, bulk writes and schema changes.

The compiler optimizes for size what this does not run, so it should touch every common kind of statement.
"""

import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "e2e"))

from harness.hrana import Client
from harness.servers import QUIET, single_node
from shapes import SCHEMAS

ROWS, SINGLE_ROWS, TABLES = 40_000, 3_000, 40
BULK = (
    "UPDATE parcel SET fee = fee + 1, note = upper(note) WHERE id % 3 = 0",
    "INSERT INTO rate SELECT id, 1, region FROM client WHERE true ON CONFLICT DO UPDATE SET cents = excluded.cents",
    "SELECT client, json_group_array(json_object('id', id, 'sent', date(sent))) FROM parcel GROUP BY client",
    "SELECT max(total) FROM (SELECT sum(fee) OVER (PARTITION BY client ORDER BY sent) AS total FROM parcel)",
    "SELECT count(DISTINCT note), avg(grams * 1.5) FROM parcel WHERE note LIKE '%xx%'",
    "SELECT * FROM parcel ORDER BY grams, fee",
    "DELETE FROM scan WHERE depot < 30",
    "DELETE FROM scan",
)


def statements() -> Iterator[str]:
    for schema in SCHEMAS:
        yield schema.script.replace("{n}", str(ROWS))
        yield from schema.shapes.values()
    for key in range(1, SINGLE_ROWS):
        yield f"INSERT INTO scan(parcel, depot, courier, seen) VALUES ({key}, 1, 2, datetime())"
        yield f"BEGIN; UPDATE parcel SET fee = 1 WHERE id = {key}; DELETE FROM scan WHERE id = {key}; COMMIT"
        yield f"SELECT * FROM parcel WHERE id = {key % 50}; SELECT * FROM scan WHERE parcel = {key}"
    yield from BULK
    for number in range(TABLES):
        yield f"CREATE TABLE t{number}(id INTEGER PRIMARY KEY, name TEXT UNIQUE, client INT REFERENCES client)"
        yield f"INSERT INTO t{number} SELECT id, name, id FROM client LIMIT 200"
        yield f"ALTER TABLE t{number} ADD COLUMN note TEXT; ALTER TABLE t{number} RENAME TO u{number}"


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("usage: train.py PATH_OF_TIDEGATE")
    with single_node(QUIET, program=sys.argv[1]) as node:
        for sql in statements():
            with Client(node.client_port) as client:
                client.send({"type": "sequence", "sql": sql})
        # The counts are written when the program exits by itself.
        node.stop()


if __name__ == "__main__":
    main()
