"""Stored forms of release fcfe799, with other clients and C SQLite: test_forms.py SCRATCH

SCRATCH holds that release's `pair-stopped`. TIDEGATE_BIN is the daemon under test.
"""

import sqlite3
import sys
from contextlib import ExitStack
from pathlib import Path

from nodes import Node, succeeds, tidegate, unpack_case

SCRATCH = Path(sys.argv[1])
NEW_TABLE = """(id INT PRIMARY KEY, name VARCHAR(20), big BIGINT UNSIGNED, amount DECIMAL(30,10), code VARBINARY(8),
    at TIMESTAMP NULL, UNIQUE KEY name (name), KEY big (big), KEY amount (amount), KEY code (code), KEY at (at))"""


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


def conversion_takes_timestamps_in_the_zone_of_its_session(node):
    assert node.mysql("INSERT INTO early (id, name) VALUES (2, 'e')", "DELETE FROM early WHERE id = 2") == []
    assert node.mysql("INSERT INTO early (id, big) VALUES (3, '18446744073709551615')")[0] == 1264
    zone = "SET time_zone = 'Asia/Tokyo'"
    assert node.mysql(zone, "ALTER TABLE early FORCE", "SELECT CONCAT(at) FROM early") == [("2024-06-01 12:00:00",)]
    assert node.sqlite("SELECT at FROM early") == [("2024-06-01 03:00:00",)]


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


def main():
    with ExitStack() as stack:
        primary = Node(stack, SCRATCH / "pair-stopped/n1")
        replica = Node(stack, SCRATCH / "pair-stopped/n2", primary=primary)
        conversion_takes_timestamps_in_the_zone_of_its_session(Node(stack, unpack_case(stack, "first-forms") / "n1"))
        conversion_names_collisions(primary, replica)
        other_clients_and_exports(stack, primary, replica)
        an_index_of_an_expression_orders_rows(primary)
        primary.converge()
    print("stored forms: converted, exported")


main()
