//! What will go wrong, or could not be tried, after a dump has loaded.

use serde::Serialize;

use super::script::shown;

#[derive(Serialize)]
pub(super) struct Warning {
    pub line: usize,
    /// The kind and the name of a table, a view or a stored program.
    object: String,
    /// This is empty if the warning concerns the whole object.
    statement: String,
    pub kind: Kind,
    code: Option<u16>,
    message: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Kind {
    /// The statement will fail when it runs.
    Refused,
    /// A definition has been accepted with a warning.
    Definition,
    Untried,
}

impl Warning {
    pub fn refused(line: usize, object: &str, statement: &str, code: u16, message: String) -> Self {
        Self {
            line,
            object: object.to_owned(),
            statement: shown(statement.as_bytes()),
            kind: Kind::Refused,
            code: Some(code),
            message,
        }
    }

    pub fn of_definition(line: usize, object: &str, code: u16, message: String) -> Self {
        Self {
            kind: Kind::Definition,
            ..Self::refused(line, object, "", code, message)
        }
    }

    pub fn untried(line: usize, object: &str, statement: &str, why: &str) -> Self {
        Self {
            kind: Kind::Untried,
            code: None,
            ..Self::refused(line, object, statement, 0, why.to_owned())
        }
    }

    pub fn text(&self, file: &str) -> String {
        let Self {
            line,
            object,
            statement,
            message,
            ..
        } = self;
        let code = self.code.unwrap_or_default();
        let verdict = match self.kind {
            Kind::Refused => format!("It will fail with error {code}"),
            Kind::Definition => format!("warning {code}"),
            Kind::Untried => "It was not tried".to_owned(),
        };
        let colon = if statement.is_empty() { "" } else { ": " };
        format!("{file}:{line}: {object}{colon}{statement}\n    {verdict}: {message}")
    }
}
