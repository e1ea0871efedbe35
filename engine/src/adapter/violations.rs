//! Names the columns of a violated index where the engine prints the expressions of their keys.

use tidegate_sql::forms::KEY_FUNCTION;

/// Rewords the engine's message of a violated hidden index as that of an index of the columns: `… failed: t.a, t.b`.
pub(super) fn violation_of_columns(message: &str) -> Option<String> {
    let calls = [
        &format!("{KEY_FUNCTION} ("),
        "rtrim (iif (length (",
        "iif (length (",
    ];
    let (head, rest) = message.split_once("failed: ")?;
    let first = calls.iter().filter_map(|call| rest.find(call)).min()?;
    let (table, list) = match rest.split_once(".(") {
        Some((table, list)) => (table, &list[..list.rfind(')')?]),
        None => (rest[..first].strip_suffix('.')?, &rest[first..]),
    };
    let (mut columns, mut depth) = (Vec::new(), 0);
    for piece in list.split(", ") {
        if depth == 0 {
            let bare = calls
                .iter()
                .fold(piece, |rest, call| rest.trim_start_matches(call));
            let column = bare.split_once(") < ").map_or(bare, |(column, _)| column);
            columns.push(format!("{table}.{}", column.trim_matches('"')));
        }
        depth = (depth + piece.matches('(').count()).saturating_sub(piece.matches(')').count());
    }
    Some(format!("{head}failed: {}", columns.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violation_names_the_columns_and_not_their_keys() {
        let key = "numeric_encode (\"a\", 'form2_text_general')";
        let told = |list: &str| violation_of_columns(&format!("UNIQUE constraint failed: {list}"));
        let told = |list: &str| told(list).map(|text| text[26..].to_owned());
        assert_eq!(told(&format!("t.{key}")).as_deref(), Some("t.a"));
        assert_eq!(told(&format!("t.(n, {key})")).as_deref(), Some("t.n, t.a"));
        assert_eq!(told("t.(n, a)"), None);
        let prefix = "t.(iif (length (s) < 3, s, substr (s, 1, 3)), b)";
        assert_eq!(told(prefix).as_deref(), Some("t.s, t.b"));
    }
}
