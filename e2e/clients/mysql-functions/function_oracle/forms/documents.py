"""JSON."""

from ..calls import Difference
from ..values import listed

FORMS = listed("""
    JSON_VALID({json}); JSON_TYPE({json}); JSON_LENGTH({json}); JSON_KEYS({json}); JSON_UNQUOTE({json})
    JSON_EXTRACT({json}, {path}); JSON_REMOVE({json}, {path})
    JSON_SET({json}, {path}, {any}); JSON_INSERT({json}, {path}, {any}); JSON_REPLACE({json}, {path}, {any})
    JSON_ARRAY_APPEND({json}, {path}, {any})
    JSON_CONTAINS({json}, {json}); JSON_MERGE_PATCH({json}, {json})
    JSON_QUOTE({text}); JSON_ARRAY({any}, {any}); JSON_OBJECT({text}, {any})
    JSON_CONTAINS_PATH({json}, {'one'|'all'}, {path}, {path})
""")

POOLS: dict[str, list[str]] = {
    "path": listed("""
        '$'; '$.a'; '$.a.b'; '$[0]'; '$[1][0]'; '$[9]'; '$[*]'; '$.*'; '$[last]'; '$[0 to 1]'; '$**.b'; 'a'; NULL
    """),
}


def excuse(found: Difference) -> str | None:
    return None
