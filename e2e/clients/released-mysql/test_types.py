"""Tables that 0.4.0 made keep their types and values, and get MySQL's foreign keys."""

from contextlib import ExitStack

from nodes import Node, recorded, unpack_case

with ExitStack() as stack:
    case = unpack_case(stack, "column-types")
    node, types = Node(stack, case / "n1"), recorded(case)
    assert {query: node.mysql(query)[0][0] for query in types} == types
    assert node.mysql("SELECT b, TIME_TO_SEC(at) FROM t WHERE b = 'a' AND u = 'E'") == [("a", 1)]
    assert node.mysql("SHOW TABLE STATUS LIKE 't'")[0][14] == "utf8mb3_general_ci"
    assert node.mysql("INSERT INTO t (b, at) VALUES ('b', '00:00:01.5')")[0] == 1062
    assert not node.mysql("INSERT INTO t (b, at) VALUES ('b', '00:00:01.7')", "ALTER TABLE t ADD n NCHAR(1)")
    assert node.mysql("CHECK TABLE t")[-1][-1] == "OK"
    assert node.sqlite("SELECT typeof(b) FROM t") == [("text",), ("text",)]

    for write in "UPDATE pa SET id = id - 1", "REPLACE INTO pa VALUES (2)":
        assert node.mysql(write)[0] == 1451, write
    node.sqlite("REPLACE INTO pa VALUES (2)")
print("stored tables keep their types")
