"""Clients, commands and the dashboard behind each proxy of docs/proxies.md, which takes the nodes in turn."""

import subprocess

from behind import ProxyCase
from harness.hrana import Client, Hrana
from harness.sessions import SqlError

WITHOUT_HEADERS = {r".*Tidegate-.*\n": ""}


class Behind:
    def test_commands_stay_with_one_node_without_help_from_the_proxy(self):
        self.start(edits=WITHOUT_HEADERS)
        with Client(self.proxy.port) as client:
            self.assertEqual({client.call("/status").body["node"] for _ in range(6)}, {"n1", "n2", "n3"})
        self.command("sql", "-c", "CREATE TABLE t (a); INSERT INTO t VALUES ('kept')")
        self.primary.converge()
        for _ in self.nodes:
            self.assertIn("kept", self.command("sql", "-c", ".dump"))
            for name in "converge", "scrub", "compact":
                self.command(name)

    def test_transactions_are_whole_across_a_failover(self):
        self.start()
        self.command("sql", "-c", "CREATE TABLE t (a)")

        def begin(number):
            stream = Hrana(self.proxy.port)
            for sql in "BEGIN IMMEDIATE", f"INSERT INTO t VALUES ({number})", f"INSERT INTO t VALUES ({number})":
                stream.run(sql)
            return stream

        for number in range(3):
            begin(number).run("COMMIT")
        interrupted = begin(-1)
        self.fail_over()
        self.assertRaises(SqlError, interrupted.run, "COMMIT")
        for number in range(3, 6):
            begin(number).run("COMMIT")
        with Client(self.proxy.port) as client:
            self.assertEqual(client.run("SELECT a, count(*) FROM t GROUP BY a"), [(it, 2) for it in range(6)])
        for node in self.nodes:
            node.kill()
        for words in ["status"], ["converge"], ["sql", "-c", "SELECT 1"], ["db", "list"], ["backup"]:
            message = self.command(*words, exit_code=1 if words == ["backup"] else 3)
            self.assertRegex(message, r"^[^<]*a proxy answered with status 50[23]: [^<]*no node[^<]*$")

    def test_suites_of_clients_pass_after_a_failover(self):
        self.start("--result-bytes-max=8MiB", "--streaming-bytes-max=1GiB")
        self.fail_over().start()
        self.settle()
        names = {"TIDEGATE_TEST_NODES": ",".join(it.name for it in self.nodes)}
        for suite in "../node/test", "../python/test":
            subprocess.run(["bash", suite], env=self.environment() | names, check=True)

    def test_the_dashboard_works_across_a_failover(self):
        subprocess.run(["../../harness/prepare", "../dashboard"], check=True)
        self.start()
        self.command("db", "enable")
        self.command("db", "create", "shop")
        self.settle()
        pids = (str(it.process.pid) for it in (self.primary, *self.replicas))
        subprocess.run(["node", "../dashboard/proxied.js", self.proxy.url, self.primary.name, *pids], check=True)


class Nginx(Behind, ProxyCase):
    program = "nginx"

    def test_commands_name_the_limit_that_an_upload_exceeds(self):
        self.start(edits={"client_max_body_size 0;": ""})
        self.command("db", "enable")
        message = self.command("db", "import", "large", self.sqlite_file("large", 3_000_000), exit_code=1)
        self.assertRegex(message, r"^[^<]*client_max_body_size[^<]*$")


class HAProxy(Behind, ProxyCase):
    program = "haproxy"
