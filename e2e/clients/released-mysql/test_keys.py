"""Indexes that another build has computed, and the sizes of many tables."""

import shutil
import sqlite3
from contextlib import ExitStack, closing

from harness.hrana import Client
from harness.mysql import MySql
from harness.servers import Node, pair, single_node
from harness.sessions import Rows, SqlError
from harness.waiting import wait_for
from nodes import unpack_case

RENEWED = "rebuilt the indexes with outdated collation keys"
WORDS = "CREATE TABLE t (id INT PRIMARY KEY, a TEXT, FULLTEXT (a))"


def run(node: Node, *statements: str) -> Rows:
    with MySql(node.mysql_port) as session:
        return [session.run(sql) for sql in statements][-1]


def found(node: Node, word: str) -> list[int]:
    return [
        row[0]
        for row in run(
            node, f"SELECT id FROM t WHERE MATCH (a) AGAINST ('{word}') ORDER BY id"
        )
    ]


def is_duplicate(node: Node, sql: str) -> bool:
    try:
        run(node, sql)
    except SqlError as error:
        return error.code == 1062
    return False


def restart(node: Node) -> None:
    node.stop()
    node.start()
    node.wait_ready()


def write_as_other_build(node: Node, script: str) -> None:
    """In that build a text is its own key."""
    node.stop()
    with closing(sqlite3.connect(node.data / "tidegate.db")) as file:
        file.create_function(
            "numeric_encode", 2, lambda text, _: text.encode(), deterministic=True
        )
        file.executescript(script)
    # That build would have left no checksums that make its writes look like an edit.
    shutil.rmtree(node.data / "incoming-sums", ignore_errors=True)


def check_copies(primary: Node, replica: Node) -> None:
    wait_for(
        "the replica",
        lambda: any(it["state"] != "disconnected" for it in primary.status()["replicas"]), rows=True,
    )
    primary.converge()
    for node in (primary, replica):
        with Client(node.client_port) as client:
            assert client.run("PRAGMA integrity_check") == [("ok",)]


def test_other_weights_are_replaced_and_colliding_rows_stay() -> None:
    with pair() as (primary, replica):
        run(
            primary,
            "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, a CHAR(9) UNIQUE, b CHAR(9), KEY (b))",
        )
        run(primary, "INSERT INTO t VALUES (1, 'é', 'x'), (2, 'f', 'y'), (3, 'g', 'z')")
        primary.converge()
        stamp = "UPDATE _tidegate_meta SET value = 'other' WHERE key = 'weights'"
        for node in (replica, primary):
            write_as_other_build(
                node, f"REINDEX t; UPDATE t SET a = 'e' WHERE id = 2; {stamp}"
            )
        for node in (primary, replica):
            node.start()
            node.wait_ready()
            assert "row ids 1 and 2" in node.log()
        wait_for("the step", lambda: RENEWED in primary.log())
        run(primary, "UPDATE t SET b = 'w' WHERE id = 2")
        check_copies(primary, replica)
        for node in (primary, replica):
            assert run(node, "SELECT id FROM t WHERE a = 'E' ORDER BY id") == [
                (1,),
                (2,),
            ]
            assert run(node, "SELECT id FROM t WHERE b = 'Ž'") == [(3,)]
        assert is_duplicate(primary, "INSERT INTO t VALUES (4, 'ĝ', '')")
        run(
            primary,
            "UPDATE t SET a = 'f' WHERE id = 2",
            "CREATE INDEX again ON t (id)",
            "DROP INDEX again ON t",
        )
        assert is_duplicate(primary, "UPDATE t SET a = 'e' WHERE id = 2")
        restart(primary)
        assert primary.log().count("other collation data") == 1


def test_words_of_another_fingerprint_are_indexed_again() -> None:
    with single_node() as node:
        run(node, WORDS, "INSERT INTO t VALUES (1, 'Café')")
        own = node.status()["keys_fingerprint"]
        renamed = ", ".join(
            f"{it} = replace({it}, '{own}', 'other')"
            for it in ("name", "tbl_name", "sql")
        )
        write_as_other_build(
            node, f"PRAGMA writable_schema = 1; UPDATE sqlite_schema SET {renamed}"
        )
        node.start()
        node.wait_ready()
        wait_for("the step", lambda: RENEWED in node.log())
        assert found(node, "cafe") == [1]


def stored_pair(stack: ExitStack, case: str) -> tuple[Node, Node]:
    primary = stack.enter_context(Node("n1", data=unpack_case(stack, case) / "n1"))
    replica = stack.enter_context(Node("n2", "--role=replica", f"--primary={primary.peer_url}"))
    for node in (primary, replica):
        node.wait_ready()
    return primary, replica


def test_the_words_of_release_0_2_0_are_folded() -> None:
    with ExitStack() as stack:
        primary, replica = nodes = stored_pair(stack, "unfolded-words")
        wait_for("the step", lambda: RENEWED in primary.log())
        run(replica, "UPDATE t SET id = 3 WHERE MATCH (a) AGAINST ('+café +noir' IN BOOLEAN MODE)")
        check_copies(primary, replica)
        assert [found(node, "cafe") for node in nodes] == [[1, 3]] * 2


def test_words_that_it_wrote_after_a_rollback_are_found_and_deleted() -> None:
    with ExitStack() as stack:
        primary, replica = stored_pair(stack, "downgraded-words")
        assert found(primary, "CAFÉ") == [2, 4]
        run(primary, "DELETE FROM t")
        check_copies(primary, replica)


def test_the_last_of_many_tables_has_its_size() -> None:
    with single_node() as node:
        tables = "".join(f"CREATE TABLE t{number:03} (a INT);" for number in range(340))
        write_as_other_build(
            node, f"BEGIN; {tables} INSERT INTO t339 VALUES (1), (2); COMMIT"
        )
        node.start()
        node.wait_ready()
        assert run(node, "SHOW TABLE STATUS")[-1][4] == 2
        assert [
            row[4] for row in run(node, "SHOW TABLE STATUS WHERE Name = 't339'")
        ] == [2]
        assert run(
            node,
            "SELECT table_name FROM information_schema.tables WHERE table_rows > 0",
        ) == [("t339",)]


if __name__ == "__main__":
    test_other_weights_are_replaced_and_colliding_rows_stay()
    test_words_of_another_fingerprint_are_indexed_again()
    test_the_words_of_release_0_2_0_are_folded()
    test_words_that_it_wrote_after_a_rollback_are_found_and_deleted()
    test_the_last_of_many_tables_has_its_size()
