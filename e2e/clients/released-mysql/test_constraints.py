"""Constraints that release 0.2.0 stored, with other clients and C SQLite."""

import sqlite3
from contextlib import ExitStack, closing

import pymysql
from nodes import LOGIN, Node, recorded, succeeds, tidegate, unpack_case


def failure(node, statement):
    code, output = tidegate("sql", "--url", node.url, "-c", statement)
    assert code != 0, statement
    return output


def copy_as_a_dump_does(node, table, columns="*"):
    text = node.mysql(f"SHOW CREATE TABLE {table}")[0][1].replace(f"`{table}`", "`copy`")
    target = "copy" if columns == "*" else f"copy ({columns})"
    done = node.mysql("DROP TABLE IF EXISTS copy", text, f"INSERT INTO {target} SELECT {columns} FROM {table}")
    assert done == [], (text, done)
    return text


def holds(node, table):
    for values, number in [("'ABC9', 9", 1062), ("'E', 9", 3819), ("'y', 1", 1690)]:
        answer = node.mysql(f"INSERT INTO {table} (id, s, u) VALUES (20, {values})")
        assert answer and answer[0] == number, (values, answer)
    for values, text in [("'ábc', 9, 40", f"{table}.s"), ("'E', 9, 40", "letter"), ("'y', 9, 41", "twice")]:
        assert text in failure(node, f"INSERT INTO {table} VALUES (20, {values})")


def old_rows_stay_and_are_named(node):
    assert node.mysql("UPDATE old SET u = 10 WHERE id < 4", "INSERT INTO old (id, s) VALUES (6, 'abc3')") == []
    assert [row[3] for row in node.mysql("CHECK TABLE old")] == [
        "Check constraint 'letter' is violated in the row id = 3",
        "Check constraint 'rest' is violated in the row id = 4",
        "Generated column 'twice' has a wrong value in the row id = 5",
        "Duplicate entries for key 'k': 'abc1', 'abc2', 'abc3'",
        "OK",
    ]
    assert "FORCE" in node.mysql("CHECK TABLE old FOR UPGRADE")[-1][3]
    assert "loose" in copy_as_a_dump_does(node, "old", "id, s, u")
    assert node.mysql("ALTER TABLE old MODIFY s VARCHAR(8)") == []
    assert node.mysql("ALTER TABLE old FORCE")[0] == 1062
    assert node.mysql("SELECT count(*) FROM old") == [(6,)]
    assert node.mysql("DELETE FROM old WHERE id > 1", "ALTER TABLE old FORCE") == []
    assert "loose" not in copy_as_a_dump_does(node, "old", "id, s, u")
    holds(node, "old")


def spaces_count_until_converted(primary, replica):
    assert primary.mysql("INSERT INTO spaced VALUES ('b  ')", "SELECT s FROM spaced WHERE s = 'b '") == [("b ",)]
    assert "loose" in copy_as_a_dump_does(primary, "spaced")
    assert "'b', 'b ', 'b  '" in primary.mysql("CHECK TABLE spaced")[0][3]
    assert primary.mysql("ALTER TABLE spaced MODIFY s VARCHAR(8)") == []
    assert primary.mysql("ALTER TABLE spaced FORCE")[0] == 1062
    assert primary.mysql("DELETE FROM spaced WHERE s > 'b'", "ALTER TABLE spaced FORCE") == []
    assert primary.mysql("ALTER TABLE spaced ADD UNIQUE (s(2))") == []
    assert "loose" not in copy_as_a_dump_does(primary, "spaced")
    with pymysql.connect(port=primary.mysql_port, **LOGIN) as link:
        link.begin()
        link.cursor().execute("INSERT INTO spaced VALUES ('c')")
        assert primary.mysql("SET innodb_lock_wait_timeout = 1", "BEGIN", "INSERT INTO spaced VALUES ('c ')")[0] == 1205
    primary.converge()
    assert replica.mysql("SELECT s FROM spaced WHERE s = 'b '") == [("b",)]
    assert replica.mysql("INSERT INTO spaced VALUES ('b c')")[0] == 1062


def an_old_dump_loads(node, dumped, broken):
    def load(table, *rows, before="SET autocommit = 1", verb="INSERT"):
        head = "SET unique_checks = 0, foreign_key_checks = 0, sql_mode = 'NO_AUTO_VALUE_ON_ZERO'"
        create = dumped[table].replace(f"`{table}`", "`copy`")
        inserts = [f"{verb} INTO `copy` {it}" for it in rows]
        statements = [head, "DROP TABLE copy", create, "LOCK TABLES copy WRITE", before, *inserts, "UNLOCK TABLES"]
        answer = node.mysql(*statements, "SELECT count(*) FROM copy")
        return answer[0], "loose" in node.mysql("SHOW CREATE TABLE copy")[0][1]

    assert load("old", broken) == ((4,), True)
    assert load("spaced", "VALUES ('a')", "VALUES ('b'), ('a ')", before="SET autocommit = 0") == ((3,), True)
    assert load("spaced", "VALUES ('a'), ('b')") == ((2,), False)
    assert load("spaced", "VALUES ('a'), ('a')") == (1062, False)
    assert load("spaced", "VALUES ('a'), ('a ')", before="SET unique_checks = 1") == (1062, False)
    for verb in ["INSERT IGNORE", "REPLACE"]:
        assert load("old", broken, verb=verb) == ((4,), True)
        assert load("spaced", "VALUES ('a')", "VALUES ('a ')", verb=verb) == ((2,), True)
        assert load("spaced", "VALUES ('a'), ('a')", "VALUES ('a ')", verb=verb) == ((1,), False)
        assert load("spaced", "SELECT 'a' UNION ALL SELECT 'a '", verb=verb) == ((1,), False)


def only_a_dump_loosens(node, dumped):
    create = ["DROP TABLE copy", dumped["spaced"].replace("`spaced`", "`copy`")]
    first, second = "INSERT INTO copy VALUES ('a')", "INSERT INTO copy VALUES ('a ')"
    compact = ["SET @saved_cs_client = @@character_set_client", *create, "SET character_set_client = @saved_cs_client"]
    myloader = ["SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', unique_checks = 0, autocommit = 0", "START TRANSACTION"]
    myloader.append("SET foreign_key_checks = 0")
    for statements, expected in [
        ([*compact, first], (2,)),
        ([*compact, "SET sql_notes = 1", first], 1062),
        (["SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0, sql_notes = 0", first], (2,)),
        ([*myloader, first], (2,)),
        ([first, *myloader], 1062),
        ([*myloader, "DELETE FROM spaced", first], 1062),
    ]:
        assert node.mysql(*create) == []
        assert node.mysql(*statements, second, "COMMIT", "SELECT count(*) FROM copy")[0] == expected, statements


def a_write_seeks_the_next_text(node):
    following = "SELECT s FROM chain later WHERE later.s > chain.s ORDER BY s LIMIT 1"
    groups = "SELECT s, count(*) FROM chain GROUP BY s ORDER BY {} LIMIT 1"
    for collation in ["utf8mb4_bin", "utf8mb4_general_ci"]:
        create = f"CREATE TABLE chain (s VARCHAR(9), next VARCHAR(9), KEY (s)) COLLATE {collation}"
        assert node.mysql("DROP TABLE IF EXISTS chain", create) == []
        plan = node.mysql(f"EXPLAIN INSERT INTO chain SELECT s, ({following}) FROM chain")
        assert [row[4] for row in plan if row[2] == "later"] == ["range"], plan
        for order, unwanted in [("s", "filesort"), ("count(*), s", "mysql_next")]:
            plan = node.mysql(f"EXPLAIN INSERT INTO chain {groups.format(order)}")
            assert "chain" in str(plan) and unwanted not in str(plan), plan


def a_prefix_is_locked(node):
    with pymysql.connect(port=node.mysql_port, **LOGIN) as link:
        link.begin()
        link.cursor().execute("INSERT INTO old (id, s) VALUES (30, 'new1')")
        rival = ["SET innodb_lock_wait_timeout = 1", "BEGIN", "INSERT INTO old (id, s) VALUES (31, 'NEW2')"]
        assert node.mysql(*rival)[0] == 1205
        link.commit()
    assert node.mysql(*rival)[0] == 1062


def other_clients_compute_in_utc(node):
    table = "CREATE TABLE zoned (id INT PRIMARY KEY, at TIMESTAMP, day DATE AS (DATE(at)), n INT)"
    row = "INSERT INTO zoned (id, at) VALUES (1, '2024-06-02 01:00:00')"
    assert node.mysql(table, "SET time_zone = '+02:00'", row) == []
    insert = "INSERT INTO zoned VALUES ({}, '2024-06-01 23:00:00', '2024-06-0{}', 0)"
    assert "generated column day" in failure(node, insert.format(2, 2))
    node.sqlite(insert.format(2, 1))
    node.sqlite("UPDATE zoned SET n = 1")
    node.sqlite("PRAGMA foreign_keys = OFF; " + insert.format(3, 2))
    assert [row[3] for row in node.mysql("CHECK TABLE zoned")] == ["OK"]


def tables_of_other_clients(node):
    node.sqlite("CREATE TABLE ruled (s TEXT UNIQUE CHECK (length(s) > 1), r REAL, CHECK (r BETWEEN -1 AND 2.5))")
    node.sqlite("INSERT INTO ruled VALUES ('ab', 1)")
    copy_as_a_dump_does(node, "ruled")
    for values, number in [("'ab', 1", 1062), ("'é', 1", 3819), ("'cd', 3", 3819)]:
        assert node.mysql(f"INSERT INTO copy VALUES ({values})")[0] == number

    node.sqlite("CREATE TABLE placed (k TEXT PRIMARY KEY, p INT UNIQUE) WITHOUT ROWID")
    node.sqlite("INSERT INTO placed VALUES ('a', 1), ('b', 2)")
    assert node.mysql("UPDATE placed SET p = p + 1 ORDER BY p DESC", "SELECT sum(p) FROM placed") == [(5,)]

    node.sqlite("CREATE TABLE plain (s TEXT NOT NULL, n INT)")
    node.sqlite("CREATE VIEW seen AS SELECT n FROM plain")
    node.sqlite("INSERT INTO plain (rowid, s, n) VALUES (7, 'a', 1)")
    assert node.mysql("ALTER TABLE plain CHANGE n m SMALLINT", "ALTER TABLE plain MODIFY m TINYINT") == []
    assert node.sqlite("SELECT plain.rowid, seen.* FROM plain, seen") == [(7, 1)]
    assert "NOT NULL" in failure(node, "INSERT INTO plain (m) VALUES (2)")

    assert node.mysql("CREATE TABLE typed (a ENUM('x'), id INT, b ENUM('y'))") == []
    node.sqlite("ALTER TABLE typed DROP a")
    node.sqlite("ALTER TABLE typed RENAME b TO c")
    assert node.mysql("DESCRIBE typed")[1][:2] == ("c", "enum('y')")

    assert node.mysql("CREATE TABLE keyed (n INT, UNIQUE ((ABS(n))))", "INSERT INTO keyed VALUES (1)") == []
    assert "UNIQUE KEY `functional_index` ((ABS(`n`)))" in copy_as_a_dump_does(node, "keyed")
    assert node.mysql("INSERT INTO copy VALUES (-1)")[0] == 1062


def exports_keep_rows_and_rules(stack, node, scratch):
    assert node.mysql("ALTER TABLE old ALTER u SET DEFAULT 11") == []
    backups, file = str(scratch / "backups"), str(scratch / "restored.db")
    succeeds("backup", node.url, "--to", backups)
    succeeds("restore", backups, "--file", file)
    dump = succeeds("sql", "--url", node.url, "-c", ".dump")
    for name, script in [(file, ""), (":memory:", dump)]:
        with closing(sqlite3.connect(name)) as plain:
            plain.executescript(script)
            assert plain.execute("INSERT INTO old (id, twice) VALUES (9, 18) RETURNING u").fetchall() == [(11,)]
            assert plain.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
    succeeds("import", file, "--data-dir", str(scratch / "imported"))
    imported, loaded = (Node(stack, scratch / name) for name in ["imported", "loaded"])
    succeeds("sql", "--url", loaded.url, stdin=dump)
    for copy in [imported, loaded]:
        holds(copy, "old")
        assert copy.mysql("INSERT INTO spaced VALUES ('b c')")[0] == 1062
        assert copy.mysql("SELECT count(*) FROM mixed") == [(4,)]


def main():
    with ExitStack() as stack:
        case = unpack_case(stack, "loose-constraints")
        dumped, broken = (recorded(case)[key] for key in ("dumped", "broken"))
        primary = Node(stack, case / "n1", "--transactions=concurrent")
        replica = Node(stack, case / "n2", primary=primary)
        old_rows_stay_and_are_named(primary)
        primary.converge()
        holds(replica, "old")
        assert replica.mysql("ALTER TABLE waiting FORCE", "INSERT INTO waiting (t) VALUES ('I')") == []
        assert replica.mysql("SELECT count(*) FROM waiting WHERE s = 'a' AND added = 'a'") == [(1,)]
        spaces_count_until_converted(primary, replica)
        an_old_dump_loads(replica, dumped, broken)
        only_a_dump_loosens(primary, dumped)
        a_write_seeks_the_next_text(primary)
        a_prefix_is_locked(primary)
        other_clients_compute_in_utc(primary)
        tables_of_other_clients(primary)
        exports_keep_rows_and_rules(stack, primary, case)
        primary.converge()
    print("constraints: old rows named, new ones held, exported")


main()
