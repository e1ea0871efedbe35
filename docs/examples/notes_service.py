"""This example manages the customers of a note-taking service through Tidegate's HTTP API.

Set TIDEGATE_URL to any node and TIDEGATE_TOKEN to an admin's token. Run `setup` once, and then `signup NAME SECRET`,
`migrate VERSION`, `bill`, `suspend NAME`, `resume NAME` or `erase NAME`.
"""

import json
import os
import sys
import time
from collections.abc import Callable
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

PREFIX = "notes_"
TEMPLATE = "notes-template"
MIGRATIONS = [
    {"name": "1_notes", "sql": "CREATE TABLE notes (id INTEGER PRIMARY KEY, body TEXT NOT NULL)"},
    {"name": "2_pins", "sql": "ALTER TABLE notes ADD COLUMN pinned INTEGER NOT NULL DEFAULT 0"},
]
# Prices are in millionths of a cent.
PRICES = {"requests": 10, "rows_scanned": 1, "rows_written": 100}


def call(route: str, **body: object) -> Any:
    """Sends a POST, or without a body a GET."""
    url = f"{os.environ['TIDEGATE_URL']}/admin/v1/databases{route}"
    headers = {"authorization": f"Bearer {os.environ['TIDEGATE_TOKEN']}", "content-type": "application/json"}
    try:
        with urlopen(Request(url, json.dumps(body).encode() if body else None, headers), timeout=120) as response:
            return json.load(response)
    except HTTPError as error:
        sys.exit(f"{url}: {error.read().decode()}")


def call_until_complete(route: str, **body: object) -> Any:
    for _ in range(60):
        if (answer := call(route, **body))["complete"]:
            return answer
        time.sleep(0.5)
    sys.exit(f"The answer is incomplete; run the command again later: {answer}")


def live() -> set[str]:
    return {it["name"] for it in call("")["databases"] if it["state"] == "live"}


def setup() -> None:
    if TEMPLATE not in live():
        call("/create", name=TEMPLATE)
    migrate("1")


def signup(name: str, secret: str) -> None:
    """The secret has 32 or more random letters and digits. A repetition with it prints the same token."""
    answer = call("/signup", name=PREFIX + name, template=TEMPLATE, size_limit=100_000_000, token={"secret": secret})
    print(answer["token"])


def migrate(version: str) -> None:
    """The template goes first, so that later customers begin with the new schema."""
    done: set[str] = set()
    waiting = {TEMPLATE}
    while waiting:
        for name in sorted(waiting):
            call("/migrate", name=name, files=MIGRATIONS[: int(version)])
        done |= waiting
        waiting = {name for name in live() if name.startswith(PREFIX)} - done


def bill() -> None:
    """Prints each customer's charges so far. An invoice is the difference between two readings."""
    for usage in call_until_complete("/usage")["databases"]:
        if usage["name"].startswith(PREFIX):
            print(usage["name"].removeprefix(PREFIX), sum(usage[unit] * price for unit, price in PRICES.items()))


def suspend(name: str) -> None:
    call("/access", name=PREFIX + name, access="read_only")


def resume(name: str) -> None:
    call("/access", name=PREFIX + name, access="full")


def erase(name: str) -> None:
    """An erasure cannot be undone. Its first call only lists the ids, and the second confirms them."""
    database = PREFIX + name
    if database in live():
        call("/drop", name=database)
    ids = call("/erase", name=database)["ids"]
    print(call_until_complete("/erase", name=database, confirm=ids)["message"])


COMMANDS: list[Callable[..., None]] = [setup, signup, migrate, bill, suspend, resume, erase]

if __name__ == "__main__":
    command = next((it for it in COMMANDS if sys.argv[1:2] == [it.__name__]), None)
    if command is None:
        sys.exit(__doc__)
    command(*sys.argv[2:])
