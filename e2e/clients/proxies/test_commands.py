"""Every command that talks to a node, behind each proxy and after a failover."""

import json
import os
import re
import shlex
import subprocess

from behind import ProxyCase
from harness import guides
from harness.hrana import Hrana
from harness.proxies import Proxy
from harness.servers import Node
from harness.sessions import SqlError
from harness.waiting import wait_for

# These commands use no HTTP address of a node. `compare` speaks MySQL's protocol.
OFFLINE = {
    *("serve", "dev", "import", "check", "compare", "completions", "man", "config check", "config default"),
    *("backup list", "backup expire", "backup verify", "token create", "token list", "token revoke"),
    *("certs init", "certs issue", "certs renew", "certs check"),
}


def commands(*path):
    """Yields the names of the commands that the help lists."""
    text = subprocess.check_output([os.environ["TIDEGATE_BIN"], *path, "-h"], text=True)
    if not re.search(r"^Usage:.*<COMMAND>$", text, re.MULTILINE):
        yield " ".join(path)
    listed = re.split(r"\n(?:Arguments|Options):\n", text)[0]
    for name in re.findall(r"^  (?!help )(\S+)", listed, re.MULTILINE):
        yield from commands(*path, name)


class Commands:
    def says(self, line, pattern="", exit_code=0):
        self.unused.discard(max((it for it in self.names if f"{line} ".startswith(f"{it} ")), key=len))
        output = self.command(*shlex.split(line), exit_code=exit_code)
        self.assertTrue(re.search(pattern, output, re.DOTALL), f"{line} did not say {pattern}: {output}")
        return output

    def at(self, node):
        return f"{self.proxy.url}/node/{node.name}"

    def test_every_command_works_after_a_failover(self):
        self.names = set(commands())
        self.unused = set(self.names)
        self.start(f"--backup-to={self.directory}/archive", "--backup-every=1s")
        self.sqlite_file("large", 3_000_000)
        (self.directory / "migrations").mkdir()
        (self.directory / "migrations/1_u.sql").write_text("CREATE TABLE u (a);")
        self.says("db enable")
        self.settle()
        feed = self.follow_changes()
        self.use_rows("earlier")
        self.use_databases("earlier")
        lost = self.fail_over()
        self.unused = set(self.names)
        self.use_rows("later")
        self.use_databases("later")
        wait_for("the feed", lambda: re.search("(?s)of_earlier.*of_later", feed.read_text()), rows=True)
        lost.start()
        self.settle()
        self.use_all_nodes()
        self.change_shards()
        self.change_members()
        self.recover()
        self.fail_over_by_hand()
        self.assertEqual(self.unused, OFFLINE, "run each new command here, or declare it offline")

    def follow_changes(self):
        with (self.directory / "feed").open("w") as file:
            words = [os.environ["TIDEGATE_BIN"], "changes", "--rows", "--since=start"]
            self.addCleanup(self.enterContext(subprocess.Popen(words, env=self.environment(), stdout=file)).kill)
        return self.directory / "feed"

    def use_rows(self, name):
        says, replica = self.says, self.replicas[0]
        says(f"sql -c 'CREATE TABLE {name} (id INTEGER PRIMARY KEY, a); INSERT INTO {name} VALUES (1, 1), (2, 2)'")
        says(f"backfill --rows 1 -c \"UPDATE {name} SET a = 'of_{name}'\"")
        says("changes --rows --since start --once", f"of_{name}")
        says("backup", "backed up")
        says(f"backup --database default --file {name}.db", "proven equal")
        says(f"backup --to {name}")
        says(f"sql -c 'DROP TABLE {name}'")
        says(f"restore {name} --table {name} --into {self.proxy.url}")
        says("sql -c .dump", f"of_{name}")
        says("backup take-back", "nothing to take back")
        says("status", rf"{self.primary.name} +primary")
        says("members", "n1.*n2.*n3")
        says("history", self.primary.name)
        says("health")
        says("doctor", "nodes n1, n2, n3", exit_code=1)
        with Hrana(replica.client_port) as stream:
            stream.run("BEGIN")
            stream.run(f"SELECT a FROM {name}")
            says(f"top --once {self.at(replica)}", f"idle in transaction.*SELECT a FROM {name}")
            sessions = replica.call("/admin/v1/activity").body["sessions"]
            [session] = (it["id"] for it in sessions if it["state"] == "idle in transaction")
            says(f"kill --session {session} {self.at(replica)}")
            self.assertRaisesRegex(SqlError, "killed", stream.run, "SELECT 1")

    def use_databases(self, name):
        says = self.says
        says("db enable")
        says(f"db import {name} large")
        says(f"db fork {name} {name}_twin")
        says(f"db create {name}_empty")
        says(f"db migrate migrations --accept-history --database '{name}*'", "3 migrated")
        says(f"db drop {name}_twin")
        says(f"db restore {name}_twin")
        query = "SELECT length(a) FROM t LEFT JOIN u USING (a)"
        says(f"db each --database {name}_twin -- {os.environ['TIDEGATE_BIN']} sql {{url}} -c '{query}'", "3000000")
        says(f"db set {name} --size-limit 50MiB")
        says(f"db suspend {name}")
        says("db list", "suspended")
        says(f"db resume {name}")
        says(f"db signup {name}_shop")
        says(f"db token create {name} --label till")
        says(f"db token list {name}", "till")
        says(f"db token revoke {name} --label till")
        says(f"db token confirm {name}")
        says(f"compact --database {name}")
        says("scrub --all", "sound")

    def use_all_nodes(self):
        for flags in "", "--database later":
            self.says(f"converge {flags}", "".join(f"(?=.*{it.name})" for it in self.replicas))
        self.says("backup base", "continues from the base backup")
        self.says("db usage", "earlier.*later")
        self.says("db drop earlier_twin")
        [erased] = re.findall(r"id: (\S+)", self.says("db erase earlier_twin"))
        self.says(f"db erase earlier_twin --confirm {erased}")
        # The manual drains n2, which as the primary would hand its role over.
        successor = next(it for it in self.replicas if it.name != "n2")
        self.says(f"switchover --to {successor.name}")
        self.settle()
        self.assertIs(self.primary, successor)
        self.says(f"drain {self.at(self.replicas[0])}")
        self.assertEqual([it for it in self.nodes if it.status()["draining"]], self.replicas[:1])
        self.says(f"drain --off {self.at(self.replicas[0])}")
        for step in guides.steps("proxies.md", {"http://10.0.0.9:8080": self.proxy.url}):
            self.assertIn("n2 is drained", step.run(self.directory))
        self.assertEqual(json.loads(self.says(f"status --output=json {self.proxy.url}/node/n3"))["node"], "n3")
        self.settle()

    def change_shards(self):
        flags = "--mode=managed", "--ack=1", "--lease=4s", f"--backup-to={self.directory}/archive"
        others = self.cluster(*(Node(f"m{it}", *flags) for it in "123"))
        self.says(f"shard add s2 {others[0].peer_url}")
        self.says("db move later --to s2")
        self.says("sql --database later -c 'BEGIN; SELECT length(a) FROM t; COMMIT'", "3000000")
        self.says("converge --database later", r"m\d.*m\d")
        self.says("shard list", "s1.*s2")
        self.says("shard rebalance")
        self.says("shard drain s2")
        self.says("shard remove s2")
        for node in others:
            node.kill()

    def change_members(self):
        peers = (f"--peer={it.name}={it.peer_url}" for it in self.nodes)
        new = self.enterContext(Node("n0", "--mode=managed", "--ack=1", "--lease=4s", *peers))
        wait_for("the new node", new.status)
        self.says(f"members add n0 {new.peer_url}")
        new.wait_ready()
        for order in "promote n0", "never-primary n0", "demote n0", "promote n0", "pause", "resume":
            self.says(f"members {order}")
        # No node is added, so the command does not use the peer addresses.
        patterns = f"--name n{{}} --peer-url {new.peer_url}/{{}} --client-url {self.proxy.url}/node/n{{}}"
        self.says(f"members scale 3 --drain 0s {patterns}", "0 added, 1 removed")
        self.says(f"members add n3 {self.nodes[2].peer_url}")
        self.says("members remove n3", "no longer a member")
        new.kill()

    def recover(self):
        for node in self.nodes:
            node.kill()
        survivor = self.nodes[0]
        survivor.start()
        wait_for("the survivor's database", lambda: survivor.status().get("cluster_id"))
        wait_for("the proxy to find no ready node", self.has_no_ready_node, pause=0.2)
        self.says(f"recover {self.at(survivor)} --accept-loss", f"{survivor.name} is the primary")
        survivor.kill()

    def has_no_ready_node(self):
        return (self.program == "nginx" or "'tidegate' has no server available" in self.proxy.log()) and self.answerer()

    def fail_over_by_hand(self):
        old, new, other = self.cluster(Node("n1", "--role=primary"), *(Node(it, "--role=replica") for it in ("n2", "n3")))
        self.proxy = self.enterContext(Proxy(self.program, [old, new, other]))
        other.kill()
        self.says("forget n3", "n3")
        old.kill()
        self.says(f"promote --accept-loss any {self.at(new)}")
        wait_for("the promotion", new.is_primary)
        self.says(f"demote {self.at(new)}")
        self.assertFalse(new.is_primary())

    def cluster(self, *nodes):
        for node in nodes:
            node.command += [f"--peer={it.name}={it.peer_url}" for it in nodes if it is not node]
            self.enterContext(node)
        for node in nodes:
            node.wait_ready()
        return nodes


class Nginx(Commands, ProxyCase):
    program = "nginx"


class HAProxy(Commands, ProxyCase):
    program = "haproxy"
