"""The searches, vectors, MySQL tables and programs that a release stored answer as they did.

Usage: test_queries.py SCRATCH [RELEASED_DAEMON]. SCRATCH holds that release's data. TIDEGATE_BIN is the daemon under test.
"""

import json
import sys
from pathlib import Path

from harness.hrana import Client
from harness.mysql import MySql
from harness.servers import Node
from nodes import versions

SCRATCH = Path(sys.argv[1])
EXPECTED = json.loads((SCRATCH / "expected-queries.json").read_text())


def answers_as_before(node):
    with Client(node.client_port) as client, MySql(node.mysql_port) as session:
        for protocol, query, rows in EXPECTED:
            if protocol == "hrana":
                found = [list(row) for row in client.run(query)]
            else:
                session.cursor.execute(query)
                found = session.cursor.fetchall()
            assert repr(found) == rows, (node.name, node.command[0], query, found)
    print(f"{node.name}: {len(EXPECTED)} answers as they were stored")


assert EXPECTED
for first, second in versions(sys.argv[2:]):
    with (
        Node("n1", program=first, data=SCRATCH / "pair-killed/n1") as primary,
        Node("n2", f"--primary={primary.peer_url}", program=second, data=SCRATCH / "pair-killed/n2") as replica,
    ):
        for node in (primary, replica):
            node.wait_ready()
            answers_as_before(node)
