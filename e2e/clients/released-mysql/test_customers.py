"""The customers that a release stored keep their tokens, suspensions, usage and migrations.

Usage: test_customers.py SCRATCH [RELEASED_DAEMON]. SCRATCH holds that release's data. TIDEGATE_BIN is the daemon under test.
"""

import json
import sys
from pathlib import Path

from harness.servers import Node
from nodes import succeeds, versions

SCRATCH = Path(sys.argv[1])
TOKENS = json.loads((SCRATCH / "customers.json").read_text())
ADMIN = (SCRATCH / "admin.token").read_text().strip()
SECURED = f"--tokens-file={SCRATCH / 'tokens'}"
INSERT = "INSERT INTO t VALUES ('later')"
MIGRATED = "SELECT v FROM t WHERE v = 'once'"
TOTALS = ("requests", "rows_scanned", "rows_written", "bytes_returned")


def execute(node, name, sql, token=None):
    return node.call(f"/db/{name}/v1/execute", {"stmt": {"sql": sql}}, token=token or TOKENS[name])


def totals(lines):
    return {line["name"]: [line[total] for total in TOTALS] for line in lines}


def usage(node):
    return totals(node.call("/admin/v1/databases/usage", token=ADMIN).body["databases"])


def serves_customers(node):
    access = (f"--url={node.url}", f"--token-file={SCRATCH / 'admin.token'}")
    # A second application of the file would fail, because its table exists.
    succeeds("db", "migrate", str(SCRATCH / "migrations"), "--database=active", *access)
    for name, token in (TOKENS | {"revoked": ADMIN}).items():
        reply = execute(node, name, MIGRATED, token)
        assert reply.status == 200 and len(reply.body["result"]["rows"]) == 1, (name, reply)
    assert execute(node, "active", INSERT).body["result"]["affected_row_count"] == 1
    assert execute(node, "frozen", INSERT).body["code"] == "TIDEGATE_FORBIDDEN"
    assert execute(node, "revoked", MIGRATED).status == 401
    assert execute(node, "frozen", MIGRATED, TOKENS["active"]).status == 403


# Only the project's own archive was written after the node had saved its usage.
saved = SCRATCH / "usage.json"
expected = totals(json.loads(saved.read_text())) if saved.exists() else None
for first, second in versions(sys.argv[2:]):
    with (
        Node("n1", SECURED, program=first, data=SCRATCH / "customers-killed/n1") as primary,
        Node("n2", SECURED, f"--primary={primary.peer_url}", program=second, data=SCRATCH / "n2") as replica,
    ):
        primary.wait_ready()
        replica.wait_ready()
        assert expected is None or usage(primary) == expected, (usage(primary), expected)
        for node in (primary, replica):
            serves_customers(node)
        expected = usage(primary)
        assert all(expected["active"]), expected
        replica.stop()
        primary.stop()
print("customers keep their tokens, suspensions, usage and migrations")
