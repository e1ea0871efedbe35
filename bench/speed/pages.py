"""Turns the samples of a part into a table or a plot."""

import re
from collections.abc import Iterator
from statistics import median

from workloads import BULK, CLIENTS, KEYS, MEMORY_MIB, MODES, OLTP

Samples = dict[str, list[float]]

FLOOR_MS = 2
SIDES = {"ours": ("Tidegate, ack = 1", "#1f77b4"), "theirs": ("PostgreSQL, a synchronous standby", "#999")}


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def line(*cells: str) -> str:
    return "| " + " | ".join(cells) + " |"


def spread(figure: float, rounds: list[float]) -> str:
    least, most = number(min(rounds)), number(max(rounds))
    return number(figure) if least == most else f"{number(figure)} ({least} to {most})"


def verdict(rounds: list[float], target: str, is_exact: bool = False) -> str:
    """A target is met or missed only if every round says so. One round has no spread, and suffices only for a count."""
    if not target:
        return ""
    bound = float(target.split()[1].replace(",", ""))
    outcomes = {value >= bound if target[0] == "≥" else value <= bound for value in rounds}
    if len(outcomes) > 1 or (len(rounds) == 1 and not is_exact):
        return "unresolved"
    return "met" if outcomes.pop() else "**missed**"


def comparison(title: str, ours: list[float], theirs: list[float], target: str = "", floor: float = 0) -> str:
    """The ratio is that of the medians, and its range is that of the rounds' own ratios."""
    ratios = [max(our, floor) / max(their, floor) for our, their in zip(ours, theirs, strict=True)]
    ratio = max(median(ours), floor) / max(median(theirs), floor)
    sides = (spread(median(rounds), rounds) for rounds in (ours, theirs))
    return line(title, *sides, spread(ratio, ratios), target and f"{target} ×", verdict(ratios, target))


def tpcc_rows(samples: Samples) -> Iterator[str]:
    for mode in MODES:
        if f"rate {mode}" in samples:
            title = f"TPC-C beside MariaDB, {samples['clients'][0]:.0f} at a time, {mode}, transactions/s"
            target = "≥ 0.6" if mode == "concurrent" and samples["clients"] == [8] else ""
            yield comparison(title, samples[f"rate {mode}"], samples["rate theirs"], target)
            yield comparison("The server's CPU ms for a transaction", samples[f"cpu {mode}"], samples["cpu theirs"])
            retries = (samples[f"retries {side}"] for side in (mode, "theirs"))
            yield line("Retries in 100 transactions", *(spread(median(its), its) for its in retries), "", "", "")


def statements(samples: Samples, mode: str) -> Iterator[str]:
    """The shapes of TPC-C, in the order of the time that they add to a transaction."""
    found: list[tuple[float, list[str]]] = []
    for figure, ours in samples.items():
        match figure.split("\t"):
            case ["wait", shape, side] if side == mode and (theirs := samples.get(f"wait\t{shape}\ttheirs")):
                calls = median(samples[f"calls\t{shape}\t{mode}"])
                waits = (spread(median(rounds), rounds) for rounds in (ours, theirs))
                text = re.sub(r"%[\d.]*[dfs]", "?", shape)
                found.append((calls * (median(ours) - median(theirs)), [f"`{text}`", number(calls), *waits]))
    if found:
        yield line(f"Statement, {mode}", "Calls a transaction", "Tidegate, µs", "MariaDB, µs", "Added µs a transaction")
        yield "|---|--:|--:|--:|--:|"
        yield from (line(*cells, f"{added:,.0f}") for added, cells in sorted(found, reverse=True))
        yield ""


def rows(name: str, samples: Samples) -> Iterator[str]:
    size = f"{samples.get('rows', [0])[0]:,.0f} rows"

    def alone(title: str, figure: str, target: str = "") -> str:
        rounds = [max(samples[figure])] if figure == "peak" else samples[figure]
        is_exact = figure == "peak" or name == "instructions"
        return line(title, spread(median(rounds), rounds), "", "", target, verdict(rounds, target, is_exact))

    def beside(title: str, figure: str, target: str = "", floor: float = 0) -> str:
        return comparison(title, samples[f"{figure} ours"], samples[f"{figure} theirs"], target, floor)

    match name:
        case "postgres":
            for shape, keys in KEYS.items():
                for clients, target in zip(CLIENTS, ("", "≥ 1.1", "≥ 1.2"), strict=True):
                    yield beside(f"INSERTs/s, {keys}, {clients} at a time", f"{shape} {clients}", target)
            yield beside("SELECTs/s by key on the replica, 16 at a time", "read 16")
            delays = (number(median(samples[f"lag {side}"])) for side in SIDES)
            yield line("From the acknowledgement until the replica shows the row, ms", *delays, "", "", "")
        case "replicas":
            for ack in 0, 1:
                title = f"Four replicas beside one, `ack = {ack}`: CPU µs for a row"
                yield beside(f"{title} on the primary", f"primary {ack}", "≤ 1.25")
                yield beside("The same on all nodes", f"all {ack}", "≤ 4")
        case "lag":
            yield alone("Acknowledged to applied with `ack = 0`, 16 clients, p50 in ms", "p50", "≤ 2")
        case "ready":
            yield alone("A new replica of 500 rows until it is ready, s", "seconds", "≤ 0.4")
        case "bulk":
            for statement, sql in BULK.items():
                yield beside(f"`{sql}` on {size} beside SQLite, CPU ms", statement, "≤ 5", FLOOR_MS)
        case "update":
            yield alone(f"An indexed UPDATE of a hundredth of {size}, MB written until its reply", "acknowledged", "≤ 25")
            yield alone("The same until the reply to the next write", "settled")
        case "sysbench":
            for workload, target in zip(OLTP, ("≥ 1", "≥ 0.6"), strict=True):
                yield beside(f"sysbench `{workload}` beside MariaDB, 8 threads, transactions/s", workload, target)
        case "dump":
            yield beside(f"Multi-row INSERTs of a dump of {size} beside MariaDB, ms", "dump", "≤ 2.5")
        case "trigger":
            yield beside(f"An UPDATE of {size} with an audit trigger beside MariaDB, ms", "trigger", "≤ 6")
        case "tpcc":
            yield from tpcc_rows(samples)
        case "select":
            yield beside("sysbench `oltp_point_select` beside release 0.1.0 (fcfe799), CPU µs", "cpu", "≤ 1.1")
        case "growth":
            for step in "A new replica", "UPDATE", *BULK:
                yield beside(f"{step} with {size} beside a tenth as many, CPU ms of both nodes", step, "≤ 10")
        case "instructions":
            yield alone("Instructions to read and apply a batch of one row", "workers", "≤ 200,000")
            yield alone("Further instructions for it in both nodes' threads for sockets and timers", "runtime")
    if "peak" in samples:
        yield alone(f"Peak memory of any of those nodes with `--memory {MEMORY_MIB}MiB`, MiB", "peak", f"≤ {MEMORY_MIB}")


def table(name: str, samples: Samples) -> str:
    """A comparison has two figures, whose names end in "ours" and in "theirs", the baseline."""
    baseline = f"PostgreSQL {samples['version'][0]:.0f}" if name == "postgres" else "Baseline"
    head = line("Median (range of the rounds)", "Tidegate", baseline, "Ratio", "Target", "")
    shapes = (text for mode in MODES for text in statements(samples, mode))
    return "\n".join([head, "|---|--:|--:|--:|--:|---|", *rows(name, samples), "", *shapes])


def plot(samples: Samples) -> str:
    """A bar for each median, with a line from the slowest round to the fastest."""
    scale = 450 / max(max(its) for figure, its in samples.items() if figure.split()[0] in KEYS)
    shapes = [
        f'<rect x="{x}" y="36" width="12" height="12" fill="{color}"/><text x="{x + 18}" y="46">{label}</text>'
        for x, (label, color) in zip((12, 160), SIDES.values(), strict=True)
    ]
    shapes.append('<path d="M420 42h20" stroke="#222"/><text x="446" y="46">slowest to fastest round</text>')
    y = 56
    for shape, keys in KEYS.items():
        shapes.append(f'<text x="12" y="{y + 20}" font-weight="bold">{keys.capitalize()}</text>')
        y += 30
        for clients in CLIENTS:
            shapes.append(f'<text x="100" y="{y + 19}" text-anchor="end">{clients} at a time</text>')
            for side, (_, color) in SIDES.items():
                rates = samples[f"{shape} {clients} {side}"]
                left, right = 110 + min(rates) * scale, 110 + max(rates) * scale
                shapes.append(
                    f'<rect x="110" y="{y}" width="{median(rates) * scale:.1f}" height="14" fill="{color}"/>'
                    f'<path d="M{left:.1f} {y + 7}H{right:.1f}" stroke="#222"/>'
                    f'<text x="{right + 6:.1f}" y="{y + 11}" fill="#555">{median(rates):,.0f}</text>'
                )
                y += 16
            y += 10
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 630 {y + 4}" font-family="sans-serif" font-size="12">'
        '<rect width="100%" height="100%" fill="white"/>'
        '<text x="12" y="22" font-size="15" font-weight="bold">Synchronously replicated INSERTs per second</text>\n'
        + "\n".join(shapes)
        + "</svg>\n"
    )
