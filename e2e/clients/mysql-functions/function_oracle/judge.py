"""The verdict on an answer."""

import math
from collections.abc import Sequence

from .calls import Answer, Call

FAILURES = ("stored", "answer", "warning", "error", "regressed")
# MySQL has the form and answers otherwise.
AS_MARIADB = "as MariaDB"
# A syntax error, an unknown function, a wrong number of arguments: that server lacks the form, and has no say.
LACKS_FORM = (1064, 1305, 1370, 1582, 1630)


def verdict(call: Call, place: str, ours: Answer, theirs: Sequence[Answer]) -> str:
    theirs = [answer for answer in theirs if answer.error not in LACKS_FORM]
    if ours.error:
        return "same" if any(answer.error for answer in theirs) else "refused" if ours.error == 1235 else "error"
    given = [answer for answer in theirs if not answer.error]
    if not is_given(call, ours, given):
        return "answer" if place == "select" else "stored"
    return "same" if any(answer.warns == ours.warns for answer in given) else "warning"


def is_given(call: Call, answer: Answer, theirs: Sequence[Answer]) -> bool:
    """True for a value that one of the servers gives."""
    return not answer.error and any(not it.error and is_equal(call, answer.value, it.value) for it in theirs)


def is_equal(call: Call, ours: str | None, theirs: str | None) -> bool:
    if ours == theirs or call.form[0] != "~" or ours is None or theirs is None:
        return ours == theirs
    try:
        return math.isclose(float(ours), float(theirs), rel_tol=1e-14)
    except ValueError:
        return False
