"""An oracle that passes must have compared most of its cases."""

import math
from collections.abc import Mapping

from .sizes import count


def require_compared(cases: Mapping[str, int], *, skipped_percent_max: int, excused_percent_max: int) -> None:
    """Reports the counts `compared`, `skipped` and `excused`, and fails if a share exceeds its bound.

    A skipped case had nothing to compare, and an excused one differed in a way that the oracle allows. A short run may
    exceed a share by chance, so three standard deviations are added.
    """
    counts = {name: cases.get(name, 0) for name in ("compared", "skipped", "excused")}
    for name, number in counts.items():
        count(name, number)
    print("cases:", counts, flush=True)
    if not counts["compared"]:
        raise AssertionError(f"the oracle compared nothing: {counts}")
    for name, percent in ("skipped", skipped_percent_max), ("excused", excused_percent_max):
        expected = sum(counts.values()) * percent / 100
        if counts[name] > expected + 3 * math.sqrt(expected * (1 - percent / 100)):
            raise AssertionError(f"the oracle {name} more than {percent} % of its cases: {counts}")
