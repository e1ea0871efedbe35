//! Finds what another tool would act on in a file, and what Tidegate would take for a comment or a string.

use super::tokens::{Kind, pieces};

/// A comment that begins like this instructs Liquibase, yoyo, Atlas, sqlx, tern or graphile-migrate.
const BEGINNINGS: [&str; 10] = [
    "liquibase formatted",
    "changeset ",
    "precondition",
    "depends:",
    "transactional:",
    "checks.sql",
    "checks/",
    "no-transaction",
    "tern:",
    "! ",
];

/// Returns the first comment that instructs a tool.
pub fn directive(sql: &str, is_mysql: bool) -> Option<&str> {
    let mut comments = pieces(sql, is_mysql).filter(|(kind, _)| *kind == Kind::Comment);
    comments.find_map(|(_, comment)| is_directive(comment).then_some(comment.trim()))
}

fn is_directive(comment: &str) -> bool {
    let body = comment.trim_start_matches(|it: char| it.is_whitespace() || "-#/*".contains(it));
    let is_word = |it: &str| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_lowercase());
    // Most tools write their own name, a colon and a word, as in `atlas:txtar`. dbmate's markers are understood.
    let names_tool = body.split_once(':').is_some_and(|(tool, rest)| {
        is_word(tool) && tool != "migrate" && rest.starts_with(|it: char| it.is_ascii_lowercase())
    });
    names_tool || BEGINNINGS.iter().any(|it| body.starts_with(it))
}

/// Returns the first `${name}`, `{{ name }}` or DbUp's `'$name$'` outside the comments.
pub fn placeholder(sql: &str, is_mysql: bool) -> Option<String> {
    let code = pieces(sql, is_mysql).filter(|(kind, _)| *kind != Kind::Comment);
    let code = String::from_iter(code.map(|(_, piece)| piece));
    let is_part = |it: char| it.is_alphanumeric() || "_.:- ".contains(it);
    [("${", "}"), ("{{", "}}"), ("'$", "$'")]
        .into_iter()
        .find_map(|(open, close)| {
            code.split(open).skip(1).find_map(|rest| {
                let (name, after) = rest.split_at(rest.find(|it| !is_part(it))?);
                (after.starts_with(close) && name.contains(char::is_alphabetic))
                    .then(|| [open, name, close].concat())
            })
        })
}
