"""Strings, and choices between values."""

from ..values import COLUMNS, listed

FORMS = listed("""
    LENGTH({text}); OCTET_LENGTH({text}); BIT_LENGTH({text}); CHAR_LENGTH({text}); CHARACTER_LENGTH({text})
    LOWER({text}); LCASE({text}); UPPER({text}); UCASE({text}); LTRIM({text}); RTRIM({text}); TRIM({text})
    REVERSE({text}); ASCII({text}); ORD({text}); HEX({text}); UNHEX({text}); QUOTE({text}); SOUNDEX({text})
    MD5({text}); SHA({text}); SHA1({text}); CRC32({text}); TO_BASE64({text}); FROM_BASE64({text})
    LEFT({text}, {count}); RIGHT({text}, {count}); SUBSTRING({text}, {count}); SUBSTR({text}, {count})
    LOCATE({text}, {text}); INSTR({text}, {text}); STRCMP({text}, {text}); FIND_IN_SET({text}, {text})
    LPAD({text}, {count!}, {text}); RPAD({text}, {count!}, {text})
    CONCAT({any}, {any}); IFNULL({any}, {any}); COALESCE({any}, {any}); NULLIF({any}, {any}); GREATEST({any}, {any})
    LEAST({any}, {any})
    MID({text}, {count}, {count}); REPEAT({text}, {count!}); SPACE({count!}); REPLACE({text}, {text}, {text})
    SUBSTRING_INDEX({text}, {text}, {count}); INSERT({text}, {count}, {count}, {text})
    CONCAT_WS({text}, {any}, {any}); ELT({count}, {text}, {text}); FIELD({text}, {text}, {text})
    IF({any}, {any}, {any}); ISNULL({any}); BIN({number}); OCT({number}); CONV({any}, {2|-10|16}, {2|-10|36})
    LENGTHB({text}); LPAD({text}, {count!}); RPAD({text}, {count!}); POSITION(({text}) IN ({text})); HEX({any})
    LOCATE({text}, {text}, {count}); LOCATE({letter}, {word}); FIND_IN_SET({letter}, {word}); UPPER({word})
    LOWER({word}); TRIM({BOTH|LEADING|TRAILING} {text} FROM {text}); SUBSTRING({text} FROM {count} FOR {count})
    CHAR({code}, {code}); CHAR({code} USING {charset}); CHR({code}); SHA2({text}, {0|224|256|384|512|1})
    CRC32({count}, {text}); FROM_BASE64(TO_BASE64({any})); FORMAT({number}, {count!})
    FORMAT({number}, {count!}, {locale}); MAKE_SET({count}, {text}, {text}, {text}); ({text}) SOUNDS LIKE ({text})
    EXPORT_SET({number}, {text}, {text}); EXPORT_SET({count}, {text}, {text}, {text}, {count})
    INTERVAL({number}, -1, 0.5, 7, 1e15); FIELD({any}, {any}, {any}); STRCMP({word}, {word})
    CONVERT({any} USING {charset}); HEX(CONVERT({text} USING {charset})); CAST({any} AS {CHAR|BINARY})
    CAST({any} AS {CHAR|BINARY}({0|2|12})); CAST({text} AS CHAR CHARACTER SET {charset})
    CHARSET({made}); COLLATION({made}); COERCIBILITY({made})
    INET_ATON({address}); INET_NTOA({number}); HEX(INET6_ATON({address})); INET6_NTOA(INET6_ATON({address}))
    INET6_NTOA({text}); IS_IPV4({address}); IS_IPV6({address}); IS_IPV4_COMPAT(INET6_ATON({address}))
    IS_IPV4_MAPPED(INET6_ATON({address}))
    {text} {LIKE|NOT LIKE} {like}; {text} LIKE {like} ESCAPE {'!'|'a'|''|'ab'|NULL}
    {text} {REGEXP|RLIKE|NOT REGEXP} {regexp}; REGEXP_LIKE({word}, {regexp}); REGEXP_LIKE({word}, {regexp}, {flags})
    REGEXP_INSTR({text}, {regexp}); REGEXP_INSTR({word}, {regexp}, {0|1|2|5}, {0|1|2}, {0|1}, {flags})
    REGEXP_SUBSTR({text}, {regexp}); REGEXP_SUBSTR({word}, {regexp}, {0|1|2|5}, {0|1|2}, {flags})
    REGEXP_REPLACE({word}, {regexp}, {'x'|''|'<$0>'|'$1$1'})
    REGEXP_REPLACE({word}, {regexp}, '-', {0|1|2|5}, {0|1|2}, {flags})
    {text} {=|<>|<|>=|<=>} {text}; {word} {=|<>|<|>=|<=>} {word}; {made} {=|<} {letter}
    {text} {IN|NOT IN} ({text}, {text}); {word} IN ({letter}, {word}); {text} BETWEEN {text} AND {text}
    CASE {text} WHEN {text} THEN {any} ELSE {any} END; CASE WHEN {any} THEN {any} END; GREATEST({text}, {text})
    (SELECT GROUP_CONCAT({g.any}, {g.text} ORDER BY g.id DESC SEPARATOR '-') FROM g)
    (SELECT GROUP_CONCAT(g.id ORDER BY {sorted}, g.id {|LIMIT 2|LIMIT 1, 2|LIMIT 0}) FROM g)
    (SELECT GROUP_CONCAT(DISTINCT {g.any} ORDER BY 1) FROM g)
""")

POOLS: dict[str, list[str]] = {
    "letter": listed("'a'; 'A'; 'a '; 'á'; 'e'; 'è'; 'É'; 'ss'; 'ß'; 'B'; ''"),
    "word": listed(r"""
        {letter}; {letter}; 'Café,é,a'; 'ab12 Ab'; 'a\nb\n'; 'ΟΔΟΣ'; '<a>'; c_text; c_general; c_bin; c_enum; c_set
        {letter} COLLATE utf8mb4_general_ci; {letter} COLLATE utf8mb4_bin"""),
    "made": listed("""
        {any}; {word}; CONCAT({text}, {any}); LOWER({word}); IFNULL({word}, {text}); HEX({word}); _latin1'a'
        LEFT({any}, 1); CAST({word} AS CHAR); CONVERT({word} USING {charset}); (SELECT MAX({g.text}) FROM g)"""),
    # In GROUP_CONCAT the servers sort NULL as zero, against their manuals.
    "sorted": [f"g.{name} IS NULL, g.{name}" for name in COLUMNS],
    "charset": listed("utf8mb4; utf8mb4; utf8mb3; latin1; ascii; binary"),
    "code": listed("65; 97; 0; 233; 50089; {count}"),
    "locale": listed("'en_US'; 'de_DE'; 'de_CH'; 'fr_FR'; 'en_IN'; 'RU_ru'; 'nowhere'; NULL"),
    "address": listed("""
        '192.0.2.1'; '192.0.002.01'; '10.1'; '10.1.2'; '1.2.3.256'; '1.2.3.'; '::'; '::1'; '::192.0.2.1'
        '::ffff:192.0.2.1'; '2001:DB8:0:1:2:3:4:5'; '2001:db8::1:0:0:1'; '1::2::3'; {text}"""),
    "like": listed(r"'%'; '_'; 'a%'; '%E%'; '_b_'; '%\%'; '%!%'; '%\\\\%'; '1%'; {text}"),
    "regexp": listed(r"""
        'a'; '^a'; 'b$'; '(A|é)'; 'b*'; '.'; '[[:alpha:]]+'; '[^[:digit:] ]'; '\\d+'; '(\\w)\\b'; '\\<a'; 'a.b'; '('
        '[a-c]{2}'"""),
    "flags": listed("''; 'c'; 'i'; 'ic'; 'm'; 'n'; 'x'"),
}
