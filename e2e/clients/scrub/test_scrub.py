"""A node finds damage that no statement has met, and raises no false alarm."""

import json
import lzma
import os
import shutil
import subprocess
import unittest
from pathlib import Path

from harness.evidence import scratch_directory
from harness.servers import Node, single_node
from harness.waiting import wait_for

DAEMON = os.environ["TIDEGATE_BIN"]
E2E = Path(__file__).resolve().parents[2]
RELEASED = Path(os.environ.get("TIDEGATE_TEST_RELEASED", E2E / "../../shared/released"))
COMMITS = sorted(archive.name.split(".")[0] for archive in E2E.glob("released/*.tar.xz"))
PREVIOUS = "5aa5f91"
WITHOUT_SUMS = {"19a7c31", "fcfe799", "7e62d81", "9c83ae1"}
ROWS = (
    "CREATE TABLE account (id INTEGER PRIMARY KEY, iban TEXT, memo); "
    "INSERT INTO account SELECT value, printf('DE%07d', value), zeroblob(100) FROM generate_series(1, 1000)"
)
# A file of this size is not read whole when it is opened.
BALLAST = "CREATE TABLE ballast (v); INSERT INTO ballast SELECT randomblob(100000) FROM generate_series(1, 100)"


def previous_daemon(directory):
    """Unpacks the daemon of the previous release, or lists the tests that need it as skipped."""
    if not (packed := RELEASED / PREVIOUS / "tidegate.xz").exists():
        with Path(os.environ.get("TIDEGATE_TEST_SKIPS", "/dev/stderr")).open("a") as skips:
            print(f"client suite scrub: {PREVIOUS} is absent; set TIDEGATE_TEST_RELEASED", file=skips)
        return None
    program = Path(directory, PREVIOUS)
    program.write_bytes(lzma.decompress(packed.read_bytes()))
    program.chmod(0o700)
    return str(program)


def tidegate(*arguments, code=0):
    ran = subprocess.run([DAEMON, *arguments], capture_output=True, text=True, check=False, timeout=120)
    assert ran.returncode == code, (arguments, ran.returncode, ran.stdout, ran.stderr)
    return ran.stdout or ran.stderr


def scrub(node, *arguments, code=0):
    return json.loads(tidegate("scrub", node.url, "--output=json", *arguments, code=code))


def metric(node, name):
    lines = node.health("/metrics").splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(f"tidegate_{name} "))


def flip(directory):
    """Changes one digit of an account, once a checkpoint has brought it into a database below this directory."""

    def files():
        return [it for it in directory.rglob("tidegate.db") if b"DE0000700" in it.read_bytes()]

    path = wait_for("a checkpoint", files)[0]
    with path.open("r+b") as file:
        file.seek(file.read().rindex(b"DE0000700") + 8)
        file.write(b"8")


def has_sums(node):
    return (node.data / "incoming-sums/pages").read_bytes()[16:17] == b"\1"


class Scrub(unittest.TestCase):
    def test_the_command_names_damage_and_an_operator_can_accept_it(self):
        with single_node() as node:
            tidegate("sql", node.url, "-c", ROWS)
            tidegate("compact", node.url)
            self.assertEqual(scrub(node)["new_checksums"], 0)
            flip(node.data)
            self.assertRegex(tidegate("scrub", node.url, code=1), r"DAMAGED +default: page \d+ .* fails its checksum")
            self.assertIn("checksum", tidegate("sql", node.url, "-c", "SELECT max(iban) FROM account", code=1))
            self.assertIn("DE0000001", tidegate("sql", node.url, "-c", "SELECT iban FROM account WHERE id = 1"))
            wait_for("the metric", lambda: metric(node, "damaged") == 1)
            self.assertEqual(scrub(node, "--accept")["accepted"], 1)
            wait_for("the metric", lambda: metric(node, "damaged") == 0)
            self.assertEqual(metric(node, "damage_found_total"), 1)
            self.assertIn("no copy", tidegate("scrub", node.url, "--database=none", code=1))
            self.assertIn("at least 1MiB", tidegate("scrub", node.url, "--rate=5", code=3))

    def test_a_closed_database_is_scrubbed_unasked(self):
        with single_node("--databases-idle=1s") as node:
            tidegate("db", "enable", "--url", node.url)
            tidegate("db", "create", "shop", "--url", node.url)
            tidegate("sql", node.url, "--database=shop", "-c", ROWS)
            self.assertEqual(scrub(node, "--all")["sound"], 3)
            wait_for("shop to close", lambda: node.status()["databases"]["open"] == 0)
            flip(node.data / "databases")
            wait_for("the finding", lambda: metric(node, "damaged") == 1)
            self.assertEqual([it["database"] for it in scrub(node, "--all", code=1)["findings"]], ["shop"])
            self.assertEqual(scrub(node, "--database=shop", "--accept")["accepted"], 1)

    def test_an_untouched_file_is_scrubbed_on_schedule(self):
        with single_node("--scrub-every=1s") as node:

            def last_scrub():
                return (node.data / "incoming-sums/pages").read_bytes()[96:104]

            first = last_scrub()
            wait_for("a scrub", lambda: last_scrub() != first)

    def test_released_directories_gain_their_sums_and_can_be_copied(self):
        for commit in COMMITS:
            with self.subTest(commit), scratch_directory() as scratch:
                shutil.unpack_archive(E2E / f"released/{commit}.tar.xz", scratch)
                with Node("n1", data=Path(scratch, "pair-killed/n1")) as node:
                    node.wait_ready()
                    wait_for("the sums", lambda: has_sums(node))
                    scrub(node)
                ignored = shutil.ignore_patterns("*.sock", "*.reserve")
                with Node("n1", data=shutil.copytree(node.data, Path(scratch, "moved"), ignore=ignored)) as node:
                    node.wait_ready()
                    self.assertEqual(scrub(node)["new_checksums"], 0)
                    # Release 0.1.0 has stored a MySQL table that only an operator may convert.
                    alarms = ["early_tables"] if commit == "fcfe799" else []
                    # The pair's replica is not running.
                    wait_for("the alarm", lambda: "copies" in node.status()["alarms"])
                    self.assertEqual(sorted(node.status()["alarms"]), ["copies", *alarms])

    def test_another_daemon_or_one_without_sums_in_between_raises_no_alarm(self):
        with single_node() as node:
            tidegate("sql", node.url, "-c", f"{ROWS}; {BALLAST}")
            own = node.command
            others = [[*own, "--scrub-checksums=false"]]
            if program := previous_daemon(node.directory):
                others.append([program, *own[1:]])
            for other in others:
                for command in (other, own):
                    node.stop()
                    node.command = command
                    node.start()
                    node.wait_ready()
                    tidegate("sql", node.url, "-c", "UPDATE account SET memo = randomblob(100)")
                wait_for("the sums", lambda: has_sums(node))
                self.assertEqual((scrub(node)["new_checksums"], node.status()["alarms"]), (0, {}))

    def test_the_sums_that_a_release_stored_find_damage(self):
        for commit in set(COMMITS) - WITHOUT_SUMS:
            for archive in E2E / f"released/{commit}.tar.xz", *RELEASED.glob(f"{commit}/data.tar.xz"):
                with self.subTest(archive), scratch_directory() as scratch:
                    shutil.unpack_archive(archive, scratch)
                    path = Path(scratch, "pair-stopped/n1/tidegate.db")
                    # Sums that were computed anew would agree with the changed text.
                    path.write_bytes(path.read_bytes().replace("Москва".encode(), "Моська".encode()))
                    with Node("n1", data=path.parent) as node:
                        wait_for("the alarm", lambda: "damage" in node.status().get("alarms", {}))
                        self.assertEqual([it["kind"] for it in scrub(node, code=1)["findings"]], ["page"])
