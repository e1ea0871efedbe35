"""Numeric functions, operators and aggregates."""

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
    (~({number})); ~ATAN({number}, {number}); {number} MOD {number}; {number} {AND|OR|XOR} {number}; NOT {number}
    CAST({any} AS {SIGNED|UNSIGNED}); CAST({number} AS {SIGNED|UNSIGNED}); CAST({any} AS {DOUBLE|FLOAT})
    CAST({number} AS {DECIMAL|DECIMAL(10,2)|DECIMAL(40,10)|DOUBLE|FLOAT|CHAR}); CAST({any} AS DECIMAL(22,4))
    +{number}; {number} {=|<|>=|<>|<=>} {number}; {number} BETWEEN {number} AND {number}
    {number} IN ({number}, {number}); {term} {=|<|>=} {exact}; {term} {=|<} {term}
    {term} {+|-|*|/|%|DIV} {exact}; {term} {+|-|*|/} {term}; CONCAT({term}); {ABS|FLOOR|CEIL|SIGN|-}({term})
    {ROUND|TRUNCATE}({term}, {-2|0|1|3|8}); {COALESCE|GREATEST|LEAST|NULLIF}({term}, {exact}); IF({term}, 1, 0)
    ~(SELECT {SUM|AVG}({g.number}) FROM g); (SELECT {MIN|MAX|COUNT}({g.number}) FROM g)
    (SELECT {BIT_AND|BIT_OR|BIT_XOR}({g.number}) FROM g)
    ~(SELECT {STD|STDDEV|STDDEV_POP|STDDEV_SAMP|VARIANCE|VAR_POP|VAR_SAMP}({g.number}) FROM g)
    (SELECT {SUM|AVG|MIN|MAX}({each}) FROM g); (SELECT {SUM|AVG|COUNT}(DISTINCT {each}) FROM g)
    (SELECT {SUM|AVG}({each}) {+|*|/} {3|1.5|1001} FROM g); (SELECT g.id FROM g ORDER BY {each}, g.id LIMIT 1)
    (SELECT {SUM|AVG|MIN|MAX}({each}) OVER ({frame}) FROM g ORDER BY g.id LIMIT 2, 1)
    (SELECT {LAG|FIRST_VALUE}({each}) OVER (ORDER BY g.id) FROM g ORDER BY g.id LIMIT 2, 1)
    (SELECT {SUM|MAX}(x) FROM (SELECT {ALL|DISTINCT} {each} AS x FROM g) AS d)
    (SELECT {SUM|MIN}(x) FROM (SELECT {each} AS x FROM g {UNION|UNION ALL} SELECT {each} FROM g) AS d)
    (SELECT MAX(x) FROM (SELECT {SUM|AVG}({column}) AS x FROM g GROUP BY g.id % 2) AS d)
    (SELECT {SUM|AVG|MIN|MAX}({quotient}) {|* 3} FROM g GROUP BY {group} ORDER BY MIN(g.id) LIMIT 1)
    (SELECT {ALL|DISTINCT} {of_group} FROM g WHERE g.id + 0 = 2 {|GROUP BY g.id|GROUP BY g.c_tiny})
""")

EXACT_COLUMNS = listed("c_tiny; c_int; c_uint; c_big; c_ubig; c_price; c_price; c_sum; c_sum; c_wide")

POOLS: dict[str, list[str]] = {
    "exact": EXACT_COLUMNS + listed("0; 3; -7; 1001; 0.1; -2.50; 0.000001; 99999999999999.9; 9007199254740993.0"),
    "term": ["({exact} {+|-|*|*|/|%} {exact})"],
    "column": [f"g.{name}" for name in EXACT_COLUMNS],
    "each": listed("{column}; {column} {+|-|*|/} {column}; {column} {+|*|/} {3|1001|0.07}"),
    "quotient": listed("{column} / {column}; {column} / {3|32|1001|0.07}"),
    "group": listed("g.id; g.id % 2; g.c_tiny; g.c_year"),
    "of_group": listed("{quotient}; {2|-7|0.1} / {3|4}; {SUM|AVG|MAX}({quotient}); AVG({column}); SUM({column}) / 3"),
    "frame": listed("PARTITION BY g.id % 2; ORDER BY g.id; ORDER BY g.id ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING"),
}
