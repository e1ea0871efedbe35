"""A cluster that archives itself in buckets, and what comes back from them.

`moto` refuses to create what is there, as a store should; `s3rver` checks who asks, but overwrites, and lists only a part
of what it has.
"""

import http.client
import http.server
import json
import os
import re
import signal
import sqlite3
import ssl
import subprocess
import threading
import time
import unittest
import urllib.request
from pathlib import Path

from harness.sizes import sized
from harness.evidence import scratch_directory
from harness import servers
from harness.waiting import wait_for

DAEMON = os.environ["TIDEGATE_BIN"]
HERE = Path(__file__).parent
LIMIT = 90
# Seconds for which a store stays cut off, if longer than it takes to see that it is.
AWAY = sized(0, 0, 150)
SECRET = "S3RVER"
FOREVER = "words-that-must-not-be-told"


class Server:
    """A store on a port that the system gave it, and that it names itself."""

    def __init__(self, words, log, scheme="http"):
        self.log = Path(log)
        environment = {**os.environ, "PYTHONUNBUFFERED": "1"}
        with open(log, "w") as out:
            self.process = subprocess.Popen(words, stdout=out, stderr=out, env=environment)
        named = re.compile(r"127\.0\.0\.1:(\d+)")
        found = wait_for("the store", lambda: named.search(self.log.read_text()))
        self.url = f"{scheme}://127.0.0.1:{found[1]}"

    def stop(self):
        self.process.send_signal(signal.SIGCONT)
        self.process.kill()
        self.process.wait()


class Quiet(http.server.BaseHTTPRequestHandler):
    """Answers without a word on the terminal."""

    def log_message(self, *_):
        pass


class Served:
    """Somebody on a port that the system gives."""

    def serve(self, handler):
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{self.server.server_port}"

    def stop(self):
        self.server.shutdown()
        self.server.server_close()


class Between(Served):
    """Stands before a store, and behaves as stores do at times."""

    def __init__(self, store):
        # `careless` forgets to say what must not be overwritten; the others are what they are called.
        self.mood = ""
        # Who may ask; nobody in particular when empty.
        self.key = ""
        between = self

        class Handler(Quiet):
            protocol_version = "HTTP/1.1"

            def answer(self):
                length = int(self.headers.get("Content-Length", 0))
                body = self.rfile.read(length)
                if between.mood == "cut off":
                    self.close_connection = True
                    return
                if between.mood == "slow":
                    time.sleep(2)
                if between.mood == "full" and self.command == "PUT":
                    return self.refuse(507, "QuotaExceeded")
                if between.mood == "refusing":
                    return self.refuse(403, "AccessDenied")
                if f"Credential={between.key}" not in self.headers.get("Authorization", ""):
                    return self.refuse(403, "InvalidAccessKeyId")
                self.pass_on(body)

            def refuse(self, status, code):
                text = f"<Error><Code>{code}</Code><Message>as it was told</Message></Error>".encode()
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            def pass_on(self, body):
                dropped = ["if-none-match"] if between.mood == "careless" else []
                headers = {name: value for name, value in self.headers.items() if name.lower() not in dropped}
                asked = http.client.HTTPConnection(store.removeprefix("http://"), timeout=LIMIT)
                asked.request(self.command, self.path, body, headers)
                told = asked.getresponse()
                body = told.read()
                self.send_response_only(told.status)
                for name, value in told.getheaders():
                    if name.lower() not in ("transfer-encoding", "content-length", "connection"):
                        self.send_header(name, value)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
                asked.close()

            do_GET = do_PUT = do_DELETE = do_POST = answer

        self.serve(Handler)


class Roles(Served):
    """Tells who somebody is: as a machine's metadata service does, and as that of a pod."""

    def __init__(self):
        self.asked = asked = []

        class Handler(Quiet):
            def answer(self):
                asked.append(self.path)
                keys = {"AccessKeyId": "ROLE", "SecretAccessKey": "x", "Token": "y", "Expiration": "2099-01-01T00:00:00Z"}
                role = "/latest/meta-data/iam/security-credentials/"
                token = self.headers.get("X-aws-ec2-metadata-token")
                told = {
                    "/latest/api/token": "ours",
                    role: "archivist" if token == "ours" else None,
                    f"{role}archivist": json.dumps(keys) if token == "ours" else None,
                    "/pod": json.dumps(keys) if self.headers.get("Authorization") == "a pod" else None,
                }.get(self.path)
                self.send_response_only(200 if told else 403)
                self.end_headers()
                self.wfile.write((told or "").encode())

            do_GET = do_PUT = answer

        self.serve(Handler)


class Node(servers.Node):
    def backup(self):
        return self.status().get("backup") or {}

    def run(self, sql):
        told = subprocess.run(
            [DAEMON, "sql", f"unix:{self.data}/local.sock", "-c", sql], check=False, capture_output=True, text=True, timeout=LIMIT
        )
        assert told.returncode == 0, told

    def wait_archived(self, primary=None):
        """Until this node sees in the archive all that the primary has now."""
        position = (primary or self).status()["applied_seq"]
        try:
            wait_for(f"{self.name} to be archived", lambda: self.backup().get("position", -1) >= position)
        except TimeoutError as error:
            raise AssertionError(f"{error}: {self.backup()}\n{self.log()[-2000:]}") from error


class Buckets(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(scratch_directory()))
        self.keys = self.folder / "keys"
        self.write_keys("S3RVER", SECRET)

    def write_keys(self, key, secret):
        self.keys.write_text(f"[default]\naws_access_key_id = {key}\naws_secret_access_key = {secret}\n")

    def server(self, *words, scheme="http"):
        server = Server(words, self.folder / "store.log", scheme)
        self.addCleanup(server.stop)
        self.access = ["--backup-endpoint", server.url, "--backup-credentials-file", str(self.keys)]
        return server

    def moto(self):
        server = self.server(str(HERE / ".venv/bin/moto_server"), "-H", "127.0.0.1", "-p", "0")
        self.make_bucket(server)
        return server

    def moto_with_tls(self):
        """With a certificate that this machine does not trust."""
        certs = self.folder / "certs"
        made = [DAEMON, "certs", "init", str(certs), "--cluster", "shop", "--client-host", "127.0.0.1"]
        subprocess.run(made, check=True, capture_output=True)
        server = self.server(
            str(HERE / ".venv/bin/moto_server"),
            *["-H", "127.0.0.1", "-p", "0", "-s"],
            *["-c", str(certs / "client/tls.crt"), "-k", str(certs / "client/tls.key")],
            scheme="https",
        )
        self.access += ["--backup-ca", str(certs / "ca.crt")]
        self.make_bucket(server, ssl.create_default_context(cafile=certs / "ca.crt"))

    def between(self, server):
        between = Between(server.url)
        self.addCleanup(between.stop)
        self.access[self.access.index(server.url)] = between.url
        return between

    def make_bucket(self, server, trusted=None):
        asked = urllib.request.Request(f"{server.url}/shop", method="PUT")
        urllib.request.urlopen(asked, timeout=LIMIT, context=trusted).close()

    def s3rver(self):
        return self.server(
            str(HERE / "node_modules/.bin/s3rver"),
            *["-d", str(self.folder / "store"), "-a", "127.0.0.1", "-p", "0", "--configure-bucket", "shop"],
        )

    def pair(self, *more, primary_archives=True):
        words = ["--backup-to", "s3://shop/db", "--backup-every", "1s", *self.access, *more]
        first = self.enterContext(Node("n1", "--role=primary", *words))
        first.wait_ready()
        first.run("CREATE TABLE t (a)")
        if primary_archives:
            # A replica that finds no base backup makes one too, and the archive may then have two stretches.
            first.wait_archived()
        second = self.enterContext(Node("n2", "--role=replica", f"--primary={first.peer_url}", *words))
        second.wait_ready()
        return [first, second]

    def tidegate(self, *words, codes=(0,), variables=None):
        words = [DAEMON, *words, *self.access, "--output", "json"]
        told = subprocess.run(words, check=False, capture_output=True, text=True, timeout=LIMIT, env=variables)
        self.assertIn(told.returncode, codes, told)
        return json.loads(told.stdout) if told.stdout else told.stderr

    def rows(self, *words, codes=(0, 2)):
        """What a restore brings back; None when it brings nothing."""
        file = self.folder / f"back-{time.monotonic_ns()}.db"
        self.tidegate("restore", "s3://shop/db", "--file", str(file), *words, codes=codes)
        if not file.exists():
            return None
        with sqlite3.connect(file) as back:
            # The first base backup may be older than the table.
            if not back.execute("SELECT 1 FROM sqlite_schema WHERE name = 't'").fetchone():
                return []
            return [row[0] for row in back.execute("SELECT a FROM t ORDER BY rowid")]

    def assert_whole(self):
        found = self.tidegate("backup", "verify", "s3://shop/db")
        self.assertEqual([], found[0]["problems"])
        self.assertEqual(1, len(found[0]["stretches"]), found)

    def test_any_second_comes_back_whoever_dies_and_however_long_the_store_is_silent(self):
        store = self.moto()
        first, second = self.pair()
        first.run("INSERT INTO t VALUES (0)")
        first.wait_archived()
        wait_for("the replica to be the uploader", lambda: second.backup().get("writes"))
        second.kill()
        first.run("INSERT INTO t VALUES (1)")
        first.wait_archived()
        self.assert_whole()
        self.assertEqual([0, 1], self.rows())

        store.process.send_signal(signal.SIGSTOP)
        written = []
        for value in range(2, 10):
            begun = time.time()
            first.run(f"INSERT INTO t VALUES ({value})")
            self.assertLess(time.time() - begun, 5, "writes notice nothing")
            written.append(int(time.time()))
            # A state is read each second: this one is to have its own.
            wait_for("two more seconds", lambda: time.time() > written[-1] + 2.5)
        store.process.send_signal(signal.SIGCONT)
        first.wait_archived()
        self.assert_whole()
        self.assertEqual(list(range(10)), self.rows())
        at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(written[4] + 1))
        self.assertEqual(list(range(7)), self.rows("--at", at))

    def test_an_archive_is_examined_and_a_single_copy_lies_in_a_bucket_too(self):
        self.moto_with_tls()
        first, second = self.pair("--backup-exam-every", "2s", "--backup-uploader", "n2", primary_archives=False)
        first.run("INSERT INTO t VALUES (1), (2)")
        begun = wait_for("the archive", lambda: second.backup().get("proven_ms"))
        wait_for("an exam", lambda: second.backup()["proven_ms"] > begun or "restore verification passed" in second.log())
        door = f"unix:{first.data}/local.sock"
        made = self.tidegate("backup", door, "--to", "s3://shop/single")
        self.assertTrue(made["place"].startswith("s3://shop/single/"), made)
        file = self.folder / "one.db"
        self.tidegate("restore", made["place"], "--file", str(file))
        with sqlite3.connect(file) as back:
            self.assertEqual(2, back.execute("SELECT count(*) FROM t").fetchone()[0])

    def told_of_versions(self):
        """Returns whether `doctor` and `db erase` call the bucket of an encrypted archive versioned."""
        key = self.folder / "backup.key"
        key.write_text(os.urandom(32).hex())
        flags = ["--backup-to=s3://shop/db", "--backup-every=1s", f"--backup-key-file={key}", *self.access]
        node = self.enterContext(Node("n1", *flags))
        node.wait_ready()
        node.wait_archived()

        def told(*words, check=True):
            words = [DAEMON, *words, f"--url={node.url}"]
            return subprocess.run(words, check=check, capture_output=True, text=True, timeout=LIMIT).stdout

        told("db", "enable")
        told("db", "create", "acme")
        named_base = re.compile(r"PUT /shop/db/[^/ ]+/[^/ ]+/base/\S+/base\.json")
        wait_for("a named archive", lambda: named_base.search((self.folder / "store.log").read_text()))
        told("db", "drop", "acme")
        answers = told("doctor", check=False), told("db", "erase", "acme")
        return ["bucket is versioned" in it for it in answers]

    def test_a_plain_bucket_is_not_called_versioned(self):
        self.moto()
        self.assertEqual([False, False], self.told_of_versions())

    def test_doctor_and_an_erasure_name_a_versioned_bucket(self):
        url = f"{self.moto().url}/shop?versioning"
        body = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        asked = urllib.request.Request(url, body, {"Content-Type": "application/xml"}, method="PUT")
        urllib.request.urlopen(asked, timeout=LIMIT).close()
        self.assertEqual([True, True], self.told_of_versions())

    def test_a_store_that_overwrites_is_found_out_and_used_by_one_node_alone(self):
        server = self.moto()
        self.between(server).mood = "careless"
        first, second = self.pair(primary_archives=False)
        told = wait_for("an alarm", lambda: second.backup().get("problem"))
        self.assertIn("store_overwrites", told)
        for node in [first, second]:
            node.kill()
            node.command += ["--backup-uploader", "n1"]
            node.start()
            node.wait_ready()
        first.run("INSERT INTO t VALUES (1)")
        first.wait_archived()
        second.wait_archived(first)
        self.assertEqual([True, False], [node.backup()["writes"] for node in [first, second]])
        self.assert_whole()
        self.assertEqual([1], self.rows())

    def test_wrong_keys_are_told_in_the_words_of_the_store_and_new_ones_need_no_restart(self):
        self.s3rver()
        self.write_keys("SOMEBODY", FOREVER)
        nodes = self.pair(primary_archives=False)
        told = wait_for("an alarm", lambda: nodes[1].backup().get("problem"))
        self.assertIn("InvalidAccessKeyId", told)
        self.write_keys("S3RVER", SECRET)
        # This store overwrites, which is found out by who may write there.
        wait_for("the next answer", lambda: "store_overwrites" in (nodes[1].backup().get("problem") or ""))
        for text in [told, *(node.log() for node in nodes), json.dumps(nodes[1].status())]:
            self.assertNotIn(FOREVER, text)

    def test_whatever_the_store_does_writes_go_on_the_metric_stands_still_and_the_archive_catches_up(self):
        between = self.between(self.moto())
        between.key = "S3RVER"
        first, second = self.pair()
        written = 0
        for mood, told in [
            ("slow", None),
            ("full", "QuotaExceeded"),
            ("refusing", "AccessDenied"),
            ("cut off", "store_refused"),
            ("another key", "InvalidAccessKeyId"),
        ]:
            first.wait_archived()
            between.mood, between.key = mood, "ANOTHER" if mood == "another key" else between.key
            longest, stood, begun = 0, 0, time.monotonic()
            away = AWAY if mood == "cut off" else 0
            while time.monotonic() < begun + (60 if stood < 5 else away):
                before, sent = second.backup()["recoverable_ms"], time.monotonic()
                first.run(f"INSERT INTO t VALUES ({written})")
                longest, written = max(longest, time.monotonic() - sent), written + 1
                time.sleep(1)
                # A slow one goes on, later.
                stood = stood + 1 if mood == "slow" or second.backup()["recoverable_ms"] == before else 0
            self.assertLessEqual(5, stood, f"{mood}: the metric goes on: {second.backup()}")
            self.assertLess(longest, 2, f"{mood}: a write noticed it")
            if told:
                wait_for(f"an alarm while it is {mood}", lambda told=told: told in (second.backup()["problem"] or ""))
            if mood == "another key":
                self.write_keys("ANOTHER", SECRET)
            between.mood, begun = "", time.monotonic()
            first.wait_archived()
            print(f"{mood}: slowest write {longest * 1000:.0f} ms, level {time.monotonic() - begun:.1f} s afterwards")
        self.assert_whole()
        self.assertEqual(list(range(written)), self.rows())

    def test_whatever_happens_to_a_thing_in_a_bucket_is_named_and_nothing_else_comes_back(self):
        server = self.moto()
        first, second = self.pair("--backup-base-every", "2s")
        for value in range(5):
            first.run(f"INSERT INTO t VALUES ({value})")
            # So that each has a link of its own.
            first.wait_archived()
        first.kill()
        second.kill()
        self.assert_whole()

        # It wants to be told who asks, and believes it.
        who = {
            "Authorization": "AWS4-HMAC-SHA256 Credential=S3RVER/20260101/us-east-1/s3/aws4_request",
            "Content-Type": "application/octet-stream",
        }

        def asked(name, method="GET", body=None):
            request = urllib.request.Request(f"{server.url}/shop{name}", method=method, data=body, headers=who)
            with urllib.request.urlopen(request, timeout=LIMIT) as answer:
                return answer.read()

        names = re.findall("<Key>([^<]*)</Key>", asked("?list-type=2").decode())
        names = [f"/{name}" for name in names if "/base/" in name or "/log/" in name]
        # A node may have been killed in the middle of a base backup. Pieces that no base.json names belong to nothing.
        uploads = {json.loads(asked(name))["upload"] for name in names if name.endswith("base.json")}
        names = [name for name in names if "/log/" in name or name.endswith("base.json") or name.split("/")[-1].split("-")[0] in uploads]
        self.assertTrue(any("/base/" in name and not name.endswith("base.json") for name in names), names)
        links = [name for name in names if "/log/" in name]
        self.assertGreater(len(links), 3, names)
        things, tried = {name: asked(name) for name in names}, 0
        for index, name in enumerate(names):
            whole, older, newer = things[name], things[names[index - 1]], things[names[(index + 1) % len(names)]]
            flipped = bytearray(whole)
            flipped[len(whole) // 2] ^= 1
            for what, now in [
                ("deleted", None),
                ("cut off", whole[: len(whole) // 2]),
                ("emptied", b""),
                ("flipped", bytes(flipped)),
                ("replaced by an older one", older),
                ("replaced by a newer one", newer),
            ]:
                asked(name, "PUT" if now is not None else "DELETE", now)
                found = self.tidegate("backup", "verify", "s3://shop/db", codes=(0, 1))
                self.assertIsInstance(found, list, f"{name} {what}: {found}")
                is_named = any(name in problem for cluster in found for problem in cluster["problems"])
                # Nothing speaks of what was written last: the nodes watch that.
                is_last = what == "deleted" and name in (links[-1], max(n for n in names if n.endswith("base.json")))
                self.assertTrue(is_named or is_last, f"{name} {what}: {found}")
                back = self.rows(codes=(0, 1, 2))
                self.assertTrue(back is None or back == list(range(len(back))), f"{name} {what}: {back}")
                tried += 1
            asked(name, "PUT", whole)
        self.assert_whole()
        print(f"{tried} damages to {len(names)} things in a bucket")

    def test_the_role_of_a_machine_or_of_a_pod_opens_a_bucket(self):
        between = self.between(self.moto())
        between.key = "ROLE"
        roles = Roles()
        self.addCleanup(roles.stop)
        word = self.folder / "word"
        word.write_text("a pod")
        clean = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        at = self.access.index("--backup-credentials-file")
        keys = self.access[at : at + 2]
        for way, access, variables in [
            ("/latest", [keys[0], "instance"], {"AWS_EC2_METADATA_SERVICE_ENDPOINT": roles.url}),
            (
                "/pod",
                [],
                {
                    "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{roles.url}/pod",
                    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(word),
                },
            ),
        ]:
            self.access[at:] = access
            found = self.tidegate("backup", "list", "s3://shop/db", variables={**clean, **variables})
            self.assertEqual([], found)
            self.assertTrue(any(path.startswith(way) for path in roles.asked), roles.asked)
            roles.asked.clear()


if __name__ == "__main__":
    unittest.main()
