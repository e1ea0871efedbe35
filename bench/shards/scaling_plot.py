"""Draws a panel for each measure, with bars at each number of shards."""

from collections.abc import Iterator
from functools import reduce
from operator import getitem
from typing import Any

COLORS = ("#1f6f9f", "#e8a23d")
INK, GRAY = "#1f2933", "#66727f"
WIDTH, BASE, HEIGHT, BAR = 256, 172, 108, 32


def plot(results: list[Any], caption: str, panels: dict[tuple[str, str], dict[str, str]], axis: str) -> Iterator[str]:
    """A panel has a title and a unit, and for each bar a label and its place in a result."""
    font = f'font-family="Helvetica, Arial, sans-serif" font-size="12" fill="{INK}"'
    yield f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 912 {64 + 238 * ((len(panels) + 2) // 3)}" {font}>'
    yield '<rect width="100%" height="100%" fill="#fff"/>'
    yield f'<text x="28" y="36" font-size="18" font-weight="bold">{caption}</text>'
    for index, ((title, unit), bars) in enumerate(panels.items()):
        yield f'<g transform="translate({28 + 300 * (index % 3)} {70 + 238 * (index // 3)})">'
        yield f'<rect x="-16" y="-14" width="{WIDTH + 32}" height="226" rx="8" fill="#f5f7f9"/>'
        heading = f'<tspan font-size="14" font-weight="bold">{title}</tspan>'
        yield f'<text y="12">{heading}<tspan dx="8" fill="{GRAY}">{unit}</tspan></text>'
        yield from panel(bars, results, axis)
        yield "</g>"
    yield "</svg>"


def panel(bars: dict[str, str], results: list[Any], axis: str) -> Iterator[str]:
    series = {label: [reduce(getitem, path.split("."), it) for it in results] for label, path in bars.items()}
    largest = max(max(values) for values in series.values()) or 1
    middles = [WIDTH * (2 * index + 1) // (2 * len(results)) for index in range(len(results))]
    yield f'<line x2="{WIDTH}" y1="{BASE}" y2="{BASE}" stroke="#b8c0c8"/>'
    for middle, result in zip(middles, results, strict=True):
        yield f'<text x="{middle}" y="{BASE + 17}" text-anchor="middle">{result[axis]:,}</text>'
    yield f'<text x="{WIDTH // 2}" y="{BASE + 32}" text-anchor="middle" font-size="11" fill="{GRAY}">{axis}</text>'
    for side, (label, values) in enumerate(series.items()):
        yield f'<rect x="{92 * side}" y="24" width="10" height="10" rx="2" fill="{COLORS[side]}"/>'
        yield f'<text x="{92 * side + 15}" y="33" fill="{GRAY}">{label}</text>'
        for middle, value in zip(middles, values, strict=True):
            x, height = middle + BAR * side - BAR * len(series) // 2, max(1, round(HEIGHT * value / largest))
            figure = f"{value:.1f}" if value < 10 else f"{value:.0f}" if value < 10_000 else f"{value / 1000:.0f}k"
            yield f'<rect x="{x + 1}" y="{BASE - height}" width="{BAR - 2}" height="{height}" fill="{COLORS[side]}"/>'
            yield f'<text x="{x + BAR // 2}" y="{BASE - height - 5}" text-anchor="middle">{figure}</text>'
