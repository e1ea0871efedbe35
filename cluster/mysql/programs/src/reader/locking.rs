//! The subqueries of an expression outside a SELECT take shared locks, as they do in InnoDB.

use tidegate_mysql_wire::literals::Rules;
use tidegate_mysql_wire::tokens::Tokens;

/// Gives a locking clause to the first subquery that reads a table. The server extends it to the whole statement.
pub(super) fn share_subqueries(query: &mut String, rules: Rules) {
    if let Some(end) = end_of_subquery(query, rules) {
        query.insert_str(end, " FOR SHARE");
    }
}

/// Returns true if a shape has no locking clause, and a subquery of it reads a table.
pub fn has_plain_subquery(shape: &str) -> bool {
    end_of_subquery(shape, Rules::default()).is_some()
}

/// Returns `None` for a query that has a locking clause already.
fn end_of_subquery(query: &str, rules: Rules) -> Option<usize> {
    // Each open bracket notes whether it has had SELECT, and FROM.
    let (mut open, mut end, mut follows_for) = (Vec::<(bool, bool)>::new(), None, false);
    for token in Tokens::new(query.as_bytes(), 0, rules) {
        if token.is("UPDATE LOCK") || (follows_for && token.is("SHARE")) {
            return None;
        }
        follows_for = token.is("FOR");
        if token.is("(") {
            open.push((false, false));
        } else if token.is(")") {
            end = end.or((open.pop()? == (true, true)).then_some(token.at));
        } else if let Some((selects, reads)) = open.last_mut() {
            *selects |= token.is("SELECT");
            *reads |= token.is("FROM");
        }
    }
    end
}
