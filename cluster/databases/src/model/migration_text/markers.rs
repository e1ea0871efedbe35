//! Finds the part of a file that is meant to run.
//!
//! Only a tool's exact markers divide a file. Comments that merely resemble a marker are recognised much more widely, and
//! are a reason to refuse it.

use super::tokens::{Kind, pieces, tokens};
use super::undoing::{self, quotes_sql};
use super::{Format, UNDO_WORDS};

/// These words say nothing about the statements, so a comment with only them and a direction is a marker.
const FILLERS: &str = "migrate migration migrations goose script section part block sql begin begins start starts \
    of for to the this step steps here below above change changes statement statements transaction true false";

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Direction {
    Up,
    Down,
}

/// The markers of one tool that a file has, in any case and spacing.
#[derive(Clone, Copy, Default)]
pub struct Markers {
    pub has_up: bool,
    pub has_down: bool,
    /// Statements follow the down marker.
    pub has_undo: bool,
    /// Statements that are commented out follow the down marker.
    pub has_quoted_undo: bool,
}

/// The part of a file that runs.
pub struct UpPart {
    pub sql: String,
    pub wants_transaction: bool,
    /// This text also has the comments that the tool removes.
    written: String,
    /// An exact marker has shown where the undo part is.
    is_divided: bool,
}

impl Markers {
    /// Looks for dbmate's markers, or for those of npm's `sqlite` with any other format.
    pub fn of(text: &str, format: Format) -> Self {
        let mut found = Self::default();
        let mut undo = String::new();
        for line in text.split_inclusive('\n') {
            if found.has_down {
                undo.push_str(line);
            }
            if !line.trim_start().starts_with("--") {
                continue;
            }
            let is_dbmate = words(line).first().is_some_and(|it| it == "migrate");
            if is_dbmate == (format == Format::Dbmate) && !line.contains(['+', '!', '@']) {
                found.has_up |= direction(line) == Some(Direction::Up);
                found.has_down |= direction(line) == Some(Direction::Down);
            }
        }
        found.has_undo = tokens(&undo, false).any(|it| !is_closing(&it));
        found.has_quoted_undo = !found.has_undo && undo.lines().any(quotes_sql);
        found
    }
}

impl UpPart {
    /// Divides a file at its markers. dbmate's count in every format, because they cannot mean anything else.
    pub fn of(text: &str, format: Format) -> Result<Self, String> {
        let (mut sql, mut is_up, mut wants_transaction) = (String::new(), true, true);
        let mut written = String::new();
        let is_npm = format == Format::NpmSqlite;
        for line in text.split_inclusive('\n') {
            let comment = line.trim_start().strip_prefix("--");
            let unclear = |why: &str| Err(format!("`{:.80}` {why}", line.trim()));
            match comment.and_then(|it| it.split_whitespace().next()) {
                Some("migrate:up") => {
                    is_up = true;
                    wants_transaction &= !line.contains("transaction:false");
                }
                Some("migrate:down") => is_up = false,
                Some("+goose" | "+migrate") => {
                    return Err(
                        "this format is not supported: run its own tool with `tidegate db each`"
                            .to_owned(),
                    );
                }
                Some(_) if !is_up && direction(line) == Some(Direction::Up) => {
                    return unclear(
                        "stands in the undo part, so its statements would not run: correct the markers",
                    );
                }
                _ if is_npm && is_up && ends_npm_part(line) => {
                    if direction(line) != Some(Direction::Down) {
                        return unclear(
                            "ends the file for npm's sqlite: write `-- Down` if that is meant, or else reword it",
                        );
                    }
                    is_up = false;
                }
                // That tool removes such lines, also from strings.
                _ if is_npm && is_up && line.starts_with("-- ") => {
                    sql.push_str(&line[line.trim_end_matches(['\r', '\n']).len()..]);
                }
                _ if is_up => sql.push_str(line),
                _ => {}
            }
            if is_up && !comment.is_some_and(|it| it.trim_start().starts_with("migrate:up")) {
                written.push_str(line);
            }
        }
        Ok(Self {
            written,
            is_divided: !is_up,
            sql,
            wants_transaction,
        })
    }

    /// Returns a comment that looks like the start of an undo part, if statements follow it.
    pub fn undo_marker(&self, is_mysql: bool) -> Option<&str> {
        undoing::marker(&self.written, is_mysql, self.is_divided)
    }
}

pub(super) fn is_closing(piece: &str) -> bool {
    piece == ";" || piece.eq_ignore_ascii_case("commit")
}

pub(super) fn words(comment: &str) -> Vec<String> {
    let lower = comment.to_lowercase().replace("roll back", "rollback");
    let all = lower.split(|it: char| !it.is_alphabetic());
    all.filter(|it| !it.is_empty()).map(str::to_owned).collect()
}

pub(super) fn is_filler(word: &str) -> bool {
    FILLERS.split(' ').any(|it| it == word)
}

/// Tells whether a file may be written for dbmate or npm's `sqlite`.
pub fn has_tool_marker(text: &str) -> bool {
    let is_npm_up = |line: &str| {
        Markers::of(line, Format::NpmSqlite).has_up && words(line).iter().any(|it| it == "up")
    };
    Markers::of(text, Format::Dbmate).has_down || text.lines().any(is_npm_up)
}

/// Tells whether npm's `sqlite` would take a line of a string for a comment, and remove it.
pub fn has_comment_in_string(text: &str) -> bool {
    pieces(text, false).any(|(kind, piece)| kind == Kind::Text && piece.contains("\n-- "))
}

fn ends_npm_part(line: &str) -> bool {
    let rest = line
        .strip_prefix("--")
        .filter(|it| it.starts_with(char::is_whitespace));
    let word = rest.and_then(|it| {
        it.trim_start()
            .split(|it: char| !it.is_ascii_alphanumeric() && it != '_')
            .next()
    });
    word.is_some_and(|it| it.eq_ignore_ascii_case("down"))
}

fn direction_of_word(word: &str) -> Option<Direction> {
    match word.trim_start_matches("migrate").trim_end_matches('s') {
        "up" | "upgrade" | "forward" => Some(Direction::Up),
        "reverse" | "backward" => Some(Direction::Down),
        word => UNDO_WORDS.contains(&word).then_some(Direction::Down),
    }
}

/// Returns the direction of a comment that says little else.
pub(super) fn direction(comment: &str) -> Option<Direction> {
    let body = comment.trim_matches(|it: char| it.is_whitespace() || "-#/*=".contains(it));
    let mut said = words(body);
    // This is the marker of tern.
    if said == ["create", "above", "drop", "below"] {
        return Some(Direction::Down);
    }
    said.retain(|it| !is_filler(it));
    let head = body
        .split([':', '('])
        .next()
        .and_then(|it| it.split(" - ").next());
    let has_remark = words(head.unwrap_or_default())
        .iter()
        .filter(|it| !is_filler(it))
        .count()
        == 1;
    let first = direction_of_word(said.first()?);
    match &said[..] {
        _ if said.iter().all(|it| direction_of_word(it) == first) => first,
        [word, ..] if has_remark && !body.ends_with(';') && (word == "up" || word == "down") => {
            first
        }
        [_tool, word]
            if body.starts_with(['+', '@', '!']) || body.contains(':') && !body.contains(' ') =>
        {
            direction_of_word(word)
        }
        _ => None,
    }
}
