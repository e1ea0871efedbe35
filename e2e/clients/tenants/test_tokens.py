"""Tenants' tokens work through every node, and stay revoked (G73)."""

import base64
import json
import tempfile
import time
import unittest
from pathlib import Path

import pymysql
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from harness.servers import Node, single_node
from harness.waiting import wait_for
from tenancy import node, two_shards

REVOCATION_SECONDS = 5


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def signed(key: Ed25519PrivateKey, **claims: object) -> str:
    text = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "EdDSA"}, claims))
    return f"{text}.{encoded(key.sign(text.encode()))}"


class Tokens(unittest.TestCase):
    def test_a_token_follows_a_move_and_ends_everywhere(self) -> None:
        with two_shards(tokens=True) as c:
            c.create("seed")
            c.sql("seed", "CREATE TABLE t (a INTEGER PRIMARY KEY)")
            body = {"name": "shop", "template": "seed", "token": {"role": "schema", "secret": "s" * 32}}
            made = c.admin("databases/signup", body, c.replica("s2"))
            token = made["token"]
            self.assertEqual(c.admin("databases/signup", body)["token"], token)
            self.assertIn("already exists", c.command("db", "signup", "shop", code=1))
            c.move("shop", "s2" if made["shard"] == "s1" else "s1")
            nodes = c.nodes["s1"] + c.nodes["s2"]
            for at in nodes:
                self.assertEqual(c.sql("shop", "SELECT count(*) FROM t", at, token), [("0",)])
            self.assertEqual(c.execute("seed", "SELECT 1", token=token).status, 403)
            for route in ("create", "drop", "set", "access", "tokens/create"):
                self.assertEqual(c.call(f"/admin/v1/databases/{route}", {"name": "shop"}, token=token).status, 403)
            port = c.replica(made["shard"]).mysql_port
            with pymysql.connect(host="127.0.0.1", port=port, user=made["user"], password=token, database="shop") as my:
                my.cursor().execute("SELECT * FROM t")
                my.commit()
                with self.assertRaisesRegex(pymysql.Error, "cannot create or drop"):
                    my.cursor().execute("DROP DATABASE shop")
                c.command("db", "token", "revoke", "shop", "--label=app")
                time.sleep(REVOCATION_SECONDS)
                self.assertEqual({c.execute("shop", "SELECT 1", at, token).status for at in nodes}, {401})
                with self.assertRaises(pymysql.Error):
                    my.cursor().execute("SELECT * FROM t")

    def test_a_restart_keeps_tokens_and_a_restore_disables_them(self) -> None:
        with node(tokens=True, archive=True) as c:
            kept = c.command("db", "signup", "shop").strip()
            revoked = c.command("db", "token", "create", "shop", "--label=old").strip()
            c.admin("databases/tokens/revoke", {"name": "shop", "label": "old"})
            first = c.primary()
            first.stop()
            first.start()
            first.wait_ready()
            self.assertEqual(c.sql("shop", "SELECT 1", token=kept), [("1",)])
            first.stop()
            data = c.directory / "restored"
            c.restore(data)
            with single_node(f"--tokens-file={c.tokens_file}", data=data) as restored:
                c.nodes = {"s1": [restored]}
                self.assertEqual(c.execute("shop", "SELECT 1", token=kept).status, 401)
                self.assertIn("disabled", c.command("db", "token", "list", "shop"))
                c.command("db", "token", "confirm", "shop")
                self.assertEqual(c.sql("shop", "SELECT 1", token=kept), [("1",)])
                self.assertEqual(c.execute("shop", "SELECT 1", token=revoked).status, 401)
                c.command("db", "fork", "shop", "copy")
                c.command("db", "drop", "shop")
                c.command("db", "restore", "shop")
                for name in ("shop", "copy"):
                    self.assertEqual(c.admin(f"databases/tokens?name={name}")["tokens"], [])

    def test_an_accepted_loss_does_not_bring_a_revoked_token_back(self) -> None:
        with node(tokens=True) as c:
            token, first = c.command("db", "signup", "shop").strip(), c.primary()
            with Node("replica", "--role=replica", f"--primary={first.peer_url}", *c.flags) as second:
                second.wait_ready()
                second.stop()
                c.command("db", "token", "revoke", "shop", "--label=app")
                first.kill()
                second.start()
                wait_for("the replica", lambda: second.status().get("role") == "replica")
                c.command("promote", "--accept-loss=any", at=second)
                c.nodes = {"s1": [second]}
                c.wait_ready()
                self.assertEqual(c.execute("shop", "SELECT 1", token=token).status, 401)
                c.command("db", "token", "confirm", "shop")
                self.assertEqual(c.sql("shop", "SELECT 1", token=token), [("1",)])

    def test_a_reused_name_keeps_its_suspension_and_no_token(self) -> None:
        with node(tokens=True) as c:
            old = c.command("db", "signup", "shop").strip()
            c.command("db", "suspend", "shop", "--read-only")
            self.assertEqual(c.sql("shop", "SELECT 1", token=old), [("1",)])
            c.command("db", "drop", "shop")
            c.command("db", "signup", "shop")
            self.assertEqual(c.execute("shop", "SELECT 1", token=old).status, 401)
            c.create("blog")
            (c.directory / "1.sql").write_text("CREATE TABLE t (v)")
            migrate = ("db", "migrate", str(c.directory), "--output=json")
            report = json.loads(c.command(*migrate))
            self.assertEqual((report["migrated"], report["suspended"]), (1, ["shop"]))
            c.command(*migrate, "--database=shop", code=1)
            c.command("db", "resume", "shop")
            report = json.loads(c.command(*migrate))
            self.assertEqual((report["migrated"], report["suspended"]), (1, []))

    def test_a_removed_shard_leaves_its_suspensions_and_revocations(self) -> None:
        with two_shards(tokens=True) as c:
            c.create("shop", "s2")
            c.command("db", "suspend", "shop")
            first = c.admin("databases/tokens/revoke", {"name": "shop", "jwts": True})["jwt_not_before"]
            c.command("db", "drop", "shop")
            removal = {"name": "s2", "accept_loss": True}
            wait_for("the removal", lambda: c.call("/admin/v1/shards/remove", removal).status == 200)
            self.assertEqual(c.admin("databases/tokens?name=shop")["jwt_not_before"], first)
            c.create("shop")
            self.assertIn("suspended", str(c.execute("shop", "SELECT 1").body))

    def test_jwts_are_revoked_for_one_database(self) -> None:
        key = Ed25519PrivateKey.generate()
        with tempfile.TemporaryDirectory() as directory:
            public = Path(directory, "key")
            public.write_text(encoded(key.public_key().public_bytes_raw()))
            with node(f"--jwt-key-file={public}", tokens=True) as c:
                c.create("shop")
                c.create("blog")
                both = signed(key, p={"rw": {"ns": ["shop", "blog"]}})
                self.assertEqual(c.sql("shop", "SELECT 1", token=both), [("1",)])
                first = c.admin("databases/tokens/revoke", {"name": "shop", "jwts": True})["jwt_not_before"]
                wait_for("a refusal", lambda: c.execute("shop", "SELECT 1", token=both).status == 403)
                self.assertEqual(c.sql("blog", "SELECT 1", token=both), [("1",)])
                for iat, status in ((first - 1, 401), (first, 200)):
                    token = signed(key, id="shop", iat=iat)
                    self.assertEqual(c.execute("shop", "SELECT 1", token=token).status, status)

    def test_a_mysql_session_checks_its_jwt_for_the_database_that_it_uses(self) -> None:
        key, public = Ed25519PrivateKey.generate(), Path(self.enterContext(tempfile.TemporaryDirectory()), "key")
        public.write_text(encoded(key.public_key().public_bytes_raw()))
        both = signed(key, p={"rw": {"ns": ["near", "far"]}})
        with two_shards(f"--jwt-key-file={public}", tokens=True) as c:
            c.create("near", "s1")
            c.create("far", "s2")
            entry, socket = c.replica(), str(c.directory / "mysql")
            entry.stop()
            entry.command.append(f"--mysql-socket={socket}")
            entry.start()
            entry.wait_ready()
            c.primary("s2").kill()
            with pymysql.connect(unix_socket=socket, user="jwt", password=both, database="near", autocommit=True) as my:
                # This waits through the election, although the login could not check the JWT for that database.
                my.select_db("far")
                my.select_db("near")
                c.command("db", "token", "revoke", "far", "--jwts")
                wait_for("a refusal", lambda: c.execute("far", "SELECT 1", entry, both).status == 403)
                my.cursor().execute("SELECT 1")
                self.assertRaisesRegex(pymysql.Error, "1044", my.select_db, "far")
