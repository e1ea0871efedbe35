"""TIDEGATE_SEED gives the first seed of every generator, and TIDEGATE_SIZE gives the size of every test."""

import os
from pathlib import Path
from typing import TypeVar

SEED_END = 1 << 31

T = TypeVar("T")


def sized(small: T, usual: T, large: T) -> T:
    """Returns the value for the size that TIDEGATE_SIZE names."""
    values = {"small": small, "usual": usual, "large": large}
    size = os.environ.get("TIDEGATE_SIZE") or "usual"
    if size not in values:
        raise ValueError(f"TIDEGATE_SIZE must be small, usual or large, not `{size}`")
    return values[size]


def first_seed(default: int) -> int:
    """Returns TIDEGATE_SEED, or `default` if it is not set."""
    text = os.environ.get("TIDEGATE_SEED")
    if not text:
        return default
    if not text.isdecimal() or int(text) >= SEED_END:
        raise ValueError(f"TIDEGATE_SEED must be a number below {SEED_END}, not `{text}`")
    return int(text)


def seeds(default: int, number: int) -> range:
    """Returns so many consecutive seeds, which begin with `first_seed(default)`."""
    first = first_seed(default)
    return range(first, first + number)


def repeat(seed: int) -> str:
    """Names a seed and says how to repeat it."""
    return f"seed {seed} (repeat it with TIDEGATE_SEED={seed} TIDEGATE_SIZE={sized('small', 'usual', 'large')})"


def count(name: str, number: int) -> None:
    """Adds to a count in the runner's record."""
    if output := os.environ.get("TIDEGATE_TEST_OUTPUT"):
        with Path(output, "counts").open("a") as counts:
            counts.write(f"{number} {name}\n")
