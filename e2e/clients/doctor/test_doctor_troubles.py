"""Unequal settings, small machines and past troubles, as `tidegate doctor` and the metrics show them."""

import json
import os
import resource
import subprocess
import time
import unittest
from pathlib import Path

from harness.evidence import scratch_directory
from harness.servers import Node, managed_cluster, single_node
from harness.waiting import wait_for
from reviewing import review, setup_of, tidegate, wait_scrubbed
from test_doctor_faults import fill, restart

# No cluster of these tests passes these checks.
SKIP = "--skip=backup,copies,tokens,tls,encryption,restore,lease"


def metrics(node, prefix):
    lines = (it.rsplit(" ", 1) for it in node.health("/metrics").splitlines())
    return {name: float(value) for name, value in lines if name.startswith(prefix)}


class Settings(unittest.TestCase):
    def trio(self, *flags):
        nodes = [Node(f"n{n}", *it.split()) for n, it in enumerate(flags, 1)]
        for node in nodes:
            peers = (f"--peer={it.name}={it.peer_url}" for it in nodes)
            node.command += ["--mode=managed", "--lease=3s", *peers]
            self.enterContext(node)
        for node in nodes:
            wait_scrubbed(node)
        return nodes

    def test_each_unequal_key_is_named_with_its_nodes(self):
        archive = self.enterContext(scratch_directory())
        usual = f"--backup-to={archive} --databases-host-suffix=inner.example"
        nodes = self.trio(usual, f"{usual} --foreign-keys=false --backup-keep=1m", usual)
        keys = ["backup.keep", "sql.foreign_keys"]
        found = review(nodes[2].url, SKIP)
        self.assertEqual(
            [it["problem"] for it in found.of("settings")],
            [f"The nodes disagree on `{key}`: n1, n3 against n2." for key in keys],
        )
        self.assertEqual(found.exit_code, 1)
        first, second, third = (metrics(it, "tidegate_setting_digest") for it in nodes)
        self.assertEqual(first, third)
        self.assertEqual([it.split('"')[1] for it in first if first[it] != second[it]], keys)
        told = json.dumps(setup_of(nodes[0])) + nodes[0].health("/metrics")
        for private in (archive, nodes[0].data, "inner.example"):
            self.assertNotIn(str(private), told)

    def test_spellings_unused_keys_and_a_witness_may_differ(self):
        nodes = self.trio(
            "--ack=1 --priority=n1=2 --priority=n2=1 --databases-host-suffix=db.example",
            "--ack=1 --priority=n3=0 --priority=n2=1 --priority=n1=2 --databases-host-suffix=DB.example."
            " --sql-bytes-max=1024Ki --databases-keep-dropped=1d --backup-keep=1m --memory=2GiB",
            "--role=witness --foreign-keys=false",
        )
        found = review(nodes[0].url)
        self.assertIn("settings", found.body["passed"])
        self.assertNotIn("disagree", json.dumps(found.body))


class Machines(unittest.TestCase):
    def test_a_quota_is_a_note_and_a_tmpfs_is_critical(self):
        enter = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*enter, "true"], check=False).returncode:
            self.skipTest("a tmpfs needs a mount namespace")
        node = Node("n1")
        node.data.mkdir()
        # The node sees the files of a small container, without being slowed down.
        script = """
            mount -t tmpfs -o mode=700 none "$0"
            mount -t tmpfs none /sys/fs/cgroup
            echo 25000 100000 >/sys/fs/cgroup/cpu.max
            echo 536870912 >/sys/fs/cgroup/memory.max
            exec "$@"
        """
        node.command[:0] = [*enter, "sh", "-ec", script, str(node.data)]
        with node:
            wait_scrubbed(node)
            found = review(node.url, f"{SKIP},failover")
            accepted = review(node.url, f"{SKIP},failover,disk")
            text = tidegate("doctor", node.url, f"{SKIP},failover,disk").stdout
            told = metrics(node, ("tidegate_system_", "tidegate_data_in_memory"))
        self.assertEqual(accepted.exit_code, 0, accepted)
        self.assertEqual((found.exit_code, found.ranks()), (1, ["critical disk"]))
        self.assertRegex(accepted.notes("limits"), "0.25 cores.* of memory")
        self.assertRegex(text, r"(?s)note +limits.*ok +limits.*no findings")
        self.assertEqual(sorted(told.values()), [0.25, 1, 512 << 20])

    def test_the_process_metrics_are_those_of_the_kernel(self):
        began = time.time()
        with single_node() as node:
            pid = node.process.pid
            proc = Path(f"/proc/{pid}")

            def cpu_seconds():
                fields = (proc / "stat").read_text().split()
                return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

            fill(node, 1)
            before, told, after = cpu_seconds(), metrics(node, "process_"), cpu_seconds()
            virtual, resident = map(int, (proc / "statm").read_text().split()[:2])
            changing = {
                "virtual_memory_bytes": virtual * resource.getpagesize(),
                "resident_memory_bytes": resident * resource.getpagesize(),
                "threads": len(list((proc / "task").iterdir())),
                "open_fds": len(list((proc / "fd").iterdir())),
            }
            files_max, _ = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        self.assertEqual(told["process_max_fds"], files_max)
        self.assertTrue(before <= round(told["process_cpu_seconds_total"], 2) <= after, told)
        # The kernel rounds the boot time down to a second.
        self.assertTrue(began - 2 <= told["process_start_time_seconds"] <= time.time(), told)
        for name, value in changing.items():
            self.assertTrue(value / 2 < told[f"process_{name}"] < value * 2, (name, value, told))


class Past(unittest.TestCase):
    def test_a_new_epoch_is_noted_for_a_day_across_restarts(self):
        with single_node() as old, Node("n2", "--role=replica", f"--primary={old.peer_url}") as new:
            new.wait_ready()
            before = review(old.url)
            old.stop()
            tidegate("promote", new.url, "--accept-loss=any", check=True)
            restart(new)
            after = review(new.url)
            restart(new, days_later=2)
            later = review(new.url)
        self.assertIn("A new epoch began", after.notes("failover"))
        self.assertEqual((before.notes("failover"), later.notes("failover")), ("", ""))

    def test_damage_that_has_healed_is_noted(self):
        with managed_cluster("--lease=3s") as nodes:
            replica, _, primary = sorted(nodes, key=Node.is_primary)
            fill(primary, 1)
            primary.converge()
            restart(replica)
            (file,) = replica.data.glob("*.db")
            with file.open("r+b") as pages:
                pages.seek(file.stat().st_size // 2)
                pages.write(b"damage")
            tidegate("scrub", replica.url)
            self.assertTrue(*metrics(replica, "tidegate_damage_found_total").values())

            def healed():
                found = review(primary.url, SKIP)
                return found if found.exit_code == 0 else None

            found = wait_for("a review without findings", healed, pause=0.5)
        noted = [it["nodes"] for it in found.body["notes"] if it["check"] == "disk"]
        self.assertEqual(noted, [[replica.name]])
