"""Runs the commands of a guide in docs/, and checks the output that the guide promises.

A step is an `sh` block. A `text` block directly after it must occur in the step's output, where `…` stands for any
text and the amount of white space does not matter.
"""

import re
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"
WORDS_LIMIT = 900
STEP_SECONDS_MAX = 120
STEP = re.compile(r"```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?", re.DOTALL)
TIDEGATE = 'tidegate() { "$TIDEGATE_BIN" "$@"; }'


@dataclass(frozen=True)
class Step:
    commands: str
    expected: str

    def run(self, directory: Path, prelude: str = "", exit_code: int = 0) -> str:
        """Runs the commands after `prelude` in a new shell, and returns their output and errors."""
        script = f"{TIDEGATE}\n{prelude}\n{self.commands}"
        ran = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", script],
            cwd=directory,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=STEP_SECONDS_MAX,
            check=False,
        )
        report = (
            f"{self.commands}exited with {ran.returncode} and printed:\n{ran.stdout}"
        )
        assert ran.returncode == exit_code, report
        assert self.matches(ran.stdout), f"{report}The guide promises:\n{self.expected}"
        return ran.stdout

    def matches(self, output: str) -> bool:
        parts = (" ".join(part.split()) for part in self.expected.split("…"))
        pattern = ".*".join(map(re.escape, parts))
        return re.search(pattern, " ".join(output.split())) is not None


def steps(page: str, replacements: Mapping[str, str]) -> list[Step]:
    """Checks the length of a page, and returns its steps.

    The replacements put the test's addresses in place of the page's, and `…` in place of output that varies.
    """
    text = (DOCS / page).read_text()
    words = len(text.split())
    assert words < WORDS_LIMIT, (
        f"{page} has {words} words; shorten it to under {WORDS_LIMIT}"
    )
    for old, new in replacements.items():
        assert old in text, f"{page} lacks {old!r}"
        text = text.replace(old, new)
    found = [Step(*blocks) for blocks in STEP.findall(text)]
    assert found, f"{page} has no commands"
    return found
