"""Each function takes Markdown from a script's output, and returns nothing if the output has no figures."""

import json
import re
from functools import reduce
from operator import getitem


def tables(output: str) -> str:
    return "\n".join(re.findall(r"(?m)^\|.*\n\|[-:| ]+\n(?:\|.*\n)+", output))


def sections(titles: list[str], output: str) -> str:
    """The text under these headings, without the script's own statement of the build."""
    bodies = dict(re.findall(r"(?ms)^## ([^\n]+)\n(.*?)(?=^## |\Z)", output))
    if not bodies.keys() >= set(titles):
        return ""
    text = bodies[titles[0]] + "".join(f"## {title}\n{bodies[title]}" for title in titles[1:])
    # The table of targets has the build in its last column.
    text = re.sub(r"(?m)^.*\| build \|\n(?:\|.*\n)+", lambda rows: re.sub(r"[^|]*\|\n", "\n", rows[0]), text)
    return re.sub(r"(?m)^Build: .*?\. ", "", text)


def matches(columns: list[str], pattern: str, output: str) -> str:
    """A row for each match, with a cell for each group."""
    return table(columns, [list(found.groups()) for found in re.finditer(pattern, output)])


def records(columns: dict[str, str], output: str) -> str:
    """A row for each line of JSON. A column has a path such as `pause.max` or `memory_mib.0`."""
    paths = [[int(key) if key.isdigit() else key for key in path.split(".")] for path in columns.values()]
    lines = [json.loads(line) for line in output.splitlines() if line.startswith("{")]
    return table(list(columns), [[f"{round(reduce(getitem, path, it), 2):,}" for path in paths] for it in lines])


def table(columns: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (columns, ["--:"] * len(columns), *rows)) if rows else ""
