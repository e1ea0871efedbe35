"""Seeded histories: an operator changes the membership while nodes are killed and partitioned, and clients write."""

import itertools
import random
import threading
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from harness.sizes import repeat, seeds, sized

from cluster import Cluster, wait_for

NODES, WRITERS, CHANGES = 6, 3, 3


class History:
    def __init__(self, cluster, seed, changes):
        self.cluster, self.rng, self.changes = cluster, random.Random(seed), changes
        self.over = threading.Event()
        self.acknowledged, self.problems = set(), []
        self.counts = Counter()
        self.ids = itertools.count(1)

    def run(self):
        with ThreadPoolExecutor(WRITERS + 2) as pool:
            jobs = [pool.submit(self.write) for _ in range(WRITERS)]
            jobs.append(pool.submit(self.watch_leases))
            try:
                wait_for("an acknowledged write", lambda: self.acknowledged)
                while self.counts["changes"] < self.changes:
                    self.change(pool)
            finally:
                self.over.set()
            for job in jobs:
                job.result()

    def write(self):
        while not self.over.wait(0.15):
            key, node = next(self.ids), random.choice(self.cluster.running() or [self.cluster["n1"]])
            status, answer = node.execute(f"INSERT INTO t VALUES ({key})", timeout=2)
            if status == 200:
                self.acknowledged.add(key)
            elif "another cluster" in str(answer):
                self.problems.append(f"{node.name}: {answer}")

    def change(self, pool):
        """A fault begins around the time of the request, which is repeated once the fault is over."""
        rng, primary = self.rng, self.cluster.primary()
        change = self.choose(primary)
        self.cluster[change["node"]].launch()
        via = self.cluster[rng.choice(sorted(primary.members()))]
        victims = primary.members(rng.choice(["leads", "leads", "coordinates"]))
        victims |= set(rng.sample([change["node"], *sorted(primary.members())], rng.randint(not victims, 2)))
        request = pool.submit(self.request, via, change, delay=rng.choice([0, 0, 0, rng.uniform(0, 2)]))
        time.sleep(rng.expovariate(10))
        self.disturb(victims, is_kill=rng.random() < 0.5, seconds=rng.uniform(0.2, 4.5))
        statuses = [request.result()]
        self.counts["interrupted"] += statuses != [200]

        def is_settled():
            primary = self.cluster.primary()
            if primary.members("reachable") == primary.members():
                statuses.append(self.request(primary, change))
            return len(statuses) > 1 and statuses[-1] in (200, 409)

        if statuses != [200]:
            wait_for(f"{change}", is_settled)
        if change["action"] == "remove" and 200 in statuses and rng.random() < 0.5:
            self.cluster[change["node"]].kill()
        self.counts.update(["changes", change["action"]] if 200 in statuses else ["refused"])

    def choose(self, primary):
        members, voters, barred = (primary.members(having) for having in ("node", "votes", "never_primary"))
        changes = []
        for name, node in self.cluster.nodes.items():
            if name not in members:
                changes += [{"action": "add", "node": name, "url": node.peer_url}] * (2 if members == voters else 1)
            elif name not in voters or name in barred:
                changes += [{"action": "promote", "node": name}] * 8 + [{"action": "remove", "node": name}]
            elif len(voters) > 3 and node is not primary:
                changes += [{"action": a, "node": name} for a in ("remove", "remove", "demote", "never_primary")]
        return self.rng.choice(changes)

    def request(self, via, change, delay=0):
        """Abandons a slow request, which leaves it half done."""
        time.sleep(delay)
        return via.call("/admin/v1/members", change, timeout=3)[0]

    def disturb(self, victims, is_kill, seconds):
        self.counts["kills" if is_kill else "partitions"] += 1
        if is_kill:
            for name in victims:
                self.cluster[name].kill()
            time.sleep(seconds)
            for name in victims:
                self.cluster[name].start()
        else:
            self.cluster.network.side = frozenset(victims)
            time.sleep(seconds)
            self.cluster.network.side = frozenset()

    def watch_leases(self):
        """Two nodes that hold the same leases in two sweeps in a row held them at the same time."""
        before, primaries = set(), {}
        while not self.over.wait(0.3):
            controls = ((node.name, node.control()) for node in self.cluster.running())
            leases = {(name, c["epoch"]) for name, c in controls if c.get("lease_remaining_seconds")}
            if len(leases & before) > 1:
                self.problems.append(f"two primaries at once: {leases}")
            for name, epoch in leases:
                if primaries.setdefault(epoch, name) != name:
                    self.problems.append(f"two primaries in epoch {epoch}")
            before = leases
            self.counts["epochs"] = len(primaries)

    def lost(self):
        """The acknowledged writes that the primary or another member lacks once the cluster has healed."""
        self.cluster.write("INSERT OR REPLACE INTO t VALUES (0)")
        lost = set()
        for name in self.cluster.primary().members():
            found = set()

            def has_caught_up(node=self.cluster[name], found=found):
                rows = node.execute("SELECT id FROM t")[1].get("result", {}).get("rows", [])
                found.clear()
                found.update(int(row[0]["value"]) for row in rows)
                return 0 in found

            wait_for(f"{name} to catch up", has_caught_up, rows=True)
            lost |= self.acknowledged - found
        return lost


class Histories(unittest.TestCase):
    def test_no_acknowledged_write_is_lost_and_no_two_nodes_are_the_primary(self):
        total = Counter()
        for seed in seeds(0, sized(1, 1, 5)):
            settings = "--lease=2s", "--ack=1", f"--ack-when-alone={('wait', 'go_on')[seed % 2]}"
            with self.subTest(repeat(seed)), Cluster(NODES, *settings, has_relays=True) as cluster:
                history = History(cluster, seed, CHANGES)
                try:
                    history.run()
                    lost = history.lost()
                except TimeoutError as error:
                    self.fail(f"{error}: {history.counts}\n{cluster.logs()}")
                counts = history.counts + Counter(histories=1, acknowledged=len(history.acknowledged))
                print(f"seed {seed}: lost {len(lost)}, {dict(counts)}", flush=True)
                self.assertEqual((lost, history.problems), (set(), []))
                total += counts
        print(f"passed: {dict(total)}")
