"""A connection of `turso-serverless` keeps its settings when its stream is gone."""

import unittest

import turso_serverless
from harness.hrana import Hrana, execute
from harness.servers import Node, managed_cluster, single_node
from harness.waiting import wait_for
from tenant_pair import PairTest, is_open

SETTINGS = {
    "foreign_keys": 0,
    "case_sensitive_like": 1,
    "recursive_triggers": 1,
    "legacy_alter_table": 1,
    "tidegate_transactions": "concurrent",
    "tidegate_freshness": "3600000ms",
}


def connect(url):
    """Returns a connection without settings, one for each, and one with all."""
    connections = []
    for names in [[], *([name] for name in SETTINGS), SETTINGS]:
        connection = turso_serverless.connect(url, isolation_level=None)
        for name in names:
            connection.execute(f"PRAGMA {name} = {SETTINGS[name]!r}")
            assert connection.execute(f"PRAGMA {name}").fetchone() == (SETTINGS[name],)
        connections.append(connection)
    return connections


def answers(connections):
    # The baton of the last query is sent before its rows.
    queries = ["SELECT 'a' LIKE 'A'", *(f"PRAGMA {name}" for name in SETTINGS), "SELECT 0, zeroblob(70000)"]
    return [[it.execute(sql).fetchone()[0] for sql in queries] for it in connections]


class Pauses(PairTest):
    arguments = ("--stream-idle=1s", "--databases-idle=1s")

    def test_settings_outlast_a_pause_and_a_closed_database(self):
        name = self.create("CREATE TABLE t (n)")
        urls = [node.url + path for path in ["", f"/db/{name}"] for node in self.nodes]
        connections = [it for url in urls for it in connect(url)]
        before = answers(connections)
        wait_for("the database to close", lambda: not any(is_open(node, name) for node in self.nodes))
        self.assertEqual(answers(connections), before)

    def test_a_connection_that_has_asked_for_foreign_keys_gets_the_cascade_after_a_pause(self):
        family = ["CREATE TABLE p (id PRIMARY KEY)", "CREATE TABLE c (p REFERENCES p ON DELETE CASCADE)"]
        names = [self.create(*family, "INSERT INTO p VALUES (1)", "INSERT INTO c VALUES (1)") for _ in self.nodes]
        urls = [f"{node.url}/db/{name}" for node, name in zip(self.nodes, names, strict=True)]
        connections = [turso_serverless.connect(url, isolation_level=None) for url in urls]
        for connection in connections:
            connection.execute("PRAGMA foreign_keys = ON")
            connection.execute("INSERT INTO p VALUES (2)")
        wait_for("the databases to close", lambda: not any(is_open(node, it) for node in self.nodes for it in names))
        for connection in connections:
            connection.execute("DROP TABLE p")
            self.assertEqual(connection.execute("SELECT count(*) FROM c").fetchone(), (0,))


class Losses(unittest.TestCase):
    def test_settings_outlast_a_failover_and_a_restart(self):
        with managed_cluster() as nodes:
            primary = wait_for("a primary", lambda: next(filter(Node.is_primary, nodes), None))
            connections = [it for node in nodes for it in connect(node.url)]
            before = answers(connections)
            primary.kill()
            wait_for("the failover", lambda: any(map(Node.is_primary, nodes)))
            primary.start()
            for node in nodes:
                node.wait_ready()
            self.assertEqual(answers(connections), before)

    def test_settings_outlast_an_eviction_and_a_full_table_of_streams(self):
        with single_node("--streams-max=1") as node:
            connections = connect(node.url)
            self.assertEqual([it[0] for it in answers(connections)], [1, 1, 0, 1, 1, 1, 1, 0])
            with Hrana(node.client_port) as holder, Hrana(node.client_port) as stream:
                holder.run("BEGIN")
                stream.run("PRAGMA foreign_keys = OFF")
                self.assertEqual(stream.run("PRAGMA foreign_keys"), [(0,)])

    def test_a_baton_with_unreadable_settings_is_rejected(self):
        with single_node() as node:
            baton = node.call("/v3/pipeline", {"requests": []}).body["baton"]
            for settings in ["", "0-any", "0000002-any", "000000-soon", "0" * 100_000]:
                reply = node.call("/v3/pipeline", {"baton": f"{baton}.{settings}", "requests": [execute("SELECT 1")]})
                self.assertEqual(reply.body["code"], "STREAM_NOT_FOUND")
