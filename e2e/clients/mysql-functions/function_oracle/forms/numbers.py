"""Numeric functions, operators and aggregates."""

from ..calls import Difference
from ..values import listed

FORMS = listed("""
    ABS({number}); SIGN({number}); CEIL({number}); CEILING({number}); FLOOR({number}); ROUND({number})
    BIT_COUNT({number}); ~SQRT({number}); ~EXP({number}); ~LN({number}); ~LOG({number}); ~LOG2({number})
    ~LOG10({number}); ~SIN({number}); ~COS({number}); ~TAN({number}); ~COT({number}); ~ASIN({number})
    ~ACOS({number}); ~ATAN({number}); ~RADIANS({number}); ~DEGREES({number})
    MOD({number}, {number}); ~POW({number}, {number}); ~POWER({number}, {number}); ~ATAN2({number}, {number})
    ~LOG({number}, {number})
    ROUND({number}, {count!}); TRUNCATE({number}, {count!}); FORMAT({number}, {count!})
    PI(); ?RAND(); {number} + {number}; {number} - {number}; {number} * {number}; {number} / {number}
    {number} DIV {number}; {number} % {number}; -({number}); {number} {&|^|<<|>>} {number}; {number} | {number}
    CAST({number} AS {SIGNED|UNSIGNED|DOUBLE|DECIMAL(10,2)|DECIMAL(40,10)|CHAR})
    (SELECT {SUM|AVG|MIN|MAX|COUNT}({g.number}) FROM g)
""")

POOLS: dict[str, list[str]] = {
}


def excuse(found: Difference) -> str | None:
    return None
