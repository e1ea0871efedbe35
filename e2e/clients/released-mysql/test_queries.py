"""The searches, vectors and MySQL tables that a release stored answer as they did: test_queries.py SCRATCH

SCRATCH holds that release's data. TIDEGATE_BIN is the daemon under test.
"""

import json
import sys
from pathlib import Path

import pymysql
from harness.hrana import Client
from harness.servers import Node

SCRATCH = Path(sys.argv[1])


def answer(node, protocol, query):
    if protocol == "hrana":
        with Client(node.client_port) as client:
            return [list(row) for row in client.run(query)]
    with pymysql.connect(host="127.0.0.1", port=node.mysql_port, user="app", database="tidegate") as link:
        cursor = link.cursor()
        cursor.execute(query)
        return cursor.fetchall()


expected = json.loads((SCRATCH / "expected-queries.json").read_text())
assert expected
with (
    Node("n1", data=SCRATCH / "pair-killed/n1") as primary,
    Node("n2", f"--primary={primary.peer_url}", data=SCRATCH / "pair-killed/n2") as replica,
):
    for node in (primary, replica):
        node.wait_ready()
        for protocol, query, rows in expected:
            found = repr(answer(node, protocol, query))
            assert found == rows, (node.name, query, found)
        print(f"{node.name}: {len(expected)} answers as they were stored")
