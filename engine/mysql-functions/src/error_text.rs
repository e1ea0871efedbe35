//! MySQL errors as text: `MySQL 1365 22012: Division by 0`.
//!
//! The engine passes on only a message from a failed function, so the error number and SQLSTATE travel inside it.

use crate::errors;

/// The text of an error.
pub fn build(number: u16, state: &str, message: &str) -> String {
    format!("MySQL {number} {state}: {message}")
}

/// The number, SQLSTATE and message in an error of the engine, if one of these functions raised it.
pub fn parse(error: &str) -> Option<(u16, &'static str, &str)> {
    let (_, rest) = error.split_once("MySQL ")?;
    let (number, rest) = rest.split_once(' ')?;
    let (state, message) = rest.split_once(": ")?;
    let state = errors::known_state(state)?;
    Some((number.parse().ok()?, state, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_comes_back_whatever_its_message_holds() {
        let message = "Incorrect value: 'MySQL 1064 42000: x'";
        let error = format!("Extension error: {}", build(1292, "22007", message));
        assert_eq!(parse(&error), Some((1292, "22007", message)));
    }

    #[test]
    fn other_errors_are_not_taken_for_one() {
        for error in ["no such table: t", "MySQL 1 99999: x", "MySQL x HY000: x"] {
            assert_eq!(parse(error), None, "{error}");
        }
    }
}
