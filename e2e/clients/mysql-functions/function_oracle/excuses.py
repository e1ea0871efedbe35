"""Reasons that hold in every family."""

import re
from types import ModuleType

from .calls import Difference
from .judge import LACKS_FORM

NO_TIME = "00:00:00.000000"
BAD_NUMBER = (1292, 3156)
MIXED_COLLATIONS = (1267, 1270, 1271)
BAD_RESULT = (1365, 1690)


def excuse(family: ModuleType, found: Difference) -> str | None:
    ours, sql = found.ours, found.call.sql
    errors = [it.error for it in (found.mariadb, found.mysql) if it.error not in LACKS_FORM]
    if errors and all(error in MIXED_COLLATIONS for error in errors) and not ours.error:
        return "as released: the servers refuse to choose between two collations"
    copies_rows = found.place == "strict" and not found.call.is_update and found.call.columns()
    if copies_rows and found.verdict == "warning" and found.mysql.error in (1292, 1366):
        return "in INSERT … SELECT, MariaDB warns of a string that is no number only for some types of column"
    objects = ours.error in BAD_NUMBER or (found.verdict == "warning" and ours.warns)
    may_skip = "NULL" in [*found.call.arguments, *found.row.values()] or re.search(r"^FIELD| (BETWEEN|IN) ", sql)
    is_null = all(not it.error and it.value is None for it in (found.mariadb, found.mysql))
    if (objects and may_skip) or (ours.error in BAD_RESULT and is_null and "NULL" in found.row.values()):
        return "whether an argument that cannot change the result is converted is left open"
    if objects and any(map(has_two_bytes, found.row.values())):
        return "MySQL overlooks that a VARCHAR of two bytes is no number"
    if objects and found.mysql.error in LACKS_FORM and sql.startswith(("CRC32(", "LPAD(", "RPAD(")):
        return "an integer argument is read as in MySQL, which lacks this form"
    if found.call.target == "w_time" and found.place != "select" and (of_time := excuse_time(found)):
        return of_time
    if ours.value and "500:00:01." in ours.value and ours.value.replace("500:", "20:") == found.mysql.value:
        return "MySQL loses hours of a TIME in a document"
    if "JSON" in sql and (ours.value, found.mysql.value) == ("500:00:01.000000", "380:00:01.000000"):
        return "MySQL loses hours of a TIME in a document"
    reason: str | None = family.excuse(found)
    return reason


def excuse_time(found: Difference) -> str | None:
    """For a value that only MySQL computes, and that is no TIME."""
    ours, theirs = found.ours, found.mysql
    if found.mariadb.value is not None:
        return None
    is_substitute = ours.warns and (ours.value or "").lstrip("-") in (NO_TIME, "838:59:59.999999")
    if is_substitute and theirs.warns and (theirs.value or "").endswith("838:59:59.000000"):
        return "a lax write of MySQL's value beyond the range of TIME, with MariaDB's substitute"
    if theirs.value == NO_TIME and not theirs.warns and (ours.error == 1292 or found.verdict == "warning"):
        return "MySQL takes an empty or overlong string for a TIME, without a warning"
    return None


def has_two_bytes(literal: str) -> bool:
    return bool(re.fullmatch(rb"'\D.'|x'....'", literal.encode()))
