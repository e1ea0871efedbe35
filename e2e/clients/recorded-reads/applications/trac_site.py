"""Fills or browses Trac: python trac_site.py STEP SITE SEED"""

import io
import os
import random
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from wsgiref.util import setup_testing_defaults

import pymysql
from trac.env import Environment  # type: ignore[import-not-found]
from trac.perm import PermissionSystem  # type: ignore[import-not-found]
from trac.ticket.model import Component, Milestone, Ticket, Version  # type: ignore[import-not-found]
from trac.ticket.query import Query  # type: ignore[import-not-found]
from trac.web.main import dispatch_request  # type: ignore[import-not-found]
from trac.wiki.model import WikiPage  # type: ignore[import-not-found]

PORT = int(os.environ["TIDEGATE_MYSQL_PORT"])
WORDS = Path(__file__).with_name("words.txt").read_text(encoding="utf-8").splitlines()
USERS = ["admin", "pilot", "Pilot", "mate", "Åsa", "bosun", "Cook"]
CHOICES = {
    "type": ["defect", "enhancement", "task"],
    "priority": ["blocker", "critical", "major", "minor", "trivial"],
    "status": ["new", "assigned", "accepted", "reopened", "closed"],
    "resolution": ["", "", "fixed", "invalid"],
    "component": ["hull", "Engine", "Öl", "deck", ""],
    "milestone": ["ebb", "Flood", "été", "milestone1", ""],
    "version": ["1.0", "2.0", "10.0", "2.0-Beta", ""],
    "owner": [*USERS, ""],
    "reporter": USERS,
}
FILTERS = [
    "status!=closed",
    "owner=pilot",
    "owner=",
    "summary~=HARBOUR",
    "summary!~=a&type=task",
    "summary^=a",
    "description~=100%",
    "keywords~=tide -ebb",
    "port$=r",
    "port!=&milestone!=ebb",
    "depth=7|10|99&or&port=Kiel|Cafe",
    "id=10-90,200,201",
    "time=90daysago..now",
    "component=Öl&or&priority=blocker",
]
ORDERS = [*CHOICES, "id", "summary", "time", "changetime", "port", "depth"]


def words(most: int) -> str:
    return " ".join(random.sample(WORDS, random.randint(1, most)))


def moment() -> datetime:
    return datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) - timedelta(days=random.randrange(200))


def install(site: str) -> Any:
    # Trac refuses a database with another collation.
    with pymysql.connect(host="127.0.0.1", port=PORT, user="app", password="secret") as connection:
        connection.cursor().execute("ALTER DATABASE tidegate COLLATE utf8mb4_bin")
    options = [("trac", "database", f"mysql://app:secret@127.0.0.1:{PORT}/tidegate")]
    options += [("ticket-custom", name, "text") for name in ("port", "depth")]
    options += [("timeline", "ticket_show_details", "true")]
    environment = Environment(site, create=True, options=options)
    PermissionSystem(environment).grant_permission("admin", "TRAC_ADMIN")
    for model, field in (Component, "component"), (Milestone, "milestone"), (Version, "version"):
        for name in sorted(set(CHOICES[field]) - {"", *(it.name for it in model.select(environment))}):
            made = model(environment)
            made.name, made.due, made.time = name, moment(), moment()
            made.insert()
    return environment


def fill(site: str) -> None:
    environment = install(site)
    for _ in range(300):
        ticket, when = Ticket(environment), moment()
        ticket.populate({field: random.choice(values) for field, values in CHOICES.items()})
        ticket.populate({"summary": words(4), "description": words(12), "keywords": words(3)})
        if random.randrange(4):
            ticket.populate({"port": words(1), "depth": str(random.randrange(120))})
        ticket.insert(when)
        for hour in range(random.randrange(3)):
            field = random.choice(["status", "owner", "priority"])
            ticket[field] = random.choice(CHOICES[field])
            ticket.save_changes(random.choice(USERS), words(6), when + timedelta(hours=hour + 1))
    for _ in range(80):
        page = WikiPage(environment, random.choice(["WikiStart", *WORDS[:25]]))
        page.text = f"{words(20)} [[RecentChanges]] [[TitleIndex]] [[TicketQuery(group=owner,format=progress)]]"
        page.save(random.choice(USERS), words(2), moment())


def visit(site: str, path: str, **query: object) -> None:
    request: dict[str, Any] = {"PATH_INFO": path, "QUERY_STRING": urlencode(query), "REMOTE_USER": "admin"}
    request |= {"trac.env_path": site, "SCRIPT_NAME": ""}
    setup_testing_defaults(request)
    statuses, page = [], io.BytesIO()

    def start(status: str, *_: object) -> object:
        statuses.append(status)
        return page.write

    page.writelines(dispatch_request(request, start) or [])
    if statuses != ["200 Ok"] or b"Report execution failed" in page.getvalue():
        sys.exit(f"{path}?{request['QUERY_STRING']} has failed with the status {statuses}")


def browse(site: str) -> None:
    environment = Environment(site)
    for condition in FILTERS:
        for order in ORDERS:
            grouping = random.choice(["", f"&group={random.choice([*CHOICES, 'port'])}&groupdesc={random.randrange(2)}"])
            listing = f"&order={order}&desc={random.randrange(2)}&max={random.choice([0, 10, 30])}{grouping}"
            Query.from_string(environment, condition + listing).execute(authname="admin")
    for order in ORDERS:
        visit(site, "/query", status="!closed", order=order, max=10, page=2)
    for report in range(1, 9):
        visit(site, f"/report/{report}", max=0)
        for column in "summary", "ticket", "component":
            visit(site, f"/report/{report}", max=10, sort=column, asc=random.randrange(2))
    for word in "harbour", "Café", "O'Brien tide", "100%", "tug_boat", "Маяк":
        visit(site, "/search", q=word, noquickjump=1)
    for ticket in random.sample(range(1, 301), 4):
        visit(site, f"/ticket/{ticket}")
    for field in "component", "owner", "priority":
        visit(site, "/milestone/ebb", by=field)
    for path in "/roadmap", "/report", "/wiki", "/admin/ticket/milestones", "/admin/ticket/components":
        visit(site, path)
    visit(site, "/timeline", daysback=40, ticket="on", ticket_details="on", wiki="on", milestone="on")
    visit(site, "/wiki/WikiStart", action="history")


if __name__ == "__main__":
    step, directory, seed = sys.argv[1:]
    random.seed(int(seed))
    {"fill": fill, "browse": browse}[step](directory)
