import base64
import http.server
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import threading
import time
import unittest
from pathlib import Path

from chains import chain, issue
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from harness.evidence import scratch_directory
from harness.ports import HOST
from harness.servers import single_node
from harness.waiting import wait_for

DAEMON = os.environ["TIDEGATE_BIN"]
BOM = b"\xef\xbb\xbf"


class Case(unittest.TestCase):
    def setUp(self):
        self.assertIn("OWN_NAMESPACES", os.environ, "run this through ./test")
        self.directory = Path(self.enterContext(scratch_directory()))
        self.root = issue("root", is_ca=True)
        self.ca = self.write("ca.crt", self.root.pem)

    def write(self, name, content):
        (self.directory / name).write_bytes(content)
        return self.directory / name

    def run_command(self, *arguments, before=(), **variables):
        environment = {name: value for name, value in os.environ.items() if not re.match("(?i)AWS_|.*_proxy", name)}
        ran = subprocess.run(
            [*before, DAEMON, *arguments],
            env=environment | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=120,
            check=False,
        )
        return ran.returncode, ran.stdout


class Certificates(Case):
    def start(self, files):
        return self.enterContext(single_node(f"--tls-client-cert={files[0]}", f"--tls-client-key={files[1]}"))

    def status(self, node):
        return self.run_command("status", f"--url=https://{HOST}:{node.client_port}", f"--ca={self.ca}")

    def presented(self, node):
        context = ssl.create_default_context(cafile=self.ca)
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        with context.wrap_socket(socket.create_connection((HOST, node.client_port)), server_hostname=HOST) as secure:
            return int(secure.getpeercert()["serialNumber"], 16)

    def test_the_metric_has_the_expiry_of_an_intermediate_ca(self):
        leaf, middle = chain(self.root, middle=(-9, 2))
        metrics = self.start(leaf.save(self.directory, middle)).health("/metrics")
        expiry = re.search(r'^tidegate_tls_cert_not_after_seconds.*"client".* (\S+)$', metrics, re.MULTILINE)[1]
        self.assertEqual(float(expiry), middle.certificate.not_valid_after_utc.timestamp())

    def test_a_certificate_with_a_day_left_is_a_warning(self):
        leaf, middle = chain(self.root, leaf=(-9, 1))
        node = self.start(leaf.save(self.directory, middle))
        self.assertRegex(node.health("/readyz?verbose"), "tls_cert .*warning")
        code, said = self.status(node)
        self.assertEqual(code, 0, said)
        self.assertIn(f"{leaf.certificate.not_valid_after_utc:%Y-%m-%d}", said)

    def test_a_certificate_that_clients_would_refuse_is_not_reloaded(self):
        good, middle = chain(self.root)
        node = self.start(good.save(self.directory, middle))

        def reload(leaf, middle, is_noticed):
            leaf.save(self.directory, middle)
            node.process.send_signal(signal.SIGHUP)
            wait_for("the reload", is_noticed)

        for days, why in [({"leaf": (2, 9)}, "not valid until"), ({"middle": (-9, -2)}, "CN=middle")]:
            # A certificate that was loaded fails the handshake.
            reload(*chain(self.root, **days), lambda why=why: self.presented(node) and why in node.log())
            self.assertEqual(self.presented(node), good.certificate.serial_number)
        renewed, middle = chain(self.root)
        reload(renewed, middle, lambda: self.presented(node) == renewed.certificate.serial_number)

    def test_a_chain_may_begin_with_the_root_and_have_byte_order_marks(self):
        leaf, middle = chain(self.root)
        files = leaf.save(self.directory)
        files[0].write_bytes(b"".join(BOM + each.pem for each in (self.root, middle, leaf)))
        files[1].write_bytes(BOM + leaf.key_pem())
        self.assertEqual(self.presented(self.start(files)), leaf.certificate.serial_number)

    def test_what_openssl_creates_by_default_is_refused_with_the_remedy(self):
        files = self.root.save(self.directory)
        self.assertIn("CA:FALSE", self.status(self.start(files))[1])
        files[1].write_bytes(self.root.key_pem(b"secret"))
        with self.assertRaisesRegex(RuntimeError, "remove the passphrase"):
            self.start(files)


class Tokens(Case):
    def test_jwts_are_read_as_the_server_of_libsql_reads_them(self):
        def encoded(raw):
            return base64.urlsafe_b64encode(raw).rstrip(b"=")

        key = Ed25519PrivateKey.generate()
        public = self.write("jwt.key", encoded(key.public_key().public_bytes_raw()))
        node = self.enterContext(single_node(f"--jwt-key-file={public}"))
        for claims, sql in [
            ({"exp": 2**63 - 1}, "CREATE TABLE t (a)"),
            ({"p": {"rwa": {"ns": ["default"]}}}, "INSERT INTO t VALUES (1)"),
            ({"p": {"roa": {"ns": ["default"]}}}, "SELECT * FROM t"),
        ]:
            signed = b".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "EdDSA", "typ": "JWT"}, claims))
            token = self.write("token", signed + b"." + encoded(key.sign(signed)))
            code, said = self.run_command("sql", f"http://{HOST}:{node.client_port}", f"--token-file={token}", "-c", sql)
            self.assertEqual(code, 0, f"{claims}: {said}")


class Stores(Case):
    def serve(self, leaf, answer):
        """An HTTPS server with one answer. Returns its URL."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                self.send_response_only(200)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer.encode())

            do_POST = do_GET

        server = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*leaf.save(self.directory / str(server.server_port)))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"https://{HOST}:{server.server_port}"

    def test_sts_has_the_cas_of_the_system_and_the_store_only_its_own(self):
        public = issue("public", is_ca=True)
        sts = self.serve(
            issue("sts", public),
            "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
            "<AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>c</SessionToken>"
            "<Expiration>2099-01-01T00:00:00Z</Expiration>"
            "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>",
        )
        for issuer, is_trusted in [(self.root, True), (public, False)]:
            store = self.serve(issue("store", issuer), "<ListBucketResult></ListBucketResult>")
            code, said = self.run_command(
                *("backup", "list", "s3://shop/db", f"--backup-endpoint={store}", f"--backup-ca={self.ca}"),
                SSL_CERT_FILE=str(self.write("public.crt", public.pem)),
                AWS_ENDPOINT_URL_STS=sts,
                AWS_ROLE_ARN="role",
                AWS_WEB_IDENTITY_TOKEN_FILE=str(self.write("identity", b"pod")),
            )
            self.assertEqual(code == 0, is_trusted, said)

    def test_variables_of_aws_that_have_no_effect_are_named(self):
        # Without credentials no request is sent.
        command = "backup", "list", "s3://shop/db", f"--backup-credentials-file={self.directory}/missing"
        _, said = self.run_command(*command, AWS_PROFILE="other")
        self.assertIn("/missing", said)
        self.assertIn("AWS_PROFILE is ignored", said)
        code, said = self.run_command(*command, AWS_ENDPOINT_URL=f"http://{HOST}:1")
        self.assertEqual((code, "AWS_ENDPOINT_URL is not read" in said), (3, True), said)

    def test_a_mistyped_setting_stops_the_start(self):
        for name, right in (("BACKUP_KEYFILE", "BACKUP_KEY_FILE"), ("TOKEN_FILE", "TOKENS_FILE"), ("AKC", "ACK")):
            code, said = self.run_command("serve", f"--data-dir={self.directory}/data", **{f"TIDEGATE_{name}": "1"})
            self.assertEqual((code, f"TIDEGATE_{right}" in said), (3, True), said)
        self.assertFalse((self.directory / "data").exists())

    def test_a_directory_without_hard_links_is_named_as_such(self):
        node = self.enterContext(single_node())
        strace = ("strace", "-f", "-o", os.devnull, "-e", "trace=linkat", "-e", "inject=linkat:error=EPERM")
        url = f"http://{HOST}:{node.client_port}"
        code, said = self.run_command("backup", url, f"--to={self.directory}/backups", before=strace)
        self.assertEqual(code, 1, said)
        self.assertIn("hard links", said)


class Names(Case):
    def answer(self, server, delay):
        """Only `db.shop.test` has an address, and AAAA queries get no answer."""
        while (received := server.recvfrom(512))[0]:
            query, client = received
            question = query[12 : query.index(b"\0", 12) + 5]
            if question.endswith(b"\0\x01\0\x01"):
                is_known = question.startswith(b"\x02db\x04shop\x04test\0")
                counts = b"\x81\x80\0\x01\0\x01\0\0\0\0" if is_known else b"\x81\x83\0\x01\0\0\0\0\0\0"
                record = b"\xc0\x0c\0\x01\0\x01\0\0\0\x05\0\x04" + socket.inet_aton(HOST) if is_known else b""
                time.sleep(delay)
                server.sendto(query[:2] + counts + question + record, client)

    def test_a_name_resolves_with_a_slow_server_and_the_options_of_glibc(self):
        node = self.enterContext(single_node())
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind((HOST, 53))
        threading.Thread(target=self.answer, args=(server, 2), daemon=True).start()
        settings = self.write("resolv.conf", f"nameserver {HOST}\nsearch shop.test\noptions no-aaaa\n".encode())
        subprocess.run(["mount", "--bind", settings, "/etc/resolv.conf"], check=True)
        self.addCleanup(subprocess.run, ["umount", "/etc/resolv.conf"], check=True)
        code, said = self.run_command("sql", f"http://db:{node.client_port}", "-c", "SELECT 1")
        self.assertEqual(code, 0, said)
