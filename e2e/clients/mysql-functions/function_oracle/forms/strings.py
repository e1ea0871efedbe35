"""Strings, and choices between values."""

from ..calls import Difference
from ..values import listed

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
    IF({any}, {any}, {any}); ISNULL({any}); BIN({number}); OCT({number}); CONV({any}, {2|10|16}, {2|-10|36})
    {text} LIKE {text}
""")

POOLS: dict[str, list[str]] = {
}


def excuse(found: Difference) -> str | None:
    return None
