//! A long INSERT as several short ones, and the limit for what cannot be cut.
//!
//! `mysqldump` writes a megabyte of rows into one statement, with more strings than a statement of the engine
//! may have parameters. So the list behind VALUES is cut between rows. The pieces run in one transaction, and
//! what the client is told is their sum: it does not see that there were several.
//!
//! Rows of constants are cut at a few fixed lengths, so that the plans of their [general forms](crate::general) are
//! found again.

use std::ops::Range;

use tidegate_gate::Limits;
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::grammar::VARIABLE;
use tidegate_mysql_schema::quoting::{is_blank, is_word, outside_quotes};
use tidegate_mysql_schema::types::MysqlError;

use super::literals::Statement;

/// A statement with more values, or a longer shape, is cut.
const VALUES_MAX: usize = 8_000;
const SHAPE_BYTES_MAX: usize = 256 << 10;
/// The most rows of constants in a piece, and the most cells.
const ROWS_MAX: usize = 128;
const CELLS_MAX: usize = 2_048;
/// So many rows that are left are not cut to a power of two.
const REST_MAX: usize = 32;
/// What stands in front of the rows and behind them is repeated in each piece, so it has to be short.
const REPEATED_BYTES_MAX: usize = 128 << 10;
/// The parser takes several hundred bytes for a token. Lists of numbers, which are the densest text that people
/// write, have one in about this many bytes of the translation.
const BYTES_PER_TOKEN: usize = 3;
/// A shape may be so many times as long as the engine's SQL: its strings become parameters.
const LONGER_MAX: usize = 4;

/// A part of a statement, to be run by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece {
    /// Its shape.
    pub shape: String,
    /// Which of the statement's values its rows have,
    pub rows: Range<usize>,
    /// and which what stands behind them.
    pub end: Range<usize>,
}

/// Refuses, before it is parsed, a statement that is too long to become one of the engine. `sql_bytes_max` gives the
/// engine's limit.
pub fn check_size(
    statement: &Statement,
    sql_bytes_max: impl FnOnce() -> usize,
) -> Result<(), MysqlError> {
    let (shape, default) = (&statement.shape, Limits::default().sql_bytes_max);
    if shape.len() <= default / BYTES_PER_TOKEN {
        return Ok(());
    }
    let max = sql_bytes_max().max(default);
    let (bytes_max, tokens_max) = (max.saturating_mul(LONGER_MAX), max / BYTES_PER_TOKEN);
    let fits = |shape: &str| shape.len() <= bytes_max && tokens(shape) <= tokens_max;
    let all_fit = match pieces(shape, statement.slots.len()) {
        Some(pieces) => pieces.iter().all(|piece| fits(&piece.shape)),
        None => fits(shape),
    };
    if all_fit {
        return Ok(());
    }
    let message = format!(
        "Statement is too long: without its strings it may have {tokens_max} tokens and {bytes_max} bytes \
         (sql.sql_bytes_max); send long lists in several statements"
    );
    Err(MysqlError::of(errors::CAPACITY_EXCEEDED, message))
}

/// Words, numbers and signs.
fn tokens(shape: &str) -> usize {
    let mut is_in_word = false;
    let begins = outside_quotes(shape).filter(|(_, byte)| {
        let was_in_word = std::mem::replace(&mut is_in_word, is_word(*byte));
        !is_blank(*byte) && (!was_in_word || !is_in_word)
    });
    begins.count()
}

/// The first piece of a statement that is cut: enough to check it when it is prepared.
pub fn first_piece(statement: &Statement) -> Option<Statement> {
    let pieces = pieces(&statement.shape, statement.slots.len())?;
    let Piece { shape, rows, end } = pieces.into_iter().next()?;
    Some(Statement {
        shape,
        slots: [&statement.slots[rows], &statement.slots[end]].concat(),
        ..Statement::default()
    })
}

/// The pieces of a statement with so many values; `None` for one that can run as it is, or cannot be cut.
pub fn pieces(shape: &str, values: usize) -> Option<Vec<Piece>> {
    // A constant that stays in the shape is bound too, and takes five bytes or more there.
    // Variables carry their values from row to row.
    if values + shape.len() / 5 <= VALUES_MAX || shape.contains(VARIABLE) {
        return None;
    }
    cut(shape, values, VALUES_MAX, SHAPE_BYTES_MAX).filter(|pieces| pieces.len() > 1)
}

/// Returns true for an INSERT or a REPLACE that ends with its rows behind VALUES.
pub fn is_plain_list(shape: &str) -> bool {
    List::of(shape).is_some_and(|list| list.end.is_empty())
}

/// A row behind VALUES.
#[derive(Debug, Clone)]
struct Row {
    place: Range<usize>,
    /// Its `?`.
    slots: usize,
    /// The same with the constants that are bound.
    bound: usize,
    /// Its cells, unless one has brackets.
    constant_cells: Option<usize>,
}

/// The rows of an INSERT that can be cut, and what stands around them.
struct List<'a> {
    head: &'a str,
    rows: Vec<Row>,
    end: &'a str,
}

fn cut(shape: &str, values: usize, values_max: usize, bytes_max: usize) -> Option<Vec<Piece>> {
    let list = List::of(shape)?;
    let fixed = list.fixed_lengths(bytes_max);
    let lengths = fixed.unwrap_or_else(|| list.greatest_lengths(values_max, bytes_max));
    list.pieces(shape, values, &lengths)
}

impl<'a> List<'a> {
    fn of(shape: &'a str) -> Option<Self> {
        let head = head(shape)?;
        let (mut rows, mut at) = (Vec::new(), head);
        loop {
            let row = row(shape, at)?;
            at = row.place.end;
            rows.push(row);
            match shape[at..].trim_ascii_start().strip_prefix(',') {
                Some(rest) => at = shape.len() - rest.len(),
                None => break,
            }
        }
        let (head, end) = (&shape[..head], shape[at..].trim_ascii_start());
        let is_for_each_row = end.is_empty() || begins_with(end, "ON") || begins_with(end, "AS");
        (is_for_each_row && head.len() + end.len() <= REPEATED_BYTES_MAX).then_some(Self {
            head,
            rows,
            end,
        })
    }

    /// Returns the number of rows in each piece, if they hold only constants. No piece has a single row, which a lax
    /// `sql_mode` forgives less.
    fn fixed_lengths(&self, bytes_max: usize) -> Option<Vec<usize>> {
        let mut most = ROWS_MAX;
        for row in &self.rows {
            most = most
                .min(CELLS_MAX / row.constant_cells?)
                .min(bytes_max / row.place.len() / 2);
        }
        let mut left = self.rows.len();
        let lengths = std::iter::from_fn(|| {
            let length = match left <= most.min(REST_MAX) + 1 {
                true => left,
                false => 1 << most.min(left - 2).ilog2(),
            };
            left -= length;
            (length > 0).then_some(length)
        });
        (most >= 2).then(|| lengths.collect())
    }

    /// Returns the same for pieces that are as long as they may be.
    fn greatest_lengths(&self, values_max: usize, bytes_max: usize) -> Vec<usize> {
        let (mut lengths, mut start, mut bound) = (Vec::new(), 0, 0);
        for row in &self.rows {
            match lengths.last_mut() {
                Some(open)
                    if bound + row.bound <= values_max && row.place.end - start <= bytes_max =>
                {
                    (*open, bound) = (*open + 1, bound + row.bound);
                }
                _ => {
                    lengths.push(1);
                    (start, bound) = (row.place.start, row.bound);
                }
            }
        }
        lengths
    }

    fn pieces(&self, shape: &str, values: usize, lengths: &[usize]) -> Option<Vec<Piece>> {
        let slots = |rows: &[Row]| rows.iter().map(|row| row.slots).sum::<usize>();
        let (in_rows, mut rest, mut before) = (slots(&self.rows), &self.rows[..], 0);
        let pieces = lengths.iter().map(|length| {
            let rows = rest.split_off(..*length)?;
            let (place, first) = (rows.first()?.place.start..rows.last()?.place.end, before);
            before += slots(rows);
            Some(Piece {
                shape: [self.head, &shape[place], self.end].concat(),
                rows: first..before,
                end: in_rows..values,
            })
        });
        (in_rows <= values).then(|| pieces.collect())?
    }
}

fn begins_with(text: &str, word: &str) -> bool {
    let first = text.get(..word.len());
    first.is_some_and(|first| first.eq_ignore_ascii_case(word))
        && !text.as_bytes().get(word.len()).is_some_and(|b| is_word(*b))
}

/// Where the VALUES of an INSERT or a REPLACE ends.
pub(crate) fn head(shape: &str) -> Option<usize> {
    if !begins_with(shape, "INSERT") && !begins_with(shape, "REPLACE") {
        return None;
    }
    let (mut depth, mut before) = (0_usize, b' ');
    for (at, byte) in outside_quotes(shape) {
        let begins_word = depth == 0 && byte.is_ascii_alphabetic() && !is_word(before);
        let is_keyword = begins_word && before != b'.';
        before = byte;
        let is = |word: &&str| is_keyword && begins_with(&shape[at..], word);
        match byte {
            b'(' => depth += 1,
            b')' => depth = depth.checked_sub(1)?,
            // The rows come from somewhere else, and a VALUES that follows is the function.
            b'?' => return None,
            _ if ["SELECT", "SET", "ON"].iter().any(is) => return None,
            _ => {
                if let Some(word) = ["VALUES", "VALUE"].into_iter().find(is) {
                    return Some(at + word.len());
                }
            }
        }
    }
    None
}

/// The row that begins here, behind blanks.
fn row(shape: &str, from: usize) -> Option<Row> {
    let start = shape.len() - shape[from..].trim_ascii_start().len();
    let (mut depth, mut slots, mut constants, mut before) = (0_usize, 0, 0, b' ');
    let (mut cells, mut has_brackets) = (1, false);
    for (at, byte) in outside_quotes(&shape[start..]) {
        match (before, byte) {
            (_, b'(') => (depth, has_brackets) = (depth + 1, has_brackets || depth > 0),
            _ if depth == 0 => return None,
            (_, b')') if depth == 1 => {
                return Some(Row {
                    place: start..start + at + 1,
                    slots,
                    bound: slots + constants,
                    constant_cells: (!has_brackets).then_some(cells),
                });
            }
            (_, b')') => depth -= 1,
            (_, b',') => cells += 1,
            (_, b'?') => slots += 1,
            (_, b'\'') | (b'0', b'x') => constants += 1,
            _ => {}
        }
        before = byte;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_insert_is_cut_between_rows_and_keeps_its_head_and_its_end() {
        let shape = "INSERT INTO `va(lues` (a, b) VALUES (?,1), (?,NOW()),(?,?) ON DUPLICATE KEY UPDATE a = ?";
        let pieces = cut(shape, 5, 2, 1_000).expect("an INSERT");
        let shapes: Vec<&str> = pieces.iter().map(|piece| piece.shape.as_str()).collect();
        assert_eq!(
            shapes,
            [
                "INSERT INTO `va(lues` (a, b) VALUES(?,1), (?,NOW())ON DUPLICATE KEY UPDATE a = ?",
                "INSERT INTO `va(lues` (a, b) VALUES(?,?)ON DUPLICATE KEY UPDATE a = ?"
            ]
        );
        let ranges: Vec<_> = pieces
            .into_iter()
            .map(|piece| (piece.rows, piece.end))
            .collect();
        assert_eq!(ranges, [(0..2, 4..5), (2..4, 4..5)]);
        let one = cut("insert into t values (1)", 0, 2, 1_000).expect("an INSERT");
        assert_eq!((one.len(), one[0].end.clone()), (1, 0..0));
    }

    #[test]
    fn rows_of_constants_are_cut_at_few_lengths_and_never_alone() {
        let mut seen = std::collections::BTreeSet::new();
        for count in 2..700 {
            let shape = format!("INSERT INTO t VALUES {}", vec!["(?, 1.5)"; count].join(","));
            let pieces = cut(&shape, count, VALUES_MAX, SHAPE_BYTES_MAX).unwrap();
            assert!(pieces.iter().flat_map(|it| it.rows.clone()).eq(0..count));
            seen.extend(pieces.iter().map(|it| it.rows.len()));
        }
        assert!(seen.into_iter().eq((2..=REST_MAX + 1).chain([64, 128])));
    }

    #[test]
    fn other_statements_are_not_cut() {
        for sql in [
            "SELECT (1), (2)",
            "INSERT INTO t SELECT 1",
            "UPDATE t SET a = 1",
            "INSERT INTO t SET a = 1",
            "INSERT INTO t SELECT 1 ON DUPLICATE KEY UPDATE a = VALUES(a)",
            "INSERT INTO t VALUES (1), (2) LIMIT 1",
        ] {
            assert_eq!(cut(sql, 0, 0, 1_000), None, "{sql}");
        }
        assert_eq!(pieces("INSERT INTO t VALUES (1), (2)", 0), None);
    }
}
