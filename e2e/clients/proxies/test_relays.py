"""A node relays a request to the member that its baton, its path or its header names."""

import json
import os
import subprocess
import tempfile
import unittest
from contextlib import closing
from http.client import HTTPConnection

from harness.hrana import Client, Hrana, execute, responses, rows_of
from harness.ports import HOST
from harness.servers import Node, managed_cluster, pair
from harness.sessions import SqlError
from harness.shards import shards
from harness.waiting import wait_for

INSERT, COUNT = "INSERT INTO t VALUES (1)", "SELECT count(*) FROM t"


def step(node, baton, sql, token="", prefix=""):
    request = execute(sql)
    reply = node.call(f"{prefix}/v3/pipeline", {"baton": baton, "requests": [request]}, token=token)
    rows = rows_of(responses(reply, request)[0]["result"])
    return reply.body["baton"], rows


def preferring(node, names, path="/status", body=None, token=""):
    with Client(node.client_port, token=token) as client:
        client.headers["tidegate-node"] = names
        return client.call(path, body), client.reply_headers["tidegate-node"]


def primary_first(nodes):
    primary = wait_for("a primary", lambda: next(filter(Node.is_primary, nodes), None))
    return sorted(nodes, key=lambda it: it is not primary)


class Secured(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        file = cls.enterClassContext(tempfile.TemporaryDirectory()) + "/tokens"
        create = [os.environ["TIDEGATE_BIN"], "token", "create", "--file", file]
        cls.admin, cls.reader = (
            subprocess.check_output([*create, role, "--role", role], text=True).strip() for role in ("admin", "read")
        )
        cls.nodes = primary_first(cls.enterClassContext(managed_cluster("--lease=10s", f"--tokens-file={file}")))
        for order, body in ("enable", {}), ("create", {"name": "shop"}):
            reply = cls.nodes[0].call(f"/admin/v1/databases/{order}", body, token=cls.admin)
            assert reply.status == 200, reply
        for prefix in "", "/db/shop":
            step(cls.nodes[0], None, "CREATE TABLE t (a)", cls.admin, prefix)
        for node in cls.nodes:
            node.wait_ready()

    def test_a_transaction_finds_its_node_through_any_other(self):
        for prefix in "", "/db/shop":
            for rounds, holder in enumerate(self.nodes, 1):
                baton, _ = step(holder, None, "BEGIN IMMEDIATE", self.admin, prefix)
                for node in self.nodes:
                    used, (baton, _) = baton, step(node, baton, INSERT, self.admin, prefix)
                    self.assertRaisesRegex(SqlError, "newest baton", step, node, used, INSERT, self.admin, prefix)
                other = self.nodes[rounds % 3]
                baton, _ = step(other, baton, "COMMIT", self.admin, prefix)
                self.assertEqual(step(other, baton, COUNT, self.admin, prefix)[1], [(3 * rounds,)])

    def test_a_relayed_request_has_the_rights_of_its_caller(self):
        holder, entry, _ = self.nodes
        baton, _ = step(holder, None, "BEGIN", self.admin)
        self.assertRaisesRegex(SqlError, "no such stream", step, entry, baton, "COMMIT", self.reader)
        self.assertRaisesRegex(SqlError, "authentication", step, entry, baton, "COMMIT")
        step(entry, baton, "ROLLBACK", self.admin)
        baton, _ = step(holder, None, "BEGIN", self.reader)
        there = f"/node/{holder.name}"
        for given, prefix in (baton, ""), (None, there):
            self.assertRaisesRegex(SqlError, "role", step, entry, given, INSERT, self.reader, prefix)
        for token, status in ("", 401), (self.reader, 403):
            for prefix in there, "/node/nobody":
                self.assertEqual(entry.call(f"{prefix}/admin/v1/drain", {}, token=token).status, status)
            self.assertEqual(preferring(entry, holder.name, "/admin/v1/drain", {}, token)[0].status, status)
        self.assertEqual(entry.call(f"{there}{there}/admin/v1/drain", {}, token=self.admin).status, 400)
        self.assertFalse(holder.status()["draining"])

    def test_only_a_member_can_be_named(self):
        for entry in self.nodes:
            for name, node in [("@primary", self.nodes[0]), *((it.name, it) for it in self.nodes)]:
                for path in "/status", "/db/shop/status":
                    self.assertEqual(entry.call(f"/node/{name}{path}", token=self.admin).body["node"], node.name)
                    reply, signed = preferring(entry, f"nobody, {name}", path, token=self.admin)
                    self.assertEqual((reply.body["node"], signed), (node.name, node.name))
            address = f"{HOST}:{self.nodes[0].peer_port}"
            self.assertIn("no member", entry.call(f"/node/{address}/status", token=self.admin).body["message"])
            self.assertEqual(preferring(entry, address, token=self.admin)[1], entry.name)
            self.assertEqual(preferring(entry, "n1," * 9, token=self.admin)[0].status, 400)


class Clusters(unittest.TestCase):
    def test_a_request_whose_node_is_lost_is_not_repeated(self):
        with managed_cluster("--lease=10s") as nodes:
            primary, holder, entry = primary_first(nodes)
            step(holder, None, "CREATE TABLE t (a)")
            baton, _ = step(holder, None, "BEGIN IMMEDIATE")
            endless = "WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c"
            body = {"baton": baton, "requests": [execute(INSERT), execute("COMMIT"), execute(endless)]}
            with closing(HTTPConnection(HOST, entry.client_port)) as connection:
                connection.request("POST", "/v3/pipeline", json.dumps(body))
                wait_for("the commit", lambda: step(primary, None, COUNT)[1] == [(1,)], rows=True)
                holder.kill()
                self.assertEqual(json.load(connection.getresponse())["code"], "TIDEGATE_INDETERMINATE")
            self.assertEqual(entry.call("/v3/pipeline", body).body["code"], "STREAM_NOT_FOUND")
            self.assertEqual(step(primary, None, COUNT)[1], [(1,)])
            self.assertEqual(entry.call(f"/node/{holder.name}/admin/v1/drain", {}).status, 503)
            self.assertFalse(entry.status()["draining"])
            reply, signed = preferring(entry, holder.name, "/admin/v1/scrub", {"pages_only": True})
            self.assertEqual((reply.status, signed), (202, entry.name))

    def test_a_stream_reads_its_writes_on_another_node(self):
        with pair("--ack=0") as (primary, replica), Hrana(primary.client_port) as stream:
            stream.run("CREATE TABLE t (a)")
            for rounds in range(1, 6):
                with replica.frozen():
                    stream.port = primary.client_port
                    stream.run("INSERT INTO t SELECT value FROM generate_series(1, 2000)")
                stream.port = replica.client_port
                self.assertEqual(stream.run(COUNT), [(2000 * rounds,)])
            stream.run("BEGIN")
            self.assertRaisesRegex(SqlError, "cluster.peers", step, primary, stream.baton, COUNT)
            stream.run("ROLLBACK")
            baton, _ = step(primary, None, COUNT)
            primary.converge()
            primary.kill()
            self.assertEqual(step(replica, baton, COUNT)[1], [(10_000,)])

    def test_a_witness_can_be_named(self):
        flags = "--mode=managed", "--lease=10s"
        nodes = [Node("n1", *flags), Node("n2", *flags), Node("n3", *flags, "--role=witness")]
        for node in nodes:
            node.command += [f"--peer={it.name}={it.peer_url}" for it in nodes]
            self.enterContext(node)
        for node in nodes:
            node.wait_ready()
        self.assertEqual(nodes[0].call("/node/n3/status").body["role"], "witness")

    def test_a_node_of_another_shard_can_be_named(self):
        with shards() as started:
            for entry, name in (started.primary("s1"), "s2a"), (started.primary("s2"), "s1a"):
                self.assertEqual(entry.call(f"/node/{name}/status").body["node"], name)
                reply, signed = preferring(entry, f"{name},@primary", "/admin/v1/scrub", {})
                self.assertEqual((reply.status, signed), (202, name))
