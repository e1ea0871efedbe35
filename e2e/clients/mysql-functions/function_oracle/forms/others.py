"""Functions of the session, of encryption and of compression."""

from ..calls import Difference
from ..values import listed

FORMS = listed("""
    ?UUID(); ?DATABASE(); ?SCHEMA(); ?VERSION(); ?USER(); ?CURRENT_USER(); ?SESSION_USER(); ?SYSTEM_USER()
    ?CONNECTION_ID(); ?LAST_INSERT_ID(); ?ROW_COUNT(); ?FOUND_ROWS()
""")

POOLS: dict[str, list[str]] = {
}


def excuse(found: Difference) -> str | None:
    return None
