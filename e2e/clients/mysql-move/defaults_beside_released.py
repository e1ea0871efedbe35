"""Release 0.4.0 replicates, opens and keeps the defaults of a database: defaults_beside_released.py RELEASED_DAEMON."""

import os
import sys

from harness.mysql import MySql
from harness.servers import Node, single_node

RELEASED = sys.argv[1]

with single_node() as primary:
    following = ("--role=replica", f"--primary={primary.peer_url}")
    with Node("behind", *following, program=RELEASED) as replica:
        replica.wait_ready()
        with MySql(primary.mysql_port) as session:
            session.script("CREATE TABLE t (n INT)", "ALTER DATABASE SET time_zone = '+02:00', sql_mode = ''")
        primary.converge()
    for program, zone, collation in (RELEASED, "SYSTEM", "bin"), (os.environ["TIDEGATE_BIN"], "+02:00", "general_ci"):
        primary.stop()
        primary.command[0] = program
        primary.start()
        primary.wait_ready()
        with MySql(primary.mysql_port) as session:
            session.script(f"ALTER DATABASE COLLATE utf8mb4_{collation}", "INSERT t VALUES (1)")
            assert session.run("SHOW TABLES") == [("t",)]
            assert session.value("SELECT @@time_zone") == zone
