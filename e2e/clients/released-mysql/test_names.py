"""Views and tables that release 0.3.0 stored keep the names of their columns."""

from contextlib import ExitStack

from nodes import Node, recorded, unpack_case


def contents(node, objects):
    found = {}
    for name in objects:
        columns = [row[0] for row in node.mysql(f"DESCRIBE {name}")]
        found[name] = [columns, [list(row) for row in node.mysql(f"SELECT `{'`, `'.join(columns)}` FROM {name}")]]
    return found


with ExitStack() as stack:
    case = unpack_case(stack, "column-names")
    before, dumped = (recorded(case)[key] for key in ("contents", "dumped"))
    assert before["view0"] == [["(a)", "a * id", "'x'", "(1)", "''"], [[5, 10, "x", 1, ""]]], before
    node = Node(stack, case / "n1")
    assert contents(node, before) == before, contents(node, before)
    for name, statement in dumped.items():
        assert node.mysql(f"DROP VIEW {name}", statement) == [], statement
    assert node.mysql("ALTER TABLE t ADD later INT FIRST") == []
    assert contents(node, before) == before, contents(node, before)
print("stored views and tables keep their names")
