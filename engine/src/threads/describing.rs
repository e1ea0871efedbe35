//! What is told about a statement without running it, inside a transaction or not.
//!
//! Only queries and writes of rows are compiled. The engine applies a PRAGMA while it compiles it, and many schema
//! statements reach it in another form, or not at all.

use crate::adapter::Description;
use crate::result::ResultSet;
use crate::statement_gate::Kind;

/// The description of a statement that must not be compiled. `None` for one that has to be.
pub(crate) fn without_compiling(kind: &Kind) -> Option<Description> {
    let columns = match kind {
        Kind::Read | Kind::Write(_) => return None,
        Kind::ForeignKeys(None) => ResultSet::foreign_keys(true).columns,
        _ => Vec::new(),
    };
    Some(Description {
        columns,
        parameters: Vec::new(),
    })
}
