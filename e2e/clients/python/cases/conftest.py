"""What the suites share: the node's address, tables of their own, and values that must come back."""

import itertools
import os

import pytest
from harness.sizes import sized

URL = os.environ.get("TIDEGATE_URL", "http://127.0.0.1:8080")
# 50 MB for the published figures.
BLOB_BYTES = sized(3_000_000, 3_000_000, 50_000_000)

EXACT = [
    None,
    9223372036854775807,
    -9223372036854775808,
    9007199254740993,
    0.1,
    5e-324,
    1.7976931348623157e308,
    "",
    "nul \0 inside",
    "four bytes \U0001f600 and \u2028 \u2029 \x85",
    'quotes " \\ and control \x01\x1f\x7f',
    b"",
    bytes(range(256)),
]

_serial = itertools.count()


@pytest.fixture
def table():
    return f"p_{os.getpid()}_{next(_serial)}"


def large_blob():
    return bytes(range(251)) * (BLOB_BYTES // 251)


def same(got, wanted):
    """Equal, of the same type, and of the same sign if zero."""
    return type(got) is type(wanted) and repr(got) == repr(wanted)
