"""Runs deploy/release in a small repository. The binary, and the steps that only pack, are stand-ins."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COPIED = (
    ".ci/target-dir",
    ".gitignore",
    "deploy/changed_sources.py",
    "deploy/debian/maintainer",
    "deploy/release",
    "deploy/target",
    "e2e/qualify",
)
STEPS = ("deploy/image", "deploy/licenses/check", "deploy/licenses/notices.py", "deploy/package", "bin/docker", "bin/helm")
CRATE = '[package]\nname = "{}"\nversion = "1.0.0"\nedition = "2024"\n'
FILES = {
    "CHANGELOG.md": "## 1.0.0\n\nIt is new.\n",
    "Cargo.toml": '[workspace]\nresolver = "3"\nmembers = ["cluster", "e2e/testing"]\ndefault-members = ["cluster"]\n',
    "LICENSE": "",
    "cluster/Cargo.toml": CRATE.format("tidegate"),
    "cluster/build.rs": 'Path::new("..");',
    "cluster/src/main.rs": "",
    "deploy/helm/tidegate/Chart.yaml": "appVersion: 1.0.0\n",
    "e2e/guarantees.toml": "",
    "e2e/parts.toml": """
        folders = { always = [] }
        filters = {}
        lists = { slow = [] }
        source.drill = { seconds = 1, run = 'true', covers = 'cluster' }
        source.soak = { seconds = 1, run = 'true', covers = 'cluster' }
    """,
    "e2e/testing/Cargo.toml": CRATE.format("testing"),
    "e2e/testing/src/lib.rs": "",
}
ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]


class Release(unittest.TestCase):
    def setUp(self) -> None:
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, self.output = self.scratch / "clone", self.scratch / "release"
        self.variables = {it: os.environ[it] for it in ("HOME", "CARGO_HOME", "RUSTUP_HOME") if it in os.environ} | {
            "PATH": f"{self.root}/bin:{os.environ['PATH']}",
            "CARGO_TARGET_DIR": f"{self.scratch}/target",
            "GIT_CONFIG_GLOBAL": os.devnull,
            "GIT_CONFIG_SYSTEM": os.devnull,
        }
        shutil.copytree(ROOT / "e2e/runner", self.root / "e2e/runner")
        for name, text in (FILES | {it: (ROOT / it).read_text() for it in COPIED}).items():
            self.write(name, text)
        for name in STEPS:
            self.write(name, "#!/bin/sh\n")
        self.write("docs/build", '#!/bin/sh\nmkdir "$1"\n')
        self.command("git", "init")
        self.command("git", "config", "user.name", "Git User")
        self.command("git", "config", "user.email", "git@example.org")
        self.command("cargo", "generate-lockfile", "--offline")
        self.rustc = self.command("rustc", "--version").replace("rustc", "rustc version")
        self.record("passed")
        self.build()

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(words, cwd=self.root, env=self.variables, capture_output=True, text=True, check=False)

    def command(self, *words: str) -> str:
        ended = self.attempt(*words)
        self.assertEqual(ended.returncode, 0, ended)
        return ended.stdout.strip()

    def write(self, name: str, text: str) -> None:
        file = self.root / name
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("a") as end:
            end.write(text)
        file.chmod(0o755)

    def commit(self, *changed: str) -> None:
        for name in changed:
            self.write(name, "\n")
        self.command("git", "add", "--all")
        self.command("git", "commit", "--allow-empty", "--message", "change")

    def record(self, outcome: str) -> None:
        entry = {"part": "drill", "outcome": outcome, "at": "2027-01-01", "seconds": 1, "cpu_seconds": 1}
        (self.root / "e2e/record.jsonl").write_text(json.dumps(entry) + "\n")
        self.commit()

    def build(self, version: str = "", compiler: str = "") -> None:
        self.version = version or f"tidegate 1.0.0 ({self.command('git', 'rev-parse', '--short=12', 'HEAD')})"
        source = f'#ident "{compiler or self.rustc}"\n#include <stdio.h>\nint main() {{ puts("{self.version}"); }}\n'
        (self.scratch / "main.c").write_text(source)
        self.command("gcc", "-static", "-o", "../tidegate", "../main.c")

    def accepted(self) -> None:
        shutil.rmtree(self.output, ignore_errors=True)
        self.command("deploy/release", str(self.output), ARCHITECTURE, "../tidegate")

    def refused(self, reason: str) -> str:
        shutil.rmtree(self.output, ignore_errors=True)
        ended = self.attempt("deploy/release", str(self.output), ARCHITECTURE, "../tidegate")
        self.assertEqual(ended.returncode, 1, ended)
        self.assertRegex(ended.stderr, reason)
        self.assertFalse(self.output.exists())
        return ended.stderr

    def changed_sources(self) -> list[str]:
        return self.refused("these sources have changed").rpartition(":\n")[2].split()

    def test_a_release_holds_the_record_its_status_and_the_compiler(self) -> None:
        self.accepted()
        files = {it.name.removeprefix("tidegate-1.0.0-"): it for it in self.output.iterdir()}
        self.assertEqual(files["record.jsonl"].read_text(), (self.root / "e2e/record.jsonl").read_text())
        self.assertEqual(files["status.txt"].read_text().strip(), self.command("e2e/qualify", "--status"))
        build = files[f"{os.uname().machine}-linux.build.txt"].read_text().splitlines()
        self.assertEqual(build[0], self.version)
        self.assertIn(self.rustc, build)
        summed = files.pop("SHA256SUMS").read_text().split()[1::2]
        self.assertCountEqual(summed, [it.name for it in files.values()])

    def test_a_failed_part_stops_a_release_and_a_known_fault_does_not(self) -> None:
        self.record("failed")
        self.refused(r"(?s)failed .* drill.*the record holds a failure")
        self.record("known")
        self.accepted()

    def test_a_record_that_is_not_understood_stops_a_release(self) -> None:
        self.record("crashed")
        self.refused("1 crashed")
        self.write("e2e/record.jsonl", "<<<<<<<\n")
        self.commit()
        self.refused("cannot read the record")
        (self.root / "e2e/record.jsonl").unlink()
        self.commit()
        self.refused("record.jsonl is missing")

    def test_pages_tests_and_the_record_may_be_newer_than_the_binary(self) -> None:
        self.commit("CHANGELOG.md", "docs/a.txt", "cluster/README.md", "deploy/package", ".ci/run", "bench/a.py")
        self.commit("e2e/testing/src/lib.rs", "e2e/parts.toml", "cluster/tests/a.rs", "cluster/src/a/tests.rs")
        self.record("skipped")
        self.accepted()

    def test_any_other_file_may_not(self) -> None:
        sources = ["cluster/src/main.rs", "cluster/build.rs", "cluster/ui/main.js", "Cargo.lock", "Cargo.toml"]
        sources += [".cargo/config.toml", "e2e/testing/Cargo.toml", "deploy/target", "unheard/of"]
        self.commit(*sources)
        self.assertCountEqual(self.changed_sources(), sources)

    def test_a_source_that_has_become_a_page_counts_until_it_is_back(self) -> None:
        self.write("rust-toolchain.toml", (ROOT / "rust-toolchain.toml").read_text())
        self.commit()
        self.build()
        self.command("git", "mv", "rust-toolchain.toml", "docs")
        self.commit()
        self.assertEqual(self.changed_sources(), ["rust-toolchain.toml"])
        self.command("git", "revert", "--no-edit", "HEAD")
        self.accepted()

    def test_a_page_or_a_test_that_is_compiled_in_is_a_source(self) -> None:
        self.write("cluster/src/main.rs", 'include_str!(\n"../../docs/a.txt"); #[path = "../tests/a.rs"] mod a;')
        self.write("cluster/tests/a.rs", 'include_bytes!("../../docs/b.txt");')
        self.write("cluster/build.rs", 'read_dir("../docs/c");')
        self.write("cluster/Cargo.toml", '[dependencies]\ntesting.path = "../e2e/testing"\n')
        (self.root / "cluster/src/d.txt").symlink_to("../../docs/d.txt")
        self.command("cargo", "generate-lockfile", "--offline")
        sources = ["docs/a.txt", "cluster/tests/a.rs", "docs/b.txt", "docs/c/c.txt", "docs/d.txt", "e2e/testing/src/lib.rs"]
        self.commit(*sources)
        self.build()
        self.commit(*sources, "docs/apart.txt")
        self.assertCountEqual(self.changed_sources(), sources)

    def test_with_a_computed_include_every_file_is_a_source(self) -> None:
        self.write("cluster/src/main.rs", 'include_str!(env!("PAGE"));')
        self.commit()
        self.build()
        self.accepted()
        self.commit("docs/a.txt")
        self.assertEqual(self.changed_sources(), ["docs/a.txt"])

    def test_the_binary_names_a_commit_of_this_history(self) -> None:
        for version in "tidegate 1.0.0", "tidegate 1.0.0 (HEAD)", self.version.replace("1.0.0", "0.9.0"):
            self.build(version)
            self.refused("build it from commit")
        other = self.command("git", "commit-tree", "-m", "other", "HEAD^{tree}")
        for commit in other, "0123456789ab":
            self.build(f"tidegate 1.0.0 ({commit})")
            self.refused("not in the history of HEAD")

    def test_the_binary_names_the_compiler_that_the_notices_describe(self) -> None:
        self.build(compiler="rustc version 1.0.0 (a59de37e9 2015-05-13)")
        self.refused(r"names rustc 1\.0\.0")
        self.build(compiler="another tool")
        self.refused("names no compiler")

    def test_the_maintainer_is_whoever_builds(self) -> None:
        self.assertEqual(self.command("deploy/debian/maintainer"), "Git User <git@example.org>")
        self.variables["DEBEMAIL"] = "Zoë Mail <mail@example.org>"
        self.assertEqual(self.command("deploy/debian/maintainer"), "Zoë Mail <mail@example.org>")
        self.variables |= {"DEBFULLNAME": "Deb Name", "DEBEMAIL": "deb@example.org"}
        self.assertEqual(self.command("deploy/debian/maintainer"), "Deb Name <deb@example.org>")

    def test_nothing_is_built_without_a_maintainer(self) -> None:
        self.command("git", "config", "--remove-section", "user")
        for name, address in ("", ""), ("Deb Name", ""), ("", "deb@example.org"), ("Deb Name", "deb@localhost"):
            self.variables |= {"DEBFULLNAME": name, "DEBEMAIL": address}
            self.refused("set DEBFULLNAME and DEBEMAIL")
        shutil.copy(ROOT / "deploy/package", self.root / "deploy")
        ended = self.attempt("deploy/package", "--binary", "../tidegate", "--output", str(self.output))
        self.assertIn("set DEBFULLNAME and DEBEMAIL", ended.stderr)
        self.assertEqual((ended.returncode, self.output.exists()), (1, False))


if __name__ == "__main__":
    unittest.main()
