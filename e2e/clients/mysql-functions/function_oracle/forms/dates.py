"""Dates and times."""

from ..values import listed

FORMS = listed("""
    DATE({date}); TIMESTAMP({date}); YEAR({date}); MONTH({date}); DAY({date}); DAYOFMONTH({date}); QUARTER({date})
    DAYOFWEEK({date}); WEEKDAY({date}); DAYOFYEAR({date}); WEEK({date}); WEEKOFYEAR({date}); YEARWEEK({date})
    LAST_DAY({date}); TO_DAYS({date}); TO_SECONDS({date}); MONTHNAME({date}); DAYNAME({date})
    UNIX_TIMESTAMP({date})
    TIME({either}); HOUR({either}); MINUTE({either}); SECOND({either}); MICROSECOND({either}); TIME_TO_SEC({either})
    WEEK({date}, {count}); YEARWEEK({date}, {count}); ADDDATE({date}, {count}); SUBDATE({date}, {count})
    DATE_ADD({either}, INTERVAL {count} {unit}); DATE_SUB({either}, INTERVAL {count} {unit})
    ADDTIME({either}, {time}); SUBTIME({either}, {time})
    FROM_DAYS({number}); FROM_UNIXTIME({number}); SEC_TO_TIME({number})
    DATEDIFF({date}, {date}); TIMEDIFF({either}, {either}); TIMESTAMP({date}, {time}); EXTRACT({unit} FROM {either})
    TIMESTAMPDIFF({unit}, {date}, {date}); TIMESTAMPADD({unit}, {count}, {date}); MAKEDATE({2024|70|0}, {count})
    DATE_FORMAT({date}, {format}); TIME_FORMAT({time}, {format}); STR_TO_DATE({either}, {format})
    CONVERT_TZ({date}, '+00:00', '+05:30'); CAST({either} AS {DATE|DATETIME|DATETIME(3)|TIME|TIME(6)})
    {either} {+|-} INTERVAL {amount} {compound}; EXTRACT({compound} FROM {either})
    MAKETIME({count}, {count}, {count}); PERIOD_ADD({period}, {count!}); PERIOD_DIFF({period}, {period})
    GET_FORMAT({DATE|TIME|DATETIME|TIMESTAMP}, {standard}); STR_TO_DATE({either}, GET_FORMAT({DATE|TIME}, {standard}))
    STR_TO_DATE({formatted}); FROM_UNIXTIME({number}, {format}); CAST({count} AS YEAR)
    {TIME|HOUR|DATE|UNIX_TIMESTAMP}({date!} + INTERVAL 1 {DAY|HOUR}); {typed} {+ 0|- 0.5|* 1e0}; COALESCE({either})
    {typed} {=|<|>=} {either}; {typed} IN ({either}, {either}); {GREATEST|LEAST}({typed}, {either})
    ?NOW(); ?CURRENT_TIMESTAMP(); ?LOCALTIME(); ?LOCALTIMESTAMP(); ?SYSDATE(); ?UTC_TIMESTAMP(); ?CURDATE()
    ?CURRENT_DATE(); ?UTC_DATE(); ?UTC_TIME(); ?CURTIME(); ?CURRENT_TIME()
""")

POOLS: dict[str, list[str]] = {
    "either": listed("""
        {date}; {time}
    """),
    "unit": listed("""
        MICROSECOND; SECOND; MINUTE; HOUR; DAY; WEEK; MONTH; QUARTER; YEAR
    """),
    "compound": listed("""
        SECOND_MICROSECOND; MINUTE_MICROSECOND; MINUTE_SECOND; HOUR_MICROSECOND; HOUR_SECOND; HOUR_MINUTE
        DAY_MICROSECOND; DAY_SECOND; DAY_MINUTE; DAY_HOUR; YEAR_MONTH
    """),
    "amount": listed("{count}; '1:30'; '-2 3'; '1 2:3:4'; '4:5:6.07'; 1.50"),
    "period": listed("202401; 199912; 7001; 6912; '2403'; 202413; {count!}"),
    "standard": listed("'USA'; 'jis'; 'ISO'; 'EUR'; 'INTERNAL'; 'other'; NULL"),
    "typed": listed("c_date; c_moment; c_milli; c_stamp; c_time; c_micro; TIME '838:59:59'; DATE '2024-06-01'"),
    "formatted": listed("""
        '{2021|2024}-{0|1|10|53} {Friday|sun|T}', '{%X-%V|%x-%v|%Y-%U|%Y-%u|%Y-%v|%X-%v} {%W|%a}'
        '2023 {1|52} {0|5|7}', '%Y {%u|%U} %w'; '2024--03.08', '%Y%.%m%.%d'; 'week12 24 {60|366|400}', '%@%# %Y %j'
        '{0|7|12|13}:05 {am|PM|}', '{%h|%H}:%i %p'; '{3rd|31st} {Sep|September|Ju} 99', '%D {%M|%b} %y'
        '3 4:5.06', '%d %k:%i{.%f|}'; {date!}, IF(c_tiny, '%Y-%m-%d', '%Y-%m-%d %T')
    """),
    "format": listed("""
        '%Y-%m-%d'; '%Y-%m-%d %H:%i:%s'; '%T.%f'; '%W %D %M %y'; '%X-%V %j'; '%r'
    """),
}
