"""`db migrate` gives the rows that a folder's own tool gives, or it refuses and changes nothing.

A refusal must have a cause that the generator has put there. The oracle then follows the refusal's advice, and compares
the rows all the same.
"""

import argparse
import itertools
import os
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import real_tools
from folders import FAILING, Migration, Saving, generate
from harness.copies import Copies, checked_pair
from harness.servers import Node
from harness.sizes import count, first_seed, repeat, seeds, sized
from harness.waiting import wait_for
from real_tools import Tables

# The generator gives about a quarter of all deployments a cause for refusal. The allowance is for chance in short runs.
REFUSED_SHARE_MAX = 0.33
REFUSED_ALLOWANCE = 10
COMMAND_SECONDS = 120
# Each of these seeds has found a fault.
FIXED_SEEDS = (392, 766, 1486, 10175)


class Comparison:
    def __init__(self, node: Node, seed: int, directory: Path, counts: Counter[str]) -> None:
        self.node, self.directory, self.counts = node, directory, counts
        self.life, self.random, self.name = generate(seed), Random(-seed - 1), f"d{seed}"
        self.saving = self.life.saving
        self.flags: list[str] = []
        self.retired: set[int] = set()
        self.all = self.life.first + [it for it in self.life.second if it.number > len(self.life.first)]

    def request(self, request: dict[str, Any]) -> Any:
        reply = self.node.call(f"/db/{self.name}/v2/pipeline", {"requests": [request, {"type": "close"}]})
        assert reply.status == 200 and reply.body["results"][0]["type"] == "ok", (request, reply.body)
        return reply.body["results"][0]["response"]

    def query(self, sql: str) -> list[list[object]]:
        rows = self.request({"type": "execute", "stmt": {"sql": sql}})["result"]["rows"]
        return [[cell.get("value") for cell in row] for row in rows]

    def records(self) -> Any:
        return self.node.call(f"/admin/v1/databases/migrations?name={self.name}").body["files"]

    def by_tool(self, files: list[Migration], file: Path) -> Path:
        if files:
            self.life.write(self.directory / "theirs", files, Saving())
            real_tools.apply(self.life.tool, self.directory / "theirs", file)
        return file

    def expect(self, theirs: Tables, when: str) -> None:
        ours = real_tools.tables_of(self.query)
        wrong = [f"{it}: {ours.get(it)}, not {theirs.get(it)}" for it in ours | theirs if ours.get(it) != theirs.get(it)]
        assert not wrong, f"wrong rows {when}: {wrong}"

    def expect_recorded_part(self, said: str) -> tuple[Path, Migration]:
        """Checks that exactly what is recorded has run. Returns the tool's file at that point, and what comes next."""
        records = self.records()
        applied = [int(it["name"][:4]) for it in records if it["state"] == "applied"]
        done = max(applied, default=len(self.life.first) if self.life.is_taken_over else 0)
        steps = sum(it["statements"] for it in records if it["state"] != "applied")
        following = self.all[done]
        file = self.directory / f"after-{done}-{steps}.db"
        if not file.exists():
            self.by_tool(self.all[:done] + ([replace(following, up=following.up[:steps])] if steps else []), file)
        self.expect(real_tools.tables_in(file), f"after `{said}`")
        return file, replace(following, up=following.up[steps:])

    def start(self) -> subprocess.Popen[str]:
        command = [os.environ["TIDEGATE_BIN"], "db", "migrate", str(self.directory / "ours"), *self.flags]
        command += [f"--database={self.name}", f"--url={self.node.url}"]
        return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def migrate(self, files: list[Migration], interruption: str) -> tuple[int, str]:
        self.life.write(self.directory / "ours", files, self.saving)
        recorded = self.records()
        commands = [self.start()]
        if interruption in ("command", "node"):
            # The interruption comes when the first file commits, or after a few requests.
            for _ in range(self.random.choice([3, 10, 1000])):
                if commands[0].poll() is not None or self.records() != recorded:
                    break
            self.counts["interrupted"] += commands[0].poll() is None
            commands[0].kill()
        if interruption == "node":
            self.node.kill()
            self.node.start()
            self.node.wait_ready()
        if interruption:
            commands.append(self.start())
        try:
            said = [it.communicate(timeout=COMMAND_SECONDS)[0] for it in commands]
        except subprocess.TimeoutExpired as error:
            raise RuntimeError("missed deadline: db migrate did not end") from error
        finally:
            for it in commands:
                it.kill()
        return commands[-1].returncode, said[-1].strip()

    def with_failure(self, files: list[Migration]) -> list[Migration]:
        last = files[-1]
        place = self.random.randint(0, len(last.up))
        return [*files[:-1], replace(last, up=(*last.up[:place], FAILING, *last.up[place:]))]

    def follow_advice(self, said: str, files: list[Migration], before: Tables) -> bool:
        """Checks that a refusal had a cause and changed nothing. Returns false if only the author can go on."""
        life = self.life
        file, following = self.expect_recorded_part(said)
        if "--foreign-keys" in said and "--foreign-keys=off" not in self.flags:
            assert real_tools.keys_matter(file, following.up), f"foreign keys make no difference: {said}"
            self.flags.append("--foreign-keys=off")
            return True
        self.expect(before, f"after `{said}`")
        if "was interrupted" in said and re.search(r"last_insert_rowid|changes\(", following.up[0]):
            return False
        if life.stray and life.stray in said and f"--format {life.tool} to skip" in said:
            self.flags.append(f"--format={life.tool}")
        elif "undo part" in said and self.saving.down_marker:
            self.saving = replace(self.saving, down_marker="")
            # Files that were applied with the odd marker must not change, so they leave the folder.
            applied = [it["name"] for it in self.records()]
            self.retired = {it.number for it in self.all if life.name(it) in applied}
        elif life.edit not in ("none", "pruned") and re.search("has changed|was applied as|could run twice", said):
            files[:] = life.first + [it for it in files if it.number > len(life.first)]
            self.life = replace(life, edit="none")
        else:
            raise AssertionError(f"a refusal without a cause: {said}")
        return True

    def deploy(self, intended: list[Migration], interruption: str) -> None:
        expected = real_tools.tables_in(self.by_tool(intended, self.directory / "tool.db"))
        files = self.with_failure(intended) if interruption == "statement" else list(intended)
        # After a kill inside a file without a transaction, only an operator can say what has run.
        if interruption == "statement" or not all(it.has_transaction for it in self.all[len(self.life.first) :]):
            interruption = ""
        self.counts["deployments"] += 1
        refusals: list[str] = []
        while True:
            before = real_tools.tables_of(self.query)
            code, said = self.migrate([it for it in files if it.number not in self.retired], interruption)
            if code == 0:
                break
            if FAILING in files[-1].up and "no_such_table" in said:
                self.expect_recorded_part(said)
                self.counts["interrupted"] += 1
                files[-1] = intended[-1]
                continue
            assert said not in refusals, f"the advice did not help: {said}"
            self.counts["refused"] += not refusals
            refusals.append(said)
            if not self.follow_advice(said, files, before):
                return
        self.expect(expected, "with exit code 0")
        self.counts["compared"] += 1

    def run(self) -> None:
        if self.life.is_taken_over:
            file = self.by_tool(self.life.first, self.directory / "tool.db")
            self.request({"type": "sequence", "sql": real_tools.dump(file)})
        else:
            self.deploy(self.life.first, "")
        self.deploy(self.life.second, self.life.interruption)


def compare(copies: Copies, seed: int, counts: Counter[str]) -> None:
    node = copies.primary
    with tempfile.TemporaryDirectory() as directory:
        comparison = Comparison(node, seed, Path(directory), counts)
        created = node.call("/admin/v1/databases/create", {"name": comparison.name})
        assert created.status == 200, created.body
        try:
            comparison.run()
            copies.replica.wait_ready()
            copies.check_nodes()
        except AssertionError as error:
            counts["failed"] += 1
            print(f"{repeat(seed)}: {error}\n  {generate(seed)}", flush=True)
        else:
            node.call("/admin/v1/databases/drop", {"name": comparison.name})
        counts[comparison.life.tool] += 1


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, help="tries consecutive seeds for this long")
    parser.add_argument("seeds", type=int, nargs="*")
    arguments = parser.parse_args()
    if arguments.minutes is not None and (arguments.seeds or arguments.minutes <= 0):
        parser.error("--minutes takes a positive number, and its first seed comes from TIDEGATE_SEED")
    counts: Counter[str] = Counter()
    with checked_pair("--databases-keep-dropped=1m", "--ack=0") as copies:
        node = copies.primary
        wait_for("named databases", lambda: node.call("/admin/v1/databases/enable", {}).status == 200)
        chosen: Iterable[int] = arguments.seeds or dict.fromkeys([*FIXED_SEEDS, *seeds(1, sized(12, 60, 200))])
        if arguments.minutes:
            end = time.monotonic() + 60 * arguments.minutes
            chosen = itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(first_seed(1)))
        for seed in chosen:
            compare(copies, seed, counts)
    print(", ".join(f"{number} {name}" for name, number in sorted(counts.items())))
    for name in ("compared", "refused", "interrupted"):
        count(name, counts[name])
    if counts["refused"] > REFUSED_SHARE_MAX * counts["deployments"] + REFUSED_ALLOWANCE:
        sys.exit("too many deployments were refused")
    sys.exit(1 if counts["failed"] else 0)


if __name__ == "__main__":
    main()
