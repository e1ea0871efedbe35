//! Recognises comments and names with which people mark an undo part in their own words.

use super::markers::{Direction, direction, is_closing, is_filler, words};
use super::tokens::{Kind, pieces};
use super::{UNDO_WORDS, version_of};

const NEGATIONS: &str = "no not none cannot without t n";
/// After an undo word, these words show that it describes SQL and not data.
const PARTS: &str = "migration script section sql";

#[derive(Default)]
struct Reading<'a> {
    /// No statement may follow this comment.
    heading: Option<&'a str>,
    /// This comment may be prose, so it only bars statements that remove something, up to the next comment after them.
    mention: Option<&'a str>,
    has_up: bool,
    /// A statement has come that could be undone.
    has_changes: bool,
    is_divided: bool,
}

fn is_among(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}

fn is_undo(word: &str) -> bool {
    UNDO_WORDS.contains(&word)
}

fn names_undo_part(said: &[String]) -> bool {
    said.windows(2)
        .any(|it| is_undo(&it[0]) && is_among(PARTS, &it[1]))
}

/// Tells whether a line of a comment holds a statement. Prose has neither its capitals nor its semicolon.
pub(super) fn quotes_sql(line: &str) -> bool {
    let all = Vec::from_iter(
        line.split(|it: char| it.is_whitespace() || "-:*#".contains(it))
            .filter(|it| !it.is_empty()),
    );
    all.windows(3).any(|it| {
        is_among(
            "drop alter create delete insert update truncate rename",
            it[0],
        ) && (is_among(
            "table index unique view trigger procedure function column from into",
            it[1],
        ) || is_among("set", it[2]))
            && (line.contains(';') || !it[0].contains(char::is_lowercase))
    })
}

/// Returns a comment under which statements seem to undo the file.
pub(super) fn marker(sql: &str, is_mysql: bool, is_divided: bool) -> Option<&str> {
    let mut reading = Reading {
        is_divided,
        ..Reading::default()
    };
    let (mut last_code, mut depth, mut begins_line, mut follows_code) = (";", 0_usize, true, false);
    for (kind, piece) in pieces(sql, is_mysql) {
        match kind {
            Kind::Space => begins_line |= piece.contains('\n'),
            Kind::Comment if depth > 0 || last_code == "," => {}
            Kind::Comment if piece.starts_with("--> statement-breakpoint") => {
                reading.mention = None
            }
            Kind::Comment if !begins_line && !piece.contains("migrate") => {}
            Kind::Comment => {
                if std::mem::take(&mut follows_code) {
                    reading.mention = None;
                }
                reading.read_comment(piece.trim());
            }
            _ if reading.heading.is_some() && !is_closing(piece) => return reading.heading,
            _ if reading.mention.is_some()
                && (is_among("drop", piece)
                    || last_code == ";" && is_among("delete truncate", piece)) =>
            {
                return reading.mention;
            }
            _ => {
                reading.has_changes |=
                    last_code == ";" && !is_among("; begin start pragma set", piece);
                depth =
                    (depth + usize::from(piece == "(")).saturating_sub(usize::from(piece == ")"));
                (last_code, begins_line, follows_code) = (piece, false, true);
            }
        }
    }
    None
}

impl<'a> Reading<'a> {
    fn read_comment(&mut self, comment: &'a str) {
        match direction(comment) {
            Some(Direction::Down) => self.heading = Some(comment),
            Some(Direction::Up) if self.has_changes => self.has_up = true,
            Some(Direction::Up) => (self.has_up, self.heading, self.mention) = (true, None, None),
            // Liquibase writes its undo statements in comments, before the next change.
            None if comment.starts_with("--changeset ") => {
                (self.heading, self.mention) = (None, None)
            }
            None => {
                for line in comment.lines().map(str::trim) {
                    self.explain_heading(line);
                    if !self.is_divided && self.heading.is_none() {
                        self.read_prose(line);
                    }
                }
            }
        }
    }

    /// A heading may belong to statements that are commented out, and not to those that follow them.
    fn explain_heading(&mut self, line: &str) {
        let Some(heading) = self.heading.filter(|_| !self.has_up) else {
            return;
        };
        let is_explained = match self.has_changes {
            true => {
                quotes_sql(line)
                    && (heading.ends_with(':') || !heading.to_lowercase().contains("down"))
            }
            false => quotes_sql(line) || line.ends_with(';') || heading.ends_with(':'),
        };
        if is_explained {
            self.mention = self
                .heading
                .take()
                .filter(|_| self.has_changes || !line.ends_with(';'));
        }
    }

    fn read_prose(&mut self, line: &'a str) {
        let said = words(line);
        let Some(at) = said.iter().position(|it| is_undo(it)) else {
            return;
        };
        let (before, word) = (&said[..at], said[at].as_str());
        let leads = before.iter().all(|it| is_filler(it));
        if !self.has_changes {
            // The head of a file often says how to undo it, or which earlier file it corrects.
            if leads
                && (names_undo_part(&said) && !line.contains(':') || self.has_up && word == "down")
            {
                self.heading = Some(line);
            }
            return;
        }
        let is_denied = at > 0 && is_among(NEGATIONS, &said[at - 1]);
        if is_denied || quotes_sql(line) && line.contains(';') {
            return;
        }
        let clause = line
            .split(|it: char| ":(,".contains(it) || it.is_ascii_digit())
            .next();
        let is_heading = names_undo_part(&said)
            || clause.and_then(direction) == Some(Direction::Down)
            || leads && (self.has_up || is_among("undo rollback", word))
            || line.ends_with(':') && word != "down";
        let is_complete =
            quotes_sql(line) || said.get(at + 1).is_some_and(|it| is_among(NEGATIONS, it));
        if is_heading && !is_complete {
            self.heading = Some(line);
        } else if leads || word != "down" {
            self.mention = Some(line);
        }
    }
}

/// Tells whether a name has an undo word that describes the file itself, or sets it against another of `all`.
pub fn is_named_like_undo<'a>(name: &str, mut all: impl Iterator<Item = &'a str>) -> bool {
    let subject = |name: &str| {
        Vec::from_iter(
            words(name)
                .into_iter()
                .filter(|it| !is_undo(it) && !is_filler(it) && !is_among("v up", it)),
        )
    };
    let said = words(name);
    if !said.iter().any(|it| is_undo(it)) || said.last().is_some_and(|it| it == "up") {
        return false;
    }
    let own = subject(name);
    own.is_empty()
        || names_undo_part(&said)
        || version_of(name).is_empty() && is_undo(&said[0])
        || all.any(|it| subject(it) == own && !words(it).iter().any(|word| is_undo(word)))
}
