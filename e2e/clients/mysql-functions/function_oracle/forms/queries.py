"""Functions of windows, groups, rows and locks."""

from ..values import listed

FORMS = listed("""
    (SELECT ROW_NUMBER() OVER (ORDER BY {sorted}, g.id) {one}); (SELECT NTILE({1|3|9}) OVER (ORDER BY g.id) {one})
    (SELECT {RANK|DENSE_RANK}() OVER (ORDER BY {sorted}) {one})
    (SELECT {PERCENT_RANK|CUME_DIST}() OVER (ORDER BY {sorted}) {one})
    (SELECT {LAST_VALUE|LEAD}({g.any}) OVER (ORDER BY g.id) {one})
    (SELECT NTH_VALUE({g.any}, {1|2}) OVER (ORDER BY g.id) {one})
    (SELECT ANY_VALUE({g.number!}) FROM g WHERE g.id = 2 GROUP BY g.id)
    (SELECT SUM(x) FROM (SELECT GROUPING(g.c_tiny) AS x FROM g GROUP BY g.c_tiny WITH ROLLUP) AS r)
    ROW({number!}, {count!}) {=|<|<=>} ROW({number!}, {count!})
    ?GET_LOCK('a', 0); ?{IS_FREE_LOCK|IS_USED_LOCK|RELEASE_LOCK}('a'); ?RELEASE_ALL_LOCKS()
""")

POOLS = {
    "one": ["FROM g ORDER BY g.id LIMIT {0|1|3}, 1"],
    "sorted": listed("{g.number!}; {g.text!} DESC; {g.date!}; {g.time!}"),
}
