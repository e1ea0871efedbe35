//! The variables that have defaults of the node and of each database (ADR 458).

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::MysqlError;

use super::known_variables::known;
use super::variables::Variables;

/// Their names.
pub const NAMES: [&str; 2] = ["sql_mode", "time_zone"];

/// Returns the default of a variable that no operator has given one.
pub fn built_in(name: &str) -> &'static str {
    known(name).map_or("", |it| it.1)
}

/// Fails for any other variable.
pub fn check_name(name: &str) -> Result<(), MysqlError> {
    match NAMES.contains(&name) {
        true => Ok(()),
        false => Err(MysqlError::unsupported(&format!(
            "a default for {name:.64} (only sql_mode and time_zone have one)"
        ))),
    }
}

/// Returns a value as its variable shows it, if it can be a default.
pub fn checked(name: &str, value: &str) -> Result<String, MysqlError> {
    let mut trial = Variables::new(&[]);
    trial.set(name, Some(&value.into()))?;
    // A client escapes a string for the mode of its last answer, and a default can change after that.
    if trial.rules().no_escapes {
        let message = "NO_BACKSLASH_ESCAPES cannot be a default (set it for the session)";
        return Err(MysqlError::of(errors::WRONG_VALUE_FOR_VAR, message));
    }
    Ok(trial.system(name).unwrap_or(value).to_owned())
}
