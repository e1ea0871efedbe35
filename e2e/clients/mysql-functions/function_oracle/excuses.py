"""The differences from MySQL that cannot mislead a program, each with its reason."""

import json
import re
from decimal import Decimal, InvalidOperation

from .calls import NOTED, WARNED, Difference
from .judge import LACKS_FORM, REFUSES_FORM, is_given, reference

EXCUSABLE = ("stored", "answer", "warning", "error")
MIXED_COLLATIONS = (1267, 1270, 1271)
TIME = r"\bc_(time|micro)\b|\bTIME '|\bAS TIME\b"
TEMPORAL = rf"{TIME}|\bc_(date|moment|milli|stamp)\b|\b(DATE|TIMESTAMP) '"
COMPARISON = r"[<=>]|\b(IN|BETWEEN|CASE|NULLIF|STRCMP|GREATEST|LEAST|FIELD)\b"
BITS = r"[&|^~]|<<|>>|\bBIT_"
BYTES = r"\bc_(bytes|bit)\b|\bx'|_binary"
NUMBER_COLUMNS = ("w_int", "w_decimal", "w_double")
TIME_COLUMNS = ("w_date", "w_moment", "w_time")

# A call that matches all patterns of a reason must have MariaDB's answer, because MySQL's is not that of its arguments.
MISREADINGS = {
    "MySQL compares a TIME with another type as text, or as a time of today": [TIME, COMPARISON],
    "MySQL compares a date with a number as text, and warns": [TEMPORAL, r"^(GREATEST|LEAST)\(| BETWEEN "],
    "MySQL orders a document and bytes by their types": [r"JSON|c_json", BYTES, COMPARISON],
    "MySQL takes the last of equal strings": [r"^(GREATEST|LEAST)\(", "c_general"],
    "MySQL computes with an ENUM or a SET as a double": [r"\bc_(enum|set)\b", r"\d{16}", r" [-+*] "],
    "MySQL computes on the bytes of a constant, which drivers also use for digits": [BITS, "_binary"],
    "MySQL cuts a number that it prints in another base": [r"^(HEX|CONV|BIN|OCT)\(", r"\de\d|\d{19}|c_(double|float)"],
    "MySQL reads a document before it sees that another argument is NULL": [r"^JSON_\w+\(.*\bNULL\b"],
    "MySQL takes the greatest unsigned number for -1 in a time": [r"TIME", "18446744073709551615"],
    "MySQL overflows in the average of a moving window": [r"AVG\(.* PRECEDING"],
    "MySQL formats the week of a zero date": [r"^DATE_FORMAT\(.*%[XV]"],
    "MySQL rounds the fraction of a time that is used as bits or as a count": [
        r"\bc_(micro|milli)\b|TIME(STAMP)? '[^']*\.",
        rf"{BITS}|^(EXPORT_SET|MAKE_SET|SUBSTR|SUBSTRING|SUBSTRING_INDEX|LEFT|RIGHT|[LR]PAD|REPEAT|SPACE|ELT|CHAR)\(",
    ],
    "MySQL cuts a number to 63 bits if it is no integer": [rf"{BITS}|AS UNSIGNED", r"1e100|\d{19}|c_(wide|double|float)"],
    "MySQL reads only the year of a date where it wants a time": [
        r"^(EXTRACT|HOUR|MINUTE|SECOND|MICROSECOND|TIME\w*|ADDTIME|SUBTIME|CAST)\(",
        r"'\d+-\d+-\d+T|^EXTRACT\((DAY_|HOUR|MINUTE|SECOND|MICRO)",
    ],
    "MySQL cuts a span of more than 838 hours before it adds it": [r"^(ADDTIME|SUBTIME|TIMESTAMP|STR_TO_DATE)\("],
    "MySQL leaves the form of a day that it does not convert": [r"^CONVERT_TZ\(", r"'(1[0-8]|19[0-6]|9999)"],
    "MySQL refuses the distance between a date and a time, which is NULL": [r"^TIMEDIFF\("],
    "MySQL counts bytes as the end of a string": [r"^(INSERT|LOCATE)\(", r"[^\x00-\x7f]"],
    "MySQL names another collation for a time or a document": [r"^(COLLATION|CHARSET|COERCIBILITY)\(", rf"{TEMPORAL}|c_json"],
    "MySQL overlooks the collation of a sought string": [r"^(FIELD|LOCATE|POSITION|INSTR)\(", rf"c_(bin|general)|COLLATE|{BYTES}"],
    "MySQL gives ANY_VALUE of a BIT as bytes": [r"ANY_VALUE\(g.c_bit"],
}


def excuse(found: Difference) -> str | None:
    ours, theirs = found.ours, reference(found.ours, found.mysql, found.mariadb)
    objects = ours.error == 1292 or (found.verdict == "warning" and ours.warns)
    if objects and found.mysql.error in LACKS_FORM and found.call.sql.startswith(("CRC32(", "LPAD(", "RPAD(")):
        return "an integer argument is read as in MySQL, which lacks this form"
    if ours.error:
        return of_refusal(found)
    if found.mysql.error in MIXED_COLLATIONS and found.mariadb.error in (*MIXED_COLLATIONS, *LACKS_FORM):
        return "the servers refuse to choose between two collations, and 0.5.0 takes one"
    if ours.warns == theirs.warns == WARNED or (ours.warns == WARNED and theirs.error):
        return "both object to an invalid argument, and Tidegate gives another substitute with its warning"
    if is_given(found.call, ours, theirs) or (not theirs.error and is_same_content(ours.value, theirs.value)):
        if max(ours.warns, theirs.warns) <= NOTED:
            return "a note differs" if found.verdict == "warning" else "one number or document is printed in two ways"
        if ours.warns == WARNED and (theirs.warns or is_doubtful(found)):
            return "the value is right, and only Tidegate warns of an invalid argument"
        if ours.warns == NOTED or theirs.warns == WARNED:
            return "the value is right, and only MySQL warns"
    return of_misreading(found)


def of_refusal(found: Difference) -> str | None:
    if found.mysql.warns == WARNED or "6135667" in (found.mysql.value or ""):
        return "Tidegate refuses a value of which MySQL warns"
    return "Tidegate refuses an invalid argument that MySQL overlooks" if is_doubtful(found) else None


def is_doubtful(found: Difference) -> bool:
    """Returns true if MariaDB objects too, or if the servers need not read each argument."""
    arguments = [*found.call.arguments, *found.row.values()]
    may_skip = "NULL" in arguments or re.search(r"^(FIELD|ROW)| (BETWEEN|IN) ", found.call.sql)
    return bool(found.mariadb.error or found.mariadb.warns or may_skip or any(map(has_two_bytes, found.row.values())))


def has_two_bytes(literal: str) -> bool:
    """MySQL overlooks that a VARCHAR of two bytes is no number."""
    return bool(re.fullmatch(rb"'\D.'|x'....'", literal.encode()))


def of_misreading(found: Difference) -> str | None:
    ours, mysql, call = found.ours, found.mysql, found.call
    given = " ".join([call.sql, *found.row.values()])
    if "JSON" in given and "500:00:01" in f"{given} {ours.value}" and re.search("(20|380):00:01", mysql.value or ""):
        return "MySQL loses hours of a TIME in a document"
    if "JSON" in given and re.search(r"(?<![-\d])\d{19,20}", given) and (mysql.value or "").startswith("-"):
        return "MySQL wraps a JSON number that is beyond BIGINT around"
    if "GROUP_CONCAT" in given and "c_json" in found.row:
        return "in GROUP_CONCAT, MySQL does not sort JSON in its documented order"
    if "JSON" in call.sql and re.search(BYTES, call.sql) and (mysql.error == 3144 or "base64:" in (mysql.value or "")):
        return "MySQL encodes or refuses bytes in a document, where 0.5.0 stores their text"
    if mysql.error in REFUSES_FORM and is_same_content(without_zeros(ours.value), found.mariadb.value):
        return "a time in a document has MySQL's six digits, also in a form of MariaDB"
    if found.place == "strict" and call.target in TIME_COLUMNS and ours.warns == found.mariadb.warns == NOTED:
        return "MySQL refuses the fraction of a number that is stored as a date"
    if "6135667" in (mysql.value or ""):
        return "MySQL counts the week of month 0 below zero"
    if ours.warns == found.mariadb.warns == WARNED and re.search(TIME, given) and re.search(COMPARISON, call.sql):
        return "MySQL compares a TIME with what is no time as text, where Tidegate warns"
    if not (is_given(call, ours, found.mariadb) or is_same_content(ours.value, found.mariadb.value)):
        return None
    if ours.warns == WARNED and re.search(r" (BETWEEN|IN) ", call.sql):
        return "in a list of several types, Tidegate warns of a value that MySQL compares in another way"
    if mysql.error == 1525 and found.place == "select":
        return "MySQL refuses a query that compares a date with no date"
    if found.place != "select" and call.target in NUMBER_COLUMNS and re.search(TEMPORAL, call.sql):
        return "MySQL stores the beginning of a time's text in a column of numbers"
    if found.place != "select" and call.target in TIME_COLUMNS:
        return "MySQL reads a computed value in another way for a column of times"
    return next((why for why, patterns in MISREADINGS.items() if all(re.search(it, given) for it in patterns)), None)


def without_zeros(document: str | None) -> str:
    """Returns a document whose times have only the digits that they need."""
    return re.sub(r'(:\d\d(?:\.\d*?[1-9])?)\.?0+"', r'\1"', document or "")


def is_same_content(ours: str | None, theirs: str | None) -> bool:
    """Returns true for two texts of one number or one document, such as `2` and `2.00`."""
    if ours is None or theirs is None:
        return False
    try:
        return bool(json.loads(ours, parse_float=Decimal) == json.loads(theirs, parse_float=Decimal))
    except (ValueError, InvalidOperation):
        return False
