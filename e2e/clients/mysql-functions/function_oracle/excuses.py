"""Reasons that hold in every family. None of them covers a stored value that both servers would have refused."""

import re
from types import ModuleType

from .calls import Difference

BAD_NUMBER = (1292, 3156)


def excuse(family: ModuleType, found: Difference) -> str | None:
    ours, sql = found.ours, found.call.sql
    objects = ours.error in BAD_NUMBER or (found.verdict == "warning" and ours.warns)
    may_skip = "NULL" in [*found.call.arguments, *found.row.values()] or re.search(r"^FIELD| (BETWEEN|IN) ", sql)
    if objects and may_skip:
        return "whether an argument that cannot change the result is converted is left open"
    if objects and any(map(has_two_bytes, found.row.values())):
        return "MySQL overlooks that a VARCHAR of two bytes is no number"
    if re.fullmatch(r"-0\.0*", found.mariadb.value or "") and found.mariadb.value == f"-{ours.value}":
        return "MariaDB gives a DECIMAL zero a sign"
    reason: str | None = family.excuse(found)
    return reason


def has_two_bytes(literal: str) -> bool:
    return bool(re.fullmatch(rb"'\D.'|x'....'", literal.encode()))
