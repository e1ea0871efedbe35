"""What happens to customers during a run neither stops the run nor escapes it."""

import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import pymysql
from harness.ports import HOST
from harness.waiting import wait_for
from tenancy import DAEMON, node, two_shards

WAITING = "CREATE TABLE t (v INT); SELECT GET_LOCK(DATABASE(), 100); INSERT INTO t VALUES (1)"


@contextmanager
def held_at(c, name, *flags):
    """Runs `db migrate`, which waits in the middle of this database's file until the block ends."""
    folder = c.directory / "migrations"
    folder.mkdir(exist_ok=True)
    (folder / "1.sql").write_text(WAITING)
    command = ("db", "migrate", str(folder), "--dialect=mysql", "--jobs=1", "--output=json", *flags)
    report = {}

    def is_waiting():
        files = c.admin(f"databases/migrations?name={name}")["files"]
        return [(it["state"], it["statements"]) for it in files] == [("running", 1)]

    with ThreadPoolExecutor() as pool:
        holder = pymysql.connect(host=HOST, port=c.primary().mysql_port, user="a", database=name, ssl_disabled=True)
        with closing(holder):
            holder.cursor().execute("SELECT GET_LOCK(DATABASE(), 0)")
            run = pool.submit(c.command, *command)
            wait_for("the migration to reach the lock", is_waiting)
            yield report
        report.update(json.loads(run.result()))


class Events(unittest.TestCase):
    def assert_current(self, c, *names):
        for name in names:
            self.assertEqual(c.sql(name, "SELECT v FROM t"), [("1",)], name)

    def test_a_drop_a_suspension_a_restore_and_a_sign_up(self):
        with node(archive=True) as c:
            for name in "abcdefg":
                c.create(name)
            before = int(time.time()) + 1
            wait_for("a later second", lambda: time.time() > before + 1)
            with held_at(c, "c") as report:
                c.admin("databases/restore", {"name": "a", "at": f"@{before}"})
                for name in "bd":
                    c.command("db", "drop", name)
                c.create("b")
                c.create("aa")
                c.command("db", "suspend", "e")
                c.command("db", "suspend", "f", "--read-only")
            self.assertEqual((report["dropped"], report["suspended"], report["migrated"]), (["d"], ["e", "f"], 5))
            self.assert_current(c, "a", "aa", "b", "c", "g")

    def test_a_move_and_a_copy_of_a_half_migrated_template(self):
        with two_shards() as c:
            for name in ("seed", "a", "b", "gone"):
                c.create(name, "s1")
            c.command("db", "move", "gone", "--to=s2")
            c.command("db", "drop", "gone")
            forks = [{"name": f"on_{shard}", "from": "seed", "shard": shard} for shard in ("s1", "s2")]
            with held_at(c, "seed", "--template=seed", "--database=shops_*") as report:
                for fork in forks:
                    refusal = c.admin("databases/fork", fork, status=503)
                    self.assertTrue(refusal["retryable"] and "middle of a migration" in refusal["message"], refusal)
            self.assertEqual(report["unmatched"], ["shops_*"])
            with held_at(c, "a") as report:
                for fork in forks:
                    c.admin("databases/fork", fork)
                c.command("db", "move", "b", "--to=s2")
            self.assertEqual((report["migrated"], report["current"], report["dropped"]), (2, 3, []))
            self.assert_current(c, "a", "b", "on_s1", "on_s2")

    def test_a_sign_up_on_another_shard_inherits_the_size_limit(self):
        with two_shards() as c:
            c.command("db", "create", "seed", "--shard=s1", "--size-limit=1MiB")
            c.admin("databases/fork", {"name": "a", "from": "seed", "shard": "s2"})
            self.assertIn("SQLITE_FULL", str(c.execute("a", "CREATE TABLE big AS SELECT zeroblob(2000000)").body))

    def test_a_refused_sign_up_does_not_hold_up_the_run(self):
        with node() as c:
            c.create("seed")
            with held_at(c, "seed", "--template=seed") as report:
                c.admin("databases/fork", {"name": "a", "from": "seed"}, status=503)
            self.assertTrue(report["complete"])

    def test_each_skips_what_is_suspended_or_dropped(self):
        with node() as c:
            for name in "abc":
                c.create(name)
            c.command("db", "suspend", "c")
            url = f"--url={c.primary().url}"
            # The second drop fails.
            said = c.run("db", "each", url, "--skip-suspended", "--", DAEMON, "db", "drop", "b", url)
            self.assertRegex(said, "c is suspended.*\nb was dropped.*\n1 succeeded, 0 failed, 0 not tried")
