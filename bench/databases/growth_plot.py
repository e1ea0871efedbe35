"""The plot of growth.py: a panel for each measure, with two bars at each number of databases."""

from collections.abc import Iterator
from functools import reduce
from operator import getitem
from typing import Any

# The title, and each bar's label and place in a result.
PANELS = {
    "Idle CPU, % of a core": {"primary": "idle.primary.cpu_percent", "replica": "idle.replica.cpu_percent"},
    "Idle anonymous memory, MiB": {"primary": "idle.primary.memory_mib", "replica": "idle.replica.memory_mib"},
    "Opening, p99 in ms": {"to read": "open_to_read_ms.p99", "to write": "open_to_write_ms.p99"},
    "Until a replica is ready, s": {"restarted": "ready_seconds.restarted", "new": "ready_seconds.new"},
    "Failover, s": {"none open": "failover_closed.first", "up to 128 open": "failover_open.first"},
}
COLORS = ("#0072b2", "#d55e00")
WIDTH, BASE, HEIGHT, BAR = 320, 150, 100, 36


def plot(results: list[Any]) -> Iterator[str]:
    yield '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 600" font-family="sans-serif" font-size="12">'
    yield '<rect width="100%" height="100%" fill="#fff"/>'
    yield '<text x="360" y="22" text-anchor="middle" font-size="15">A trio, by its number of databases</text>'
    for index, (title, bars) in enumerate(PANELS.items()):
        yield f'<g transform="translate({20 + 360 * (index % 2)} {40 + 185 * (index // 2)})">'
        yield f'<text y="12" font-weight="bold">{title}</text>'
        yield from panel(bars, results)
        yield "</g>"
    yield "</svg>"


def panel(bars: dict[str, str], results: list[Any]) -> Iterator[str]:
    series = {label: [reduce(getitem, path.split("."), it) for it in results] for label, path in bars.items()}
    largest = max(max(values) for values in series.values()) or 1
    middles = [WIDTH * (2 * index + 1) // (2 * len(results)) for index in range(len(results))]
    yield f'<line x2="{WIDTH}" y1="{BASE}" y2="{BASE}" stroke="#999"/>'
    for middle, result in zip(middles, results, strict=True):
        yield f'<text x="{middle}" y="{BASE + 15}" text-anchor="middle">{result["databases"]:,}</text>'
    for side, (label, values) in enumerate(series.items()):
        yield f'<text x="{80 * side}" y="28" fill="{COLORS[side]}">{label}</text>'
        for middle, value in zip(middles, values, strict=True):
            x, height = middle + BAR * (side - 1), round(HEIGHT * value / largest)
            figure = f"{value:.1f}" if value < 10 else f"{value:,.0f}"
            yield f'<rect x="{x}" y="{BASE - height}" width="{BAR}" height="{height}" fill="{COLORS[side]}"/>'
            yield f'<text x="{x + BAR // 2}" y="{BASE - height - 3}" text-anchor="middle">{figure}</text>'
