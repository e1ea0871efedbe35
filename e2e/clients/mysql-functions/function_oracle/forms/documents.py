"""JSON."""

from ..values import listed

FORMS = listed("""
    JSON_VALID({json}); JSON_TYPE({json}); JSON_LENGTH({json}); JSON_KEYS({json}); JSON_UNQUOTE({json})
    JSON_EXTRACT({json}, {path}); JSON_REMOVE({json}, {path})
    JSON_SET({json}, {path}, {any}); JSON_INSERT({json}, {path}, {any}); JSON_REPLACE({json}, {path}, {any})
    JSON_ARRAY_APPEND({json}, {path}, {any})
    JSON_CONTAINS({json}, {json}); JSON_MERGE_PATCH({json}, {json})
    JSON_QUOTE({text}); JSON_ARRAY({any}, {any}); JSON_OBJECT({text}, {any})
    JSON_CONTAINS_PATH({json}, {'one'|'all'}, {path}, {path})
    JSON_DEPTH({json}); JSON_PRETTY({json}); JSON_OVERLAPS({json}, {json}); {any} MEMBER OF ({json})
    JSON_MERGE_PRESERVE({json}, {json}); JSON_MERGE({json}, {json}, {json}); JSON_ARRAY_INSERT({json}, {path}, {any})
    JSON_LENGTH({json}, {path}); JSON_KEYS({json}, {path}); JSON_CONTAINS({json}, {json}, {path})
    JSON_EXTRACT({json}, {path}, {path}); c_json {->|->>} {'$'|'$[1]'|'$.c[0]'|'$.c[1]'|'$**.b'}
    JSON_SEARCH({json}, {'one'|'all'}, {sought}); JSON_SEARCH({json}, 'all', {sought}, {NULL|'a'|'ab'}, {path})
    JSON_VALUE({json}, {path}); JSON_VALUE({scalar}, '$' RETURNING {returned})
    JSON_VALUE({json!}, {'$'|'$.a'|'$[*]'} RETURNING SIGNED {response} ON EMPTY {response} ON ERROR)
    CAST({any} AS JSON); JSON_ARRAY({count!} {=|<|AND} 1); {found} + 1; CAST({found} AS {SIGNED|DECIMAL(30,2)})
    {found} {=|<|>=} {found}; {found} {=|<|>=} {any}; {found} BETWEEN 1 AND 20; {found} IN (10, 'a')
    (SELECT JSON_ARRAYAGG({g.any}) FROM g); (SELECT JSON_OBJECTAGG(id, {g.any}) FROM g)
""")

POOLS: dict[str, list[str]] = {
    "path": listed("""
        '$'; '$.a'; '$.a.b'; '$[0]'; '$[1][0]'; '$[9]'; '$[*]'; '$.*'; '$[last]'; '$[0 to 1]'; '$**.b'; 'a'; NULL
        '$[last-1]'; '$[1 to last]'; '$**[0]'; '$."c"[1]'; '$[0].a'; '$.a.b[last-4]'; '$**'
    """),
    "sought": listed("'a'; 'A'; '%'; '_'; 'e'; 'x%'; {text}"),
    "scalar": listed("""
        '9'; '10'; '-1.5'; '2.5'; '"12"'; '"1.5"'; '"a"'; 'true'; 'false'; 'null'; '[1]'; '"2024-02-29"'; '"10:30:00"'
        '9007199254740993'; '18446744073709551615'
    """),
    "found": ["JSON_EXTRACT({scalar}, '$')"],
    "returned": listed("SIGNED; UNSIGNED; DECIMAL(4,1); DECIMAL(30,2); DOUBLE; CHAR; CHAR(2); DATE; TIME; JSON"),
    "response": listed("NULL; ERROR; DEFAULT -4; DEFAULT '5'"),
}
