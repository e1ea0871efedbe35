"""Waiting for a condition instead of for a time."""

import time
from collections.abc import Callable
from typing import TypeVar

# For every wait and request. It is reached only when something is broken.
DEADLINE_SECONDS = 120

T = TypeVar("T")


def wait_for(what: str, condition: Callable[[], T | None], pause: float = 0.02) -> T:
    """The first result of `condition` that is true."""
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {DEADLINE_SECONDS} s for {what}")
        time.sleep(pause)
    return found
