"""Prints the figures of a soak test, finished or not, and draws its plot: report.py RESULTS PLOT.svg"""

import itertools
import json
import math
import statistics
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

PANELS = {
    "memory": "Anonymous memory, MiB",
    "descriptors": "File descriptors",
    "threads": "Threads",
    "disk": "Disk, MiB",
}
COLORS = {"n1": "#999999", "n2": "#0072b2", "n3": "#d55e00", "archive": "#009e73"}
LEFT, RIGHT, TOP, PANEL, HEIGHT = 50, 700, 70, 165, 115

Points = list[tuple[float, float]]


def series(samples: list[Any], measure: str) -> dict[str, Points]:
    """Minutes and values, by node."""
    found = {
        name: [(s["seconds"] / 60, s["usage"][name][measure]) for s in samples if measure in s["usage"][name]]
        for name in COLORS
    }
    return {name: points for name, points in found.items() if points}


def tick(largest: float) -> float:
    """A round step that divides the range into at most five."""
    unit = 10.0 ** math.floor(math.log10(max(largest, 1e-3) / 5))
    return next(unit * factor for factor in (1, 2, 5, 10) if unit * factor * 5 >= largest)


def plot(samples: list[Any], minutes: float) -> Iterator[str]:
    size = f"0 0 720 {TOP + PANEL * len(PANELS)}"
    yield f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="{size}" font-family="sans-serif" font-size="12">'
    yield '<rect width="100%" height="100%" fill="#fff"/>'
    yield f'<text x="360" y="22" text-anchor="middle" font-size="15">Soak test, {minutes:.0f} minutes</text>'
    for index, (name, color) in enumerate(COLORS.items()):
        label = "n1 (killed every round)" if name == "n1" else name
        yield f'<text x="{330 + 50 * index}" y="42" text-anchor="end" fill="{color}">{label}</text>'
    for index, (measure, title) in enumerate(PANELS.items()):
        yield from panel(title, series(samples, measure), minutes, TOP + PANEL * index)
    yield "</svg>"


def panel(title: str, lines: dict[str, Points], minutes: float, top: int) -> Iterator[str]:
    largest = max(value for points in lines.values() for _, value in points)
    step, bottom = tick(largest), top + HEIGHT
    steps = math.ceil(largest / step)

    def x(minute: float) -> str:
        return f"{LEFT + (RIGHT - LEFT) * minute / minutes:.1f}"

    def y(value: float) -> str:
        return f"{bottom - HEIGHT * value / (step * steps):.1f}"

    yield f'<text x="{LEFT}" y="{top - 8}" font-weight="bold">{title}</text>'
    for value in (step * number for number in range(steps + 1)):
        yield f'<line x1="{LEFT}" x2="{RIGHT}" y1="{y(value)}" y2="{y(value)}" stroke="#ddd"/>'
        yield f'<text x="{LEFT - 6}" y="{y(value)}" dy="4" text-anchor="end">{value:g}</text>'
    for minute in (tick(minutes) * number for number in range(int(minutes / tick(minutes)) + 1)):
        yield f'<text x="{x(minute)}" y="{bottom + 15}" text-anchor="middle">{minute:g} min</text>'
    for name, points in lines.items():
        path = " ".join(f"{x(minute)},{y(value)}" for minute, value in points)
        yield f'<polyline points="{path}" fill="none" stroke="{COLORS[name]}"/>'


def table(samples: list[Any], minutes: float) -> Iterator[str]:
    """Medians of each quarter. The first includes the time in which caches, the log and the archive fill."""
    yield "| Median | 1st quarter | 2nd | 3rd | 4th | Maximum |\n|---|---:|---:|---:|---:|---:|"
    for measure, title in PANELS.items():
        for name, points in series(samples, measure).items():
            quarters = ([v for at, v in points if q <= 4 * at / minutes <= q + 1] for q in range(4))
            figures = [statistics.median(values or [math.nan]) for values in quarters] + [max(v for _, v in points)]
            yield f"| {title}: {name} | {' | '.join(f'{figure:.1f}' for figure in figures)} |"


def main(results: str, svg: str) -> None:
    samples = [json.loads(line) for line in Path(results, "samples.jsonl").read_text().splitlines()]
    summary = json.loads(Path(results, "summary.json").read_text())
    minutes = samples[-1]["seconds"] / 60
    Path(svg).write_text("\n".join(plot(samples, minutes)) + "\n")
    print(f"{minutes:.1f} minutes, {'complete' if summary['is_complete'] else 'NOT complete'}: {summary['events']}")
    print(f"failed commands: {len(summary['failures'])}", *summary["failures"], sep="\n  ")
    for name, client in summary["clients"].items():
        print(f"{name}: {client['counts']}, longest write {client['longest_write_seconds']:.1f} s")
        print(f"  wrong answers: {len(client['wrong'])}", *client["wrong"][:10], sep="\n    ")
        errors = [f"{count} x {error}" for error, count in client["errors"].items()]
        print(f"  errors: {sum(client['errors'].values())}", *errors, sep="\n    ")
    cpu = series(samples, "cpu_seconds").values()
    used = sum(max(after[1] - before[1], 0) for p in cpu for before, after in itertools.pairwise(p))
    print(f"CPU of the three nodes: {used / minutes / 60:.2f} cores\n")
    print(*table(samples, minutes), sep="\n")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
