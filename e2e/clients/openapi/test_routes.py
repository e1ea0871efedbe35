"""Sends every operation of docs/openapi.json to every place, with each role, and checks the answers against the file."""

import itertools
import json
import os
import re
import sqlite3
import subprocess
import tempfile
import unittest
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlencode

from harness.hrana import CLOSE, execute
from harness.ports import HOST
from harness.shards import shards
from harness.waiting import DEADLINE_SECONDS, wait_for
from jsonschema import Draft202012Validator

DOCUMENT = json.loads((Path(__file__).resolve().parents[3] / "docs/openapi.json").read_text())
# Clients must accept fields that a later release adds, but this release must declare all of its own.
for declared in DOCUMENT["components"]["schemas"].values():
    declared.update({"additionalProperties": False} if "properties" in declared else {})

ROLES = ["read", "write", "schema", "admin"]
# The stranger has the role `schema`, but in none of these databases.
CALLERS = ["nobody", "stranger", *ROLES]

READ = execute("SELECT 'rows of ' || name, ?, 1.5, x'00', NULL FROM marker", 1)
BATCH = {"steps": [{"stmt": READ["stmt"]}, {"stmt": {"sql": "SELECT wrong"}, "condition": {"type": "ok", "step": 0}}]}
OTHERS = [{"type": "batch", "batch": BATCH}, {"type": "describe", "sql": "SELECT :a"}, {"type": "get_autocommit"}]
BODIES = {
    "execute": {"stmt": READ["stmt"]},
    "batch": {"batch": BATCH},
    "cursor": {"batch": BATCH},
    "pipeline_v2": {"requests": [READ, *OTHERS, CLOSE]},
    "pipeline_v3": {"requests": [READ, *OTHERS, execute("SELECT wrong")]},
    "pull_updates": b"",
    "push_frames": b"",
    "kill": {"id": 0, "scope": "statement"},
    "forget": {"node": "absent"},
    "change_members": {"action": "resume"},
    "promote": {"accept": "any", "dry_run": True},
    "switch_over": {"to": "absent"},
    "recover": {"dry_run": True},
    "drain": {"off": True},
    "set_database": {"name": "far", "size_limit": None},
    "set_database_access": {"name": "far", "access": "full"},
    "set_namespace_config": {"block_reads": False, "block_writes": False},
    "migrate_database": {"name": "far", "files": [{"name": "1", "sql": "CREATE TABLE migrated (a)"}], "accept_history": True},
    "revoke_tokens": {"name": "far", "label": "absent"},
    "confirm_tokens": {"name": "far"},
    "move_database": {"name": "far", "to": "s2"},
    "add_shard": {"name": "s1", "url": "none"},
    "remove_shard": {"name": "s2"},
    "drain_shard": {"name": "s2", "cancel": True},
}
# These would disturb the cluster, so they get requests that their handlers refuse.
REFUSED = {"kill": 404, "forget": 404, "demote": 409, "switch_over": 409, "add_shard": 400, "remove_shard": 400}


class Place(NamedTuple):
    """Where requests are sent, and the shard whose nodes report on the database."""

    port: int
    prefix: str
    served: str
    database: str
    shard: str


class Answer(NamedTuple):
    status: int
    media_type: str
    body: bytes


def resolve(part):
    _, _, kind, name = part.get("$ref", "///").split("/")
    return DOCUMENT["components"][kind][name] if kind else part


def validate(value, schema):
    Draft202012Validator(schema | {"components": DOCUMENT["components"]}).validate(value)


def sqlite_file():
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("CREATE TABLE t (id INTEGER PRIMARY KEY)")
        return database.serialize()


def denial(place, operation, caller):
    """The status with which a caller is turned away, if it is."""
    roles = [role for way in operation["security"] for role in way["token"]]
    if place.prefix.startswith("/shard/"):
        roles = ["admin"]
    if place.served == "health":
        return None
    if caller == "stranger":
        # A token that is sent with the greeting is checked, as it is for a WebSocket.
        is_checked = roles or operation["operationId"] == "greet"
        lists_its_own = operation["operationId"] == "list_databases" and not place.prefix
        return 403 if is_checked and not lists_its_own else None
    if not roles:
        return None
    if caller == "nobody":
        return 401
    return 403 if ROLES.index(caller) < ROLES.index(roles[0]) else None


class Routes(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())

        def token(name, role, databases="*"):
            command = [os.environ["TIDEGATE_BIN"], "token", "create", name, f"--role={role}"]
            command += [] if role == "admin" else [f"--database={databases}"]
            ran = subprocess.run([*command, f"--file={directory}/tokens"], capture_output=True, text=True, check=True)
            return re.search(r"tgt_\S+", ran.stdout)[0]

        self.tokens = {role: token(role, role) for role in ROLES}
        self.tokens |= {"setup": token("setup", "admin"), "stranger": token("stranger", "schema", "other")}
        flags = [f"--tokens-file={directory}/tokens", f"--backup-to={directory}/archive", "--sync-enabled=true"]
        self.shards = self.enterContext(shards(*flags, "--log-format=json", token=self.tokens["setup"]))
        self.shards.create("near", "s1")
        self.shards.create("far", "s2")
        self.entry, second = self.shards.primary("s1"), self.shards.primary("s2")
        self.names = (f"new{number}" for number in itertools.count())
        self.places = [
            Place(self.entry.client_port, "", "default", "default", "s1"),
            Place(self.entry.client_port, "/db/near", "named", "near", "s1"),
            Place(self.entry.client_port, "/db/far", "named", "far", "s2"),
            Place(second.client_port, "", "default", "default", "s2"),
            Place(second.client_port, "/shard/s1", "default", "default", "s1"),
            Place(self.entry.health_port, "", "health", "default", "s1"),
        ]
        for place in self.places[:3]:
            for sql in ["CREATE TABLE marker (name TEXT)", f"INSERT INTO marker VALUES ('{place.database}')"]:
                self.ask(place, "/v1/execute", {"stmt": {"sql": sql}})

    def test_every_route_answers_everywhere_as_the_file_says(self):
        self.assertIn("/v3/pipeline", DOCUMENT["paths"])
        self.audited = set()
        for place, (path, methods) in itertools.product(self.places, DOCUMENT["paths"].items()):
            # POST comes first, because it starts what GET reports.
            for method, caller in itertools.product(sorted(methods, reverse=True), CALLERS):
                with self.subTest(f"{method} {place.prefix}{path} by {caller}", place=place):
                    self.check_operation(place, path, method, caller)
            if place == self.places[0]:
                with self.subTest(f"other methods of {path}"):
                    self.check_other_methods(place, path)
        wait_for("the audit lines", lambda: self.audit_lines() >= self.audited)
        self.assertEqual({line for line in self.audit_lines() if not line[1].startswith("/db/")}, self.audited)

    def check_operation(self, place, path, method, caller):
        operation = DOCUMENT["paths"][path][method]
        name, is_served = operation["operationId"], place.served in operation["x-served"]
        denied = denial(place, operation, caller)
        values, query, body = self.example(place, name, is_served and not denied)
        self.assertLessEqual(set(query), {resolve(it)["name"] for it in operation["parameters"]})
        if "requestBody" not in operation:
            body = None
        elif not isinstance(body, bytes):
            validate(body, operation["requestBody"]["content"]["application/json"]["schema"])
        path = path.format(**values)
        answer = self.send(place, method, f"{path}?{urlencode(query)}".rstrip("?"), body, caller)
        if caller == "admin" and operation["x-audited"] and place.served == "default" and place.shard == "s1":
            self.audited.add((method.upper(), path))
        if not is_served:
            self.assertIn(answer.status, [400, 404, 405, *([] if caller == "admin" else [401, 403])], answer)
            return
        if refusal := denied or REFUSED.get(name):
            self.assertEqual(answer.status, refusal, answer)
        else:
            self.assertIn(str(answer.status), list(operation["responses"]), answer)
            self.check_origin(place, name, answer)
        responses = operation["responses"]
        self.check_body(answer, resolve(responses.get(str(answer.status), responses["default"])).get("content"))

    def check_origin(self, place, name, answer):
        """The answer is about the right database, and comes from the right shard."""
        if name in ("execute", "batch", "cursor", "pipeline_v2", "pipeline_v3"):
            self.assertIn(f'"rows of {place.database}"'.encode(), answer.body)
        elif name in ("get_status", "get_history", "list_sessions", "list_statements"):
            self.assertEqual(json.loads(answer.body)["node"][:2], place.shard)

    def check_body(self, answer, content):
        if not content:
            self.assertEqual(answer.body, b"")
            return
        described = content.get("text/*") or content[answer.media_type]
        if "x-line-schema" in described:
            for line in answer.body.splitlines():
                validate(json.loads(line), described["x-line-schema"])
        elif answer.media_type == "application/json":
            validate(json.loads(answer.body), described["schema"])

    def check_other_methods(self, place, path):
        methods = DOCUMENT["paths"][path]
        if any(it["operationId"].startswith("decline_") for it in methods.values()):
            return
        for method in {"get", "post", "put", "patch", "delete"} - set(methods):
            answer = self.send(place, method, re.sub(r"{\w+}", "1", path), None, "setup")
            is_unknown = answer.status == 405 or re.search(b"this port serves|is not a request of", answer.body)
            self.assertTrue(is_unknown, (method, answer))

    def example(self, place, name, will_run):
        """The variables of the path, the query and the body of a valid request. Prepares what it needs to succeed."""
        new, query, body = next(self.names), {}, BODIES.get(name, {})
        values = {"name": new, "generation": 1, "from": 1, "to": 2, "check": "disk", "file": "main.js"}
        values |= {"node": f"{place.shard}a", "call": "report"}
        if will_run and name in ("drop_database", "delete_namespace", "restore_database", "erase_database"):
            self.shards.create(new, "s1")
            if name in ("restore_database", "erase_database"):
                self.shards.order("databases/drop", name=new)
        match name:
            case "create_database" | "drop_database" | "restore_database" | "erase_database" | "sign_up":
                body = {"name": new}
            case "create_token":
                body = {"name": "far", "token": {"label": new}}
            case "list_tokens" | "list_migrations" | "get_usage":
                query = {"name": "far"}
            case "repair_from":
                body = {"node": self.shards.primary(place.shard).name}
            case "fork_database":
                body = {"name": new, "from": "far"}
            case "fork_namespace" | "get_namespace_stats" | "get_namespace_config" | "set_namespace_config":
                values |= {"name": "far", "to": new}
            case "import_database":
                query, body = {"name": new}, sqlite_file()
            case "get_status":
                query = {"shards": "true"}
            case "copy_database" if will_run:
                listed = self.ask(place, "/admin/v1/databases?local")["databases"]
                query = {"id": next(it["id"] for it in listed if it["name"] in ("near", "far"))}
            case "get_check" | "get_databases_check" if will_run:
                path = "/admin/v1/converge" if name == "get_check" else "/admin/v1/databases/converge"
                query = {"id": self.ask(place, path, {})["id"]}
                wait_for("the check to end", lambda: self.ask(place, f"{path}?{urlencode(query)}")["ended"])
            case "get_scrub" if will_run:
                self.ask(place, "/admin/v1/scrub", {})
            case "get_compaction" if will_run:
                wait_for("the compaction to end", lambda: self.ask(place, "/admin/v1/compact")["step"] == "done")
            case "export_generation" | "pull_frames" | "push_frames" if will_run:
                self.ask(place, "/v1/execute", {"stmt": {"sql": "INSERT INTO marker VALUES ('another')"}})
                values["generation"] = generation = self.ask(place, "/info")["current_generation"]
                if name == "push_frames":
                    body = self.send(place, "get", f"/sync/{generation}/1/2", None, "setup").body
        return values, query, body

    def audit_lines(self):
        """The commands of the caller `admin` that the primary of s1 has logged."""
        lines = [json.loads(line) for line in self.entry.log().split("\n")[:-1] if "an admin command" in line]
        return {(it["method"], it["path"]) for it in lines if it["who"] == "admin"}

    def ask(self, place, path, body=None):
        answer = self.send(place, "get" if body is None else "post", path, body, "setup")
        self.assertLess(answer.status, 300, answer)
        return json.loads(answer.body)

    def send(self, place, method, path, body, caller):
        headers = {"authorization": f"Bearer {self.tokens[caller]}"} if caller in self.tokens else {}
        with closing(HTTPConnection(HOST, place.port, DEADLINE_SECONDS)) as connection:
            content = json.dumps(body) if isinstance(body, dict) else body
            connection.request(method.upper(), place.prefix + path, content, headers)
            with connection.getresponse() as response:
                media_type = response.headers.get_content_type()
                return Answer(response.status, media_type, b"" if media_type == "text/event-stream" else response.read())
