"""Stored forms beside release fcfe799, other clients and C SQLite: test_forms.py SCRATCH [RELEASED_DAEMON]

SCRATCH holds that release's `pair-stopped`. TIDEGATE_BIN is the daemon under test.
"""

import sqlite3
import sys
from contextlib import ExitStack
from pathlib import Path

from nodes import DAEMON, Node, succeeds, tidegate

SCRATCH = Path(sys.argv[1])
NEW_TABLE = """(id INT PRIMARY KEY, name VARCHAR(20), big BIGINT UNSIGNED, amount DECIMAL(30,10), code VARBINARY(8),
    at TIMESTAMP NULL, UNIQUE KEY name (name), KEY big (big), KEY amount (amount), KEY code (code), KEY at (at))"""


def forms_wait_for(node, table):
    """A new table has the forms of version 1, and none can be converted."""
    assert node.mysql(f"CREATE TABLE {table} {NEW_TABLE}") == []
    assert node.mysql(f"ALTER TABLE {table} FORCE")[0] == 1235
    assert node.mysql(f"ALTER TABLE {table} ADD twice INT AS (big * 2)")[0] == 1235
    assert node.mysql(f"ALTER TABLE {table} ALTER big SET DEFAULT 7") == []
    assert node.sqlite("SELECT name FROM sqlite_schema WHERE name LIKE '%.default'") == []
    assert node.mysql(f"INSERT INTO {table} (id, name) VALUES (1, 'é'), (2, 'e')") == []
    assert node.mysql(f"INSERT INTO {table} (id, big) VALUES (3, '18446744073709551615')")[0] == 1264


def names_both(text):
    return "'Москва'" in text and "'МОСКВА'" in text


def conversion_names_collisions(primary, replica):
    before = primary.mysql("SELECT * FROM item ORDER BY id")
    told = [row[3] for row in replica.mysql("CHECK TABLE item FOR UPGRADE")]
    assert len(told) == 2 and names_both(told[0]) and "ALTER TABLE `item` FORCE" in told[1], told
    number, message = replica.mysql("ALTER TABLE item FORCE")
    assert number == 1062 and names_both(message), message
    assert primary.mysql("SELECT id FROM item WHERE name = 'МОСКВА'") == [(2,)]

    assert replica.mysql("UPDATE item SET name = 'Київ' WHERE id = 2", "ALTER TABLE item FORCE") == []
    primary.converge()
    after = replica.mysql("SELECT * FROM item ORDER BY id")
    assert after == [tuple("Київ" if value == "МОСКВА" else value for value in row) for row in before], after
    assert replica.mysql("CHECK TABLE item FOR UPGRADE")[0][3] == "OK"
    assert replica.mysql("SELECT id FROM item WHERE name = 'МОСКВА' AND code = 'ab'") == [(1,)]
    assert primary.sqlite("SELECT DISTINCT typeof(code) FROM item") == [("blob",)]

    # The values of a TIMESTAMP are taken to be in the zone of the session that converts them.
    zone = "SET time_zone = 'Asia/Tokyo'"
    primary.mysql("DELETE FROM early WHERE id = 2", "UPDATE early SET at = '2024-06-01 12:00:00'")
    assert primary.mysql(zone, "ALTER TABLE early FORCE", "SELECT CONCAT(at) FROM early") == [("2024-06-01 12:00:00",)]
    assert primary.sqlite("SELECT at FROM early") == [("2024-06-01 03:00:00",)]


def indexes_serve(node):
    for condition, key in [
        ("WHERE name = 'x'", "name"),
        ("WHERE name IN ('x', 'y')", "name"),
        (f"WHERE name IN ({', '.join(repr(str(n)) for n in range(40))})", "name"),
        ("WHERE name IN (SELECT name FROM item)", "name"),
        ("WHERE name > 'x'", "name"),
        ("ORDER BY name LIMIT 1", "name"),
        ("WHERE big > '9223372036854775809'", "big"),
        ("WHERE amount BETWEEN 1 AND 2.5", "amount"),
        ("WHERE code = 'x'", "code"),
        ("ORDER BY code LIMIT 1", "code"),
        ("WHERE at >= '2024-01-01'", "at"),
        ("ORDER BY at LIMIT 1", "at"),
    ]:
        plan = node.mysql("SET time_zone = 'Europe/Berlin'", f"EXPLAIN SELECT * FROM late {condition}")
        assert any(key in str(row) for row in plan), (condition, plan)
        assert not any("late" in row and "ALL" in row for row in plan), (condition, plan)


def an_index_of_an_expression_orders_rows(node):
    """The engine panics at these statements unless the gate rewrites them."""
    node.sqlite("CREATE TABLE e (a TEXT); CREATE INDEX lowered ON e (lower(a)); INSERT INTO e VALUES ('B'), ('a')")
    assert node.sqlite("SELECT * FROM e ORDER BY lower(a)") == [("a",), ("B",)]
    assert node.sqlite("SELECT a AS x FROM e ORDER BY lower(x) DESC") == [("B",), ("a",)]
    assert node.sqlite("SELECT a AS x FROM e WHERE lower(x) = 'b'") == [("B",)]


def holds_one_of_equal_names(node):
    assert node.mysql("SELECT id FROM late WHERE name = 'ECOLE' AND big > 9223372036854775807") == [(1,)]
    code, output = tidegate("sql", "--url", node.url, "-c", "INSERT INTO late (id, name) VALUES (9, 'ÉCOLE')")
    assert code != 0 and "UNIQUE constraint failed: late.name" in output, output


def other_clients_and_exports(stack, primary, replica):
    row = "(1, 'école', 18446744073709551615, 7000000001.0000000007, 'ab', '2024-06-01 12:00:00')"
    assert replica.mysql(f"CREATE TABLE late {NEW_TABLE}", f"INSERT INTO late VALUES {row}") == []
    primary.sqlite("INSERT INTO late (id, name, amount) VALUES (2, 'Ünal', 19.99)")
    primary.sqlite("ALTER TABLE late ADD COLUMN note TEXT")
    primary.converge()
    assert replica.mysql("SELECT id FROM late WHERE name = 'unal' AND amount < 20") == [(2,)]
    holds_one_of_equal_names(replica)
    indexes_serve(replica)

    backups, file = str(SCRATCH / "backups"), SCRATCH / "plain.db"
    succeeds("backup", replica.url, "--to", backups)
    succeeds("restore", backups, "--file", str(file))
    dump = succeeds("sql", "--url", primary.url, "-c", ".dump")
    loaded = sqlite3.connect(":memory:")
    loaded.executescript(dump)
    for plain in [sqlite3.connect(file), loaded]:
        with plain:
            plain.execute("INSERT INTO late (id, name) VALUES (3, 'Zoë')")
        assert plain.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        digits = plain.execute("SELECT CAST(big AS TEXT), CAST(amount AS TEXT) FROM late WHERE name = 'école'")
        assert digits.fetchall() == [("18446744073709551615", "7000000001.0000000007")]
        plain.close()

    succeeds("import", str(file), "--data-dir", str(SCRATCH / "imported"))
    holds_one_of_equal_names(Node(stack, SCRATCH / "imported"))
    empty = Node(stack, SCRATCH / "loaded")
    succeeds("sql", "--url", empty.url, stdin=dump)
    holds_one_of_equal_names(empty)


def upgraded_in_turns(stack, released):
    primary = Node(stack, SCRATCH / "pair-stopped/n1", released)
    replica = Node(stack, SCRATCH / "pair-stopped/n2", DAEMON, primary)
    forms_wait_for(replica, "earliest")
    replica.stop()
    primary.stop()
    primary.start_as(DAEMON)
    replica.start_as(released)
    forms_wait_for(primary, "early")
    primary.converge()
    replica.stop()
    replica.start_as(DAEMON)
    return primary, replica


def upgraded_while_stopped(stack):
    """Until its replica returns, the primary must assume that the replica runs the release."""
    primary = Node(stack, SCRATCH / "pair-stopped/n1")
    forms_wait_for(primary, "early")
    return primary, Node(stack, SCRATCH / "pair-stopped/n2", DAEMON, primary)


def main():
    with ExitStack() as stack:
        primary, replica = upgraded_in_turns(stack, sys.argv[2]) if sys.argv[2:] else upgraded_while_stopped(stack)
        conversion_names_collisions(primary, replica)
        other_clients_and_exports(stack, primary, replica)
        an_index_of_an_expression_orders_rows(primary)
        primary.converge()
    print("stored forms: held back, converted, exported")


main()
