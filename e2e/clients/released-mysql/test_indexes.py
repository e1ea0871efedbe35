"""Follows the manual's way out for indexes that 0.4.0 admitted. The argument is that release's daemon."""

import os
import sys

from harness.copies import checked_pair, run_command
from harness.hrana import Hrana
from harness.sessions import SqlError
from harness.waiting import wait_for

with checked_pair("--ack=0", program=sys.argv[1]) as copies:
    primary, replica = copies
    with Hrana(primary.client_port) as session:
        session.script(
            # A replica cannot change a UNIQUE column in place, so it deletes the row and needs the index.
            "CREATE TABLE t (a, b UNIQUE)",
            "INSERT INTO t VALUES (1, 1), (2, 2)",
            "CREATE TABLE u (a, b)",
            "CREATE INDEX by_day ON u (julianday(a))",
            "INSERT INTO u VALUES ('now', 1)",
            "CREATE TABLE v (a)",
            "CREATE INDEX quoted ON v (json_quote(a))",
            "INSERT INTO v VALUES (json_array(1))",
            "CREATE INDEX by_id ON t (a) WHERE rowid > 1",
            "UPDATE t SET b = b + 4",
        )
    wait_for("the replica to stall", lambda: replica.status()["stalled"])
    for node in copies:
        node.stop()
        node.command[0] = os.environ["TIDEGATE_BIN"]
        node.start()
        wait_for(f"{node.name} to start", lambda node=node: node.status().get("started"))
    primary.wait_ready()
    wait_for("the replica to stall again", lambda: replica.status()["stalled"])

    with Hrana(primary.client_port) as session:
        for table, words in ("t", "replicas could not apply"), ("u", "non-deterministic"):
            try:
                session.run(f"UPDATE {table} SET b = 6")
            except SqlError as error:
                assert words in error.message, error
            else:
                sys.exit(f"the write to {table} was not refused")
        session.script("DROP INDEX by_id", "DROP INDEX by_day", "DROP INDEX quoted")
        run_command(primary, "scrub", "--url", primary.url)
        run_command(primary, "converge", "--repair", "--from", primary.name, "--url", primary.url)
        replica.wait_ready()
        session.script(
            "UPDATE u SET a = NULL WHERE a = 'now'",
            "CREATE INDEX by_day ON u (julianday(a))",
            "CREATE INDEX quoted ON v (json_quote(a))",
            "UPDATE t SET b = b + 10",
        )
        assert session.run("SELECT sum(b) FROM t") == [(31,)]
    run_command(primary, "backup", "base", primary.url)
print("the indexes of 0.4.0 are gone, and all copies are sound")
