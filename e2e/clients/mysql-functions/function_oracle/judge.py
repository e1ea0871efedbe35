"""The verdict on an answer."""

import math

from .calls import Answer, Call

FAILURES = ("stored", "answer", "warning", "error", "regressed")
# These are a syntax error, an unknown function and a wrong number of arguments.
LACKS_FORM = (1064, 1305, 1370, 1582, 1630)
# MySQL refuses a form for the types, the collations or the path of its arguments, whatever their values are.
REFUSES_FORM = (1267, 1270, 1271, 3064, 3144, 3146, 3149, 3854, 3995)


def reference(ours: Answer, mysql: Answer, mariadb: Answer) -> Answer:
    """Returns the answer that binds. That is MariaDB's only for a form which no program for MySQL can send."""
    is_foreign = mysql.error in LACKS_FORM or (mysql.error in REFUSES_FORM and not ours.error)
    return mariadb if is_foreign else mysql


def verdict(call: Call, place: str, ours: Answer, theirs: Answer) -> str:
    if ours.error:
        has_failed = theirs.error and theirs.error not in LACKS_FORM
        return "same" if has_failed else "refused" if ours.error == 1235 else "error"
    if not is_given(call, ours, theirs):
        return "answer" if place == "select" else "stored"
    return "same" if ours.warns == theirs.warns else "warning"


def is_given(call: Call, answer: Answer, theirs: Answer) -> bool:
    """Returns true if both have one value."""
    return not answer.error and not theirs.error and is_equal(call, answer.value, theirs.value)


def is_equal(call: Call, ours: str | None, theirs: str | None) -> bool:
    if ours == theirs or call.form[0] != "~" or ours is None or theirs is None:
        return ours == theirs
    try:
        return math.isclose(float(ours), float(theirs), rel_tol=1e-14)
    except ValueError:
        return False
