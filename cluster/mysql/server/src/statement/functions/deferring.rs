//! Defers calls with constant arguments until a row reaches them.
//!
//! The engine makes such a call before it reads a table, and may search an index for the result. That is faster, but in
//! MySQL the call's error counts only if a row needs it. So a query with a failed call runs again in these forms, which
//! change only the unused argument of [`SHARED`].

use tidegate_mysql_functions::stored::{SHARED, calls_in};
use tidegate_mysql_schema::engine_text::words;

use crate::statement::function_results::Calls;

/// The start of the unused argument.
const UNUSED: &str = ", CASE WHEN 0 THEN ";

/// Returns the forms to try in turn. The engine refuses the second for the condition of a join.
pub(super) fn deferred_forms(sql: &str, calls: &Calls) -> Vec<String> {
    // MySQL also searches an index for the result of a DETERMINISTIC function.
    let scans = |name: &str| {
        calls
            .functions
            .get(name)
            .is_some_and(|it| !it.is_deterministic)
    };
    let mut forms = vec![deferred(sql, |_| false), deferred(sql, scans)];
    forms.dedup();
    forms.retain(|form| form.as_str() != sql);
    forms
}

/// Makes each call without columns look variable. In WHERE, a function that `scans` also seems to depend on the row.
/// Elsewhere, a row id could move an aggregate to an outer query.
fn deferred(sql: &str, scans: impl Fn(&str) -> bool) -> String {
    let (mut text, mut copied) = (String::new(), 0);
    let (mut is_in_where, mut outer) = (false, Vec::new());
    for (at, word) in words(sql) {
        match word {
            "(" => outer.push(is_in_where),
            ")" => is_in_where = outer.pop().unwrap_or(false),
            "WHERE" => is_in_where = true,
            "SELECT" | "GROUP" | "HAVING" | "ORDER" => is_in_where = false,
            _ => {}
        }
        let call = &sql[at..];
        if word == SHARED
            && at >= copied
            && !names_column(call)
            && let Some((name, _)) = calls_in(call).next()
            && let Some(unused) = call.find(UNUSED)
        {
            let end = at + unused + UNUSED.len();
            text.push_str(&sql[copied..end]);
            text.push_str(match is_in_where && scans(&name) {
                true => "_rowid_ WHEN 0 THEN ",
                false => "random() WHEN 0 THEN ",
            });
            copied = end;
        }
    }
    text + &sql[copied..]
}

/// Returns true if the call at the start of this text has a quoted name among its arguments.
fn names_column(call: &str) -> bool {
    let mut depth = 0;
    words(call)
        .skip(1)
        .take_while(|(_, word)| {
            depth += i32::from(*word == "(") - i32::from(*word == ")");
            depth > 0
        })
        .any(|(_, word)| word.starts_with('"'))
}
