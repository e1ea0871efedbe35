//! The general form of a statement, whose plan serves all statements that differ from it only in numbers.
//!
//! A shape keeps the numbers on which a type may depend, so `n + 12` and `price < 12.25` would be planned for each value.
//! Here they become parameters, and what decides their type becomes their [`Content`]. That is done in conditions and
//! assignments on the right of a comparison, and in the rows behind VALUES. Select lists, groups, orders and the
//! arguments of functions stay as they are, and so does a left side, which an index on an expression may have to match.
//!
//! In several rows, each column gets one content, and NULL is a value like others. So their number decides the plan.

use std::ops::Range;

use tidegate_mysql_schema::quoting::is_word;
use tidegate_mysql_schema::types::Content;
use tidegate_sql::Value;

use crate::bulk;
use crate::literals::Rules;
use crate::numbers;
use crate::tokens::{Kind, Token, Tokens};

/// No plan of a longer shape is kept.
const SHAPE_BYTES_MAX: usize = 64 << 10;
/// Beside larger values, a plan costs less than their copy.
const VALUE_BYTES_MAX: usize = 1 << 20;
/// The digits of a number in an expression. With its sign and its point, it is then no long constant.
const DIGITS_MAX: usize = 14;
/// The bytes of a number in a row, which is stored without a computation.
const STORED_BYTES_MAX: usize = 32;
/// The digits in front of the point are rounded up to these, so that few plans serve all values.
const MAGNITUDES: [usize; 2] = [5, 8];

/// A bracket behind any other word holds arguments.
const BEFORE_BRACKETS: &str = "AND OR XOR NOT WHERE ON IN EXISTS BETWEEN FROM JOIN AS UNION ALL";

/// See the module's head.
#[derive(Debug, Clone, PartialEq)]
pub struct General {
    /// It has a `?` for each of the values.
    pub shape: String,
    /// Those of the statement and its numbers, in the order of the text.
    pub values: Vec<Value>,
    /// The content of each value, unless that follows from the value alone.
    pub contents: Vec<Option<Content>>,
}

/// A part of the shape that is a parameter of the general form.
struct Taken {
    place: Range<usize>,
    value: Value,
    content: Option<Content>,
}

/// Returns the general form, if it is another. The first `kept_bytes` of the shape are not changed.
pub fn general(shape: &str, given: &[Value], kept_bytes: usize) -> Option<General> {
    if shape.len() > SHAPE_BYTES_MAX
        || given.iter().map(Value::size_bytes).sum::<usize>() > VALUE_BYTES_MAX
    {
        return None;
    }
    let rows = bulk::head(shape);
    if rows.is_none() && !may_have_operand(shape.as_bytes()) {
        return None;
    }
    let mut reader = Reader {
        shape,
        tokens: Tokens::new(shape.as_bytes(), rows.unwrap_or(0), Rules::default()),
        given: given.iter(),
        taken: Vec::new(),
    };
    if rows.is_some() {
        reader.rows()?;
    }
    reader.clauses(kept_bytes)?;
    let is_changed =
        reader.taken.len() > given.len() || reader.taken.iter().any(|it| it.content.is_some());
    (is_changed && reader.given.len() == 0).then(|| reader.finish())
}

/// Spares most statements the reading of their tokens.
fn may_have_operand(shape: &[u8]) -> bool {
    let mut numbers =
        (1..shape.len()).filter(|at| shape[*at].is_ascii_digit() && !is_word(shape[at - 1]));
    numbers.any(|at| match shape[..at].trim_ascii_end() {
        [.., b'+' | b'-' | b'*' | b'/' | b'%' | b'('] => true,
        before @ [.., b'=' | b'<' | b'>'] => !numbers::compares_number(before),
        before => numbers::follows(before, "BETWEEN") || numbers::follows(before, "AND"),
    })
}

struct Reader<'a> {
    shape: &'a str,
    tokens: Tokens<'a>,
    given: std::slice::Iter<'a, Value>,
    taken: Vec<Taken>,
}

/// What is done with the numbers between two brackets.
#[derive(Clone, Copy, Default)]
struct Level {
    /// None is taken, in any clause.
    is_kept: bool,
    /// The present clause keeps them, also in its brackets.
    keeps: bool,
    /// The present clause is a condition or has assignments.
    takes: bool,
    /// The reader is on the right of a comparison or an assignment.
    is_right: bool,
    /// The next AND belongs to a BETWEEN.
    is_between: bool,
}

/// A number as it is usually written: no zero leads, and digits stand on both sides of a point.
struct Number<'a> {
    text: &'a str,
    whole: usize,
    scale: usize,
}

impl<'a> Reader<'a> {
    /// Reads the rows behind VALUES. Returns `None` for a statement that must stay as it is.
    fn rows(&mut self) -> Option<()> {
        let mut columns = Vec::<Vec<usize>>::new();
        let mut count = 0;
        loop {
            self.tokens.next().filter(|it| it.text == b"(")?;
            count += 1;
            for column in 0.. {
                let (is_constant, is_last) = self.cell()?;
                if columns.len() == column {
                    columns.push(Vec::new());
                }
                columns[column].extend(is_constant.then(|| self.taken.len() - 1));
                if is_last {
                    break;
                }
            }
            let mut ahead = self.tokens.clone();
            if ahead.next().is_none_or(|it| it.text != b",") {
                break;
            }
            self.tokens = ahead;
        }
        // A REPLACE refuses a NULL that is written, also for a primary of an earlier release.
        let replaces = self.shape.starts_with(['R', 'r']);
        let mut stays = vec![false; self.taken.len()];
        for cells in &columns {
            // A column without values may be that of the ids, which the plan then knows to be made.
            let is_empty = cells.iter().all(|at| self.taken[*at].value == Value::Null);
            for at in cells.iter().filter(|_| is_empty || replaces) {
                let cell = &self.taken[*at];
                stays[*at] = cell.value == Value::Null && &self.shape[cell.place.clone()] != "?";
            }
            if count > 1 && !is_empty {
                self.make_uniform(cells);
            }
        }
        let mut stays = stays.into_iter();
        self.taken.retain(|_| stays.next() == Some(false));
        Some(())
    }

    /// Reads a cell. Returns whether it is a single value that was taken, and whether its row ends.
    fn cell(&mut self) -> Option<(bool, bool)> {
        let first = self.tokens.next()?;
        let constant = match first.text {
            b"?" => Some((first.end(), None)),
            _ if first.is("NULL") => Some((first.end(), Some((Value::Null, None)))),
            _ => Number::at(self.shape, first.at)
                .and_then(|it| Some((first.at + it.text.len(), Some(it.stored()?)))),
        };
        if let Some((end, written)) = constant {
            let mut ahead = Tokens::new(self.shape.as_bytes(), end, Rules::default());
            if let Some(next) = ahead.next().filter(|it| matches!(it.text, b"," | b")")) {
                match written {
                    Some((value, content)) => self.take(first.at..end, value, content),
                    None => self.take_given(&first)?,
                }
                self.tokens = ahead;
                return Some((true, next.text == b")"));
            }
        }
        let (mut token, mut depth) = (first, 0_usize);
        loop {
            match token.text {
                b"," | b")" if depth == 0 => return Some((false, token.text == b")")),
                b"(" => depth += 1,
                b")" => depth -= 1,
                b"?" => self.take_given(&token)?,
                _ => {}
            }
            token = self.tokens.next()?;
        }
    }

    /// Gives the cells of a column one content, if all of its values are numbers.
    fn make_uniform(&mut self, cells: &[usize]) {
        let (mut has_digits, mut is_positive, mut is_long) = (false, true, false);
        for at in cells {
            match (&self.taken[*at].value, self.taken[*at].content) {
                (Value::Integer(whole), _) => {
                    is_positive &= *whole > 0;
                    is_long |= whole.unsigned_abs() >= 10_u64.pow(15);
                }
                (Value::Null, _) => is_positive = false,
                (_, Some(Content::Digits)) => has_digits = true,
                _ => return,
            }
        }
        let content = match () {
            () if has_digits => Content::Digits,
            () if is_long => Content::LongInteger,
            () if is_positive => Content::Positive,
            () => Content::Integer,
        };
        for at in cells {
            let cell = &mut self.taken[*at];
            cell.content = Some(content);
            if let (Value::Integer(whole), true) = (&cell.value, has_digits) {
                cell.value = Value::Text(whole.to_string());
            }
        }
    }

    /// Reads the rest of the statement.
    fn clauses(&mut self, kept_bytes: usize) -> Option<()> {
        let (mut level, mut outer) = (Level::default(), Vec::new());
        let mut before = None::<Token<'_>>;
        while let Some(token) = self.tokens.next() {
            let follows = |any: &str| before.is_some_and(|it| it.is(any));
            match token.text {
                b"?" => self.take_given(&token)?,
                b"(" => {
                    let is_call =
                        before.is_some_and(|it| it.is_name()) && !follows(BEFORE_BRACKETS);
                    let inner = Level {
                        is_kept: level.is_kept || level.keeps || is_call,
                        is_between: false,
                        ..level
                    };
                    outer.push(std::mem::replace(&mut level, inner));
                }
                b")" => level = outer.pop()?,
                b"," => level.is_right = false,
                // `1 = 1` is a constant, and the engine had better know it.
                b"=" | b"<" | b">" => {
                    level.is_right =
                        !numbers::compares_number(&self.shape.as_bytes()[..token.end()])
                }
                [b'-' | b'0'..=b'9', ..] if token.kind != Kind::Name => {
                    let is_wanted = level.takes && level.is_right && !level.is_kept;
                    if is_wanted
                        && token.at >= kept_bytes
                        && follows("= < > + - * / % ( BETWEEN AND")
                    {
                        self.operand(token.at);
                    }
                }
                _ if token.kind == Kind::Word => level.note(token.text),
                _ => {}
            }
            // A sign that was taken stands for its number.
            let was_taken = self
                .taken
                .last()
                .is_some_and(|it| it.place.start == token.at);
            before = (!was_taken).then_some(token);
        }
        Some(())
    }

    /// Takes the number that begins here, if an operator or the end of its expression follows.
    fn operand(&mut self, at: usize) {
        let Some(number) = Number::at(self.shape, at) else {
            return;
        };
        let (bytes, end) = (self.shape.as_bytes(), at + number.text.len());
        let is_operand = numbers::ends(&bytes[end..])
            || matches!(
                bytes[end..].trim_ascii_start(),
                [b'+' | b'-' | b'*' | b'/' | b'%', ..]
            );
        // The translator knows that a zero has no sign only of a constant.
        let is_signed_zero = number.is_zero() && bytes[..at].trim_ascii_end().ends_with(b"-");
        if is_operand
            && !is_signed_zero
            && !is_exponent(&bytes[..at])
            && let Some((value, content)) = number.typed()
        {
            self.take(at..end, value, Some(content));
            self.tokens = Tokens::new(bytes, end, Rules::default());
        }
    }

    fn take(&mut self, place: Range<usize>, value: Value, content: Option<Content>) {
        self.taken.push(Taken {
            place,
            value,
            content,
        });
    }

    fn take_given(&mut self, mark: &Token<'_>) -> Option<()> {
        let value = self.given.next()?.clone();
        self.take(mark.at..mark.end(), value, None);
        Some(())
    }

    fn finish(self) -> General {
        let mut general = General {
            shape: String::with_capacity(self.shape.len()),
            values: Vec::with_capacity(self.taken.len()),
            contents: Vec::with_capacity(self.taken.len()),
        };
        let mut copied = 0;
        for taken in self.taken {
            general
                .shape
                .push_str(&self.shape[copied..taken.place.start]);
            general.shape.push('?');
            general.values.push(taken.value);
            general.contents.push(taken.content);
            copied = taken.place.end;
        }
        general.shape.push_str(&self.shape[copied..]);
        general
    }
}

/// Returns true if this text ends with the `1e-` or `1.5e+` of a floating-point number.
fn is_exponent(before: &[u8]) -> bool {
    let [rest @ .., b'e' | b'E', b'+' | b'-'] = before else {
        return false;
    };
    let mantissa = rest.iter().rev().take_while(|it| is_word(**it));
    mantissa.into_iter().all(u8::is_ascii_digit)
}

impl Level {
    fn note(&mut self, word: &[u8]) {
        let mut upper = [0; "INTERSECT".len()];
        let Some(upper) = upper.get_mut(..word.len()) else {
            return;
        };
        upper.copy_from_slice(word);
        upper.make_ascii_uppercase();
        let clause = |takes: bool, keeps: bool| Self {
            is_kept: self.is_kept,
            takes,
            keeps,
            ..Self::default()
        };
        match &*upper {
            b"BETWEEN" => (self.is_right, self.is_between) = (true, true),
            b"AND" => self.is_right = std::mem::take(&mut self.is_between),
            b"OR" | b"XOR" | b"NOT" | b"IN" | b"WHEN" => self.is_right = false,
            b"WHERE" | b"ON" | b"SET" => *self = clause(true, false),
            b"FROM" | b"JOIN" | b"UNION" | b"EXCEPT" | b"INTERSECT" => *self = clause(false, false),
            b"SELECT" | b"GROUP" | b"HAVING" | b"WINDOW" | b"ORDER" | b"LIMIT" => {
                *self = clause(false, true)
            }
            _ => {}
        }
    }
}

impl<'a> Number<'a> {
    fn at(shape: &'a str, at: usize) -> Option<Self> {
        let bytes = &shape.as_bytes()[at..];
        let digits = |from: usize| {
            bytes[from..]
                .iter()
                .take_while(|it| it.is_ascii_digit())
                .count()
        };
        let sign = usize::from(bytes.first() == Some(&b'-'));
        let whole = digits(sign);
        let scale = match bytes.get(sign + whole) {
            Some(b'.') => digits(sign + whole + 1),
            _ => 0,
        };
        let length = sign + whole + scale + usize::from(scale > 0);
        let is_ended = bytes
            .get(length)
            .is_none_or(|it| !is_word(*it) && *it != b'.');
        let is_usual = whole == 1 || (whole > 1 && bytes[sign] != b'0');
        let number = Self {
            text: &shape[at..at + length],
            whole,
            scale,
        };
        (is_ended && is_usual && !(sign == 1 && number.is_zero())).then_some(number)
    }

    fn is_zero(&self) -> bool {
        self.text.bytes().all(|it| matches!(it, b'-' | b'0' | b'.'))
    }

    /// Returns it as a whole cell of a row.
    fn stored(&self) -> Option<(Value, Option<Content>)> {
        match self.scale {
            0 => Some((Value::Integer(self.text.parse().ok()?), None)),
            _ => (self.text.len() <= STORED_BYTES_MAX)
                .then(|| (self.text.into(), Some(Content::Digits))),
        }
    }

    /// Returns it as a part of an expression.
    fn typed(&self) -> Option<(Value, Content)> {
        let room = DIGITS_MAX
            .checked_sub(self.scale)
            .filter(|it| *it >= self.whole)?;
        let magnitude = MAGNITUDES.into_iter().find(|it| *it >= self.whole);
        let content = Content::Number {
            whole: magnitude.unwrap_or(room).min(room) as u8,
            scale: self.scale as u8,
        };
        Some((self.stored()?.0, content))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape_of(shape: &str) -> String {
        let given = vec![Value::from("x"); shape.matches('?').count()];
        general(shape, &given, 0).map_or_else(|| shape.to_owned(), |it| it.shape)
    }

    #[test]
    fn numbers_are_taken_on_the_right_of_conditions_and_assignments() {
        for (shape, expected) in [
            (
                "UPDATE t SET n = n + 123, p = -1.50 WHERE id = ?",
                "UPDATE t SET n = n + ?, p = ? WHERE id = ?",
            ),
            (
                "SELECT a FROM t WHERE a BETWEEN 5 AND 5+99 AND 7",
                "SELECT a FROM t WHERE a BETWEEN ? AND ?+? AND 7",
            ),
            (
                "SELECT 1 FROM t JOIN u ON a<2.5 WHERE b = (c-1-2)*-3",
                "SELECT 1 FROM t JOIN u ON a<? WHERE b = (c-?-?)*?",
            ),
            (
                "SELECT 1.5 FROM (SELECT 2 FROM t WHERE a > -2) x",
                "SELECT 1.5 FROM (SELECT 2 FROM t WHERE a > ?) x",
            ),
            (
                "INSERT t VALUES (-1, 2.5, NULL, f(1.5, ?)) ON DUPLICATE KEY UPDATE n = n + 2",
                "INSERT t VALUES (?, ?, NULL, f(1.5, ?)) ON DUPLICATE KEY UPDATE n = n + ?",
            ),
            (
                "INSERT t VALUES (NULL, NULL, ?), (NULL, 2, NULL)",
                "INSERT t VALUES (NULL, ?, ?), (NULL, ?, ?)",
            ),
        ] {
            assert_eq!(shape_of(shape), expected);
        }
    }

    #[test]
    fn other_numbers_stay() {
        for shape in [
            "SELECT a = 1.5, (SELECT 1 FROM u WHERE b < 2.5) FROM t GROUP BY a = 1.5 HAVING a = 1.5 ORDER BY a = 1.5",
            "SELECT a FROM t WHERE a + 1 = b AND 1 = 1 AND 0 <= -1 AND b = ROUND(c, 2) AND a IN (1.5, -2)",
            "SELECT a FROM t WHERE a = 1e-5 OR a = 1.5E+3 OR a = .5 OR a = 5. OR a = 007.5 OR a = -0.0 OR a = 0x10",
            "SELECT a FROM t WHERE d > NOW() - INTERVAL -5 DAY OR a = 1234567.12345678 OR a = t.5 OR a = `1.5`",
            "INSERT t VALUES (), ()",
            "INSERT t VALUES (1e3, 18446744073709551615, 1 + 1, DEFAULT)",
        ] {
            assert_eq!(shape_of(shape), shape);
        }
    }

    #[test]
    fn a_column_has_one_content_wherever_its_nulls_are() {
        let of = |shape| general(shape, &[], 0).unwrap();
        let a = of("INSERT t VALUES (1, NULL, 2.5), (2, -7, 3)");
        let b = of("INSERT t VALUES (30, 0, NULL), (40, NULL, 0.125)");
        assert_eq!((&a.shape, &a.contents), (&b.shape, &b.contents));
        let row = [Content::Positive, Content::Integer, Content::Digits].map(Some);
        assert_eq!(a.contents, [row, row].concat());
        assert_eq!(a.values[5], Value::from("3"));
    }
}
