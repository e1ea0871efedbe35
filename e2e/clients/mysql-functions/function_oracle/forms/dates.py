"""Dates and times."""

from ..calls import Difference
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
    "format": listed("""
        '%Y-%m-%d'; '%Y-%m-%d %H:%i:%s'; '%T.%f'; '%W %D %M %y'; '%X-%V %j'; '%r'
    """),
}


def excuse(found: Difference) -> str | None:
    return None
