//! What a statement becomes: the plan between the grammar and the session that runs it.

use std::sync::Arc;

use tidegate_mysql_functions::convert::{self, from_bytes, leading_number, numeric};
use tidegate_mysql_functions::dates::Moment as Instant;
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::fit::Fit;
use tidegate_mysql_functions::parse_date::Parsed;
use tidegate_mysql_functions::time_arguments::{
    compared_in_write, compared_moment, compared_time, is_comparable_date,
};
use tidegate_mysql_functions::{from_myisam, read_date};
use tidegate_sql::statement_options::StatementOptions;
use tidegate_sql::value::Value;

use super::column_limits;
use super::definition::Table;
pub use super::definitions::Definitions;
pub use super::error::MysqlError;
use super::role::Role;

/// What a session does for one statement.
#[derive(Debug, Clone)]
pub enum Plan {
    /// Steps for the engine; several run in one transaction.
    Run(Vec<Step>),
    /// The server answers without the engine.
    Rows {
        /// The result's columns.
        columns: Vec<Column>,
        /// Its rows, one value a column.
        rows: Vec<Vec<Value>>,
    },
    /// The session gets or loses temporary tables.
    Temporary(Temporary),
    /// Accepted without effect.
    Nothing,
    /// Refused by name.
    Refuse(MysqlError),
}

/// A change of a session's temporary tables.
#[derive(Debug, Clone)]
pub enum Temporary {
    /// One more, still under the name that its client gave it.
    Create(Box<Table>),
    /// Some less.
    Drop {
        /// Their names in the engine.
        stored: Vec<String>,
        /// To be taken first. DROP TEMPORARY TABLE has none, because it must not commit.
        steps: Vec<Step>,
    },
}

/// One statement for the engine.
#[derive(Debug, Clone)]
pub struct Step {
    /// SQLite's text, with `?1`, `?2` … for `parameters`.
    pub sql: String,
    /// What to bind, in order. Values come from [`Parameter::value`].
    pub parameters: Vec<Parameter>,
    /// What the client sees of it.
    pub answers: Answers,
    /// It fails without harm: what it does may have been done already.
    pub ignores_errors: bool,
    /// The statement changes tables: definitions are read anew after it, and a transaction that is open
    /// is committed before it.
    pub is_ddl: bool,
    /// An error when it gives a row: the one that its first value spells for [`MysqlError::from_engine`], or else that of
    /// `foreign_key_check` before the end of a rebuild.
    pub must_be_empty: bool,
    /// Where it runs.
    pub place: Place,
    /// What the session does with its result. Most steps have no role.
    pub role: Option<Role>,
    /// Its index hints and its locks. The session adds the options that differ from run to run.
    pub options: StatementOptions,
}

/// Where a step runs, beside the transaction that holds the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// Before it begins.
    Before,
    /// In it.
    Inside,
    /// When it has ended, whatever became of it: what `Before` has set is set back.
    After,
}

/// The escape character of a LIKE.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Escape {
    /// That of the n-th parameter.
    Given(usize),
    /// This one, or none.
    Written(Option<char>),
}

/// What is bound to one parameter of a step.
#[derive(Debug, Clone, PartialEq)]
pub enum Parameter {
    /// The n-th of the statement, counted from zero.
    Given(usize),
    /// The same as the number that its text begins with.
    Number(usize),
    /// The same in the form of the dates with which it is compared.
    Moment {
        /// The parameter.
        given: usize,
        /// The digits behind the second, which a day lacks.
        digits: Option<u8>,
        /// In a write, the modes that forbid zeros in a date.
        zero_modes: Option<u8>,
    },
    /// The number 1, or error 1525 if the n-th parameter is no date under these modes.
    IsDate(usize, u8),
    /// The n-th, which is a boolean search of MyISAM, in InnoDB's syntax.
    MyIsamSearch(usize),
    /// The n-th as a time of day.
    Span(usize),
    /// The same, made fit for the column that it goes into.
    Fitted(usize, Arc<Fit>),
    /// One end of the range of an index that holds the matches of a LIKE.
    Bound {
        /// The parameter that is the pattern.
        pattern: usize,
        /// Its escape character.
        escape: Escape,
        /// What the index holds.
        order: tidegate_mysql_functions::prefixes::Order,
        /// The upper end.
        is_end: bool,
    },
    /// A value of the translation's own.
    Value(Value),
    /// The time of the statement in the session's zone: text with this many digits behind the second.
    Now(u8),
    /// The same in UTC.
    UtcNow(u8),
    /// The day of the statement in the session's zone.
    Today,
    /// The time of day in the session's zone.
    TimeOfDay,
    /// Seconds since 1970.
    UnixNow,
    /// Seconds that the session's zone is ahead of UTC.
    Zone,
    /// `LAST_INSERT_ID()`.
    LastId,
    /// `CONNECTION_ID()`.
    ConnectionId,
    /// `CURRENT_USER()`.
    User,
    /// `ROW_COUNT()`.
    RowCount,
    /// `FOUND_ROWS()`.
    FoundRows,
    /// A UUID of its own for each run.
    Uuid,
    /// What an earlier step kept, counted from zero.
    Kept(usize),
}

/// What a string holds, where that changes the plan: the engine stops at NUL in places, and reads blobs as UTF-8.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Content {
    /// UTF-8 without NUL, or no string.
    Plain,
    /// UTF-8 with NUL.
    WithNul,
    /// Any bytes.
    Bytes,
    /// Bytes of a session in latin1: its text, or data for a binary column.
    Latin1,
    /// A pattern of LIKE that begins with a wildcard.
    Unanchored,
    /// An integer of at most 15 digits.
    Integer,
    /// A longer one.
    LongInteger,
    /// A floating-point number.
    Double,
    /// Plain text with so many digits behind its point, which a date function reads.
    Fraction(u8),
    /// Plain text that as the format of STR_TO_DATE gives this type.
    Format(Parsed),
    /// A time that ends with an offset, with its digits behind the second, in a session outside UTC.
    WithOffset(u8),
    /// A number of the statement's text, with at most so many digits in front of its point, and so many behind it. It
    /// is an integer, or with a fraction a text.
    Number {
        /// The bound for its digits in front of the point.
        whole: u8,
        /// Its digits behind the point.
        scale: u8,
    },
    /// The text of such a number of any scale, or NULL, as a whole cell behind VALUES.
    Digits,
    /// An integer above zero, of at most 15 digits.
    Positive,
}

impl Content {
    /// Of a parameter.
    pub fn of(value: &Value) -> Self {
        let text = match value {
            Value::Text(text) => Ok(text.as_str()),
            Value::Blob(bytes) => std::str::from_utf8(bytes),
            _ => Ok(""),
        };
        match text {
            Ok(text) if text.contains('\0') => Self::WithNul,
            Ok(_) => Self::Plain,
            Err(_) => Self::Bytes,
        }
    }
}

/// What a session knows when it runs a plan.
#[derive(Debug, Clone, Copy)]
pub struct Moment<'a> {
    /// Microseconds since 1970, in UTC.
    pub now_us: i64,
    /// Seconds that the session's time zone is ahead of UTC.
    pub zone_s: i32,
    /// The first id that the session's last INSERT made.
    pub last_id: i64,
    /// Rows that the last statement changed; -1 after one that gave rows.
    pub row_count: i64,
    /// Rows of the last SELECT, without its LIMIT when it asked for that.
    pub found_rows: i64,
    /// The connection's number.
    pub connection: u32,
    /// `name@host`.
    pub user: &'a str,
    /// Values that earlier steps of the plan kept ([`Answers::Keep`]).
    pub kept: &'a [Value],
}

/// What of a step the client sees.
#[derive(Debug, Clone)]
pub enum Answers {
    /// Rows, with columns as MySQL types them.
    Rows(Vec<Column>),
    /// Rows as the engine names and types them.
    RowsAsTheyCome,
    /// How many rows were changed; the counts of several steps add up.
    Count,
    /// The same, of a table that numbers its rows: see [`Answers::has_made_ids`].
    Inserted {
        /// The table made the ids.
        generates: bool,
        /// Not when this parameter is a number other than 0.
        unless_given: Option<usize>,
    },
    /// A row for each that was written: 0 if it counts once, 1 if an upsert changed it, 2 if an upsert left it as
    /// it was, NULL if an earlier step has counted it. Then its id if the table numbers them, then 1 if that id
    /// was given. With `LAST_INSERT_ID(x)` in its update, x follows, and 3 is a row that stays as it was and is not
    /// counted. Within is what an INSERT of them would answer.
    Upserted(Box<Answers>),
    /// The number in its only row is what `FOUND_ROWS()` answers next.
    FoundRows,
    /// The value in its only row is for [`Parameter::Kept`] of later steps.
    Keep,
    /// Nothing.
    Nothing,
}

/// A column of a result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    /// Its name or alias.
    pub name: String,
    /// Its type.
    pub kind: ColumnKind,
    /// The table's alias; empty for expressions.
    pub table: String,
    /// The table's own name; empty for expressions.
    pub original_table: String,
    /// The column's own name; empty for expressions.
    pub original_name: String,
}

/// A type as the wire says it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ColumnKind {
    /// One of [`wire`].
    pub wire: u8,
    /// Characters that it needs at most, in bytes.
    pub length: u32,
    /// Digits behind the point, which DECIMAL prints always; 31 for doubles, which print what they have.
    pub decimals: u8,
    /// Of [`flags`].
    pub flags: u16,
    /// Number of the collation: 255 for text, 63 for bytes and numbers. A column in another character set has its
    /// [number](crate::introducer::Introducer::number), though its text is UTF-8 too.
    pub charset: u16,
}

impl ColumnKind {
    /// True for a YEAR(2).
    pub fn is_short_year(&self) -> bool {
        self.wire == wire::YEAR && self.length == 2
    }

    /// The characters that a ZEROFILL number prints as.
    pub fn filled_width(&self) -> Option<u32> {
        // The length of a DECIMAL counts a sign and a point.
        let unused = u32::from(self.wire == wire::DECIMAL) * (1 + u32::from(self.decimals == 0));
        (self.flags & flags::ZEROFILL != 0).then(|| self.length.saturating_sub(unused).min(255))
    }
}

/// Numbers of the wire's types.
pub mod wire {
    pub const TINY: u8 = 1;
    pub const SHORT: u8 = 2;
    pub const LONG: u8 = 3;
    pub const FLOAT: u8 = 4;
    pub const DOUBLE: u8 = 5;
    pub const NULL: u8 = 6;
    pub const TIMESTAMP: u8 = 7;
    pub const LONGLONG: u8 = 8;
    pub const INT24: u8 = 9;
    pub const DATE: u8 = 10;
    pub const TIME: u8 = 11;
    pub const DATETIME: u8 = 12;
    pub const YEAR: u8 = 13;
    pub const BIT: u8 = 16;
    pub const JSON: u8 = 245;
    pub const DECIMAL: u8 = 246;
    pub const BLOB: u8 = 252;
    pub const VAR_STRING: u8 = 253;
    pub const STRING: u8 = 254;
    pub const GEOMETRY: u8 = 255;
}

/// What the wire says of a column beside its type.
pub mod flags {
    pub const NOT_NULL: u16 = 1;
    pub const PRIMARY_KEY: u16 = 2;
    pub const UNIQUE_KEY: u16 = 4;
    pub const MULTIPLE_KEY: u16 = 8;
    pub const BLOB: u16 = 16;
    pub const UNSIGNED: u16 = 32;
    pub const ZEROFILL: u16 = 64;
    pub const BINARY: u16 = 128;
    pub const ENUM: u16 = 256;
    pub const AUTO_INCREMENT: u16 = 512;
    pub const TIMESTAMP: u16 = 1024;
    pub const SET: u16 = 2048;
    pub const NO_DEFAULT: u16 = 4096;
    pub const NUMERIC: u16 = 32768;
}

/// The flags of `sql_mode` that change what a statement means.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Modes {
    /// STRICT_TRANS_TABLES or STRICT_ALL_TABLES: a value that does not fit is an error.
    pub strict: bool,
    /// ANSI_QUOTES: `"x"` is a name.
    pub ansi_quotes: bool,
    /// PIPES_AS_CONCAT.
    pub pipes_as_concat: bool,
    /// NO_AUTO_VALUE_ON_ZERO.
    pub no_auto_value_on_zero: bool,
    /// ONLY_FULL_GROUP_BY.
    pub only_full_group_by: bool,
    /// NO_ZERO_DATE.
    pub no_zero_date: bool,
    /// NO_ZERO_IN_DATE.
    pub no_zero_in_date: bool,
    /// ERROR_FOR_DIVISION_BY_ZERO.
    pub division_errors: bool,
}

/// What a translation depends on. A plan may be kept as long as all of it stays the same.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// The only database there is.
    pub database: &'a str,
    /// The session's `sql_mode`.
    pub modes: Modes,
    /// The client asked for matched rows instead of changed ones (CLIENT_FOUND_ROWS).
    pub found_rows: bool,
    /// The session's `foreign_key_checks`.
    pub foreign_key_checks: bool,
    /// Which of the parameters are numbers; a missing one is text.
    pub numbers: &'a [bool],
    /// The session's variables, for SHOW VARIABLES: names in lower case with their values. Names with a
    /// capital are for SHOW STATUS.
    pub variables: &'a [(String, String)],
    /// The tables.
    pub definitions: &'a Definitions,
}

impl Modes {
    /// What MySQL 8 begins with.
    pub const DEFAULT: Self = Self {
        strict: true,
        ansi_quotes: false,
        pipes_as_concat: false,
        no_auto_value_on_zero: false,
        only_full_group_by: true,
        no_zero_date: true,
        no_zero_in_date: true,
        division_errors: true,
    };

    /// Reads the value of `sql_mode`.
    pub fn read(text: &str) -> Self {
        let has = |name: &str| text.split(',').any(|m| m.trim().eq_ignore_ascii_case(name));
        let ansi = has("ANSI");
        let traditional = has("TRADITIONAL");
        Self {
            strict: traditional || has("STRICT_TRANS_TABLES") || has("STRICT_ALL_TABLES"),
            ansi_quotes: ansi || has("ANSI_QUOTES"),
            pipes_as_concat: ansi || has("PIPES_AS_CONCAT"),
            no_auto_value_on_zero: has("NO_AUTO_VALUE_ON_ZERO"),
            only_full_group_by: ansi || has("ONLY_FULL_GROUP_BY"),
            no_zero_date: traditional || has("NO_ZERO_DATE"),
            no_zero_in_date: traditional || has("NO_ZERO_IN_DATE"),
            division_errors: traditional || has("ERROR_FOR_DIVISION_BY_ZERO"),
        }
    }
}

impl Answers {
    /// Whether the table made the ids. If so, the engine's `last_insert_rowid` is the last of them, the first is
    /// as many rows before it, and that one is LAST_INSERT_ID from now on. If not, the client is told the
    /// last one in the OK packet only.
    pub fn has_made_ids(&self, given: &[Value]) -> bool {
        match self {
            Self::Inserted {
                generates,
                unless_given: None,
            } => *generates,
            Self::Inserted {
                unless_given: Some(n),
                ..
            } => match given.get(*n) {
                None | Some(Value::Null | Value::Integer(0)) => true,
                Some(Value::Text(text)) => leading_number(text).0 == Value::Integer(0),
                Some(_) => false,
            },
            _ => false,
        }
    }
}

impl Parameter {
    /// What to bind. `given` are the statement's parameters.
    pub fn value(&self, given: &[Value], moment: &Moment<'_>) -> Result<Value, MysqlError> {
        // Equal bytes are equal values, however the client has sent them.
        let of = |n: &usize| match given.get(*n) {
            Some(Value::Blob(bytes)) => from_bytes(bytes.clone()),
            known => known.cloned().unwrap_or(Value::Null),
        };
        let now = |zone_s: i32| {
            let micros = moment.now_us + i64::from(zone_s) * 1_000_000;
            Instant::from_micros(micros).unwrap_or_default()
        };
        Ok(match self {
            Self::Given(n) => of(n),
            Self::Number(n) => numeric(&of(n)),
            Self::Moment {
                given,
                digits,
                zero_modes,
            } => as_moment(of(given), *digits, *zero_modes),
            Self::IsDate(n, zero_modes) => match of(n) {
                value if !is_comparable_date(&value, *zero_modes) => {
                    let given = value.as_text().unwrap_or_default();
                    let message = format!("Incorrect DATETIME value: '{given:.128}'");
                    return Err(MysqlError::of(errors::WRONG_VALUE, message));
                }
                _ => Value::Integer(1),
            },
            Self::MyIsamSearch(n) => {
                convert::text(&of(n)).map_or(Value::Null, |it| from_myisam(&it).into())
            }
            Self::Span(n) => match of(n) {
                Value::Null => Value::Null,
                value => as_time(&value),
            },
            Self::Fitted(n, fit) => fit
                .apply_to_double(of(n))
                .map_err(|misfit| column_limits::refusal(&misfit))?,
            Self::Bound {
                pattern,
                escape,
                order,
                is_end,
            } => {
                let escape = match escape {
                    Escape::Given(n) => convert::text(&of(n)).and_then(|it| it.chars().next()),
                    Escape::Written(escape) => *escape,
                };
                convert::text(&of(pattern)).map_or(Value::Null, |pattern| {
                    let [start, end] = order.range(&pattern, escape);
                    if *is_end { end } else { start }
                })
            }
            Self::Value(value) => value.clone(),
            // Cut, not rounded: the time of a statement is never ahead of the clock.
            Self::Now(digits) => Value::Text(now(moment.zone_s).whole(usize::from(*digits))),
            Self::UtcNow(digits) => Value::Text(now(0).whole(usize::from(*digits))),
            Self::Today => Value::Text(now(moment.zone_s).date()),
            Self::TimeOfDay => Value::Text(now(moment.zone_s).time(0)),
            Self::UnixNow => Value::Integer(moment.now_us.div_euclid(1_000_000)),
            Self::Zone => Value::Integer(i64::from(moment.zone_s)),
            Self::LastId => Value::Integer(moment.last_id),
            Self::ConnectionId => Value::Integer(i64::from(moment.connection)),
            Self::User => Value::from(moment.user),
            Self::RowCount => Value::Integer(moment.row_count),
            Self::FoundRows => Value::Integer(moment.found_rows),
            Self::Kept(n) => moment.kept.get(*n).cloned().unwrap_or(Value::Null),
            Self::Uuid => Value::Text(uuid()?),
        })
    }
}

/// A value that is compared with days or moments, in the form that they are stored in. What is none counts as
/// the zero date.
fn as_moment(value: Value, digits: Option<u8>, zero_modes: Option<u8>) -> Value {
    if value == Value::Null {
        return value;
    }
    let moment = match zero_modes {
        Some(modes) => compared_in_write(&value, modes),
        None => compared_moment(&value),
    };
    Value::Text(moment.comparable(digits.map(usize::from)))
}

/// Returns a value that is compared with times. MySQL compares a string that is no time as a string, so it equals none.
fn as_time(value: &Value) -> Value {
    let time = compared_time(value);
    match value.as_text().filter(|_| read_date::span(value).is_none()) {
        Some(text) if text < "0" => Value::Integer(i64::MIN / 2),
        Some(_) => Value::Integer(i64::MAX / 2),
        None => Value::Text(time),
    }
}

/// A random one (version 4).
fn uuid() -> Result<String, MysqlError> {
    let mut bytes = [0_u8; 16];
    getrandom::fill(&mut bytes).map_err(|error| {
        MysqlError::of(
            errors::UNKNOWN_ERROR,
            format!("cannot generate random numbers: {error}"),
        )
    })?;
    bytes[6] = bytes[6] & 0x0F | 0x40;
    bytes[8] = bytes[8] & 0x3F | 0x80;
    let hex = hex::encode(bytes);
    let parts = [
        &hex[..8],
        &hex[8..12],
        &hex[12..16],
        &hex[16..20],
        &hex[20..],
    ];
    Ok(parts.join("-"))
}

/// 1049
pub fn unknown_database(name: &str) -> MysqlError {
    MysqlError::of(errors::BAD_DB, format!("Unknown database '{name}'"))
}

/// 1146
pub fn unknown_table(database: &str, name: &str) -> MysqlError {
    let message = format!("Table '{database}.{name}' doesn't exist");
    MysqlError::of(errors::NO_SUCH_TABLE, message)
}
