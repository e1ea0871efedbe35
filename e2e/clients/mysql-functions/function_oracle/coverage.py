"""Fails unless the manual lists the translator's functions, and the oracle has a form for each."""

import re
import sys
from pathlib import Path

from .families import FAMILIES

ROOT = Path(__file__).parents[4]
LIST = "cluster/mysql/query/src/functions.txt"
# It stands only in an upsert, which the scripts of mysql-scripts compare.
ELSEWHERE = {"VALUES"}

listed = (ROOT / LIST).read_text()
if listed not in (ROOT / "docs/mysql.md").read_text():
    sys.exit(f"copy {LIST} to docs/mysql.md")
forms = " ".join(form for family in FAMILIES.values() for form in family.FORMS)
called = set(re.findall(r"\w+", " ".join(re.findall(r"[\w|]+\}?\(", forms))))
if missing := set(re.findall(r"(\w+)[,.]", listed)) - called - ELSEWHERE:
    sys.exit(f"no form calls {', '.join(sorted(missing))}")
