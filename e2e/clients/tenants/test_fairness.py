"""One tenant leaves connections for the next, and a lost selection can be refused."""

import base64
import json
import tempfile
import unittest
from contextlib import ExitStack, closing

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from harness.hrana import Client
from harness.mysql import MySql
from harness.sessions import SqlError
from harness.waiting import wait_for
from tenancy import node, trio


class Fairness(unittest.TestCase):
    def test_a_login_counts_before_it_selects(self) -> None:
        with node("--mysql-connections-max=6", tokens=True) as c, ExitStack() as held:
            c.create("shop")
            token = c.run("token", "create", "app", "--role=write", "--database=shop", f"--file={c.tokens_file}")
            token, port = token.strip(), c.primary().mysql_port
            wait_for("the token", lambda: c.execute("shop", "SELECT 1", token=token).status == 200)
            three = [held.enter_context(closing(MySql(port, password=token, database=""))) for _ in range(3)]
            self.assertRaisesRegex(Exception, "has half", MySql, port, password=token, database="")
            three[0].run("USE shop")
            MySql(port, user="root", password=c.token).close()

    def test_a_name_can_be_required(self) -> None:
        with node("--databases-require-name=true") as c:
            reply = c.call("/v2/pipeline", {"requests": []})
            self.assertEqual(reply.status, 400)
            self.assertIn("databases.require_name", str(reply.body))
            self.assertEqual(c.sql("default", "SELECT 1"), [("1",)])

    def test_a_named_lock_outlasts_a_closing_and_ends_with_a_drop(self) -> None:
        with trio("--databases-open-max=1") as c, ExitStack() as held:
            c.create("shop")
            c.create("next")
            holder, near, far = (
                held.enter_context(closing(MySql(at.mysql_port, database="shop")))
                for at in (c.primary(), c.primary(), c.replica())
            )
            take = "SELECT GET_LOCK('job', 0)"
            self.assertEqual(holder.run(take), [(1,)])
            for rival in (near, far):
                c.sql("next", "SELECT 1")
                self.assertEqual(rival.run(take), [(0,)])
            self.assertEqual(holder.run("SELECT RELEASE_LOCK('job')"), [(1,)])
            self.assertEqual(near.run(take), [(1,)])
            c.sql("next", "SELECT 1")
            near.close()
            self.assertEqual(holder.run("SELECT GET_LOCK('job', 20)"), [(1,)])
            c.sql("next", "SELECT 1")
            c.admin("databases/drop", {"name": "shop"})
            c.create("shop")
            self.assertRaises(SqlError, holder.run, "SELECT 1")

    def test_a_lock_through_a_replica_lets_both_copies_close(self) -> None:
        with trio("--databases-idle=1s") as c, ExitStack() as held:
            c.create("shop")
            primary, replica = c.primary(), c.replica()
            first, second, near = (
                held.enter_context(closing(MySql(at.mysql_port, database="shop"))) for at in (replica, replica, primary)
            )

            def are_closed() -> bool:
                closed = 'tidegate_databases{state="open"} 0'
                return all(closed in (it.health("/metrics") or "") for it in (primary, replica))

            take = "SELECT GET_LOCK('job', 0)"
            self.assertEqual(first.run(take), [(1,)])
            wait_for("the closing", are_closed)
            self.assertEqual([it.run(take) for it in (first, near, second)], [[(1,)], [(0,)], [(0,)]])
            self.assertEqual(first.run("SELECT RELEASE_LOCK('job')"), [(1,)])
            wait_for("the second closing", are_closed)
            self.assertEqual(near.run(take), [(0,)])
            first.close()
            self.assertEqual(second.run("SELECT GET_LOCK('job', 20)"), [(1,)])
            wait_for("the third closing", are_closed)
            primary.stop()
            self.assertRaises(SqlError, second.run, take)

    def test_a_long_poll_lets_its_database_close_and_sees_the_next_write(self) -> None:
        with node("--sync-enabled=true", "--databases-idle=2s") as c, Client(c.primary().client_port) as client:
            c.create("shop")
            c.sql("shop", "CREATE TABLE t (a)")
            client.connection.request("POST", "/db/shop/pull-updates", b"")
            first = client.connection.getresponse().read()
            # The revision is field 1 of the answer and field 3 of the request. Field 4 asks for a wait of 60 s.
            at = first.index(b"\x0a") + 1
            revision = first[at : at + 1 + first[at]]
            client.connection.request("POST", "/db/shop/pull-updates", b"\x1a" + revision + b"\x20\xe0\xd4\x03")
            closed = 'tidegate_databases{state="open"} 0'
            wait_for("the closing", lambda: closed in (c.primary().health("/metrics") or ""))
            c.sql("shop", "INSERT INTO t VALUES ('the news')")
            self.assertIn(b"the news", client.connection.getresponse().read())

    def test_a_restricted_jwt_neither_creates_nor_drops(self) -> None:
        def encoded(raw: bytes) -> bytes:
            return base64.urlsafe_b64encode(raw).rstrip(b"=")

        key, public = Ed25519PrivateKey.generate(), self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        public.write(encoded(key.public_key().public_bytes_raw()))
        parts = ({"alg": "EdDSA"}, {"p": {"rw": {"ns": ["shop", "other"]}}})
        signed = b".".join(encoded(json.dumps(part).encode()) for part in parts)
        jwt = (signed + b"." + encoded(key.sign(signed))).decode()
        with node(f"--jwt-key-file={public.name}", tokens=True) as c:
            c.create("shop")
            for path, body in (
                ("/admin/v1/databases/create", {"name": "other"}),
                ("/admin/v1/databases/fork", {"name": "other", "from": "shop"}),
                ("/admin/v1/databases/drop", {"name": "shop"}),
                ("/v1/namespaces/other/create", {}),
            ):
                self.assertIn("restrict_jwts", str(c.call(path, body, token=jwt).body), path)
            c.sql("shop", "CREATE TABLE t (a)", token=jwt)
