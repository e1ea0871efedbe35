"""Runs e2e/qualify in a small repository whose parts are shell commands."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
HEAD = """
folders = { always = ["Cargo.lock"] }
filters = {}
lists = { slow = [], tools = ["e2e/qualify", "e2e/runner/__main__.py", "e2e/runner/completeness.py", "e2e/runner/own-directory"] }
"""


class Runner(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.scratch / "one"
        shutil.copytree(ROOT / "e2e/runner", self.root / "e2e/runner", ignore=shutil.ignore_patterns("test_*"))
        for name in "e2e/qualify", ".ci/target-dir", ".gitignore":
            self.write(name, (ROOT / name).read_text())
        for name in "Cargo.lock", "e2e/guarantees.toml", "e2e/harness/python", "cluster/a/lib.rs", "cluster/b/lib.rs":
            self.write(name, "")
        self.git("init")
        self.build()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *words):
        settings = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
        return subprocess.run(["git", *settings, *words], cwd=self.root, check=True, capture_output=True, text=True).stdout

    def build(self):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "change")
        daemon = self.scratch / "daemon"
        daemon.write_text(f"#!/bin/sh\necho 'program ({self.git('rev-parse', 'HEAD').strip()})'")
        daemon.chmod(0o755)

    def parts(self, tier="rotation", more="", **commands):
        keys = f"seconds = 1, cores = 999{more}"
        lines = [f"{it} = {{ run = {json.dumps(run)}, covers = 'cluster/{it[0]}', {keys} }}" for it, run in commands.items()]
        self.write("e2e/parts.toml", f"{HEAD}[{tier}]\n" + "\n".join(lines))

    def start(self, *command):
        variables = {"PATH": os.environ["PATH"], "CARGO_TARGET_DIR": f"{self.root}/target", "PYTHONPATH": "e2e", "CI": "true"}
        pipe = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return self.enterContext(subprocess.Popen(command, cwd=self.root, env=variables, **pipe))

    def qualify(self, *words, status=0):
        """Returns the parts that ran."""
        process = self.start("bash", "e2e/qualify", "../daemon", *words)
        self.output = process.communicate()[0]
        self.assertEqual(process.returncode, status, self.output)
        return [line.split()[1] for line in self.output.splitlines() if line.startswith("started ")]

    def record(self):
        return {it["part"]: it for it in map(json.loads, (self.root / "e2e/record.jsonl").read_text().splitlines())}

    def test_an_interrupted_run_locks_out_another_and_resumes_in_a_clone(self):
        os.mkfifo(self.scratch / "pipe")
        self.parts(a="true", b="[[ $PWD == */two ]] || { echo $$ >../pipe; exec sleep 600; }")
        first = self.start("bash", "e2e/qualify", "../daemon")
        sleeper = int((self.scratch / "pipe").read_text())
        self.assertEqual(self.qualify(status=1), [])
        first.send_signal(signal.SIGTERM)
        self.assertEqual(first.wait(), 130)
        self.assertRaises(ProcessLookupError, os.kill, sleeper, 0)
        self.build()
        self.git("clone", ".", "../two")
        self.root = self.scratch / "two"
        self.assertEqual(self.qualify(), ["b"])
        self.assertEqual(self.qualify(), [])

    def test_a_change_repeats_only_its_parts_and_an_older_daemon_does_not_refresh_them(self):
        self.parts(a="true", b="true")
        self.qualify()
        self.write("cluster/b/lib.rs", "changed")
        self.qualify("--only", "b")
        self.qualify("--status")
        self.assertRegex(self.output, r"passed .* a\n.*stale .* b\n")
        self.build()
        self.assertEqual(self.qualify("--rotate"), ["b", "a"])
        self.assertEqual(self.qualify(), ["b"])

    def test_a_failure_keeps_its_data_and_stays_until_its_seed_passes_after_a_change(self):
        self.parts("long", a='echo $TIDEGATE_SEED $TIDEGATE_SIZE >"$TMPDIR/rows"; test -e ../lucky')
        self.qualify(status=1)
        seed = self.record()["a"]["seed"]
        [rows] = self.root.glob("target/qualify/failed/a/*/data/rows")
        self.assertEqual(rows.read_text(), f"{seed} large\n")
        self.write("../lucky", "")
        self.assertEqual(self.qualify(status=1), [])
        self.assertEqual(self.qualify("--only", "a", status=1), ["a"])
        self.write("cluster/a/lib.rs", "fixed")
        self.build()
        self.qualify("--seed", str(seed + 1), status=1)
        self.qualify()
        self.assertEqual([self.record()["a"][it] for it in ("outcome", "seed")], ["passed", seed])

    def test_a_known_fault_is_no_pass_and_hides_no_other(self):
        known = ", known = [{ test = 'test_x', message = 'stalls', fault = 'An index stalls a replica.' }]"
        stall = "FAIL: test_x\nAssertionError: it stalls\n"
        self.parts(more=known, a=f"echo '{stall}'; false")
        self.qualify("--rotate")
        self.assertIn("0 passed, 0 failed, 1 skipped", self.output)
        self.qualify("--unrecorded", status=1)
        for other in "FAIL: test_x\nAssertionError: a row is lost", "FAIL: test_y":
            self.parts(more=known, a=f"echo '{stall}{other}'; false")
            self.qualify("--rotate", status=1)
        self.parts(more=known, a=f"echo '{stall}'; kill -9 $$")
        self.qualify("--rotate", status=1)

    def test_a_second_try_does_not_turn_the_rotation_green(self):
        self.parts(a="test -e ../lucky")
        self.qualify("--rotate", status=1)
        self.write("../lucky", "")
        self.qualify("--rotate", status=1)

    def test_a_script_that_was_edited_during_the_run_has_not_passed(self):
        self.write("cluster/b/check", "false")
        self.parts(a="cd cluster; echo true >b/check", b="bash cluster/b/check")
        self.qualify()
        self.assertEqual(list(self.record()), ["a"])

    def test_starvation_excuses_only_missed_deadlines(self):
        self.parts(a="true")
        missed = "ERROR: test_x\nTimeoutError: missed deadline: readiness\n"
        cases = [(missed, True), (missed, False), (missed + "FAIL: test_y\nAssertionError: a row is lost", True), ("", True)]
        program = "from runner.verdict import *; from runner.manifest import *; part = Manifest().parts['a']\n"
        program += f"for log, starved in {cases}: print(judge(part, printed_failures('a', log), starved)[0])"
        outcomes = self.start("python3", "-c", program).communicate()[0].split()
        self.assertEqual(outcomes, ["inconclusive", "failed", "failed", "failed"])

    def test_what_ran_nothing_has_not_passed(self):
        self.parts(a="exit 77", a2="echo why >$TIDEGATE_TEST_SKIPS", b="echo Ran 0 tests in 0s")
        self.qualify(status=1)
        self.assertEqual([it["outcome"] for it in self.record().values()], ["skipped", "skipped", "failed"])

    def test_a_part_does_not_begin_without_time_to_end(self):
        self.parts(a="true")
        self.assertEqual(self.qualify("--minutes", "0.01"), [])
        self.assertIn("no time for: a", self.output)

    def test_a_clone_does_not_run_what_another_clone_has_built(self):
        clones = [self.root, self.scratch / "two"]
        self.write("Cargo.toml", '[package]\nname = "tidegate"\nedition = "2024"\n')
        self.write("src/main.rs", 'fn main() { print!("{}", include_str!("../name")) }')
        shutil.copytree(*clones)
        for clone in clones:
            (clone / "name").write_text(clone.name)
        variables = {it: value for it, value in os.environ.items() if not it.startswith(("CARGO_TARGET", "CARGO_BUILD"))}
        variables["XDG_CACHE_HOME"] = str(self.scratch / "cache")
        command = ["bash", "-euc", "source .ci/target-dir >/dev/null; cargo run --quiet"]
        for clone in clones * 2:
            self.assertEqual(subprocess.check_output(command, cwd=clone, env=variables, text=True), clone.name)

    def test_unlisted_scripts_and_empty_selections_are_named(self):
        self.write("e2e/clients/s/test", "#!/usr/bin/env bash\n# ./lost\n./called\npython3 -m unittest")
        for name in "called", "lost", "test_one.py", "test_two.py":
            self.write(f"e2e/clients/s/{name}", "#!/usr/bin/env python3")
        self.parts(a="bash e2e/clients/s/test test_one", b="bash e2e/clients/s/test -k nothing")
        check = self.start("python3", "-m", "runner.completeness", "scripts")
        named = [line.split()[2] for line in check.communicate()[0].splitlines()]
        self.assertEqual((check.returncode, named), (1, ["b", "e2e/clients/s/lost", "e2e/clients/s/test_two.py"]))


if __name__ == "__main__":
    unittest.main()
