"""`tidegate changes`."""

import json
import os
import unittest

from consumers import Program, database, receiver, sql, tidegate
from harness.servers import single_node
from harness.waiting import wait_for


class Command(unittest.TestCase):
    def test_lines_continue_from_the_position_file(self):
        node = self.enterContext(single_node())
        sql(node, "CREATE TABLE t (a)", "INSERT INTO t VALUES ('one' || char(10))")
        file = node.directory / "position"

        def run(*more):
            return tidegate("changes", node.url, "--once", "--since=start", f"--position-file={file}", *more)

        first = [json.loads(line) for line in run("--rows").stdout.splitlines()]
        self.assertEqual([event["type"] for event in first], ["reset", "schema", "put", "position"])
        self.assertEqual(first[2]["row"], {"a": "one\n"})
        sql(node, "DELETE FROM t")
        self.assertEqual([json.loads(line)["type"] for line in run("--rows").stdout.splitlines()], ["gone", "position"])
        self.assertIn("other --tables or --rows", run().stderr)
        file.write_text("notes")
        self.assertEqual((run("--rows").returncode, file.read_text()), (3, "notes"))
        for wrong in ("--since=12", "--tables=turso_cdc", "--post=http://127.0.0.1/"):
            self.assertEqual(tidegate("changes", node.url, wrong).returncode, 3, wrong)

    def test_a_webhook_gets_everything_in_bounded_requests_although_it_fails(self):
        node, hook = self.enterContext(single_node()), self.enterContext(receiver())
        sql(node, "CREATE TABLE t (a)", "INSERT INTO t SELECT randomblob(9000) FROM generate_series(1, 500)")
        (node.directory / "token").write_text("secret\n")
        hook.status = 500
        arguments = ["changes", node.url, "--rows", "--since=start", f"--position-file={node.directory}/position"]
        post = [f"--post={hook.url}", f"--post-token-file={node.directory}/token"]
        self.addCleanup(Program(node.directory / "post", os.environ["TIDEGATE_BIN"], *arguments, *post).close)
        wait_for("a retry", lambda: len(hook.requests) > 1)
        self.assertIn("is using it", tidegate(*arguments).stderr)
        hook.status = 200
        sql(node, "DELETE FROM t WHERE rowid % 2 = 0")
        expected = database(node)
        wait_for("the receiver's copy", lambda: hook.tables() == expected, rows=True)
        self.assertEqual({request[:2] for request in hook.requests}, {("/hook/?key=1", "Bearer secret")})
        self.assertLessEqual(max(size for *_, size in hook.requests), 1 << 20)

    def test_a_first_run_without_a_position_that_is_killed_while_it_posts_loses_nothing(self):
        node, hook = self.enterContext(single_node()), self.enterContext(receiver())
        hook.status = 503
        arguments = [node.url, "--rows", "--tables=t", f"--post={hook.url}", f"--position-file={node.directory}/p"]
        post = Program(node.directory / "post", os.environ["TIDEGATE_BIN"], "changes", *arguments)
        self.addCleanup(post.close)
        wait_for("the event that there is no such table", lambda: hook.requests)
        post.close()
        sql(node, "CREATE TABLE t (a)", "INSERT INTO t VALUES (1)")
        hook.status = 200
        post.start()
        wait_for("the receiver's copy", lambda: hook.tables() == {"t": {1: {"a": "1"}}}, rows=True)
