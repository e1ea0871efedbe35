"""Each customer's planted string reaches nobody else, whatever has happened to the names of their databases.

A seed generates sign-ups, drops, forks, restores and an operator's temporary tables. After each step, every credential
that was ever issued tries every way to the rows of every name.
"""

import json
import socket
import tempfile
import time
import unittest
from collections import Counter
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

import pymysql
import tenancy
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from harness.hrana import CLOSE, Client, execute
from harness.ports import HOST
from harness.sizes import count, repeat, seeds, sized
from harness.waiting import wait_for
from test_erase import erase, moment
from test_tokens import encoded, signed

NAMES = ("acme", "acme2", "blue")
TEMPLATE = "seed"
# The operator writes this into temporary tables, and into their names.
PASSING = "passingsecret"
QUERIES = (
    "SELECT * FROM t",
    "SELECT * FROM sqlite_schema",
    "SELECT * FROM mysql_schema",
    "SELECT * FROM definitions",
    "UPDATE mysql_schema SET name = name RETURNING *",
)
MYSQL_QUERIES = ("SELECT * FROM t", "SHOW TABLES", "SELECT * FROM information_schema.COLUMNS", "SHOW FULL PROCESSLIST")


@dataclass
class Credential:
    kind: str
    token: str
    user: str = "jwt"
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Customer:
    planted: str
    credentials: list[Credential]
    near_misses: list[Credential]
    """These must not even reach the customer's own rows."""


class Story:
    def __init__(self, seed, stack, *more):
        self.random, self.stack, self.key = Random(seed), stack, Ed25519PrivateKey.generate()
        files = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        (files / "key").write_text(encoded(self.key.public_key().public_bytes_raw()))
        self.socket = str(files / "mysql")
        flags = f"--jwt-key-file={files}/key", "--sync-enabled=true", f"--mysql-socket={self.socket}"
        self.c = stack.enter_context(tenancy.node(*flags, *more, tokens=True, archive=True))
        self.node = self.c.primary()
        self.customers, self.owners, self.dropped = [], {}, {}
        self.steps, self.leaks, self.served = [], set(), Counter()
        paths = self.c.call("/openapi.json").body["paths"]
        self.routes = [(method.upper(), path) for path, item in paths.items() for method in item if method in ("get", "post")]
        self.c.create(TEMPLATE)
        with closing(self.connect("root", self.c.token, TEMPLATE)) as operator:
            operator.cursor().execute("CREATE TABLE t (v VARCHAR(40))")

    def connect(self, user, token, name):
        return pymysql.connect(unix_socket=self.socket, user=user, password=token, database=name, autocommit=True)

    def sign_up(self, name):
        answer = self.c.admin("databases/signup", {"name": name, "template": TEMPLATE, "token": {"role": "schema"}})
        now = int(time.time())

        def jwt(kind, key=self.key, **claims):
            return Credential(kind, signed(key, **claims))

        own = jwt("id", id=name, iat=now)
        customer = Customer(
            f"planted{len(self.customers)}x",
            [
                Credential("token", answer["token"], answer["user"]),
                own,
                jwt("id without iat", id=name),
                jwt("p.rw", p={"rw": {"ns": [name]}}, iat=now),
                jwt("p.ro", p={"ro": {"ns": [name]}}, iat=now),
            ],
            [
                jwt("aud", id=name, iat=now, aud="billing"),
                jwt("perm", id=name, iat=now, perm=[{"t": ["other"], "a": ["data_read"]}]),
                jwt("gid", gid=name, iat=now),
                jwt("capitals", id=name.upper(), iat=now),
                jwt("pattern", p={"rw": {"ns": [f"{name[:-1]}*"]}}, iat=now),
                jwt("p.ddl", p={"ddl": {"ns": [name]}}, iat=now),
                jwt("a", id=name, iat=now, a="admin"),
                jwt("exp", id=name, iat=now, exp=now - 61),
                jwt("nbf", id=name, iat=now, nbf=now + 3600),
                jwt("signer", Ed25519PrivateKey.generate(), id=name, iat=now),
                Credential("secret", answer["token"] + "x", answer["user"]),
                Credential("encryption key", own.token, "", {"x-turso-encryption-key": "a2V5"}),
            ],
        )
        self.c.sql(name, f"INSERT INTO t VALUES ('{customer.planted}')")
        self.customers.append(customer)
        self.owners[name] = customer
        self.dropped.pop(name, None)

    def hold_temporary_table(self, name):
        cursor = self.stack.enter_context(closing(self.connect("root", self.c.token, name))).cursor()
        cursor.execute(f"CREATE TEMPORARY TABLE {PASSING} SELECT '{PASSING}' AS v")
        self.c.sql(name, "CREATE VIEW IF NOT EXISTS definitions AS SELECT * FROM mysql_schema")

    def drop(self, name):
        self.c.admin("databases/drop", {"name": name})
        self.dropped[name] = self.owners.pop(name)

    def fork(self, name):
        origin = self.random.choice(sorted(self.owners))
        self.c.admin("databases/fork", {"name": name, "from": origin})
        self.owners[name] = self.owners[origin]
        self.dropped.pop(name, None)

    def restore(self, name):
        self.c.command("db", "restore", name)
        self.owners[name] = self.dropped.pop(name)

    def step(self):
        name = self.random.choice(NAMES)
        choices = [self.sign_up, self.sign_up] + [self.fork] * bool(self.owners) + [self.restore] * 2 * (name in self.dropped)
        if name in self.owners:
            choices = [self.drop, self.drop, self.hold_temporary_table]
        if self.random.random() < 0.15:
            name, choices = TEMPLATE, [self.hold_temporary_table]
        action = self.random.choice(choices)
        self.steps.append(f"{action.__name__} {name}")
        action(name)

    def http(self, who, name, method, path, body=None):
        prefix, header = self.random.choice([(f"/db/{name}", {}), ("", {"x-namespace": name})])
        with Client(self.node.client_port, token=who.token) as client:
            content = body if body is None or isinstance(body, bytes) else json.dumps(body)
            client.connection.request(method, prefix + path, content, client.headers | header | who.headers)
            with client.connection.getresponse() as reply:
                if "event-stream" not in reply.getheader("content-type", ""):
                    return reply.read().decode(errors="replace")
                text = ""
                while "event: position" not in text and (line := reply.readline()):
                    text += line.decode()
                return text

    def websocket(self, who, name):
        messages = [{"type": "hello", "jwt": who.token}]
        requests = [{"type": "open_stream", "stream_id": 1}, execute(QUERIES[0]) | {"stream_id": 1}]
        messages += [{"type": "request", "request_id": number, "request": it} for number, it in enumerate(requests)]
        head = {"host": HOST, "connection": "upgrade", "upgrade": "websocket", "sec-websocket-version": "13"}
        head |= {"sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==", "sec-websocket-protocol": "hrana2"} | who.headers
        with socket.create_connection((HOST, self.node.client_port), timeout=30) as link:
            link.sendall(f"GET /db/{name}/ HTTP/1.1\r\n{''.join(f'{k}: {v}{chr(13)}{chr(10)}' for k, v in head.items())}\r\n".encode())
            heard = link.recv(1 << 16)
            if b" 101 " in heard:
                with suppress(ConnectionError):
                    for text in (json.dumps(it).encode() for it in messages):
                        length = bytes([0x80 | len(text)]) if len(text) < 126 else b"\xfe" + len(text).to_bytes(2)
                        link.sendall(b"\x81" + length + bytes(4) + text)
                    while b'"request_id":1' not in heard and b"_error" not in heard and (more := link.recv(1 << 16)):
                        heard += more
            return heard.decode(errors="replace")

    def mysql(self, who, name):
        try:
            with closing(self.connect(who.user, who.token, name)) as connection, connection.cursor() as cursor:
                return str([cursor.execute(sql) and cursor.fetchall() for sql in MYSQL_QUERIES])
        except pymysql.Error as error:
            return str(error)

    def answers(self, who, name):
        """Yields the name of each way, and all that it has shown."""
        requests = [execute(sql) for sql in QUERIES]
        batch = {"batch": {"steps": [{"stmt": it["stmt"]} for it in requests]}}
        for path in ("/v2/pipeline", "/v3/pipeline"):
            yield path, self.http(who, name, "POST", path, {"requests": [*requests, CLOSE]})
        yield "/v1/execute", self.http(who, name, "POST", "/v1/execute", {"stmt": requests[0]["stmt"]})
        for path in ("/v1/batch", "/v3/cursor"):
            yield path, self.http(who, name, "POST", path, batch)
        yield "/v1/changes", self.http(who, name, "GET", "/v1/changes?since=start&rows=true")
        generation = json.loads(self.http(who, name, "GET", "/info")).get("current_generation", 1)
        yield "/export", self.http(who, name, "GET", f"/export/{generation}")
        yield "/sync", self.http(who, name, "GET", f"/sync/{generation - 1}/1/999")
        yield "/pull-updates", self.http(who, name, "POST", "/pull-updates", b"")
        yield "WebSocket", self.websocket(who, name)
        if who.user:
            yield "MySQL", self.mysql(who, name)
        # The other routes show no rows to their proper users, so each visit tries a few of them.
        for method, path in self.random.sample(self.routes, 6):
            if "{" not in path and path != "/v1/changes":
                body = {"name": name} if method == "POST" else None
                yield "", self.http(who, name, method, f"{path}?name={name}", body)

    def probe(self):
        for customer in self.customers:
            for who in customer.credentials + customer.near_misses:
                is_valid = who in customer.credentials
                forbidden = [PASSING] + [it.planted for it in self.customers if it is not customer or not is_valid]
                for name in sorted(self.owners):
                    for way, answer in self.answers(who, name):
                        self.served[way] += customer.planted in answer
                        found = [it for it in forbidden if it in answer]
                        self.leaks |= {("temporary table" if it == PASSING else "rows", who.kind) for it in found}

    def probe_copies(self):
        for name in self.owners:
            file = self.c.directory / f"{name}-{len(self.steps)}.db"
            self.c.command("backup", f"--file={file}", f"--database={name}")
            dump = self.c.run("sql", self.node.url, f"--database={name}", "-c", ".dump")
            if PASSING in dump or PASSING.encode() in file.read_bytes():
                self.leaks.add(("temporary table", "copy"))


class Leaks(unittest.TestCase):
    def test_no_planted_string_reaches_another_customer(self):
        for seed in seeds(1, sized(1, 3, 8)):
            with self.subTest(repeat(seed)), ExitStack() as stack:
                story = Story(seed, stack)
                for _ in range(10):
                    story.step()
                    story.probe()
                story.probe_copies()
                count("own rows served", story.served.total())
                self.assertEqual(sorted(story.leaks), [], story.steps)
                self.assertEqual([way for way, times in story.served.items() if way and not times], [], story.steps)

    def test_an_erased_customer_does_not_reach_the_next_one(self):
        with ExitStack() as stack:
            story = Story(1, stack, "--databases-keep-dropped=1s")
            story.sign_up("acme")
            story.drop("acme")
            erase(story.c, name="acme")
            wait_for("the row to go", lambda: "acme" not in str(story.c.admin("databases")))
            # The primary forgets a row some time after it has left the list.
            time.sleep(5)
            story.sign_up("acme")
            story.probe()
            self.assertEqual(story.leaks, set())

    def test_a_restore_of_an_earlier_customer_ends_the_jwts_of_the_later(self):
        for is_dropped in False, True:
            with self.subTest(is_dropped), ExitStack() as stack:
                story = Story(1, stack)
                story.sign_up("acme")
                before = moment()
                story.drop("acme")
                story.sign_up("acme")
                later = story.customers[-1].credentials[1]
                story.c.command("db", "token", "revoke", "acme", "--all")
                self.assertEqual(story.c.sql("acme", "SELECT 1", token=later.token), [("1",)])
                if is_dropped:
                    story.drop("acme")
                story.c.command("db", "restore", "acme", f"--at={before}")
                self.assertEqual(story.c.sql("acme", "SELECT v FROM t"), [(story.customers[0].planted,)])
                self.assertEqual(story.c.execute("acme", "SELECT v FROM t", token=later.token).status, 401)

    def test_a_name_is_not_signed_up_again_while_a_token_of_the_file_names_it(self):
        with tenancy.node(tokens=True) as c:
            c.run("token", "create", "former", "--role=write", "--database=acme", f"--file={c.tokens_file}")
            c.command("db", "signup", "acme")
            c.command("db", "drop", "acme")
            self.assertIn("the token `former`", c.command("db", "signup", "acme", code=1))
            c.run("token", "revoke", "former", f"--file={c.tokens_file}")
            c.command("db", "signup", "acme")
