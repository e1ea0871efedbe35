"""The action of a foreign key that release 0.5.0 kept in a MyISAM table is refused: test_discarded_keys.py DAEMON"""

import sys
from pathlib import Path

from harness.evidence import scratch_directory
from harness.mysql import MySql
from harness.servers import Node
from harness.sessions import SqlError

CHILD = "(id INT, p INT, FOREIGN KEY (p) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE) ENGINE = MyISAM"


def refusal(session, statement):
    try:
        session.run(statement)
    except SqlError as error:
        return str(error)
    raise AssertionError(f"{statement} ran")


with scratch_directory() as scratch:
    data = Path(scratch) / "n1"
    with Node("n1", data=data, program=sys.argv[1]) as node:
        node.wait_ready()
        with MySql(node.mysql_port) as session:
            session.script("CREATE TABLE parent (id INT PRIMARY KEY)", "INSERT INTO parent VALUES (1), (2), (3)")
            session.script(f"CREATE TABLE kept {CHILD}", "INSERT INTO kept VALUES (1, 1)")
            session.script(f"CREATE TABLE cascaded {CHILD}", "INSERT INTO cascaded VALUES (1, 2)")
        node.stop()
    with Node("n1", data=data) as node:
        node.wait_ready()
        with MySql(node.mysql_port) as session:
            for write in "DELETE FROM parent", "UPDATE parent SET id = id + 9", "REPLACE INTO parent VALUES (1)":
                message = refusal(session, write)
                assert "DROP FOREIGN KEY" in message and "ENGINE = InnoDB" in message, message
            session.run("DELETE FROM parent WHERE id = 3")
            session.script("ALTER TABLE kept DROP FOREIGN KEY kept_ibfk_1", "ALTER TABLE cascaded ENGINE = InnoDB")
            session.run("DELETE FROM parent")
            assert session.run("SELECT * FROM kept UNION ALL SELECT * FROM cascaded") == [(1, 1)]
        node.stop()
print("a MyISAM table of 0.5.0 loses no child")
