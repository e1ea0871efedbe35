//! The columns of `SHOW PROCESSLIST` and of `information_schema.PROCESSLIST`. The server has the rows.

use tidegate_sql::value::Value;

use super::Listing;
use crate::types::{Column, Parameter};

/// Rows of sessions: id, user, host, database, command, time, state, statement.
#[derive(Debug, Clone)]
pub struct ProcessList(pub Vec<[Value; 8]>);

impl ProcessList {
    /// What a plan has in the place of the rows, because plans are cached. The server binds [`Self::json`] for it.
    pub const PARAMETER: Parameter = Parameter::Kept(usize::MAX);

    /// True for [`Self::PARAMETER`].
    pub fn is_asked_by(parameter: &Parameter) -> bool {
        matches!(parameter, Parameter::Kept(usize::MAX))
    }

    /// The value of [`Self::PARAMETER`].
    pub fn json(self) -> Value {
        Value::Text(self.listing().json())
    }

    /// As SHOW gives it.
    pub fn shown(self) -> (Vec<Column>, Vec<Vec<Value>>) {
        let listing = self.listing();
        (listing.wire_columns(), listing.rows)
    }

    fn listing(self) -> Listing {
        Listing {
            rows: self.0.into_iter().map(Vec::from).collect(),
            ..Listing::new("#Id User Host db Command #Time State Info")
        }
    }
}
