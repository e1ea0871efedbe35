//! The warnings and the error of a session's last statement.
//!
//! As in MySQL 8, each statement replaces them, unless it only asks for them.

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors::Code;
use tidegate_mysql_functions::warnings::{Level, Warnings, shortened};
use tidegate_mysql_wire::pack::Pack;
use tidegate_mysql_wire::packet::Fields;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::{Asked, SessionCommand};
use tidegate_mysql_wire::value::{ANY_TEXT, WHOLE, column};
use tidegate_mysql_wire::variables::{Variables, system_name};

use super::user_variables::is_user_variable;
use super::written::Info;

/// The last query, whose page was empty.
pub(super) struct EmptyPage {
    pub offset: i64,
    /// `None` if it is too long to keep, or must not run again.
    pub query: Option<(String, Vec<Value>)>,
}

#[derive(Default)]
pub(super) struct Diagnostics {
    /// Of the running statement.
    pub raised: Warnings,
    pub info: Info,
    /// The running statement only asks for those of the last one.
    is_asking: bool,
    /// Level, number and message of what the last one has left.
    listed: Vec<(&'static str, u16, String)>,
    count: u64,
    has_failed: bool,
}

impl Diagnostics {
    pub fn warn(&mut self, code: Code, message: &str) {
        self.raised.push(Level::Warning, code, || message.into());
    }

    /// Call it for a command that is about to run.
    pub fn note_command(&mut self, command: &SessionCommand) {
        let is_count = |asked: &Asked| matches!(asked, Asked::Variable(name) if !is_user_variable(name) && self.variable(name).is_some());
        self.is_asking = match command {
            SessionCommand::Ask(items) => items.iter().all(|item| is_count(&item.asks)),
            other => matches!(other, SessionCommand::Warnings { .. }),
        };
    }

    pub fn variable(&self, written: &str) -> Option<Value> {
        match system_name(written).as_str() {
            "warning_count" => Some(Value::Integer(self.count.cast_signed())),
            "error_count" => Some(Value::Integer(self.has_failed.into())),
            _ => None,
        }
    }

    /// SHOW WARNINGS or SHOW ERRORS.
    pub fn shown(&self, only_errors: bool, offset: usize, limit: usize) -> Answer {
        let all = (self.listed.iter()).filter(|(level, ..)| !only_errors || *level == "Error");
        let rows = all
            .skip(offset)
            .take(limit)
            .map(|(level, number, message)| {
                vec![
                    Value::from(*level),
                    Value::Integer((*number).into()),
                    message.as_str().into(),
                ]
            });
        Answer::Rows {
            columns: vec![
                column("Level", ANY_TEXT),
                column("Code", WHOLE),
                column("Message", ANY_TEXT),
            ],
            rows: rows.collect(),
        }
    }

    /// Ends a statement. Gives the number of warnings and the text for its reply.
    pub fn conclude(&mut self, variables: &Variables, error: Option<&MysqlError>) -> (u16, String) {
        let mut raised = std::mem::take(&mut self.raised);
        if std::mem::take(&mut self.is_asking) && error.is_none() {
            return (0, String::new());
        }
        if raised.notes > 0 && !variables.is_on("sql_notes") {
            raised.count = raised.count.saturating_sub(raised.notes);
            raised.kept.retain(|(level, ..)| *level != Level::Note);
        }
        self.has_failed = error.is_some();
        self.count = raised.count + u64::from(self.has_failed);
        let kept = raised
            .kept
            .into_iter()
            .map(|(level, code, message)| match level {
                Level::Note => ("Note", code.number(), message),
                Level::Warning => ("Warning", code.number(), message),
            });
        let failed = error.map(|error| ("Error", error.number, shortened(&error.message)));
        self.listed = kept.chain(failed).collect();
        if !self.listed.is_empty()
            && let Some(Ok(most)) = variables.system("max_error_count").map(str::parse)
        {
            self.listed.truncate(most);
        }
        let info = std::mem::take(&mut self.info).text(self.count);
        (self.count.try_into().unwrap_or(u16::MAX), info)
    }
}

/// Between two statements.
impl Pack for Diagnostics {
    fn pack(&self, out: &mut Vec<u8>) {
        let listed = self
            .listed
            .iter()
            .map(|(level, number, message)| ((*level).to_owned(), (*number, message.clone())));
        (Vec::from_iter(listed), (self.count, self.has_failed)).pack(out);
    }

    fn unpack(from: &mut Fields<'_>) -> Option<Self> {
        let (listed, (count, has_failed)): (Vec<(String, _)>, _) = Pack::unpack(from)?;
        let listed = listed.into_iter().map(|(level, (number, message))| {
            Some((
                ["Note", "Warning", "Error"]
                    .into_iter()
                    .find(|it| *it == level)?,
                number,
                message,
            ))
        });
        Some(Self {
            listed: listed.collect::<Option<_>>()?,
            count,
            has_failed,
            ..Self::default()
        })
    }
}
