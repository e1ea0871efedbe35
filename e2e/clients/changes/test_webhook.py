"""`tidegate changes --post` among receivers and proxies that are slow, strict or away."""

import os
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from consumers import Feed, Program, database, receiver, sql, tidegate
from harness.ports import HOST
from harness.servers import single_node
from harness.waiting import wait_for


class Webhook(unittest.TestCase):
    def setUp(self):
        self.node, self.hook = self.enterContext(single_node()), self.enterContext(receiver())
        self.file = self.node.directory / "position"
        sql(self.node, "CREATE TABLE t (v)", "INSERT INTO t VALUES ('first')")

    def post(self, *more, url=None):
        arguments = [url or self.node.url, "--rows", "--since=start", f"--position-file={self.file}", *more]
        command = os.environ["TIDEGATE_BIN"], "changes", f"--post={self.hook.url}", *arguments
        program = Program(self.node.directory / "post", *command)
        self.addCleanup(program.close)
        return program

    def wait_equal(self):
        expected = database(self.node)
        wait_for("the receiver's copy", lambda: self.hook.tables() == expected, rows=True)

    def test_a_request_that_is_applied_late_is_known_by_its_number_in_any_later_run(self):
        program = self.post()
        for number, between in enumerate([lambda: None, program.close, lambda: (program.close(), self.file.unlink())]):
            self.wait_equal()
            queued = []
            # A gateway gives up on the request, which stays in the receiver's queue.
            self.hook.reject = lambda *request, queued=queued: queued.append(request) or 504
            sql(self.node, f"UPDATE t SET v = 'old {number}'")
            wait_for("a request", lambda queued=queued: queued)
            between()
            self.hook.reject = lambda *_: None
            if program.process.poll() is not None:
                program.start()
            sql(self.node, f"UPDATE t SET v = 'new {number}'")
            self.wait_equal()
            self.hook.apply(*queued[0])
            self.assertEqual(self.hook.tables(), database(self.node))

    def test_requests_shrink_to_what_the_receiver_takes(self):
        sql(self.node, "INSERT INTO t SELECT value FROM generate_series(1, 3000)")
        self.hook.reject = lambda _, body: 413 if len(body) > 20_000 else None
        program = self.post()
        self.wait_equal()
        self.assertLessEqual(sum(size > 20_000 for *_, size in self.hook.requests), 4)
        sql(self.node, "INSERT INTO t VALUES (zeroblob(30000))")
        wait_for("advice", lambda: "to one event of" in program.log.read_text())
        self.hook.reject = lambda *_: None
        self.wait_equal()

    def test_the_size_of_requests_can_be_set(self):
        sql(self.node, "INSERT INTO t SELECT value FROM generate_series(1, 300)")
        self.post("--post-size=2kB")
        self.wait_equal()
        self.assertIn(max(size for *_, size in self.hook.requests), range(1900, 2001))
        for wrong in ("0", "2MiB", "much"):
            arguments = f"--post={self.hook.url}", f"--position-file={self.file}2", f"--post-size={wrong}"
            ran = tidegate("changes", self.node.url, *arguments)
            self.assertEqual((ran.returncode, "up to 1MiB" in ran.stderr), (3, True), ran.stderr)

    def test_a_renewed_token_is_read_again(self):
        token = self.node.directory / "token"
        token.write_text("old\n")
        self.hook.reject = lambda headers, _: None if headers["authorization"] == "Bearer new" else 401
        program = self.post(f"--post-token-file={token}")
        wait_for("a request", lambda: self.hook.requests)
        token.write_text("")
        wait_for("a warning", lambda: "contains no token" in program.log.read_text())
        token.write_text("new\n")
        self.wait_equal()

    def test_it_waits_as_long_as_the_receiver_asks(self):
        times = []
        self.hook.headers = {"retry-after": "2"}
        self.hook.reject = lambda *_: times.append(time.monotonic()) or (429 if len(times) == 1 else None)
        self.post()
        self.wait_equal()
        self.assertGreaterEqual(times[1] - times[0], 2)

    def test_only_a_refusal_of_the_node_itself_ends_a_service(self):
        answers = [(502, b"down"), (404, b"not found"), (404, b'{"code":"NOT_FOUND","message":"no"}'), (403, b"")]

        class Proxy(BaseHTTPRequestHandler):
            def do_GET(self):
                own = 400, b'{"code":"TIDEGATE_MALFORMED","message":"the last word","retryable":false}'
                status, body = answers.pop(0) if answers else own
                self.send_response(status)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        proxy = self.enterContext(ThreadingHTTPServer((HOST, 0), Proxy))
        threading.Thread(target=proxy.serve_forever, args=(0.02,)).start()
        self.addCleanup(proxy.shutdown)
        ran = tidegate("changes", f"http://{HOST}:{proxy.server_port}", f"--position-file={self.file}")
        self.assertEqual((ran.returncode, answers), (3, []), ran.stderr)
        self.assertIn("the last word", ran.stderr)
        ran = tidegate("changes", self.node.url, f"--position-file={self.file}", "--since=12")
        self.assertEqual(ran.returncode, 3, ran.stderr)

    def test_a_resumed_stream_repeats_its_id_before_the_first_event(self):
        first = Feed(self.node, "since=start")
        self.addCleanup(first.close)
        position = first.batch()[-1]["position"]
        sql(self.node, "DELETE FROM t")
        resumed = Feed(self.node, headers={"last-event-id": position})
        self.addCleanup(resumed.close)
        self.assertEqual(resumed.response.readline().decode(), f"id: {position}\n")
