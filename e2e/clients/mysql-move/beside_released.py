"""Release 0.3.0 never writes to a table with triggers: beside_released.py RELEASED_DAEMON."""

import os
import sys

from harness.mysql import MySql
from harness.servers import Node, single_node
from harness.sessions import SqlError
from harness.waiting import DEADLINE_SECONDS, wait_for

RELEASED = sys.argv[1]
PROGRAMS = ("CREATE TRIGGER one BEFORE INSERT ON t FOR EACH ROW SET NEW.n = 1", "CREATE PROCEDURE p() SELECT 1")


def restart(node: Node, program: str) -> None:
    node.stop()
    node.command[0] = program
    node.start()


with single_node() as primary, MySql(primary.mysql_port) as session:
    following = ("--role=replica", f"--primary={primary.peer_url}")
    with Node("behind", *following, program=RELEASED) as replica:
        replica.wait_ready()
        session.run("CREATE TABLE t (n INT)")
        for sql in PROGRAMS:
            try:
                session.run(sql)
            except SqlError as error:
                assert "on behind" in error.message, error
            else:
                raise AssertionError(f"{sql} has not waited for the replica")
        restart(replica, os.environ["TIDEGATE_BIN"])
        replica.wait_ready()
        session.script(*PROGRAMS)
        primary.converge()
        with Node("late", *following, program=RELEASED) as late:
            wait_for("the refusal", lambda: "stored programs" in late.log() + str(late.status()))
            assert not late.is_ready()
        for stopped in (replica, primary):
            restart(stopped, RELEASED)
            assert stopped.process.wait(DEADLINE_SECONDS) != 0
            assert "have format Some(3)" in stopped.log(), stopped.log()
