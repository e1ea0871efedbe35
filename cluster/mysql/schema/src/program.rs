//! Triggers, procedures and functions, as their rows in `mysql_schema` hold them (ADR 389).
//!
//! A row's text has one line `key 'value'` for each property. A trigger's first line names its table.

mod declaration;
pub mod header;

use tidegate_mysql_functions::errors;

use crate::column_type::quote_text;
use crate::definition::ColumnDefinition;
use crate::error::MysqlError;
use crate::quoting::unquoted;

pub use declaration::{declared, type_text};

/// The name of a program's row begins with this text. The engine allows no table such a name.
pub const ROW_PREFIX: &str = "sqlite_program ";

/// The largest size of a body.
pub const BODY_BYTES_MAX: usize = 1 << 20;

macro_rules! keywords {
    ($(#[$doc:meta])* $name:ident, $count:literal: $($variant:ident $word:literal)*) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum $name {
            $(#[doc = $word] $variant,)*
        }

        impl $name {
            /// All values, in their order.
            pub const ALL: [Self; $count] = [$(Self::$variant),*];

            /// Returns the keyword in capitals.
            pub fn word(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)*
                }
            }

            /// Returns the value that a keyword in capitals stands for.
            pub fn of(word: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|it| it.word() == word)
            }
        }
    };
}

keywords! {
    /// The kind of a program. Each kind has names of its own.
    Kind, 3: Trigger "TRIGGER" Procedure "PROCEDURE" Function "FUNCTION"
}
keywords! {
    /// Whether a trigger runs before or after its row is written.
    Timing, 2: Before "BEFORE" After "AFTER"
}
keywords! {
    /// The change of a row that fires a trigger.
    Event, 3: Insert "INSERT" Update "UPDATE" Delete "DELETE"
}
keywords! {
    /// The direction in which a parameter passes its value.
    Mode, 3: In "IN" Out "OUT" InOut "INOUT"
}

/// When a trigger runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trigger {
    /// The stored name of its table.
    pub table: String,
    /// BEFORE or AFTER.
    pub timing: Timing,
    /// The change that fires it.
    pub event: Event,
    /// Its place among the table's triggers of this timing and event, counted from 1.
    pub order: u32,
}

/// A parameter of a procedure or a function.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoutineParameter {
    /// IN, OUT or INOUT.
    pub mode: Mode,
    /// Its name and type. Text always has a character set and a collation.
    pub column: ColumnDefinition,
}

/// A trigger, a procedure or a function.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Program {
    /// Which of the three it is.
    pub kind: Kind,
    /// Its name as it was written.
    pub name: String,
    /// When it runs, if it is a trigger.
    pub trigger: Option<Trigger>,
    /// The parameters of a routine.
    pub parameters: Vec<RoutineParameter>,
    /// The type of a function's result, under the name of the function.
    pub returns: Option<ColumnDefinition>,
    /// The exact text of its body.
    pub body: String,
    /// The `sql_mode` in which the body is read and run.
    pub sql_mode: String,
    /// The `collation_connection` in which the body runs.
    pub collation: String,
    /// The default collation of its parameters and variables.
    pub database_collation: String,
    /// It was declared DETERMINISTIC.
    pub is_deterministic: bool,
    /// `CONTAINS SQL`, `NO SQL`, `READS SQL DATA` or `MODIFIES SQL DATA`.
    pub data_access: String,
    /// `DEFINER` or `INVOKER`. A body always runs with the caller's rights.
    pub security: String,
    /// The text of COMMENT.
    pub comment: String,
    /// The account that DEFINER names, as `name@host`.
    pub definer: String,
    /// The time of CREATE, in UTC.
    pub created: String,
    /// The time of the last CREATE or ALTER, in UTC.
    pub altered: String,
}

/// What a statement that defines a program takes from its session.
#[derive(Debug, Clone, Default)]
pub struct Authorship {
    /// The body, which the statement's shape lacks.
    pub body: String,
    /// The session's `name@host`.
    pub user: String,
    /// The time of the statement, in microseconds since 1970.
    pub now_us: i64,
    /// The session's `sql_mode`.
    pub sql_mode: String,
    /// The session's `collation_connection`.
    pub collation: String,
}

impl Program {
    /// Returns a program without a body, with MySQL's default characteristics.
    pub fn new(kind: Kind, name: &str) -> Self {
        Self {
            kind,
            name: name.to_owned(),
            trigger: None,
            parameters: Vec::new(),
            returns: None,
            body: String::new(),
            sql_mode: String::new(),
            collation: String::new(),
            database_collation: String::new(),
            is_deterministic: false,
            data_access: "CONTAINS SQL".into(),
            security: "DEFINER".into(),
            comment: String::new(),
            definer: String::new(),
            created: String::new(),
            altered: String::new(),
        }
    }

    /// Returns the name of its row.
    pub fn row_name(&self) -> String {
        row_name(self.kind, &self.name)
    }

    /// Returns the text of its row.
    pub fn stored_text(&self) -> String {
        let mut lines = Vec::new();
        let mut put = |key: &str, value: &str| lines.push(format!("{key} {}", quote_text(value)));
        if let Some(trigger) = &self.trigger {
            put("table", &trigger.table);
            put("timing", trigger.timing.word());
            put("event", trigger.event.word());
            put("order", &trigger.order.to_string());
        }
        put("kind", self.kind.word());
        put("name", &self.name);
        for parameter in &self.parameters {
            put("parameter", &parameter.column.name);
            put("mode", parameter.mode.word());
            put(
                "type",
                &type_text(&parameter.column, &self.database_collation),
            );
        }
        if let Some(column) = &self.returns {
            put("returns", &type_text(column, &self.database_collation));
        }
        put("sql_mode", &self.sql_mode);
        put("collation", &self.collation);
        put("database_collation", &self.database_collation);
        put("deterministic", &self.is_deterministic.to_string());
        put("data_access", &self.data_access);
        put("security", &self.security);
        put("comment", &self.comment);
        put("definer", &self.definer);
        put("created", &self.created);
        put("altered", &self.altered);
        put("body", &self.body);
        lines.join("\n")
    }

    /// Reads the text of a row, and passes over keys that it does not know.
    pub fn read(stored: &str) -> Option<Self> {
        let mut lines = Vec::new();
        for line in stored.lines() {
            let (key, quoted) = line.split_once(' ')?;
            let (value, _) = unquoted(quoted.as_bytes(), true)?;
            lines.push((key, String::from_utf8(value).ok()?));
        }
        let all = |key: &str| {
            let own = lines.iter().filter(|line| line.0 == key);
            Vec::from_iter(own.map(|line| line.1.clone()))
        };
        let one = |key: &str| all(key).pop();
        let (kind, name) = (Kind::of(&one("kind")?)?, one("name")?);
        let database_collation = one("database_collation")?;
        let mut parameters = Vec::new();
        for ((name, mode), text) in all("parameter").iter().zip(all("mode")).zip(all("type")) {
            parameters.push(RoutineParameter {
                mode: Mode::of(&mode)?,
                column: declared(name, &text, &database_collation).ok()?,
            });
        }
        let trigger = match kind {
            Kind::Trigger => Some(Trigger {
                table: one("table")?,
                timing: Timing::of(&one("timing")?)?,
                event: Event::of(&one("event")?)?,
                order: one("order")?.parse().ok()?,
            }),
            _ => None,
        };
        let returns = match kind {
            Kind::Function => Some(declared(&name, &one("returns")?, &database_collation).ok()?),
            _ => None,
        };
        Some(Self {
            kind,
            name,
            trigger,
            parameters,
            returns,
            body: one("body")?,
            sql_mode: one("sql_mode")?,
            collation: one("collation")?,
            database_collation,
            is_deterministic: one("deterministic")?.parse().ok()?,
            data_access: one("data_access")?,
            security: one("security")?,
            comment: one("comment")?,
            definer: one("definer")?,
            created: one("created")?,
            altered: one("altered")?,
        })
    }

    /// Returns the event and the timing of a trigger.
    pub fn occasion(&self) -> Option<(Event, Timing)> {
        self.trigger.as_ref().map(|it| (it.event, it.timing))
    }
}

pub(crate) fn row_name(kind: Kind, name: &str) -> String {
    format!("{ROW_PREFIX}{} {name}", kind.word()).to_lowercase()
}

/// Returns error 1305, or 1360 for a trigger.
pub fn unknown(kind: Kind, database: &str, name: &str) -> MysqlError {
    if kind == Kind::Trigger {
        return MysqlError::of(errors::TRG_DOES_NOT_EXIST, "Trigger does not exist");
    }
    let message = format!("{} {database}.{name:.64} does not exist", kind.word());
    MysqlError::of(errors::SP_DOES_NOT_EXIST, message)
}
