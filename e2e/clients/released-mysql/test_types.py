"""Tables that 0.4.0 made keep their types and values, and get MySQL's foreign keys. The argument is that release's daemon."""

import sys
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from nodes import DAEMON, Node

TYPES = "SELECT GROUP_CONCAT(DATA_TYPE ORDER BY ORDINAL_POSITION) FROM information_schema.COLUMNS WHERE TABLE_NAME = "

with ExitStack() as stack:
    node = Node(stack, Path(stack.enter_context(TemporaryDirectory())) / "n1", program=sys.argv[1])
    assert not node.mysql(
        "CREATE TABLE t (b VARCHAR(3) CHARACTER SET binary PRIMARY KEY, x TEXT(9), u CHAR(1), at TIME(1), "
        "UNIQUE KEY ((TIME_TO_SEC(at)))) CHARSET utf8",
        "INSERT INTO t VALUES ('a', '', 'é', '00:00:01.5')",
        "CREATE TABLE pa (id INT PRIMARY KEY)",
        "CREATE TABLE ch (pa INT, FOREIGN KEY (pa) REFERENCES pa (id))",
        "INSERT INTO pa VALUES (1), (2), (3)",
        "INSERT INTO ch VALUES (2)",
    )
    node.sqlite("CREATE TABLE other (n FIXED, c NCHAR(1))")
    before = [node.mysql(f"{TYPES}'{name}'") for name in ("t", "other")]
    node.stop()
    node.start_as(DAEMON)

    assert [node.mysql(f"{TYPES}'{name}'") for name in ("t", "other")] == before
    assert node.mysql("SELECT b, TIME_TO_SEC(at) FROM t WHERE b = 'a' AND u = 'E'") == [("a", 1)]
    assert node.mysql("SHOW TABLE STATUS LIKE 't'")[0][14] == "utf8mb3_general_ci"
    assert node.mysql("INSERT INTO t (b, at) VALUES ('b', '00:00:01.5')")[0] == 1062
    assert not node.mysql("INSERT INTO t (b, at) VALUES ('b', '00:00:01.7')", "ALTER TABLE t ADD n NCHAR(1)")
    assert node.mysql("CHECK TABLE t")[-1][-1] == "OK"
    assert node.sqlite("SELECT typeof(b) FROM t") == [("text",), ("text",)]

    for write in "UPDATE pa SET id = id - 1", "REPLACE INTO pa VALUES (2)":
        assert node.mysql(write)[0] == 1451, write
    node.sqlite("REPLACE INTO pa VALUES (2)")

    assert not node.mysql("CREATE VIEW v (n) AS SELECT * FROM ch")
    node.stop()
    node.start_as(sys.argv[1])
    assert node.mysql("SELECT n FROM v") == [(2,)]
