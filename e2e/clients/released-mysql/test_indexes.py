"""Follows the manual's way out for indexes that 0.4.0 admitted."""

import sys
from contextlib import ExitStack

from harness.copies import Copies, run_command
from harness.hrana import Hrana
from harness.servers import Node
from harness.sessions import SqlError
from harness.waiting import wait_for
from nodes import unpack_case

with ExitStack() as stack:
    case = unpack_case(stack, "stalling-indexes")
    archive = f"--backup-to={case / 'archive'}"
    primary = stack.enter_context(Node("n1", archive, data=case / "n1"))
    replica = stack.enter_context(Node("n2", archive, f"--primary={primary.peer_url}", data=case / "n2"))
    primary.wait_ready()
    wait_for("the replica to stall again", lambda: replica.status().get("stalled"))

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
    Copies(primary, replica).check()
print("the indexes of 0.4.0 are gone, and all copies are sound")
