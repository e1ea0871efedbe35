"""What `tidegate doctor` finds in real clusters, and the commands of docs/production.md."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import guides
from harness.ports import HOST
from harness.servers import Node, pair
from harness.shards import shards
from harness.waiting import wait_for
from reviewing import listed_pair, review, setup_of, tidegate, wait_scrubbed

SECRETS = f"""
tidegate certs init certs --cluster tidegate --node n1 --node n2 --node n3 --client-host {HOST}
tidegate token create ops --role read --file tokens > ops.token
tidegate token create admin --role admin --file tokens > admin.token
tidegate token create tenant --role read --database shop --file tokens > tenant.token
openssl rand -hex 32 > backup.key
"""


class DefaultPair(unittest.TestCase):
    primary: Node
    replica: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.primary, cls.replica = cls.enterClassContext(listed_pair())

    def test_either_node_gives_the_findings_worst_first(self) -> None:
        expected = [
            "critical backup",
            "warning tokens",
            "warning tls",
            "warning tls",
            "warning failover",
        ]
        for node in (self.primary, self.replica):
            found = review(node.url)
            self.assertEqual((found.exit_code, found.ranks()), (1, expected))
            self.assertEqual(found.of("backup")[0]["nodes"], ["n1", "n2"])

    def test_the_guide_shows_its_review(self) -> None:
        first, _ = guides.steps(
            "production.md", {"http://127.0.0.1:8080": self.primary.url}
        )
        first.run(self.primary.directory, exit_code=1)

    def test_a_health_address_leaves_the_review_inconclusive(self) -> None:
        skip = "--skip=backup,copies,tokens,tls,failover"
        self.assertEqual(review(self.primary.url, skip).exit_code, 0)
        found = review(f"{HOST}:{self.primary.health_port}", skip)
        self.assertEqual(
            (found.exit_code, found.ranks(), found.body["passed"]),
            (2, ["unknown nodes"], {}),
        )

    def test_a_poll_does_not_gather_the_facts_of_a_review(self) -> None:
        report = self.primary.call("/ui/api/nodes/n2/report", {}).body
        self.assertNotIn("setup", report["status"])
        self.assertNotIn("setup", self.primary.status())
        self.assertIn("largest_named_bytes", setup_of(self.primary))

    def test_nothing_is_written(self) -> None:
        def state(node: Node) -> object:
            status = node.status()
            return (
                status["head"],
                status["epoch"],
                node.log().count('"audit"'),
            )

        before = state(self.primary), state(self.replica)
        review(self.primary.url)
        review(self.replica.url)
        self.assertEqual((state(self.primary), state(self.replica)), before)


class Others(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def secured_trio(self) -> list[Node]:
        home = self.home
        guides.Step(SECRETS, "").run(home)
        elsewhere = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        (home / "archive").symlink_to(elsewhere)
        nodes = [
            Node(f"n{n}", "--mode=managed", "--ack=1", "--lease=3s") for n in (1, 2, 3)
        ]
        for node in nodes:
            node.url = node.url.replace("http", "https")
            node.command += [
                *(f"--peer={it.name}=https://{HOST}:{it.peer_port}" for it in nodes),
                f"--tls-peer-cert={home}/certs/{node.name}/tls.crt",
                f"--tls-peer-key={home}/certs/{node.name}/tls.key",
                f"--tls-peer-ca={home}/certs/ca.crt",
                f"--tls-client-cert={home}/certs/client/tls.crt",
                f"--tls-client-key={home}/certs/client/tls.key",
                f"--tokens-file={home}/tokens",
                f"--backup-to={home}/archive",
                f"--backup-key-file={home}/backup.key",
                "--backup-every=1s",
                "--backup-exam-every=5s",
            ]
            self.enterContext(node)
        for node in nodes:
            wait_scrubbed(node)
        wait_for(
            "a base backup",
            lambda: all((it.status()["backup"] or {}).get("proven_ms") for it in nodes),
        )
        return sorted(nodes, key=Node.is_primary, reverse=True)

    def test_a_well_set_trio_has_no_findings_until_a_member_is_down(self) -> None:
        primary, _, replica = self.secured_trio()

        def by(user: str) -> list[str]:
            return [
                f"--url={primary.url}",
                f"--ca={self.home}/certs/ca.crt",
                f"--token-file={self.home}/{user}.token",
            ]

        wait_for("all measurements", lambda: not review(*by("ops")).of("lease"))
        wait_for("a proven restore", lambda: not review(*by("ops")).of("restore"))
        found = review(*by("ops"))
        self.assertEqual(
            (found.exit_code, found.body["findings"], len(found.body["passed"])),
            (0, [], 15),
        )
        places = {
            "https://db.example:8080": primary.url,
            "/var/backups/shop": "archive",
        }
        guides.steps("production.md", places)[1].run(self.home)

        refused = tidegate("doctor", *by("tenant"))
        self.assertEqual((refused.returncode, refused.stdout), (3, ""))
        self.assertIn("--token-file", refused.stderr)

        tidegate("members", "pause", *by("admin"), check=True)
        (paused,) = wait_for("the pause", lambda: review(*by("ops")).of("failover"))
        self.assertIn("members resume", paused["remedy"])

        replica.kill()
        found = review(*by("ops"))
        self.assertEqual(
            (found.exit_code, found.ranks()[0], found.body["passed"]),
            (1, "critical nodes", {}),
        )
        self.assertEqual(found.of("nodes")[0]["nodes"], [replica.name])

    def test_an_expiring_certificate_and_careless_settings_are_found(self) -> None:
        request = "openssl req -x509 -newkey ed25519 -nodes -days 3 -subj /CN=db -addext subjectAltName=DNS:db -keyout key -out crt"
        subprocess.run(request.split(), cwd=self.home, capture_output=True, check=True)
        careless = {
            f"--tls-client-cert={self.home}/crt": ("expiry", "certs renew"),
            "--tls-client-mode=prefer": ("tls", "tls.client_mode"),
            "--synchronous=normal": ("copies", "sql.synchronous"),
            "--backup-exam-every=0s": ("restore", "backup.exam_every"),
            "--scrub-every=0s": ("scrub", "scrub.every"),
            "--scrub-indexes-every=0s": ("scrub", "scrub.indexes_every"),
            "--scrub-checksums=false": ("scrub", "scrub.checksums"),
            "--memory=64TiB": ("limits", "node.memory"),
        }
        node = Node(
            "n1",
            *careless,
            f"--tls-client-key={self.home}/key",
            f"--backup-to={self.home}",
        )
        node.command[:0] = ["prlimit", "--nofile=1024"]
        with node:
            node.wait_ready()
            found = review(node.url)
        for check, remedy in [
            *careless.values(),
            ("limits", "ulimit"),
            ("copies", "--role replica"),
        ]:
            self.assertIn(remedy, " ".join(it["remedy"] for it in found.of(check)))

    def test_asynchronous_replication_is_critical(self) -> None:
        with listed_pair("--ack=0") as (primary, _):
            found = review(primary.url)
        self.assertIn("critical copies", found.ranks())
        self.assertEqual(found.of("copies")[0]["nodes"], ["n1", "n2"])

    def test_an_unlisted_replica_is_unknown(self) -> None:
        with pair("--ack=1") as (primary, _):
            wait_for("the replica in the status", lambda: primary.status()["replicas"])
            found = review(primary.url)
        self.assertIn("cluster.peers", found.of("nodes")[-1]["remedy"])
        self.assertIn("Writes stop", found.of("copies")[0]["problem"])
        self.assertEqual(found.body["passed"], {})

    def test_a_witness_is_reviewed_and_is_no_copy(self) -> None:
        nodes = [Node("n1"), Node("n2"), Node("n3", "--role=witness")]
        for node in nodes:
            peers = (f"--peer={it.name}={it.peer_url}" for it in nodes)
            node.command += ["--mode=managed", "--ack=1", "--lease=3s", *peers]
            self.enterContext(node)
        for node in nodes:
            wait_scrubbed(node)
        found = review(nodes[2].url)
        self.assertEqual(found.body["incomplete"], [])
        self.assertEqual(found.body["cluster_id"], nodes[0].status()["cluster_id"])
        self.assertEqual(found.of("backup")[0]["nodes"], ["n1", "n2"])
        self.assertIn("`auto`", found.of("copies")[0]["remedy"])

    def test_other_shards_are_unknown(self) -> None:
        with shards() as started:
            (gap,) = review(started.primary("s1").url).of("shards")
        self.assertEqual(gap["level"], "unknown")
        self.assertIn("not s2", gap["problem"])

    def test_every_remedy_names_real_commands_keys_and_sections(self) -> None:
        rules = (guides.DOCS.parent / "cluster/cli/src/doctor").glob("*.rs")
        source = "".join(it.read_text() for it in rules).replace('\\"', '"')
        commands = set(re.findall(r"`tidegate ([^`]+)`", source))
        keys = set(re.findall(r"`([a-z]+\.[a-z_]+)(?: = [^`]+)?`", source))
        sections = re.findall(r'"([\w ]+)" (?:in|of) docs/(\w+\.md)', source)
        sections += [
            (it, "monitoring.md") for it in re.findall(r'"(Tidegate\w+)"', source)
        ]
        self.assertTrue(commands and keys and sections)
        for command in commands:
            tidegate(*command.split(), "--help", check=True)
        reference = (guides.DOCS / "configuration.md").read_text()
        for key in keys:
            table, name = key.split(".")
            self.assertIn(
                f"\n| `{name}` |", reference.split(f"## [{table}]")[1].split("\n## ")[0]
            )
        for title, page in sections:
            self.assertIn(f"# {title}\n", (guides.DOCS / page).read_text())
