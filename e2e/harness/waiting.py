"""Waiting for a condition instead of for a time."""

import time
from collections.abc import Callable
from typing import TypeVar

# For every wait and request. It is reached only when something is broken.
DEADLINE_SECONDS = 120

T = TypeVar("T")


def wait_for(what: str, condition: Callable[[], T | None], pause: float = 0.02, *, rows: bool = False) -> T:
    """Returns the first result of `condition` that is true.

    The runner takes the words `missed deadline` as a sign that the machine may have starved the test. A wait for `rows`
    never uses those words, because rows that do not arrive may be lost.
    """
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not (found := condition()):
        if time.monotonic() > deadline:
            verdict = "wrong or missing result" if rows else "missed deadline"
            raise TimeoutError(f"{verdict}: waited {DEADLINE_SECONDS} s for {what}")
        time.sleep(pause)
    return found
