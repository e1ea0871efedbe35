"""One tenant's token shows and changes nothing of another tenant, on its own shard or through another."""

import json
import re
import unittest
from contextlib import closing
from itertools import product
from typing import Any
from urllib.parse import urlencode

import tenancy
from harness.hrana import CLOSE, Client, execute
from harness.mysql import MySql
from harness.servers import Node
from harness.sessions import SqlError

OWN = "mine"
OTHERS = {"neighbour": "s1", "stranger": "s2"}
# The other tenants have this word in their schemas, rows, statements and token labels. No request of OWN has it.
MARKER = "confidential"
ENDLESS = "text/event-stream"

REFUSED = """
USE {db}
SELECT * FROM {db}.t
SELECT * FROM t JOIN `{db}`.t AS o
SELECT (SELECT v FROM {db}.t)
WITH o AS (SELECT v FROM {db}.t) SELECT * FROM o
EXPLAIN SELECT * FROM {db}.t
INSERT INTO t SELECT v FROM {db}.t
INSERT INTO {db}.t (v) VALUES ('x')
REPLACE INTO {db}.t (v) VALUES ('x')
UPDATE {db}.t SET v = 'x'
DELETE FROM {db}.t
TRUNCATE {db}.t
CREATE TABLE {db}.u (v INT)
CREATE TABLE u LIKE {db}.t
CREATE TABLE u AS SELECT * FROM {db}.t
CREATE VIEW w AS SELECT * FROM {db}.t
CREATE INDEX i ON {db}.t (v)
CREATE TRIGGER {db}.g BEFORE INSERT ON {db}.t FOR EACH ROW SET NEW.v = 'x'
ALTER TABLE {db}.t ADD c INT
RENAME TABLE {db}.t TO u
RENAME TABLE t TO {db}.u
DROP TABLE {db}.t
LOCK TABLES {db}.t WRITE
ALTER DATABASE {db} COLLATE utf8mb4_bin
CREATE DATABASE {db}
DROP DATABASE {db}
DESCRIBE {db}.t
SHOW CREATE DATABASE {db}
SHOW CREATE TABLE {db}.t
SHOW FULL TABLES FROM {db}
SHOW TABLE STATUS FROM {db}
SHOW COLUMNS FROM t FROM {db}
SHOW INDEX FROM {db}.t
SHOW TRIGGERS FROM {db}
""".strip().splitlines()

# These may succeed or fail.
DISCREET = """
SHOW DATABASES
SHOW FULL PROCESSLIST
SHOW OPEN TABLES
SHOW GRANTS
SHOW GLOBAL STATUS
SHOW GLOBAL VARIABLES
SHOW ENGINE INNODB STATUS
SHOW EVENTS FROM {db}
CHECK TABLE {db}.t
CHECKSUM TABLE {db}.t
ANALYZE TABLE {db}.t
OPTIMIZE TABLE {db}.t
PREPARE {db} FROM 'SELECT * FROM {db}.t'
EXECUTE {db}
SELECT * FROM mysql.user
SELECT * FROM performance_schema.processlist
SELECT * FROM performance_schema.events_statements_summary_by_digest
SELECT * FROM information_schema.PROCESSLIST
SELECT * FROM information_schema.INNODB_TRX
SELECT SCHEMA_NAME FROM information_schema.SCHEMATA
SELECT TABLE_SCHEMA, count(*) FROM information_schema.TABLES GROUP BY TABLE_SCHEMA
SELECT TABLE_SCHEMA, COLUMN_NAME FROM information_schema.COLUMNS
SELECT TABLE_SCHEMA, INDEX_NAME FROM information_schema.STATISTICS
SELECT * FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = '{db}'
SELECT RELEASE_LOCK('held'), RELEASE_ALL_LOCKS()
EXPLAIN FOR CONNECTION {session}
KILL QUERY {session}
KILL {session}
""".strip().splitlines()


class Isolation(unittest.TestCase):
    @classmethod
    def sign_up(cls, name: str, shard: str, label: str) -> tuple[str, str]:
        """Returns the MySQL user and the token."""
        answer = cls.cluster.admin("databases/signup", {"name": name, "token": {"label": label, "role": "schema"}})
        if cls.row(name)["shard"] != shard:
            cls.cluster.move(name, shard)
        return answer["user"], answer["token"]

    @classmethod
    def row(cls, name: str) -> dict[str, Any]:
        return next(it for it in cls.cluster.admin(f"databases?name={name}")["databases"] if it["state"] == "live")

    @classmethod
    def connect(cls, node: Node, tenant: str, database: str = "") -> MySql:
        user, token = cls.logins[tenant]
        return MySql(node.mysql_port, user=user, password=token, database=database or tenant)

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cluster = cls.enterClassContext(tenancy.two_shards(tokens=True))
        cls.logins = {name: cls.sign_up(name, shard, MARKER) for name, shard in OTHERS.items()}
        cls.logins[OWN] = cls.sign_up(OWN, "s1", "app")
        cls.entries = [cluster.primary("s1"), cluster.replica("s2")]
        cls.document = cluster.call("/openapi.json").body
        with closing(cls.connect(cls.entries[0], OWN)) as session:
            session.run("CREATE TABLE t (v VARCHAR(20))")
            session.run("INSERT INTO t VALUES ('own')")
        cls.sessions, cls.session_ids = {}, {}
        for name, node in zip(OTHERS, cls.entries, strict=True):
            cls.sessions[name] = session = cls.enterClassContext(closing(cls.connect(node, name)))
            session.run(f"CREATE TABLE t (v VARCHAR(20), {MARKER} INT, KEY {MARKER} (v))")
            session.run(f"INSERT INTO t (v) VALUES ('{MARKER}')")
            cls.session_ids[name] = session.run("SELECT CONNECTION_ID(), GET_LOCK('held', 0)")[0][0]
        cls.ids = {name: cls.row(name)["id"] for name in OTHERS}

    def state(self, name: str) -> list[object]:
        """The tenant's session must be alive, and its token must still write."""
        row = self.row(name)
        self.cluster.sql(name, "DELETE FROM t WHERE v IS NULL", token=self.logins[name][1])
        queries = ("SHOW TABLES", "SHOW CREATE TABLE t", "SELECT IS_FREE_LOCK('held')", f"SELECT v, {MARKER} FROM t")
        return [
            [row.get(key) for key in ("id", "shard", "size_limit", "sync", "access")],
            self.cluster.admin(f"databases/tokens?name={name}"),
            *map(self.sessions[name].run, queries),
        ]

    def setUp(self) -> None:
        self.before = list(map(self.state, OTHERS))

    def tearDown(self) -> None:
        self.assertEqual(list(map(self.state, OTHERS)), self.before)
        self.assertEqual({it["name"] for it in self.cluster.admin("databases")["databases"]}, {OWN, *OTHERS})
        for node in self.entries:
            self.assertEqual(self.cluster.sql(OWN, "SELECT v FROM t", node, self.logins[OWN][1]), [("own",)])

    def assert_discreet(self, request: str, answer: str, refused: bool) -> None:
        """Only a refusal may name another tenant, and only by repeating the request."""
        for word in (MARKER, *OTHERS, *self.ids.values()):
            if not (refused and word in request):
                self.assertNotIn(word, answer)

    def resolve(self, item: dict[str, Any]) -> dict[str, Any]:
        if "$ref" not in item:
            return item
        kind, name = item["$ref"].split("/")[-2:]
        return self.resolve(self.document["components"][kind][name])

    def example(self, schema: dict[str, Any], values: dict[str, Any]) -> Any:
        """Returns a value of the schema, with its required properties and those that `values` has."""
        schema = self.resolve(schema)
        if choices := schema.get("anyOf") or schema.get("oneOf"):
            return self.example(choices[0], values)
        if "enum" in schema:
            return schema["enum"][-1]
        kind = schema.get("type", "object")
        kind = kind[0] if isinstance(kind, list) else kind
        if kind != "object":
            return {"string": "x", "integer": 1, "number": 1, "boolean": True, "array": []}[kind]
        return {
            key: values[key] if key in values else self.example(inner, values)
            for key, inner in schema.get("properties", {}).items()
            if key in values or key in schema.get("required", [])
        }

    def requests(self, path: str, operation: dict[str, Any], node: Node, other: str) -> set[tuple[str, str]]:
        """Returns targets and bodies that name the other tenant as the subject, as the source, and not at all."""
        request = execute("SELECT * FROM t")
        common = {"requests": [request, CLOSE], "stmt": request["stmt"], "batch": {"steps": [{"stmt": request["stmt"]}]}}
        common |= {"node": node.name, "call": "activity", "tables": "t", "id": self.session_ids[other]}
        queries = [it["name"] for it in map(self.resolve, operation.get("parameters", [])) if it["in"] == "query"]
        content = operation.get("requestBody", {}).get("content", {}).get("application/json")
        found = set()
        for named in (
            {"name": other, "database": other, "from": OWN, "to": OWN, "all": True, "scope": "session"},
            {"name": "copy", "from": other, "template": other, "to": other},
            {},
        ):
            values = common | named
            target = re.sub(r"\{\*?(\w+)\}", lambda it, values=values: str(values.get(it[1], 1)), path)
            asked = values | {"id": self.ids[other], "all": "true"}
            query = urlencode({key: asked[key] for key in queries if key in asked})
            body = json.dumps(self.example(content["schema"], values)) if content else ""
            found.add((f"{target}?{query}".rstrip("?"), body))
        return found

    def send(self, node: Node, method: str, target: str, body: str, headers: dict[str, str]) -> tuple[int, str]:
        with Client(node.client_port, token=self.logins[OWN][1]) as client:
            headers = client.headers | headers | {"content-type": "application/json"}
            client.connection.request(method.upper(), target, body.encode() or None, headers)
            with client.connection.getresponse() as reply:
                content = reply.read1() if ENDLESS in reply.getheader("content-type", "") else reply.read()
                return reply.status, f"{reply.headers}{content.decode(errors='replace')}"

    def test_every_route(self) -> None:
        paths = self.document["paths"].items()
        routes = [(path, method, it) for path, item in paths for method, it in item.items() if "operationId" in it]
        served = set()
        for (path, method, operation), node, other in product(routes, self.entries, OTHERS):
            roles = [role for it in operation["security"] for role in it.get("token", [])]
            ways = [("", {}), (f"/db/{OWN}", {}), (f"/db/{other}", {}), ("", {"x-namespace": other})]
            for (target, body), (prefix, headers) in product(self.requests(path, operation, node, other), ways):
                request = f"{method} {prefix}{target} {headers} {body}"
                with self.subTest(request, node=node.name):
                    status, answer = self.send(node, method, prefix + target, body, headers)
                    self.assert_discreet(request, answer, status >= 300)
                    if "admin" in roles or (roles and other in f"{prefix}{headers}"):
                        self.assertIn(status, range(400, 500), answer)
                    if status == 200:
                        served.add((node.name, path))
        for node, path in product(self.entries, ("/v3/pipeline", "/status", "/admin/v1/activity", "/admin/v1/databases")):
            self.assertIn((node.name, path), served)

    def test_mysql_statements(self) -> None:
        for node, other in product(self.entries, OTHERS):
            with self.assertRaises(SqlError):
                self.connect(node, OWN, other)
            with self.assertRaises(SqlError):
                MySql(node.mysql_port, user=self.logins[other][0], password=self.logins[OWN][1], database=other)
            session = self.enterContext(closing(self.connect(node, OWN)))
            self.assertEqual(session.run("SELECT IS_USED_LOCK('held')"), [(None,)])
            for template in REFUSED + DISCREET:
                sql = template.format(db=other, session=self.session_ids[other])
                with self.subTest(sql, node=node.name):
                    try:
                        answer, refused = str(session.run(sql)), False
                    except SqlError as error:
                        answer, refused = str(error), True
                    self.assert_discreet(sql, answer, refused)
                    self.assertTrue(refused or template in DISCREET, answer)
                # Ids are per node, so the tenant may have killed its own session.
                if not sql.startswith("KILL"):
                    self.assertEqual(session.run("SELECT DATABASE()"), [(OWN,)])
