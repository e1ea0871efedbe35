//! Date functions whose arguments are plain values.

use Class::{Date, Decimal, Integer, Moment, Text, Time};
use tidegate_mysql_functions::parse_date::Parsed;
use tidegate_mysql_functions::read_date::COMPARED;
use tidegate_mysql_functions::time_arguments::NO_ZERO_DATE;
use tidegate_mysql_functions::zones::Zone;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::time_contents::Asked;
use tidegate_mysql_schema::types::{Content, MysqlError, Parameter};

use super::Translator;
use super::calls::wrong_count;
use super::convert::compared_as;
use super::date_arguments::{AS_NEEDED, seconds};
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::Typed;
use super::value_type::Type;

/// Those that are one call of `mysql_NAME`. An argument is a `d`ate, a `t`ime, an `i`nteger or a `s`tring.
const PLAIN: &[(&str, &str, Class)] = &[
    ("date_format", "ds", Text),
    ("datediff", "dd", Integer),
    ("day", "d", Integer),
    ("dayname", "d", Text),
    ("dayofweek", "d", Integer),
    ("dayofyear", "d", Integer),
    ("from_days", "i", Date),
    ("hour", "t", Integer),
    ("last_day", "d", Date),
    ("makedate", "ii", Date),
    ("microsecond", "t", Integer),
    ("minute", "t", Integer),
    ("month", "d", Integer),
    ("monthname", "d", Text),
    ("period_add", "ii", Integer),
    ("period_diff", "ii", Integer),
    ("quarter", "d", Integer),
    ("second", "t", Integer),
    ("time_format", "ts", Text),
    ("to_days", "d", Integer),
    ("to_seconds", "d", Integer),
    ("week", "d", Integer),
    ("week", "di", Integer),
    ("weekday", "d", Integer),
    ("year", "d", Integer),
    ("yearweek", "d", Integer),
    ("yearweek", "di", Integer),
];

/// These functions have a value for a date with zeros.
const READ_ZEROS: [&str; 6] = [
    "date_format",
    "day",
    "month",
    "monthname",
    "quarter",
    "year",
];

/// The others.
const TYPED: &str = "addtime convert_tz date dayofmonth from_unixtime maketime sec_to_time str_to_date subtime time \
    time_to_sec timediff timestamp unix_timestamp weekofyear";

/// With more digits behind the point, the seconds since 1970 do not fit a double.
const UNIX_DOUBLE_DIGITS: u8 = 4;

impl Translator<'_> {
    /// `None` for the name of another function.
    pub(super) fn date_call(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Option<Typed>, MysqlError> {
        if matches!(name, "greatest" | "least") && args.len() > 1 {
            if let Some(time) = args.iter().find(|arg| arg.class.is_time())
                && let Some(year) = args.iter().find(|arg| arg.is_year())
            {
                compared_as(time, year)?;
            }
            return Ok(self.extreme_time(if name == "least" { "min" } else { "max" }, args));
        }
        if !PLAIN
            .iter()
            .map(|row| row.0)
            .chain(TYPED.split(' '))
            .any(|known| known == name)
        {
            return Ok(None);
        }
        Ok(Some(match (name, args) {
            ("dayofmonth", [_]) => self.plain_date_call("day", args)?,
            ("weekofyear", [day]) => {
                self.plain_date_call("week", &[day.clone(), Typed::new("3", Integer)])?
            }
            ("date", [value]) => self.cast_value(value, Type::of(Date)),
            ("time", [value]) => {
                self.timed_like(name, &[self.time_argument(value)], Time, (&[value], 0))
            }
            ("timestamp", [value]) => self.timestamp(value),
            ("addtime" | "subtime" | "timestamp", [start, time]) => {
                self.add_time(name, start, time)
            }
            ("timediff", [a, b]) => {
                if a.class == Date || b.class == Date {
                    compared_as(a, b)?;
                }
                self.timediff(a, b)
            }
            ("sec_to_time", [count]) => self.timed_by(name, &[seconds(count)], count),
            ("maketime", [hour, minute, second]) => {
                let parts = [hour.count(), minute.count(), seconds(second)];
                self.timed_by(name, &parts, second)
            }
            ("time_to_sec", [time]) if self.site.is_in_definition() || self.site.is_key => {
                self.in_seconds(name, &[self.time_argument(time)], time)
            }
            ("time_to_sec", [time]) => {
                let seconds = compose("mysql_time_to_sec({})", &[&self.time_argument(time)]);
                Typed::new(seconds, Integer)
            }
            ("convert_tz", [moment, from, to]) => {
                let parts = [self.date_argument(moment), from.text(), to.text()];
                self.timed_like(name, &parts, Moment, (&[moment], 0))
            }
            ("str_to_date", [text, format]) => {
                self.str_to_date(text, format, self.parsed_by(format))
            }
            ("unix_timestamp", []) => Typed::new(self.bind(Parameter::UnixNow), Integer),
            ("unix_timestamp", [moment]) => self.unix_timestamp(moment),
            ("from_unixtime", [count]) => self.local_time(count),
            ("from_unixtime", [count, format]) => {
                let moment = self.local_time(count);
                self.plain_date_call("date_format", &[moment, format.clone()])?
            }
            ("date_format", [_, _, _]) => {
                return Err(MysqlError::unsupported("DATE_FORMAT() with a locale"));
            }
            _ => self.plain_date_call(name, args)?,
        }))
    }

    pub(super) fn plain_date_call(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Typed, MysqlError> {
        let row = PLAIN
            .iter()
            .find(|row| row.0 == name && row.1.len() == args.len());
        let (_, kinds, class) = row.ok_or_else(|| wrong_count(name))?;
        let parts = Vec::from_iter(kinds.chars().zip(args).map(|(kind, arg)| match kind {
            'd' if READ_ZEROS.contains(&name) => self.unless_zero_date(arg),
            'd' => self.date_argument(arg),
            't' => self.time_argument(arg),
            'i' if name.ends_with("week") => super::string_calls::bits_of(arg),
            'i' => arg.count(),
            _ => arg.text(),
        }));
        Ok(Typed::new(
            compose("mysql_{}({})", &[&name, &parts.joined(", ")]),
            *class,
        )
        .over(args))
    }

    /// GREATEST and LEAST, where one date or TIME makes such of the others.
    fn extreme_time(&mut self, function: &str, args: &[Typed]) -> Option<Typed> {
        let classes = args
            .iter()
            .map(|arg| arg.class)
            .filter(|class| class.is_time());
        let class = classes.reduce(|a, b| if a == b { a } else { Moment })?;
        let counted = Vec::from_iter(
            args.iter()
                .filter(|arg| arg.members.is_none() && !arg.is_hex),
        );
        let digits = counted.iter().map(|arg| self.time_digits(arg)).max()?;
        let all = Vec::from_iter(args.iter().map(|arg| self.among_times(arg, class)));
        let found = compose("{}({})", &[&function, &all.joined(", ")]);
        let are_typed = args.iter().all(|arg| arg.class.is_time());
        let modes = self.optional(if are_typed { 0 } else { self.zero_modes() });
        let computed = self.computed_digits(&counted, 0);
        Some(match class {
            Date => Typed::new(compose("mysql_date({}{})", &[&found, &modes]), Date),
            Time if digits == 0 => self.cast_value(&Typed::new(found, Decimal), Type::of(Time)),
            Time => self.timed_like("time", &[found], Time, (&counted, 0)),
            _ if digits == AS_NEEDED && computed.is_none() => {
                self.timed("moment", &[found], Moment, digits)
            }
            _ => {
                // A string that is no date counts as one with six digits.
                let strings = counted
                    .iter()
                    .filter(|arg| arg.is_string() && arg.is_constant());
                let unread = Vec::from_iter(
                    strings.map(|it| compose("WHEN mysql_date({}) IS NULL THEN 6", &[&it.sql])),
                );
                let mut shown = computed.unwrap_or_else(|| Sql::number(digits));
                if !unread.is_empty() {
                    shown = compose("CASE {} ELSE {} END", &[&unread.joined(" "), &shown]);
                }
                Typed::new(
                    compose("mysql_moment({}, {}{})", &[&found, &shown, &modes]),
                    Moment,
                )
                .with_decimals(digits % AS_NEEDED)
            }
        })
    }

    /// One of their arguments, in a form that sorts.
    fn among_times(&mut self, arg: &Typed, class: Class) -> Sql {
        let value = match (arg.class, class) {
            (Time, Time) => return arg.number(),
            (Class::Json, _) => arg.document_beside(arg),
            (_, Time) => self.time_argument(arg),
            _ => self.date_argument(arg),
        };
        match class {
            Time => self.timed("time", &[value], Time, 6).number(),
            _ => compose("mysql_moment({}, {})", &[&value, &COMPARED]),
        }
    }

    fn timestamp(&mut self, value: &Typed) -> Typed {
        self.reads_as_date(value);
        match self.time_digits(value) {
            _ if value.class == Moment => self.one_of(&[value], |_| value.operand()),
            AS_NEEDED => {
                let date = self.date_argument(value);
                self.timed_like("moment", &[date], Moment, (&[value], 0))
            }
            digits => {
                let mut to = Type::of(Moment);
                to.kind.decimals = digits;
                self.cast_value(value, to)
            }
        }
    }

    /// `CAST(value AS YEAR)`
    pub(super) fn as_year(&mut self, value: &Typed) -> Typed {
        let sql = match value.class {
            Date | Moment | Time => compose(
                "mysql_as_year(mysql_year({}))",
                &[&self.date_argument(value)],
            ),
            Text | Class::Bytes if value.members.is_none() && !value.is_hex => {
                compose("mysql_as_year({})", &[&value.sql])
            }
            _ => compose("mysql_as_year({})", &[&value.count()]),
        };
        Typed::new(sql, Integer).over([value])
    }

    fn add_time(&mut self, name: &str, start: &Typed, time: &Typed) -> Typed {
        let digits = self.time_digits(start).max(self.time_digits(time));
        let (given, is_number) = (
            [start, time],
            matches!(start.class, Integer | Decimal) && !start.is_year(),
        );
        let (start, class) = match start.class {
            _ if name == "timestamp" => (
                compose("mysql_moment({})", &[&self.date_argument(start)]),
                Moment,
            ),
            Date | Moment => (self.time_argument(start), Moment),
            Time => (start.operand(), Time),
            _ => (self.time_argument(start), Text),
        };
        let time = self.time_argument(time);
        let (function, time) = match name {
            "subtime" if !self.site.is_in_schema => (name, time),
            "subtime" => (
                "addtime",
                compose("mysql_timediff('00:00:00', {})", &[&time]),
            ),
            _ => ("addtime", time),
        };
        if class != Text || self.site.is_in_schema {
            return self.timed_like(function, &[start, time], class, (&given, 0));
        }
        // A string is computed with six digits, and drops them if they are zeros.
        let is_fixed = is_number && digits != AS_NEEDED;
        let mut made = self.timed(
            function,
            &[start, time, Sql::number(if is_fixed { digits } else { 6 })],
            Text,
            digits,
        );
        // Beside an ENUM or a SET, MariaDB too ends the range at a whole second.
        if given[0].members.is_some() && self.time_digits(given[1]) == 0 {
            made.sql = compose("replace({}, '838:59:59.999999', '838:59:59')", &[&made.sql]);
        }
        if !is_fixed {
            made.sql = compose("replace({}, '.000000', '')", &[&made.sql]);
        }
        made
    }

    fn timediff(&self, a: &Typed, b: &Typed) -> Typed {
        // A DATE has no distance from a DATETIME. As a number it stays only a day.
        let sides = [a, b].map(|side| {
            match side.class == Date && a.class != b.class && !a.holds_time && !b.holds_time {
                true => side.number(),
                false => self.time_argument(side),
            }
        });
        let mut made = self.timed_like("timediff", &sides, Time, (&[a, b], 0));
        made.is_rounded = a.is_year() || b.is_year();
        made
    }

    /// A call that gives the seconds of `time`, with its digits.
    fn in_seconds(&self, function: &str, args: &[Sql], time: &Typed) -> Typed {
        let digits = if time.members.is_some() {
            AS_NEEDED
        } else {
            self.time_digits(time)
        };
        let sql = compose(
            "mysql_{}({}{})",
            &[&function, &args.joined(", "), &self.optional(digits)],
        );
        match digits {
            0 => Typed::new(sql, Integer),
            AS_NEEDED if let Some(digits) = self.computed_digits(&[time], 0) => {
                self.number_of_time(sql, digits)
            }
            AS_NEEDED => Typed::new(compose("mysql_number({})", &[&sql]), Class::Double),
            _ if self.site.is_in_schema => Typed::new(sql, Decimal).with_decimals(digits),
            1..=UNIX_DOUBLE_DIGITS => Typed::of_digits(sql, digits),
            _ => Typed::of_digits(sql.marked(Trait::Wide), digits),
        }
    }

    fn zone_argument(&mut self) -> Sql {
        match self.zone() {
            Some((name, Zone::Named(_))) => name,
            _ => self.bind(Parameter::Zone),
        }
    }

    fn unix_timestamp(&mut self, moment: &Typed) -> Typed {
        let args = match self.in_utc(&moment.sql).filter(|_| moment.is_day()) {
            Some(utc) => [utc, Sql::number(0)],
            // What is no date gives 0.
            None if !moment.class.is_time()
                && moment.is_repeatable()
                && !self.is_in_definition() =>
            {
                [
                    compose(
                        "coalesce(mysql_moment({}, 6, {}), 0 * length({}))",
                        &[
                            &self.date_argument(moment),
                            &(self.zero_modes() & NO_ZERO_DATE),
                            &moment.sql,
                        ],
                    ),
                    self.zone_argument(),
                ]
            }
            None if moment.is_string() && self.zero_modes() > 0 && !self.site.is_in_schema => [
                compose(
                    "mysql_moment({}, 6, {})",
                    &[&self.date_argument(moment), &self.zero_modes()],
                ),
                self.zone_argument(),
            ],
            None => [self.date_argument(moment), self.zone_argument()],
        };
        self.in_seconds("unix", &args, moment)
    }

    /// FROM_UNIXTIME. A string or a double gives six digits, but in a definition only those that its value needs.
    fn local_time(&mut self, count: &Typed) -> Typed {
        let has_six = (count.is_string() || count.class == Class::Double)
            && !count.is_hex
            && !self.is_in_definition();
        let digits = match self.time_digits(count) {
            _ if has_six => 6,
            1.. if count.class != Decimal && !count.class.is_time() => AS_NEEDED,
            digits => digits,
        };
        // No integer is too long to be read, as its digits would be. A blob sorts behind all numbers.
        let seconds = match count.class == Integer && count.may_be_digits() {
            true => compose("min({}, {})", &[&count.sql, &i64::MAX]),
            false => seconds(count),
        };
        let mut args = vec![seconds, self.zone_argument()];
        if count.sql.as_open_scale().is_some() {
            return self.timed_like("from_unix", &args, Moment, (&[count], 0));
        }
        if (digits == AS_NEEDED || count.is_string()) && !has_six && !self.site.is_in_schema {
            args.push(Sql::number(-1));
        }
        let mut made = self.timed("from_unix", &args, Moment, digits);
        made.is_rounded = true;
        made
    }

    /// The type that a format gives STR_TO_DATE, if the plan knows the format.
    fn parsed_by(&self, format: &Typed) -> Option<Parsed> {
        match self.content_of(format, Asked::Format) {
            Some(Content::Format(parsed)) => Some(parsed),
            _ => self.written_text(format).map(Parsed::by),
        }
    }

    pub(super) fn str_to_date(
        &self,
        text: &Typed,
        format: &Typed,
        parsed: Option<Parsed>,
    ) -> Typed {
        let (class, digits) = match parsed {
            Some(Parsed::Date) => (Date, 0),
            Some(Parsed::Time(digits)) => (Time, digits),
            Some(Parsed::Moment(digits)) => (Moment, digits),
            // The text of a computed constant's result shows which type it has.
            None if format.is_constant() => (Text, AS_NEEDED),
            None => (Moment, 6),
        };
        let last = match parsed.is_none() && class == Moment && !self.site.is_in_schema {
            true => compose(", {}, 1", &[&self.zero_modes()]),
            false => self.optional(self.zero_modes()),
        };
        let mut sql = compose(
            "mysql_str_to_date({}, {}{})",
            &[
                &text.clone().with_bits_as_bytes().text(),
                &format.text(),
                &last,
            ],
        );
        if self.site.is_in_schema && self.zero_modes() > 0 && text.is_repeatable() {
            sql = compose(
                "(CASE WHEN instr({value}, '-00') = 0 THEN {value} END)",
                &[&sql],
            );
        }
        let mut made = Typed::new(sql, class).with_decimals(digits);
        made.holds_time = class == Text;
        made.is_parsed_time = class == Text;
        made.over([text, format])
    }
}
