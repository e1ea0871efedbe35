"""What a named database costs a trio, in counts that the machine's load does not change, and what the shortcuts keep."""

import os
import re
import sqlite3
import subprocess
import time
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from threading import Event

import pymysql
from harness.waiting import wait_for
from tenancy import node, trio

IDLE = "--databases-idle=300ms"
TABLES = [f"CREATE TABLE t{number} (id INTEGER PRIMARY KEY, code TEXT UNIQUE, v)" for number in range(30)]
WRITE = "REPLACE INTO t0 VALUES (0, 'x', random())"
FILES = [{"name": "1.sql", "sql": "ALTER TABLE t1 ADD COLUMN rank;"}]


def pids(cluster):
    return [it.process.pid for it in cluster.nodes["s1"]]


def metric(cluster, pattern):
    texts = [wait_for("the metrics", lambda it=it: it.health("/metrics")) for it in cluster.nodes["s1"]]
    return sum(float(value) for text in texts for value in re.findall(rf"^tidegate_{pattern} (\S+)", text, re.MULTILINE))


def wait_closed(cluster):
    wait_for("all databases to close", lambda: metric(cluster, r'databases\{.*state="open".*\}') == 0, pause=0.2)


def counts(cluster):
    found = Counter({name: metric(cluster, f"engine_{name}_total") for name in ("openings", "connections", "compilations")})
    found["checks"] = metric(cluster, r"convergence_checks_total\{.*\}")
    return found


def cost(cluster, work, rounds=5):
    """Returns the least of each count in several rounds, because the nodes also do work of their own."""
    costs = []
    for number in range(rounds):
        wait_closed(cluster)
        before, trace = counts(cluster), cluster.directory / "trace"
        calls = "trace=fsync,fdatasync,pread64"
        command = ["strace", "-f", "-y", "-s0", "-e", calls, "-o", trace, *(f"-p{pid}" for pid in pids(cluster))]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as strace:
            for _ in pids(cluster):
                assert "attached" in strace.stderr.readline()
            work(number)
            wait_closed(cluster)
            strace.terminate()
            strace.communicate()
        spent = counts(cluster) - before
        # The catalog's id is all zeros.
        lines = [line for line in trace.read_text().splitlines() if re.search(r"/databases(?!/0{32}|\.)", line)]
        spent["syncs"] = sum("sync(" in line for line in lines)
        spent["reads"] = sum("pread64(" in line for line in lines)
        costs.append(spent)
    return {name: min(it[name] for it in costs) for name in (*before, "syncs", "reads")}


def make_template(cluster):
    cluster.create("template")
    for sql in TABLES:
        cluster.sql("template", sql)


def sign_up(cluster, name):
    cluster.admin("databases/signup", {"name": name, "template": "template"})


def migrate(cluster, name, status=200):
    return cluster.admin("databases/migrate", {"name": name, "files": FILES, "accept_history": True}, status=status)


def wakings(pid):
    """Returns how often each of the threads that serve named databases has slept."""
    found = Counter()
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(OSError):
            status = (task / "status").read_text()
            if status.startswith("Name:\tdatabases\n"):
                found[task.name] = int(re.findall(r"^voluntary_ctxt_switches:\s+(\d+)", status, re.MULTILINE)[0])
    return found


def sockets(pid):
    count = 0
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(OSError):
            count += os.readlink(descriptor).startswith("socket:")
    return count


class Costs(unittest.TestCase):
    def assert_within(self, spent, **limits):
        print(spent)
        self.assertEqual({name: spent[name] for name, limit in limits.items() if spent[name] > limit}, {}, spent)

    def test_closed_databases(self):
        with trio(IDLE, "--ack-timeout=60s") as cluster:
            make_template(cluster)
            sign_up(cluster, "large")
            cluster.sql("large", "INSERT INTO t0 SELECT value, value, randomblob(1000) FROM generate_series(1, 20000)")
            spent = cost(cluster, lambda number: sign_up(cluster, f"c{number}"))
            self.assert_within(spent, openings=5, connections=45, compilations=520, syncs=40, checks=0)
            small = cost(cluster, lambda number: cluster.sql(f"c{number}", WRITE))
            self.assert_within(small, openings=3, connections=17, compilations=125, syncs=18, checks=0)
            large = cost(cluster, lambda _: cluster.sql("large", WRITE))
            self.assert_within(large, checks=0, reads=small["reads"] + 100)
            spent = cost(cluster, lambda number: migrate(cluster, f"c{number}"))
            self.assert_within(spent, openings=3, connections=23, compilations=210, syncs=20, checks=0)
            spent = cost(cluster, lambda number: migrate(cluster, f"c{number}"))
            self.assert_within(spent, openings=0, syncs=0)
            cluster.primary().converge()

    def test_idle_open_databases_wake_no_thread_share_sockets_and_do_not_lag(self):
        with trio("--databases-idle=1h") as cluster:
            primary, replica = cluster.primary(), cluster.replica()
            before = sockets(primary.process.pid)

            def fill(name):
                cluster.create(name)
                cluster.sql(name, "CREATE TABLE t (a)", at=primary)

            with ThreadPoolExecutor(4) as pool:
                list(pool.map(fill, (f"d{number}" for number in range(60))))

            def is_quiet():
                """Heartbeats of 4 s would wake a thread 120 times. The pings of four connections remain."""
                before = [wakings(pid) for pid in pids(cluster)]
                time.sleep(4)
                return all((wakings(pid) - it).total() < 30 for pid, it in zip(pids(cluster), before, strict=True))

            wait_for("four quiet seconds", is_quiet)
            wait_for("few sockets", lambda: sockets(primary.process.pid) < before + 12)
            wait_for("no lag", lambda: cluster.call("/db/d0/lag?max=1s", at=replica).status == 200)
            # Each node has workers and readers in proportion to its processors.
            threads_max = 50 + 6 * len(os.sched_getaffinity(0))
            tasks = [f"/proc/{pid}/task" for pid in pids(cluster)]
            wait_for("the return of the threads", lambda: all(len(os.listdir(it)) < threads_max for it in tasks))

            def write_costs_nothing():
                before = counts(cluster)
                cluster.sql("d0", "INSERT INTO t VALUES (7)", at=primary)
                return not counts(cluster) - before

            wait_for("a write that connects and compiles nothing", write_costs_nothing)
            wait_for("the row", lambda: cluster.sql("d0", "SELECT max(a) FROM t", at=replica) == [("7",)], rows=True)

    def test_a_pooled_mysql_connection_does_not_bring_checks_back(self):
        with trio(IDLE) as cluster:
            cluster.create("shop")
            port = cluster.primary().mysql_port
            with pymysql.connect(host="127.0.0.1", port=port, user="root", database="shop", autocommit=True) as pooled:
                pooled.query("CREATE TABLE t (id INT PRIMARY KEY)")
                spent = cost(cluster, lambda number: pooled.query(f"INSERT INTO t VALUES ({number})"), rounds=3)
            self.assert_within(spent, openings=3, checks=0)


class Shortcuts(unittest.TestCase):
    def test_a_sign_up_has_every_change_of_its_template(self):
        with node(IDLE) as cluster:
            make_template(cluster)
            names = (f"c{number}" for number in range(100))

            def expect(sql, value):
                # The first may make the image, and the second copies it.
                for name in next(names), next(names):
                    sign_up(cluster, name)
                    self.assertEqual(cluster.sql(name, sql), [(value,)])
                    cluster.sql(name, "REPLACE INTO t0 VALUES (99, 'own', 0)")

            expect("SELECT count(*) FROM t0", "0")
            for closes in False, True:
                for change, sql, value in [
                    (f"REPLACE INTO t0 VALUES (1, 'a', {closes})", "SELECT sum(v) FROM t0", str(int(closes))),
                    (f"PRAGMA user_version = {7 + closes}", "PRAGMA user_version", str(7 + closes)),
                    (f"CREATE VIEW v{closes} AS SELECT 5", f"SELECT * FROM v{closes}", "5"),
                ]:
                    cluster.sql("template", change)
                    if closes:
                        wait_closed(cluster)
                    expect(sql, value)

            wait_closed(cluster)
            rows = cluster.admin("databases")["databases"]
            folder = cluster.primary().data / "databases" / next(it["id"] for it in rows if it["name"] == "template")
            with closing(sqlite3.connect(folder / "tidegate.db")) as edited:
                edited.executescript("UPDATE t0 SET v = 42")
            expect("SELECT sum(v) FROM t0", "42")

            cluster.admin("databases/drop", {"name": "template"})
            make_template(cluster)
            expect("SELECT count(*) FROM t0", "0")

    def test_a_finished_migration_is_remembered_only_while_it_is_true(self):
        with node(IDLE) as cluster:
            make_template(cluster)
            self.assertEqual(migrate(cluster, "template")["applied"], ["1.sql"])
            wait_closed(cluster)
            self.assertEqual(migrate(cluster, "template"), {"name": "template", "applied": [], "pending": [], "version": "1.sql"})
            cluster.admin("databases/access", {"name": "template", "access": "none"})
            migrate(cluster, "template", status=403)
            cluster.admin("databases/access", {"name": "template", "access": "full"})
            cluster.sql("template", "DELETE FROM tidegate_migrations")
            cluster.sql("template", "ALTER TABLE t1 DROP COLUMN rank")
            wait_closed(cluster)
            self.assertEqual(migrate(cluster, "template")["applied"], ["1.sql"])


class Reports(unittest.TestCase):
    def test_a_failover_during_a_sign_up_leaves_no_alarm(self):
        with trio() as cluster:
            make_template(cluster)
            former = cluster.primary()
            others = [it for it in cluster.nodes["s1"] if it is not former]
            log = former.data / "databases" / ("0" * 32) / "tidegate.db-wal"
            with ExitStack() as frozen, ThreadPoolExecutor(1) as pool:
                for it in others:
                    frozen.enter_context(it.frozen())
                pool.submit(former.call, "/admin/v1/databases/signup", {"name": "unheard", "template": "template"})
                wait_for("the commit of the catalog", lambda: b"unheard" in log.read_bytes())
                time.sleep(0.5)
                for it in (former, *others):
                    it.kill()
            for it in others:
                it.start()
            wait_for("another primary", lambda: any(it.is_primary() for it in others))
            former.start()
            cluster.wait_ready()
            wait_for("the quarantined commit", lambda: list(log.with_name("quarantine").glob("*.sql")))
            # The node counts quarantined files once a second.
            time.sleep(2.5)
            wait_for("the end of all alarms", lambda: former.status()["alarms"] == {})
            self.assertEqual(former.status()["databases"]["quarantined"], 0)

    def test_a_failover_while_a_sign_up_is_copied_leaves_no_alarm(self):
        with trio() as cluster:
            make_template(cluster)
            nodes, names, has_ended = cluster.nodes["s1"], map("c{}".format, range(10_000)), Event()

            def keep_signing_up():
                while not has_ended.is_set():
                    cluster.call("/admin/v1/databases/signup", {"name": next(names), "template": "template"}, at=nodes[0])

            def has_abandoned_one():
                former = cluster.primary()
                cluster.call("/admin/v1/switchover", {"to": cluster.replica().name}, at=former)
                time.sleep(2)
                return any("an interrupted creation" in it.log() for it in nodes)

            with ThreadPoolExecutor(3) as pool:
                clients = [pool.submit(keep_signing_up) for _ in range(3)]
                try:
                    wait_for("an interrupted sign-up", has_abandoned_one)
                finally:
                    has_ended.set()
            for client in clients:
                client.result()

            # Abandoned databases are set aside, and then counted, once a second.
            time.sleep(4)
            wait_for("nodes without alarms", lambda: all(it.status()["alarms"] == {} for it in nodes))

    def test_the_status_of_a_database_has_the_versions_of_all_nodes(self):
        with trio() as cluster:
            cluster.create("shop")

            def versions():
                return re.findall(r"versions: (.*)", cluster.run("status", cluster.primary().url, "--database=shop"))[0]

            wait_for("three versions", lambda: len(re.findall(r" \d+\.\d+\.\d+", versions())) == 3)
