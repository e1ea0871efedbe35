//! How a statement of the MySQL server asks for its [`Report`], and how the result carries it.
//!
//! The request is a comment at the end of the text, so it is forwarded and replayed with it, and earlier releases ignore
//! it. The report takes the place of the first column's declared type, which that server does not read.

use crate::foreign_key_switch::without_switch;
use crate::functions::report::Report;
use crate::result::{Column, ResultSet};

const LAX: &str = " /*tidegate: warn*/";
const STRICT: &str = " /*tidegate: strict*/";
/// No declared type has it.
const MARK: char = '\0';

/// The statement with the request. If it is strict, a warning is its error.
pub fn with_request(sql: &str, is_strict: bool) -> String {
    [sql, if is_strict { STRICT } else { LAX }].concat()
}

/// Whether a statement is strict, if it has the request.
pub(crate) fn request_of(sql: &str) -> Option<bool> {
    let sql = without_switch(sql);
    (sql.ends_with(LAX) || sql.ends_with(STRICT)).then(|| sql.ends_with(STRICT))
}

pub(crate) fn attach(result: &mut ResultSet, report: &Report) {
    if report.is_needless(result.changes) {
        return;
    }
    let decltype = Some(format!("{MARK}{}", report.print()));
    match result.columns.first_mut() {
        Some(column) => column.decltype = decltype,
        None => result.columns.push(Column {
            name: String::new(),
            decltype,
        }),
    }
}

/// The report of a result; an empty one if it has none.
pub fn read(result: &ResultSet) -> Report {
    let text = result.columns.first().and_then(|it| it.decltype.as_ref());
    let report = text.and_then(|text| Report::parse(text.strip_prefix(MARK)?));
    report.unwrap_or_default()
}
