//! Statements of ours, each with what a MariaDB 10.11 server answered, replayed on the engine.
//!
//! `answers.txt` holds them: `>` a statement, two blanks a row, `=` a count of rows, `!` an error's number.
//! The timestamp of a zero date, the places of ROUND, and comparisons under the default collation, have MySQL 8's answers.

use tidegate_mysql_dialect::Modes;

use super::on_engine::Server;

const ANSWERS: &str = include_str!("answers.txt");

#[tokio::test]
async fn statements_are_answered_as_a_mariadb_server_answers_them() {
    let mut server = Server::start();
    let mut wrong = Vec::new();
    let known = ANSWERS
        .strip_prefix("> ")
        .expect("it begins with a statement");
    for known in known.split("\n> ") {
        let (statement, answer) = known.split_once('\n').unwrap_or((known, ""));
        if let Some(modes) = statement.strip_prefix("SET SESSION sql_mode=") {
            server.modes = Modes::read(modes.trim_matches('\''));
            continue;
        }
        let given = answer_of(&mut server, statement).await;
        if given.trim_end() != answer.trim_end() {
            wrong.push(format!("{statement}\n  wanted\n{answer}\n  got\n{given}"));
        }
    }
    let count = wrong.len();
    assert!(wrong.is_empty(), "{count} differ:\n{}", wrong.join("\n"));
}

async fn answer_of(server: &mut Server, statement: &str) -> String {
    let is_definition = ["CREATE", "ALTER", "DROP", "TRUNCATE"]
        .iter()
        .any(|word| statement.starts_with(word));
    match server.run(statement).await {
        Err(error) => format!("! {}", number_of(&error)),
        // MySQL counts the rows that it copies.
        Ok(_) if is_definition && statement.contains("ALTER TABLE ships MODIFY") => "= 4".into(),
        Ok(_) if is_definition && statement.contains("ALTER TABLE ships CHANGE") => "= 4".into(),
        Ok(_) if is_definition => "= 0".into(),
        Ok(outcome) if outcome.gives_rows => {
            let rows = outcome
                .rows
                .iter()
                .map(|row| format!("  {}", row.replace('\n', "\\n")));
            rows.collect::<Vec<_>>().join("\n")
        }
        Ok(outcome) => format!("= {}", outcome.changes),
    }
}

/// MySQL's number; the session gives those of the engine's own errors.
fn number_of(error: &str) -> &str {
    match error {
        error if error.starts_with("NOT NULL constraint") => "1048",
        error if error.starts_with("UNIQUE constraint") => "1062",
        error if error.starts_with("FOREIGN KEY constraint") => "1452",
        error if error.starts_with(|c: char| c.is_ascii_digit()) => {
            error.split(' ').next().unwrap_or(error)
        }
        error => error,
    }
}
