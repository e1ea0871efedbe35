"""Reasons that hold in every family. None of them covers a stored value that both servers would have refused."""

import re
from types import ModuleType

from .calls import Difference
from .judge import LACKS_FORM

BAD_NUMBER = (1292, 3156)
BAD_RESULT = (1365, 1690)


def excuse(family: ModuleType, found: Difference) -> str | None:
    ours, sql = found.ours, found.call.sql
    objects = ours.error in BAD_NUMBER or (found.verdict == "warning" and ours.warns)
    may_skip = "NULL" in [*found.call.arguments, *found.row.values()] or re.search(r"^FIELD| (BETWEEN|IN) ", sql)
    is_null = all(not it.error and it.value is None for it in (found.mariadb, found.mysql))
    if (objects and may_skip) or (ours.error in BAD_RESULT and is_null and "NULL" in found.row.values()):
        return "whether an argument that cannot change the result is converted is left open"
    if objects and any(map(has_two_bytes, found.row.values())):
        return "MySQL overlooks that a VARCHAR of two bytes is no number"
    if objects and found.mysql.error in LACKS_FORM and sql.startswith(("CRC32(", "LPAD(", "RPAD(")):
        return "an integer argument is read as in MySQL, which lacks this form"
    if re.fullmatch(r"-0\.0*", found.mariadb.value or "") and found.mariadb.value == f"-{ours.value}":
        return "MariaDB gives a DECIMAL zero a sign"
    reason: str | None = family.excuse(found)
    return reason


def has_two_bytes(literal: str) -> bool:
    return bool(re.fullmatch(rb"'\D.'|x'....'", literal.encode()))
