"""Views and tables that an earlier release stored keep the names of their columns: test_names.py RELEASED_DAEMON."""

import sys
from contextlib import ExitStack
from pathlib import Path

from harness.evidence import scratch_directory
from nodes import DAEMON, Node

QUERIES = [
    "SELECT DISTINCT(a), a*id, 'x', (1), '' FROM t",
    "SELECT 'a', t.*, a*id, (a) FROM t",
    "SELECT * FROM (SELECT DISTINCT(a), a+1, 'x', a is null FROM t) d",
    "SELECT `(a)`, `a + 1` FROM (SELECT DISTINCT(a), a+1 FROM t) d",
    "SELECT a FROM t, (SELECT (a) FROM t) d",
    "SELECT * FROM view0",
]
OBJECTS = {f"view{at}": query for at, query in enumerate(QUERIES)} | {"table0": QUERIES[0]}


def contents(node):
    columns = {name: [row[0] for row in node.mysql(f"DESCRIBE {name}")] for name in OBJECTS}
    return [(names, node.mysql(f"SELECT `{'`, `'.join(names)}` FROM {name}")) for name, names in columns.items()]


with scratch_directory() as scratch, ExitStack() as stack:
    node = Node(stack, Path(scratch) / "n1", sys.argv[1])
    assert node.mysql("CREATE TABLE t (id INT PRIMARY KEY, a INT)", "INSERT INTO t VALUES (2, 5)") == []
    assert node.mysql(*(f"CREATE {name[:-1]} {name} AS {query}" for name, query in OBJECTS.items())) == []
    before = contents(node)
    assert before[0] == (["(a)", "a * id", "'x'", "(1)", "''"], [(5, 10, "x", 1, "")]), before
    dumped = {name: node.mysql(f"SHOW CREATE VIEW {name}")[0][1] for name in OBJECTS if name.startswith("view")}
    node.stop()
    node.start_as(DAEMON)
    assert contents(node) == before, contents(node)
    for name, statement in dumped.items():
        assert node.mysql(f"DROP VIEW {name}", statement) == [], statement
    assert node.mysql("ALTER TABLE t ADD later INT FIRST") == []
    assert contents(node) == before, contents(node)
print("stored views and tables keep their names")
