"""The MySQL tables of releases 0.1.0 and 0.2.0 at the upgrade: test_early_tables.py [DAEMON OF THE PREVIOUS RELEASE]"""

import random
import re
import sys
import time
from contextlib import ExitStack

from harness import servers
from harness.hrana import Hrana
from harness.mysql import MySql
from harness.waiting import wait_for
from nodes import Node, recorded, succeeds, unpack_case

LEFT = ["clash", "coded", "shared", "stamped", "twice"]
CONVERTED = "converted a MySQL table"


def named(node):
    alarm = node.status().get("alarms", {}).get("early_tables", "")
    return re.findall(r"`([^`]+)`", alarm.split(". When")[0])


def has_its_rows(node, case):
    with MySql(node.mysql_port) as session:
        for table, rows in recorded(case).items():
            assert sorted(map(repr, session.run(f"SELECT * FROM `{table}`"))) == rows, table
    assert node.mysql("SELECT count(*), min(word), max(word) FROM bulk") == [(8192, "Ärger", "Ärger")]


def is_converted(node, case):
    wait_for("the conversion", lambda: named(node) == LEFT)
    has_its_rows(node, case)
    assert node.mysql("SELECT id FROM people WHERE name = 'émile'") == [(1,)]
    assert node.mysql("SELECT count(*) FROM bulk WHERE word = 'arger'") == [(8192,)]
    assert node.mysql("INSERT INTO prefixed VALUES ('abc9')")[0] == 1062
    assert node.sqlite("SELECT name FROM coded WHERE code = 'ab'") == [("Émile",)]
    for table in "stamped", "coded", "shared", "other":
        assert node.mysql(f"SELECT name FROM {table} WHERE name = 'émile'") == [], table


def converts_and_names_the_rest(stack):
    case = unpack_case(stack, "early-tables")
    primary = Node(stack, case / "n1")
    replica = Node(stack, case / "n2", primary=primary)
    for node in primary, replica:
        is_converted(node, case)
    primary.converge()
    assert "SET time_zone" in succeeds("status", primary.url)
    assert "clash" not in primary.health("/readyz?verbose")
    assert primary.mysql("INSERT INTO people (name) VALUES ('new')", "SELECT LAST_INSERT_ID()") == [(10,)]

    # A failed conversion holds up the writes only once.
    wait_for("the last attempt", lambda: primary.log().count("stays as it is") == 2)
    wait_for("the reason", lambda: "`clash` (rows would collide" in primary.status()["alarms"]["early_tables"])
    assert primary.mysql("DELETE FROM twice WHERE s = 'abc2'", "DELETE FROM clash LIMIT 1") == []
    primary.stop()
    primary.start()
    primary.wait_ready()
    time.sleep(2)
    assert named(primary) == LEFT
    # The first conversion of `shared` takes over the column of the other client.
    for table in [*LEFT, "shared"]:
        assert primary.mysql(f"ALTER TABLE {table} FORCE") == []
    wait_for("the end of the alarm", lambda: named(primary) == named(replica) == [])


def survives_crashes(stack):
    case, dice = unpack_case(stack, "early-tables"), random.Random(205)
    node = Node(stack, case / "n1")
    for _ in range(12):
        time.sleep(dice.uniform(0, 0.6))
        node.kill()
        node.start()
        node.wait_ready()
    is_converted(node, case)
    assert node.sqlite("PRAGMA integrity_check") == [("ok",)]


def a_later_loose_table_stays(stack):
    node = Node(stack, unpack_case(stack, "early-tables") / "new")
    loose = """SECONDARY_ENGINE_ATTRIBUTE='{"constraints": "loose"}'"""
    assert node.mysql(f"CREATE TABLE t (s VARCHAR(9), UNIQUE (s(3))) {loose}") == []
    node.stop()
    node.start()
    wait_for("the alarm", lambda: node.is_ready() and named(node) == ["t"])
    time.sleep(1)
    assert node.mysql("INSERT INTO t VALUES ('abc1'), ('abc2')") == []


def an_altered_table_of_another_client_stays(stack):
    node = Node(stack, unpack_case(stack, "early-tables") / "n1")
    node.sqlite("CREATE TABLE born (s TEXT, n INT); INSERT INTO born VALUES ('a ', 1)")
    assert node.mysql("ALTER TABLE born MODIFY n TINYINT") == []
    wait_for("the alarm", lambda: "`born` (other clients" in node.status()["alarms"]["early_tables"])
    assert node.sqlite("SELECT count(*) FROM born WHERE s = 'a'") == [(0,)]


def a_fork_names_its_tables(stack):
    node = Node(stack, unpack_case(stack, "early-tables") / "n1")
    wait_for("the conversion", lambda: named(node) == LEFT)
    succeeds("db", "enable", "--url", node.url)
    succeeds("db", "fork", "default", "shop", "--url", node.url)

    def is_named():
        return "`shop`.`stamped` (SET time_zone" in node.status()["alarms"]["early_tables"]

    with MySql(node.mysql_port, database="shop") as session:
        session.run("SELECT * FROM stamped")
        wait_for("the alarm", is_named)
        session.run("ALTER TABLE stamped FORCE")
        wait_for("the end of that alarm", lambda: not is_named())
    assert "shop" in named(node)
    succeeds("db", "drop", "shop", "--url", node.url)
    wait_for("the alarm without the dropped database", lambda: named(node) == LEFT)


def a_copy_keeps_what_other_clients_made(stack):
    node = Node(stack, unpack_case(stack, "early-tables") / "n1")
    wait_for("the conversion", lambda: named(node) == LEFT)
    node.sqlite(
        "CREATE UNIQUE INDEX exact ON stamped (name COLLATE BINARY); INSERT INTO stamped (name) VALUES ('émile');"
        "CREATE TABLE source (name TEXT); CREATE TABLE fired (name TEXT);"
        "CREATE TRIGGER a AFTER INSERT ON source BEGIN INSERT INTO fired VALUES ('a'); END;"
        "CREATE TRIGGER b AFTER INSERT ON source BEGIN INSERT INTO fired VALUES ('b');"
        " INSERT INTO stamped (name) VALUES (new.name); END;"
        "CREATE TRIGGER c AFTER INSERT ON source BEGIN INSERT INTO fired VALUES ('c'); END;"
        "INSERT INTO source VALUES ('before')"
    )
    order = node.sqlite("SELECT name FROM fired")
    assert "Duplicate" not in repr(node.mysql("CHECK TABLE stamped FOR UPGRADE"))
    assert node.mysql("ALTER TABLE stamped FORCE") == []
    node.sqlite("INSERT INTO source VALUES ('after')")
    assert node.sqlite("SELECT name FROM fired") == order * 2
    assert node.mysql("SELECT count(*) FROM stamped") == [(4,)]
    assert node.mysql("INSERT INTO stamped (name) VALUES ('émile')")[0] == 1062
    number, message = node.mysql("ALTER TABLE stamped CHANGE at since DATETIME NULL FIRST")
    assert number == 1235, message
    assert "trigger 'b'" in message


def waits_for_the_previous_release(stack, previous):
    case = unpack_case(stack, "early-tables")
    replica = servers.Node("n2", program=previous, data=case / "n2")
    with servers.Node("n1", program=previous, data=case / "n1") as old:
        old.wait_ready()
        replica.command.append(f"--primary={old.peer_url}")
        stack.enter_context(replica).wait_ready()
        old.stop()
        old.command[0] = servers.Node("today").command[0]
        old.start()
        old.wait_ready()
        wait_for("the alarm", lambda: "people" in named(old))
        time.sleep(3)
        assert CONVERTED not in old.log()
        replica.stop()
        replica.command[0] = old.command[0]
        # The primary has judged all tables by the time it waits for the first one.
        with MySql(old.mysql_port) as holder, MySql(old.mysql_port) as watcher:
            holder.run("SET tidegate_transactions = concurrent")
            holder.run("LOCK TABLES bulk WRITE")
            replica.start()
            wait_for("the first conversion", lambda: "FORCE" in repr(watcher.run("SHOW FULL PROCESSLIST")))
            # This statement waits for the turn of that conversion, and comes before the next one.
            with Hrana(old.client_port) as other:
                altered = other.start("ALTER TABLE prefixed ADD note TEXT")
                wait_for("its wait", lambda: "the turn" in repr(old.call("/admin/v1/activity").body))
                holder.run("UNLOCK TABLES")
                altered.result()
        wait_for("the conversion", lambda: named(old) == sorted([*LEFT, "prefixed"]))
        wait_for("the last attempt", lambda: old.log().count("stays as it is") == 3)
        assert "another client has changed its columns" in old.log()
        replica.wait_ready()
        old.converge()


def main():
    with ExitStack() as stack:
        if sys.argv[1:]:
            waits_for_the_previous_release(stack, sys.argv[1])
        else:
            converts_and_names_the_rest(stack)
            survives_crashes(stack)
            a_later_loose_table_stays(stack)
            an_altered_table_of_another_client_stays(stack)
            a_fork_names_its_tables(stack)
            a_copy_keeps_what_other_clients_made(stack)
    print("early tables: converted, or named")


main()
